import AccessAudit
import AccessPolicy
import AuditReports
import Contracts
@testable import FeatureKit
import Identity
import LedgerCore
@testable import NodeTestSupport
@testable import RecordStore
import Testing
@testable import Vault

extension InsiderReportTests {
    /// Neither who the patient is nor how a visit was before opens any more.
    @Test func theReportDoesNotWaitForWhatIsLost() async throws {
        let folder = try TestFolder()
        let test = try await TestNode(folder.path)
        let hospital = try SharingParty(test.node, test.caller)
        let nurse = try await Speaking(.nurse, at: hospital)
        try await hospital.put("Patient", "41")
        for status in ["planned", "in-progress"] {
            try await hospital.put(
                "Encounter", "e",
                #","status":"\#(status)","class":{"code":"IMP"},"#
                    + #""subject":{"reference":"Patient/41"}"#)
        }
        let index = test.node.records.index
        let visit = try required(index.current(type: "Encounter", fhirID: "e"))
        let former = try required(index.version(record: visit.record, 1))
        let patient = try required(index.current(type: "Patient", fhirID: "41"))
        let lost = [former.locator, patient.locator]
        try test.node.vault.keystore.destroy(lost, noting: nil) { _ in }
        var note = AccessNote(.opening, of: try test.node.subject(ofPatient: "41"), nil)
        note.step = .ownCare
        try await test.node.access.log.keep(
            AccessRequest(try nurse.caller, purpose: .treat, workstation: "ward 3"),
            Array(repeating: note, count: 3))
        let report = try await test.node.insiderReport(sinceMs: TestNode.clock() - 3_600_000)
        #expect(report.map(\.person) == [nurse.person])
        try await test.stop()
    }
}
