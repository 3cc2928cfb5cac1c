import CairnKit
import TestSupport
import Testing

@testable import AuditReports
@testable import NodeTestSupport

/// The findings that a node keeps between two reports, and across a restart.
@Suite(.features, .timeLimit(.minutes(5))) struct KeptFindingsTests {
    private static let famous =
        #","meta":{"security":[{"system":"http://terminology.hl7.org/CodeSystem/v3-ActCode","#
        + #""code":"CEL"}]}"#

    /// Stores the events of three requests.
    private func read(
        _ subject: Identifier, by reader: Caller, at test: TestNode,
        kind: AccessNote.Kind = .opening, step: AccessStep = .ownCare
    ) async throws {
        var note = AccessNote(kind, of: subject, nil)
        note.step = step
        try await test.node.access.log.keep(
            AccessRequest(reader, purpose: .treat, workstation: "ward 3"), [note, note, note])
    }

    private func visit(of patient: Int, naming nurse: Int) -> String {
        #","status":"in-progress","class":{"code":"IMP"},"#
            + #""subject":{"reference":"Patient/\#(patient)"},"#
            + #""participant":[{"individual":{"reference":"Practitioner/\#(nurse)"}}]"#
    }

    /// The report of a review that begins now.
    private func reviewedAnew(_ node: CairnNode) async throws -> [InsiderReport.Suspicion] {
        var progress = try ReviewProgress(node.access, firstDay: 0, saved: nil)
        while try await progress.judgeEvents(through: node.access.log.count) {}
        return progress.findings.reads.suspicions()
    }

    @Test func keptFindingsAreThoseOfANewReview() async throws {
        var random = SeededGenerator(announcing: #function)
        let folder = try TestFolder()
        var test = try await TestNode(folder.path)
        var hospital = try SharingParty(test.node, test.caller)
        var nurses = [Caller]()
        for place in 0..<3 {
            let nurse = try await Speaking(.nurse, at: hospital)
            nurses.append(try nurse.caller)
            try await hospital.put("Practitioner", "\(place)", nurse.identifier)
        }
        for patient in 0..<6 { try await hospital.put("Patient", "\(patient)") }
        for turn in 1...60 {
            let nurse = Int.random(in: 0..<3, using: &random)
            let patient = Int.random(in: 0..<6, using: &random)
            let subject = try test.node.subject(ofPatient: "\(patient)")
            switch Int.random(in: 0..<10, using: &random) {
            case 0: try await hospital.put("Patient", "\(patient)", Self.famous)
            case 1:
                try await hospital.put("Encounter", "\(turn)", visit(of: patient, naming: nurse))
            case 2: try await read(subject, by: nurses[nurse], at: test, kind: .export)
            case 3...6: try await read(subject, by: nurses[nurse], at: test, step: .relationship)
            default: try await read(subject, by: nurses[nurse], at: test)
            }
            if turn.isMultiple(of: 20) {
                try await test.stop()
                test = try await TestNode(folder.path)
                hospital = try SharingParty(test.node, test.caller)
            } else if Bool.random(using: &random) {
                continue
            }
            let kept = try await test.node.insiderReport(sinceMs: 0)
            let anew = try await reviewedAnew(test.node)
            #expect(kept == anew, "turn \(turn)")
        }
        try await test.stop()
    }

    /// A nurse reads her own patient again and again, a stranger once, and lists many.
    @Test func neitherAReportNorAStartJudgesExplainedReadsAgain() async throws {
        var random = SeededGenerator(announcing: #function)
        let folder = try TestFolder()
        let test = try await TestNode(folder.path)
        let hospital = try SharingParty(test.node, test.caller)
        let nurse = try await Speaking(.nurse, at: hospital)
        let caller = try nurse.caller
        try await hospital.put("Practitioner", "0", nurse.identifier)
        for patient in ["0", "1"] { try await hospital.put("Patient", patient) }
        try await hospital.put("Encounter", "e", visit(of: 0, naming: 0))
        try await read(test.node.subject(ofPatient: "1"), by: caller, at: test)
        let listings = (0..<InsiderReport.listedMin).map { _ in
            AccessNote(.listing, of: Identifier(using: &random), nil)
        }
        try await test.node.access.log.keep(
            AccessRequest(caller, purpose: .treat, workstation: "ward 3"), listings)
        let report = try await test.node.insiderReport(sinceMs: 0)
        #expect(Array(report.prefix(2)).map(\.reasons) == [[.noRelationship], [.bulk]])

        for _ in 0..<ReadReview.backlogMax {
            try await read(test.node.subject(ofPatient: "0"), by: caller, at: test)
        }
        // Nobody asks for a report, and little is left for the next one.
        let review = test.node.services[ReadReview.self]
        _ = try await TestNetwork.value("the reads are judged") {
            let backlog = try await review.withProgress { $0.backlog }
            return backlog < ReadReview.backlogMax ? true : nil
        }
        #expect(try await test.node.insiderReport(sinceMs: 0) == report)
        try await test.stop()

        let again = try await TestNode(folder.path)
        let backlog = try await again.node.services[ReadReview.self].withProgress { $0.backlog }
        #expect(backlog == 3 + InsiderReport.namedMax)
        #expect(try await again.node.insiderReport(sinceMs: 0) == report)
        // A crash now would leave nothing that could be out of date.
        let store = try FeatureStore<ReviewProgress.Saved>(
            ReadReview.declaration, in: again.node.services[FeatureStores.self])
        #expect(try store.names().isEmpty)
        try await again.stop()
        #expect(try store.names().count == 1)
    }

    @Test func aRepeatedReadOnTheTeamOpensNoRecordUntilThePatientChanges() async throws {
        let folder = try TestFolder()
        let test = try await TestNode(folder.path)
        let hospital = try SharingParty(test.node, test.caller)
        try await hospital.put("Patient", "41")
        let subject = try test.node.subject(ofPatient: "41")
        let nurse = try await Speaking(.nurse, at: hospital)
        // Background work is counted too, so the least of some tries is taken.
        var least = Int.max
        for _ in 0..<10 {
            let before = try test.node.workCounts()
            try await read(subject, by: nurse.caller, at: test, step: .relationship)
            #expect(try await test.node.insiderReport(sinceMs: 0).isEmpty)
            least = min(least, try (test.node.workCounts() - before).openedVersions)
        }
        #expect(least == 0)

        try await hospital.put("Patient", "41", Self.famous)
        let report = try await test.node.insiderReport(sinceMs: 0)
        #expect(report.map(\.reasons) == [[.publicPerson]])
        try await test.stop()
    }

    /// A stranger and a nurse on duty read a public figure's chart.
    @Test func anErasureLeavesOnlyWhatTheAuditLogSays() async throws {
        let folder = try TestFolder()
        let test = try await TestNode(folder.path)
        let hospital = try SharingParty(test.node, test.caller)
        let record = try await hospital.put("Patient", "41", Self.famous)
        let subject = try test.node.subject(ofPatient: "41")
        let stranger = try await Speaking(.nurse, at: hospital)
        let onDuty = try await Speaking(.nurse, at: hospital)
        try await read(subject, by: stranger.caller, at: test)
        try await read(subject, by: onDuty.caller, at: test, step: .relationship)
        let before = try await test.node.insiderReport(sinceMs: 0)
        #expect(before.map(\.reasons) == [[.noRelationship, .publicPerson], [.publicPerson]])

        try await hospital.erase(record)
        let after = try await test.node.insiderReport(sinceMs: 0)
        let left = after.filter { $0.person != test.caller.person }
        #expect(left.map(\.person) == [stranger.person])
        #expect(left.map(\.reasons) == [[.noRelationship]])
        try await test.stop()
    }
}
