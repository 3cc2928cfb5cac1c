import AccessAudit
import AccessPolicy
@testable import AuditReports
import ClientKit
import Consent
import Contracts
import FHIR
import FeatureKit
import Foundation
import Identity
import LedgerCore
@testable import NodeTestSupport
import RecordStore
@testable import SampleData
import Releases
import Testing

/// Detection of staff who read records without a work reason.
@Suite("Insider report", .features, .timeLimit(.minutes(5))) struct InsiderReportTests {
    /// Visits say who treats whom; records say who lives where and works here.
    @Test func snoopersAreFoundAndOthersAreNot() async throws {
        let folder = try TestFolder()
        let node = try await TestNode(folder.path)
        let day = try await HospitalDay(node)
        try await day.read()
        let sinceMs = TestNode.clock() - 3_600_000
        let report = try await node.node.insiderReport(sinceMs: sinceMs)
        // Later reports, of any period, continue an earlier review and must lose nothing by that.
        try await day.read()
        let continued = try await node.node.insiderReport(sinceMs: sinceMs)
        // One more event makes a later period start after all that was reviewed.
        let request = AccessRequest(node.caller, purpose: .treat, workstation: "ward 3")
        try await node.node.access.log.keep(request, [AccessNote(.listing, of: nil, nil)])
        #expect(try await node.node.insiderReport(sinceMs: sinceMs + 3 * 86_400_000).isEmpty)
        #expect(try await node.node.insiderReport(sinceMs: 0) == continued)
        #expect(try await node.node.insiderReport(sinceMs: sinceMs) == continued)
        #expect(continued != report)
        try await node.stop()

        let named = Set(report.map(\.person))
        let snoopers = Set(day.staff.prefix(HospitalDay.snoopers))
        let others = Set(day.staff).subtracting(snoopers)
        #expect(Double(named.intersection(snoopers).count) >= 0.95 * Double(snoopers.count))
        #expect(Double(named.intersection(others).count) <= 0.01 * Double(others.count))
        for (place, person) in day.staff.prefix(HospitalDay.snoopers).enumerated() {
            let reasons = report.filter { $0.person == person }.flatMap(\.reasons)
            #expect(reasons.contains(HospitalDay.reason(place)), "\(place): \(reasons)")
        }
    }

    /// A patient comes next week, and a nurse prepares for that.
    @Test func readBeforeAPlannedVisitIsNotFlagged() async throws {
        let folder = try TestFolder()
        let test = try await TestNode(folder.path)
        let hospital = try SharingParty(test.node, test.caller)
        let nurses = [
            try await Speaking(.nurse, at: hospital), try await Speaking(.nurse, at: hospital),
        ]
        try await hospital.put("Practitioner", "7", nurses[0].identifier)
        try await hospital.put("Patient", "41")
        let start = Date(timeIntervalSinceNow: 7 * 86_400).formatted(.iso8601)
        try await hospital.put(
            "Encounter", "1",
            #","status":"planned","class":{"code":"IMP"},"subject":{"reference":"Patient/41"},"#
                + #""period":{"start":"\#(start)"},"#
                + #""participant":[{"individual":{"reference":"Practitioner/7"}}]"#)
        for nurse in nurses {
            var note = AccessNote(.opening, of: try test.node.subject(ofPatient: "41"), nil)
            note.step = .ownCare
            try await test.node.access.log.keep(
                AccessRequest(try nurse.caller, purpose: .treat, workstation: "ward 3"),
                Array(repeating: note, count: 3))
        }
        let report = try await test.node.insiderReport(sinceMs: TestNode.clock() - 3_600_000)
        #expect(report.map(\.person) == [nurses[1].person])
        // The chart stays as it is, but names the other nurse. The first was named when she read.
        try await hospital.put("Practitioner", "7", nurses[1].identifier)
        let later = try await test.node.insiderReport(sinceMs: TestNode.clock() - 3_600_000)
        #expect(later.isEmpty)
        try await test.stop()
    }

    /// One look is a mistake only if it shows next to nothing.
    @Test(arguments: [(1, 2, false), (2, 1, false), (1, 3, true), (3, 1, true)])
    func aMistakeIsCountedByRequestsAndRecords(requests: Int, records: Int, isReported: Bool) {
        var random = SystemRandomNumberGenerator()
        let reader = Identifier(using: &random)
        let subject = Identifier(using: &random)
        var report = InsiderReport()
        for number in 0..<requests {
            var receipt = WireAccessReceipt()
            receipt.number = UInt64(number)
            receipt.atMs = UInt64(number)
            receipt.person = Data(reader.bytes)
            receipt.subject = Data(subject.bytes)
            receipt.kind = "opening"
            receipt.rule = "own-care"
            receipt.records = Array(repeating: Data(), count: records)
            report.addUnexplained(receipt)
        }
        #expect(report.suspicions().isEmpty != isReported)
    }

    /// A patient stayed away from one nurse's appointment, and another one took over from a third.
    @Test func formerlyAssignedStaffAreNotFlagged() async throws {
        let folder = try TestFolder()
        let test = try await TestNode(folder.path)
        let hospital = try SharingParty(test.node, test.caller)
        try await hospital.put("Patient", "41")
        var nurses: [Speaking] = []
        for place in 0..<3 {
            nurses.append(try await Speaking(.nurse, at: hospital))
            try await hospital.put("Practitioner", "\(place)", nurses[place].identifier)
        }
        let now = Instant.format(Int64(TestNode.clock()))
        for status in ["booked", "noshow"] {
            try await hospital.put(
                "Appointment", "a",
                #","status":"\#(status)","start":"\#(now)","end":"\#(now)","participant":["#
                    + #"{"actor":{"reference":"Patient/41"},"status":"accepted"},"#
                    + #"{"actor":{"reference":"Practitioner/0"},"status":"accepted"}]"#)
        }
        for place in [1, 2] {
            try await hospital.put(
                "Encounter", "e",
                #","status":"in-progress","class":{"code":"IMP"},"#
                    + #""subject":{"reference":"Patient/41"},"#
                    + #""participant":[{"individual":{"reference":"Practitioner/\#(place)"}}]"#)
        }
        nurses.append(try await Speaking(.nurse, at: hospital))
        for nurse in nurses {
            var note = AccessNote(.opening, of: try test.node.subject(ofPatient: "41"), nil)
            note.step = .ownCare
            try await test.node.access.log.keep(
                AccessRequest(try nurse.caller, purpose: .treat, workstation: "ward 3"),
                Array(repeating: note, count: 3))
        }
        let report = try await test.node.insiderReport(sinceMs: TestNode.clock() - 3_600_000)
        #expect(report.map(\.person) == [nurses[3].person])
        try await test.stop()
    }

    /// One nurse left the care team years ago, another one's visit is as old, and a third one is in
    /// the team.
    @Test func editingAnOldRecordDoesNotJustifyReads() async throws {
        let folder = try TestFolder()
        let test = try await TestNode(folder.path)
        let hospital = try SharingParty(test.node, test.caller)
        try await hospital.put("Patient", "41")
        var nurses: [Speaking] = []
        for place in 0..<3 {
            nurses.append(try await Speaking(.nurse, at: hospital))
            try await hospital.put("Practitioner", "\(place)", nurses[place].identifier)
        }
        let past = #""period":{"end":"2020"}"#
        let about = #""subject":{"reference":"Patient/41"}"#
        for word in ["before", "after"] {
            try await hospital.put(
                "CareTeam", "t",
                #","status":"active","name":"\#(word)",\#(about),"participant":["#
                    + #"{"member":{"reference":"Practitioner/0"},\#(past)},"#
                    + #"{"member":{"reference":"Practitioner/2"}}]"#)
            try await hospital.put(
                "Encounter", "e",
                #","status":"finished","class":{"code":"\#(word)"},\#(about),\#(past),"#
                    + #""participant":[{"individual":{"reference":"Practitioner/1"}}]"#)
        }
        for nurse in nurses {
            var note = AccessNote(.opening, of: try test.node.subject(ofPatient: "41"), nil)
            note.step = .ownCare
            try await test.node.access.log.keep(
                AccessRequest(try nurse.caller, purpose: .treat, workstation: "ward 3"),
                Array(repeating: note, count: 3))
        }
        let report = try await test.node.insiderReport(sinceMs: TestNode.clock() - 3_600_000)
        #expect(Set(report.map(\.person)) == [nurses[0].person, nurses[1].person])
        try await test.stop()
    }

    /// What the receipt says itself needs no relationship: twenty patients taken along do, and so
    /// do hundreds who were only listed.
    @Test func aBasisExplainsAReadButNotManyExports() {
        var random = SystemRandomNumberGenerator()
        let reader = Identifier(using: &random)
        let subjects = (0..<500).map { _ in Identifier(using: &random) }
        func report(
            _ kind: String, _ rule: String, patients: Int
        ) -> [InsiderReport.Suspicion] {
            var report = InsiderReport()
            for number in 0..<patients * 5 {
                var receipt = WireAccessReceipt()
                receipt.number = UInt64(number)
                receipt.person = Data(reader.bytes)
                receipt.subject = Data(subjects[number / 5].bytes)
                receipt.kind = kind
                receipt.rule = rule
                report.addUnexplained(receipt)
            }
            return report.suspicions()
        }
        func reasons(_ kind: String, _ rule: String, patients: Int) -> Set<[InsiderReport.Reason]> {
            Set(report(kind, rule, patients: patients).map(\.reasons))
        }
        for rule in ["own-care", "relationship"] {
            #expect(reasons("opening", rule, patients: 1) == [[.noRelationship]])
        }
        #expect(reasons("listing", "own-care", patients: 499) == [])
        #expect(reasons("listing", "own-care", patients: 500) == [[.bulk]])
        // Of hundreds it keeps the first alone: each with its first receipt.
        let kept = report("listing", "own-care", patients: 500).flatMap(\.receipts).sorted()
        #expect(kept == (0..<20).map { UInt64($0) * 5 })
        #expect(reasons("opening", "own", patients: 30) == [])
        #expect(reasons("erasure", "", patients: 30) == [])
        for rule in ["emergency", "duty", "order"] {
            #expect(reasons("opening", rule, patients: 30) == [])
            #expect(reasons("export", rule, patients: 19) == [])
            #expect(reasons("export", rule, patients: 20) == [[.bulk]])
        }
        // However many somebody reads, others are not pushed out of the report.
        #expect(report("opening", "own-care", patients: 500).count == 20)
    }

    /// Reception finds hundreds in lists each day, and some wards have no visits that name anybody.
    @Test func snoopingIsFlaggedDespiteHighVolume() {
        var random = SystemRandomNumberGenerator()
        var report = InsiderReport()
        var number: UInt64 = 0
        func read(_ kind: String, by reader: Identifier, of subject: Identifier) {
            number += 1
            var receipt = WireAccessReceipt()
            receipt.number = number
            receipt.person = Data(reader.bytes)
            receipt.subject = Data(subject.bytes)
            receipt.kind = kind
            receipt.rule = "own-care"
            report.addUnexplained(receipt)
        }
        let clerk = Identifier(using: &random)
        let target = Identifier(using: &random)
        for _ in 0..<500 { read("listing", by: clerk, of: Identifier(using: &random)) }
        for _ in 0..<3 { read("opening", by: clerk, of: target) }
        let ward = (0..<60).map { _ in Identifier(using: &random) }
        for reader in ward {
            for _ in 0..<19 {
                let subject = Identifier(using: &random)
                for _ in 0..<3 { read("opening", by: reader, of: subject) }
            }
        }
        let found = report.suspicions()
        #expect(found.first { $0.person == clerk }?.subject == target)
        #expect(Set(found.prefix(61).map(\.person)) == Set(ward + [clerk]))
    }

    /// The patient let all staff read, and one nurse by name.
    @Test func consentForAllStaffDoesNotJustifyReads() async throws {
        let folder = try TestFolder()
        let test = try await TestNode(folder.path)
        let hospital = try SharingParty(test.node, test.caller)
        let ada = try await Speaking(.patient, at: hospital)
        try await hospital.put("Patient", "41", ada.identifier)
        let nurses = [
            try await Speaking(.nurse, at: hospital), try await Speaking(.nurse, at: hospital),
        ]
        for (place, nurse) in nurses.enumerated() {
            var draft = ConsentDraft()
            draft.provision.purposes = ["treat"]
            if place == 1 { draft.provision.person = Data(nurse.person.bytes) }
            let prepared = try await test.node.access.consents.prepare(
                draft, of: "41", by: ada.person)
            var note = AccessNote(.opening, of: try test.node.subject(ofPatient: "41"), nil)
            note.step = .consent
            note.source = try await ada.give(.open(prepared.command))
            try await test.node.access.log.keep(
                AccessRequest(try nurse.caller, purpose: .treat, workstation: "ward 3"),
                Array(repeating: note, count: 3))
        }
        let report = try await test.node.insiderReport(sinceMs: TestNode.clock() - 3_600_000)
        #expect(report.map(\.person) == [nurses[0].person])
        try await test.stop()
    }

    /// Others agreed that this nurse gets a file.
    @Test func approvedReleaseJustifiesTheExport() async throws {
        let folder = try TestFolder()
        let test = try await TestNode(folder.path)
        let hospital = try SharingParty(test.node, test.caller)
        try await hospital.put("Patient", "41")
        var note = AccessNote(.export, of: try test.node.subject(ofPatient: "41"), nil)
        note.step = .share
        // From the second one on a policy is asked about as files are.
        let policy = ReleaseContractCommand.policy(.role(.administrator), openMs: 0).bytes
        for _ in 0..<2 { note.source = try await hospital.stamp("release", policy) }
        let nurse = try await Speaking(.nurse, at: hospital)
        try await test.node.access.log.keep(
            AccessRequest(try nurse.caller, purpose: .treat, workstation: "ward 3"), [note])
        #expect(try await test.node.insiderReport(sinceMs: TestNode.clock() - 3_600_000).isEmpty)
        try await test.stop()
    }

    /// A chart from another system came in one bundle. Who wrote it is looked up once, and not by
    /// reading all of the bundle for each of its records.
    @Test func aLargeChartDoesNotHoldTheReportUp() async throws {
        let folder = try TestFolder()
        let test = try await TestNode(folder.path)
        let hospital = try SharingParty(test.node, test.caller)
        try await hospital.put("Patient", "41")
        let entries = (0..<2_000).map { place in
            #"{"resource":{"resourceType":"Observation","id":"\#(place)","status":"final","#
                + #""code":{"text":"x"},"subject":{"reference":"Patient/41"}},"#
                + #""request":{"method":"PUT","url":"Observation/\#(place)"}}"#
        }.joined(separator: ",")
        let bundle = #"{"resourceType":"Bundle","type":"transaction","entry":[\#(entries)]}"#
        _ = try await BundleProcessor(test.node.records, test.request()).process(Array(bundle.utf8))
        let nurse = try await Speaking(.nurse, at: hospital)
        var note = AccessNote(.opening, of: try test.node.subject(ofPatient: "41"), nil)
        note.step = .ownCare
        for reader in [try nurse.caller, test.caller] {
            try await test.node.access.log.keep(
                AccessRequest(reader, purpose: .treat, workstation: "ward 3"),
                Array(repeating: note, count: 3))
        }
        let start = ContinuousClock.now
        let report = try await test.node.insiderReport(sinceMs: TestNode.clock() - 3_600_000)
        #expect(ContinuousClock.now - start < .seconds(10))
        #expect(report.map(\.person) == [nurse.person])
        // What is written later still counts.
        let head = #"{"resourceType":"Observation","id":"late","status":"final","#
        let body = head + #""code":{"text":"x"},"subject":{"reference":"Patient/41"}}"#
        _ = try await test.node.records.update(
            type: "Observation", id: "late", body: Array(body.utf8),
            WriteRequest(caller: try nurse.caller, reader: nil))
        #expect(try await test.node.insiderReport(sinceMs: TestNode.clock() - 3_600_000).isEmpty)
        // Unchanged charts are not read again. Background work may add to some of the counts.
        var steps: [Int] = []
        for _ in 0..<200 where !steps.contains(0) {
            try await Task.sleep(for: .milliseconds(25))
            let before = try test.node.workCounts()
            _ = try await test.node.insiderReport(sinceMs: TestNode.clock() - 3_600_000)
            steps.append(try (test.node.workCounts() - before).indexSteps)
        }
        #expect(steps.contains(0), "\(steps)")
        // Once the nurse's record belongs to another patient, it explains her reads no longer.
        try await hospital.put("Patient", "42")
        let moved = head + #""code":{"text":"x"},"subject":{"reference":"Patient/42"}}"#
        _ = try await test.node.records.update(
            type: "Observation", id: "late", body: Array(moved.utf8), test.request())
        #expect(try await test.node.insiderReport(sinceMs: TestNode.clock() - 3_600_000) == report)
        try await test.stop()
    }
}

extension InsiderReport {
    fileprivate mutating func addUnexplained(_ event: WireAccessReceipt) {
        if let read = count(event) { keep(event, as: read) }
    }
}
