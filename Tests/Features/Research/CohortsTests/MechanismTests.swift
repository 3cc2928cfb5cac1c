@testable import Cohorts
import Crypto
import Foundation
@testable import HTTPKit
import NodeSupport
import Testing

@Suite struct MechanismTests {
    private func plan(_ json: String) throws -> QueryPlan {
        let request = try Call.decode(CohortRequest.self, from: Array(json.utf8), ignoring: [])
        return try QueryPlan(request, budget: 1_000, day: "2026-01-01")
    }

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
        let alone = NoiseShare(members: 1, coversAll: true)
        let draws = (0..<10_000).map { _ in noise.sample(alone, using: &random) }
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
        let margin = noise.margin(members: members)
        let shares = (0..<members).map { NoiseShare(members: members, coversAll: $0 == 0) }
        let inside = (0..<2_000).count { _ in
            abs(shares.reduce(0) { $0 + noise.sample($1, using: &random) }) <= margin
        }
        #expect((1_870...1_960).contains(inside))
    }

    /// The largest of 44 empty cells exceeds its own margin in most tables.
    @Test func pureNoiseIsMarkedInNineteenTablesOfTwenty() throws {
        var random = Seeded()
        let table = try plan(#"{"by":["gender,age-band"]}"#).question.statistics[1]
        var misleading = 0
        for _ in 0..<200 {
            var values: [Int64] = [200] + Array(repeating: 0, count: table.length - 1)
            for member in 0..<3 {
                let share = NoiseShare(members: 3, coversAll: member == 0)
                values = table.noisy(values, milliEpsilon: 500, share, &random)
            }
            let vector = NoisyVector(
                dataVersion: "", milliEpsilon: 500, draws: 3, values: values, labels: [])
            let cells = Estimate(statistic: table, vector: vector).counts(total: 200)
            #expect(!cells[0].withinNoise)
            if cells.dropFirst().contains(where: { !$0.withinNoise }) { misleading += 1 }
        }
        #expect(misleading <= 10)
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
        ["Condition?code=a, b", " GET http://x/fhir/Patient?gender=male&birthdate=1980 "],
        ["/fhir/Condition?code=%61,b", "Patient?birthdate=1980", "Patient?gender=male", "Patient"],
        ["Condition?patient.gender=male&code=a,b&subject:Patient.birthdate=1980", "Condition"],
        ["Patient?_has:Condition:patient:code=a,b&gender=male&birthdate=1980&gender=male"],
    ])
    func rewordingsHaveOneCanonicalForm(criteria: [String]) throws {
        let plain = ["Condition?code=a,b", "Patient?birthdate=1980&gender=male"]
        #expect(try Cohort(criteria: criteria, exclude: []) == Cohort(criteria: plain, exclude: []))
        #expect(try Cohort(criteria: criteria, exclude: []) != Cohort(criteria: [], exclude: plain))
    }

    /// Criteria with blanks between them, and a minus before each exclusion.
    private func cohort(_ text: String) throws -> Cohort {
        let words = text.split(separator: " ").map(String.init)
        return try Cohort(
            criteria: words.filter { !$0.hasPrefix("-") },
            exclude: words.filter { $0.hasPrefix("-") }.map { String($0.dropFirst()) })
    }

    @Test(arguments: [
        ("Patient?address-city=LeEDs", "Patient?address-city=leeds"),
        ("Condition?code:text=Gout", "Condition?code:text=gout"),
        ("Condition?code=a,urn:s|a", "Condition?code=a"),
        ("Condition?code=a Condition?code=a,b", "Condition?code=a"),
        ("Condition?code=a&code=a,b", "Condition?code=a"),
        ("Observation?value-quantity=>7.00||", "Observation?value-quantity=gt0.7e1"),
        ("Observation?date=lt2020", "Observation?date=<2020-01-01"),
        ("Observation?date=gt2020-01-01T13:00:00+01:00", "Observation?date=gt2020-01-01T12:00:00Z"),
        ("Patient?birthdate=ge1980", "Patient?birthdate=gt1979-12"),
        ("Patient?birthdate=le1980-05-06", "Patient?birthdate=lt1980-05-07"),
        ("Patient?gender=male -Patient?gender:not=male", "Patient?gender=male"),
        ("Patient?gender:not=male", "-Patient?gender=male"),
        ("-Patient?gender:missing=true", "Patient?gender:missing=false"),
        ("-Condition?code=a -Condition?code=b", "-Condition?code=b,a"),
        ("-Condition?code=a -Condition?code=a&severity=s", "-Condition?code=a"),
        ("Goal -Goal?patient.gender=male", "Goal -Patient?gender=male"),
        (
            "MedicationRequest?medication:Medication.code=b,a",
            "MedicationRequest?medication.code=a,b"
        ),
    ])
    func spellingsOfOneCohortAreEqual(one: String, other: String) throws {
        #expect(try cohort(one) == cohort(other))
        _ = try cohort(one).types()
    }

    @Test(arguments: [
        ("Patient?address-city:exact=Leeds", "Patient?address-city:exact=leeds"),
        ("Condition?code=urn:s|a", "Condition?code=a"), ("Condition?code=A", "Condition?code=a"),
        ("Condition?code:not=a", "-Condition?code=a"),
        ("Condition?code:not=a&code:not=a,b", "Condition?code:not=a"),
        ("Observation?value-quantity=7.0", "Observation?value-quantity=7"),
        ("Observation?date=ge2020", "Observation?date=gt2019"),
        ("Patient?birthdate=ge1980-05-31", "Patient?birthdate=gt1980-05-30"),
        ("-Patient?gender:not=male&active=true", "Patient?gender=male -Patient?active=true"),
    ])
    func cohortsThatDataCanTellApartDiffer(one: String, other: String) throws {
        #expect(try cohort(one) != cohort(other))
    }

    @Test(arguments: [
        "Patient?family=Roe", "Patient?given:exact=Ann", "Patient?name:contains=oe",
        "Patient?phonetic=Row", "Patient?identifier=urn:s|1", "Patient?identifier:not=1",
        "Patient?identifier:text=1", "Patient?identifier:of-type=urn:s|MR|1", "Patient?_id=p",
        "-Patient?_id:not=p", "Patient?telecom=1", "Patient?phone=1", "Patient?email=a@b",
        "Patient?address=Elm", "Patient?link=Patient/p", "Patient?_text=Roe",
        "Condition?_content=Roe", "Condition?_id=c", "Condition?identifier=1",
        "Condition?patient=p", "Condition?subject=Patient/p", "Condition?subject=p",
        "Condition?subject=http://x.example/fhir/Patient/p", "Condition?patient:identifier=1",
        "Condition?asserter=Patient/p", "Condition?encounter=e", "Condition?patient.family=Roe",
        "Condition?subject:Patient._id=p", "Patient?_has:Condition:patient:_id=c",
        "Observation?focus=p", "Observation?device=d", "RelatedPerson?name=Roe",
        "RelatedPerson?birthdate=1980-05-17", "Specimen?accession=1", "ImagingStudy?series=1.2",
        "DocumentReference?relationship=DocumentReference/d$replaces", "Device?udi-carrier=1",
        "MedicationRequest?medication._content=Roe", "MedicationRequest?medication.identifier=1",
        "Patient?birthdate=1980-05-17", "Patient?birthdate=ap1980-05-17",
        "-Patient?birthdate=ne1980-05-17", "Patient?death-date=2020-05-17",
        "Patient?birthdate=ge1980-05-17&birthdate=le1980-05-17",
        "Patient?birthdate=gt1980-05-16 Condition?patient.birthdate=lt1980-05-20",
        "Patient?birthdate=ge1980-05-17 -Patient?birthdate=ge1980-05-18",
        "-Patient?birthdate=lt1980-05-17,gt1980-05-17",
    ])
    func criteriaThatNameAPersonAreRefused(text: String) {
        let error = #expect(throws: NodeError.self) { try cohort(text).types() }
        #expect(error?.message.contains("name a person") == true, "\(error?.message ?? "")")
    }

    @Test(arguments: [
        "Patient?birthdate=1981-02", "Patient?birthdate=le1980-05-17&birthdate=gt1979-05-17",
        "Patient?address-state=MA&gender=male&identifier:missing=false",
        "Patient?organization=o&general-practitioner=Practitioner/d",
        "MedicationRequest?medication=m", "Observation?code-value-quantity=1$gt7&date=2020-05-17",
    ])
    func criteriaAboutGroupsAreAccepted(text: String) throws { _ = try cohort(text).types() }

    @Test(arguments: [
        "{}", #"{"by":["gender"]}"#, #"{"by":["region"]}"#,
        #"{"by":["region"],"measure":"4548-4"}"#,
    ])
    func aQueryCostsATenthOfTheBudgetByDefault(json: String) throws {
        let plan = try plan(json)
        #expect((95...100).contains(plan.question.cost + (plan.regionQuestion?.cost ?? 0)))
    }

    @Test(arguments: [1, 33, 100, 1_000], [1, 3, 256])
    func onePatientsRegionIsNamedOnceInAMillion(milli: Int, members: Int) {
        let ratio = exp(-Double(milli) / 1_000 / Double(members))
        let noise = Double(Statistic.regionThreshold(milliEpsilon: milli, members: members) - 1)
        #expect(Double(members) * pow(ratio, noise) / (1 + ratio) < 1e-6)
    }

    @Test func tooManyValuesAreRefusedBeforeThePayment() throws {
        let lists = (0..<4).map { list in (0..<256).map { "\(list)\($0)" }.joined(separator: ",") }
        let long = try cohort("Condition?code=" + lists.joined(separator: "&code="))
        #expect(throws: NodeError.self) { try long.types() }
        #expect(throws: NodeError.self) {
            try cohort("Condition?code=0" + (1...128).map { "&code=\($0)" }.joined())
        }
    }

    @Test(arguments: [
        (#"{"criteria":["Conditon?code=1"]}"#, "resource type"),
        (#"{"criteria":["not Condition?code=1"]}"#, "resource type"),
        (#"{"criteria":["Patient/1/Condition"]}"#, "resource type"),
        (#"{"regions":["North"]}"#, "breakdown by region"),
        (#"{"measure":"1-1","min":0,"max":1e-9}"#, "0.01 wide"),
        (#"{"criteria":["Condition?cod=1"]}"#, "cod"),
        (#"{"criteria":["Condition?code="]}"#, "empty"),
        (#"{"criteria":["Condition?code:in=http://example.org/set"]}"#, "value set"),
        // Everybody at one organisation would match, or nobody, by one patient's record.
        (#"{"criteria":["Patient?organization._has:Patient:organization:_id=p"]}"#, "references"),
        (#"{"exclude":["Patient?link:Patient.gender=male"]}"#, "references"),
        (#"{"criteria":["Patient?_filter=name eq Roe"]}"#, "_filter"),
        (#"{"criteria":["Patient?_list=l"]}"#, "references"),
        (#"{"criteria":"Patient"}"#, "wrong type for criteria"),
        (#"{"noise":false}"#, "unknown field"), (#"{"epsilon":1000}"#, "epsilon"),
        (#"{"epsilon":0}"#, "epsilon"), (#"{"by":["name"]}"#, "unknown breakdown"),
        (#"{"by":["gender,age,race,ethnicity,sdoh"]}"#, "5000 groups"),
        (#"{"measure":"1-1"}"#, "needs a range"), (#"{"measure":"4548-4","bins":0}"#, "bins"),
        (#"{"measure":"1-1","min":3,"max":3,"unit":"1"}"#, "lower to a higher"),
        (#"{"measure":"1-1","min":3,"max":4}"#, "needs a unit"),
    ])
    func badQueriesAreRefusedWithTheirCause(json: String, words: String) {
        let error = #expect(throws: NodeError.self) {
            let plan = try plan(json)
            for statistic in plan.question.statistics { _ = try statistic.types() }
        }
        #expect(error?.message.contains(words) == true, "\(error?.message ?? "")")
    }
}
