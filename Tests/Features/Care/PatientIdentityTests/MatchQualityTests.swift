import FHIR
import LedgerCore
@testable import PatientIdentity
import SampleData
import TestSupport
import Testing

@Suite("Patient matching")
struct MatchQualityTests {
    private static func read(_ json: [UInt8]) throws -> Demographics {
        Demographics(try JSONDocument(parsing: json).root)
    }

    @Test(arguments: 1...UInt64(Soak.times(1, long: 10)))
    func tenThousandPeopleAreLinkedOrQueuedAndNoneWrongly(seed: UInt64) throws {
        let count = 10_000
        let people = SampleRegistrations(seed: seed)
        let known = try (0..<count).map { try Self.read(people.first($0)) }
        var blocks: [String: [Int]] = [:]
        for (index, person) in known.enumerated() {
            for key in person.blockingKeys { blocks[key, default: []].append(index) }
        }
        var linked = 0
        var queued = 0
        var wronglyLinked = 0
        var wronglyQueued = 0
        for index in 0..<count {
            let arrived = try Self.read(people.second(index))
            let block = arrived.blockingKeys.flatMap {
                blocks[$0, default: []].prefix(Demographics.blockMax)
            }
            for other in Set(block) {
                let comparison = Comparison(arrived, known[other])
                guard comparison.grade != nil else { continue }
                switch (other == index, comparison.permitsAutomaticLink) {
                case (true, true): linked += 1
                case (true, false): queued += 1
                case (false, true): wronglyLinked += 1
                case (false, false): wronglyQueued += 1
                }
            }
        }
        let result =
            "seed \(seed): \(linked) linked, \(queued) queued; of other people "
            + "\(wronglyLinked) linked, \(wronglyQueued) queued"
        print("Patient matching, \(result)")
        #expect(wronglyLinked == 0 && linked + queued >= count * 97 / 100, "\(result)")
        // Queueing everything would pass that.
        #expect(linked > count / 3 && wronglyQueued < count / 10, "\(result)")
    }

    private static func person(
        _ given: String = "Zoë", _ family: String = "O’Dwyer-Müller", born: String = "1980-02-03",
        number: String = "123-45-6780", _ more: String = ""
    ) throws -> Demographics {
        let json = #"""
            {"name":[{"family":"\#(family)","given":["\#(given)"]}],"birthDate":"\#(born)",
            "identifier":[{"system":"http://hl7.org/fhir/sid/us-ssn","value":"\#(number)"}]\#(more)}
            """#
        return try read(Array(json.utf8))
    }

    @Test func gradesFollowTheEvidence() throws {
        let zoe = try Self.person()
        let none = "unknown"
        let cases: [(String, Demographics, Demographics, MatchGrade?)] = try [
            ("spelling", zoe, Self.person("ZOE", "odwyer mueller", number: "123456780"), .certain),
            ("swapped", zoe, Self.person("O'Dwyer Müller", "Zoe"), .certain),
            ("middle name", zoe, Self.person("Zoe Anna"), .certain),
            ("script", Self.person("秀英", "王"), Self.person("秀英", "王"), .certain),
            ("similar twin", Self.person("Daniel"), Self.person("Daniela"), .probable),
            ("middle names", Self.person("Thi Mai"), Self.person("Thi Ngoc"), .probable),
            ("twin", zoe, Self.person("Ingrid"), .possible),
            (
                "marked twin", zoe,
                Self.person("Zoe", "ODwyer-Muller", #","multipleBirthInteger":2"#), .possible
            ),
            ("twin's own number", zoe, Self.person("Ingrid", number: "123-45-6781"), nil),
            ("year only", zoe, Self.person(born: "1980"), .probable),
            ("day for month", zoe, Self.person(born: "1980-03-02", number: none), .possible),
            ("no number", zoe, Self.person(number: none), .probable),
            ("namesake", zoe, Self.person(number: "555-11-2222"), .possible),
            ("number alone", zoe, Self.person("Ravi", "Silva", born: "1950-11-20"), .possible),
            (
                "zeros", Self.person(number: "000-00-0000"), Self.person(number: "000-00-0000"),
                .probable
            ),
            (
                "nines", Self.person(number: "999-99-9999"),
                Self.person("Al", "Ito", number: "999999999"), nil
            ),
            (
                "no birth", Self.person(born: "1900-01-01"), Self.person(born: "1900-01-01"),
                .probable
            ),
            ("newborns", Self.person("Baby Girl"), Self.person("Baby Girl"), .probable),
        ]
        for (name, one, other, grade) in cases {
            let forward = Comparison(one, other)
            let backward = Comparison(other, one)
            #expect(forward.grade == grade && forward.weight == backward.weight, "\(name)")
            #expect(forward.permitsAutomaticLink == (grade == .certain), "\(name)")
            #expect(grade == nil || one.blockingKeys.contains(where: other.blockingKeys.contains))
        }
    }

    @Test func noChainOfLinksJoinsWhatStaffSeparated() {
        var random = SeededGenerator()
        for _ in 0..<2_000 {
            let records = (0..<6).map { _ in Identifier(using: &random) }
            func pair() -> PatientPair {
                PatientPair(
                    records[.random(in: 0..<3, using: &random)],
                    records[.random(in: 2..<6, using: &random)])
            }
            var graph = LinkGraph()
            for _ in 0..<7 {
                graph.add(pair(), LinkBasis.allCases[.random(in: 0..<4, using: &random)])
            }
            graph.apart = Set([pair(), pair()].filter { $0.first != $0.second })
            let people = records.map { graph.person(of: $0) }
            #expect(!people.contains { graph.separates($0, from: $0) }, "\(graph)")
            #expect(Set(people).reduce(0) { $0 + $1.count } == records.count, "\(graph)")
        }
    }
}
