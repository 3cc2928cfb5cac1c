import CairnKit
import TestSupport
import Testing

@testable import NodeTestSupport

/// A recall list is searched once, and its pages are still true.
@Suite(.features) struct RecallTests {
    @Test func aPageCostsTheSameInALongerRecall() async throws {
        try await Clinic.with { clinic in
            try await register(0..<150, clinic)
            let list = try await makeList(clinic)
            let short = try await clinic.work(clinic.nurse, list)
            let count = Soak.times(750, long: 6_010)
            for first in stride(from: 150, to: count, by: 150) {
                try await register(first..<min(count, first + 150), clinic)
            }
            #expect(try await clinic.nurse.get(list).shows("can read: \(count)"))
            for path in [list, list + "?page=7"] {
                let long = try await clinic.work(clinic.nurse, path)
                #expect(long.openedVersions <= short.openedVersions + 5, "\(path)")
                #expect(long.indexSteps <= short.indexSteps * 2, "\(path)")
            }
        }
    }

    @Test func aRecallFollowsEveryChangeOnAnyPage() async throws {
        try await Clinic.with { clinic in
            let site = clinic.site
            try await register(0..<110, clinic)
            let list = try await makeList(clinic)
            var expected = Array(0..<110)
            func check(without number: Int? = nil) async throws {
                expected.removeAll { $0 == number }
                var listed = [Int]()
                for page in 1...2 {
                    let reply = try await clinic.nurse.get(list + "?page=\(page)")
                    #expect(reply.shows("can read: \(expected.count)"))
                    listed += reply.text.matches(of: /href="\/patients\/p(\d+)/)
                        .compactMap { Int($0.1) }
                }
                #expect(listed == expected)
            }
            try await check()
            try await site.put("Patient", "p109", #","deceasedBoolean":true"#)
            try await check(without: 109)
            try await site.erase(patient: "p108")
            try await check(without: 108)
            try await site.put(
                "Patient", "p107",
                #","link":[{"type":"replaced-by","other":{"reference":"Patient/p1"}}]"#)
            try await check(without: 107)
            try await site.put("Condition", "c2", diagnosis("J45.9", of: 2))
            try await check(without: 2)

            // No Condition had this code when the list was searched.
            try await site.put("Condition", "c2", diagnosis("E14.9", of: 2))
            expected.insert(2, at: 2)
            try await check()

            let found = try site.node.access.records.index.found(type: "Patient", fhirID: "p106")
            let source = LedgerCore.Digest.sha256(clinic.nurse.id.bytes)
            try site.node.access.rules.put(
                [AccessRule(.objection, source: source, .init(.people([clinic.nurse.id])))],
                from: source, about: try #require(found?.data.subject))
            #expect(try await clinic.doctor.get(list).shows("can read: \(expected.count)"))
            try await check(without: 106)
        }
    }

    private func makeList(_ clinic: Clinic) async throws -> String {
        try await clinic.nurse.save(
            "/care/recalls",
            ["name": "Diabetes", "with": "diabetes", "without": "HbA1c", "months": "6"])
    }

    private func diagnosis(_ code: String, of number: Int) -> String {
        #","subject":{"reference":"Patient/p\#(number)"},"#
            + #""code":{"coding":[{"system":"http://hl7.org/fhir/sid/icd-10","code":"\#(code)"}]}"#
    }

    /// Creates diabetics whose names are in the order of their numbers.
    private func register(_ numbers: Range<Int>, _ clinic: Clinic) async throws {
        try await clinic.putAll(
            numbers.map { ("Patient", "p\($0)", #","name":[{"family":"Reed\#(10_000 + $0)"}]"#) })
        try await clinic.putAll(numbers.map { ("Condition", "c\($0)", diagnosis("E11.9", of: $0)) })
    }
}
