@testable import Cohorts
import Crypto
import Foundation
import NodeSupport
import Testing

@Suite struct MechanismTests {
    /// SplitMix64, so that the frequencies are the same in every run.
    private struct Seeded: RandomNumberGenerator {
        var state: UInt64 = 1

        mutating func next() -> UInt64 {
            state &+= 0x9e37_79b9_7f4a_7c15
            let first = (state ^ state >> 30) &* 0xbf58_476d_1ce4_e5b9
            let second = (first ^ first >> 27) &* 0x94d0_49bb_1331_11eb
            return second ^ second >> 31
        }
    }

    @Test(arguments: [300, 1_000]) func samplerHasTheDiscreteLaplaceDistribution(milli: Int) {
        var random = Seeded()
        let noise = DiscreteLaplace(sensitivity: 1, milliEpsilon: milli)
        let draws = (0..<10_000).map { _ in noise.sample(using: &random) }
        let ratio = exp(-Double(milli) / 1_000)
        for value in Int64(-4)...4 {
            let expected = 10_000 * (1 - ratio) / (1 + ratio) * pow(ratio, Double(abs(value)))
            #expect(abs(Double(draws.count { $0 == value }) - expected) < 4 * expected.squareRoot())
        }
    }

    @Test(arguments: [(1, 1), (1, 3), (1_000_000, 5)] as [(Int64, Int)])
    func intervalsHoldNineteenTimesInTwenty(sensitivity: Int64, members: Int) {
        var random = Seeded()
        let noise = DiscreteLaplace(sensitivity: sensitivity, milliEpsilon: 500)
        let margin = noise.margin(draws: members)
        let inside = (0..<2_000).count { _ in
            abs((0..<members).reduce(0) { sum, _ in sum + noise.sample(using: &random) }) <= margin
        }
        #expect((1_870...1_960).contains(inside))
    }

    @Test func masksHideEachPartAndCancelOnlyInTheWholeSum() throws {
        let secrets = (0..<3).map { _ in Curve25519.KeyAgreement.PrivateKey() }
        let parts: [[Int64]] = [[1, -5, 0], [20, 0, 0], [300, 7, 0]]
        let masked = try zip(parts, secrets).map {
            try PairwiseMasks.masked(
                $0, by: $1, among: secrets.map(\.publicKey.rawRepresentation), round: [1])
        }
        func sum(_ vectors: [[Int64]]) -> [Int64] {
            vectors.reduce([0, 0, 0]) { zip($0, $1).map { $0 &+ $1 } }
        }
        #expect(sum(masked) == [321, 2, 0])
        for seen in masked + [sum(Array(masked.prefix(2)))] {
            #expect(Set(seen).count == 3 && seen.allSatisfy { $0.magnitude > 1 << 24 })
        }
    }

    @Test(
        arguments: [
            ([4, 0, 6], 10, [4, 0, 6]), ([22, -3, 2, 11], 29, [20, 0, 0, 9]),
            ([-2, -1], 3, [1, 2]),
            ([5, 1], -2, [0, 0]), ([3, 2, -9], 4, [3, 1, 0]),
        ] as [([Int64], Int64, [Int64])])
    func groupsAddUpToTheTotal(noisy: [Int64], total: Int64, fitted: [Int64]) {
        #expect(Consistency.fit(noisy, to: total) == fitted)
    }

    @Test(arguments: [
        ["Patient?gender=male&birthdate=eq1980", "Condition?code=b,a,a&_count=5&_sort=code"],
        ["/fhir/Condition?code=%61,b", "Patient?birthdate=1980", "Patient?gender=male", "Patient"],
        ["Condition?patient.gender=male&code=a,b&subject:Patient.birthdate=1980", "Condition"],
        ["Patient?_has:Condition:patient:code=a,b&gender=male&birthdate=1980&gender=male"],
    ])
    func rewordingsHaveOneCanonicalForm(criteria: [String]) throws {
        let plain = ["Condition?code=a,b", "Patient?birthdate=1980&gender=male"]
        #expect(try Cohort(criteria: criteria, exclude: []) == Cohort(criteria: plain, exclude: []))
        #expect(try Cohort(criteria: criteria, exclude: []) != Cohort(criteria: [], exclude: plain))
    }

    @Test(arguments: [
        (#"{"criteria":["Conditon?code=1"]}"#, "resource type"),
        (#"{"criteria":["Condition?cod=1"]}"#, "cod"),
        (#"{"criteria":["Condition?code="]}"#, "empty"),
        (#"{"criteria":["Condition?code:in=http://example.org/set"]}"#, "value set"),
        // Everybody at one organisation would match, or nobody, by one patient's record.
        (#"{"criteria":["Patient?organization._has:Patient:organization:_id=p"]}"#, "references"),
        (#"{"exclude":["Patient?link:Patient.gender=male"]}"#, "references"),
        (#"{"criteria":"Patient"}"#, "criteria has the wrong type"),
        (#"{"noise":false}"#, "unknown field"), (#"{"epsilon":1000}"#, "epsilon"),
        (#"{"epsilon":0}"#, "epsilon"), (#"{"by":["name"]}"#, "unknown breakdown"),
        (#"{"by":["gender,age,race,ethnicity,sdoh"]}"#, "5000 groups"),
        (#"{"measure":"1-1"}"#, "needs a range"), (#"{"measure":"4548-4","bins":0}"#, "bins"),
        (#"{"measure":"1-1","min":3,"max":3}"#, "lower to a higher"),
    ])
    func badQueriesAreRefusedWithTheirCause(json: String, words: String) {
        let error = #expect(throws: NodeError.self) {
            let plan = try QueryPlan(CohortRequest(json: Array(json.utf8)), day: "2026-01-01")
            for statistic in plan.question.statistics { _ = try statistic.types() }
        }
        #expect(error?.message.contains(words) == true, "\(error?.message ?? "")")
    }
}
