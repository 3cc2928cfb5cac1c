import AccessAudit
import AccessPolicy
import ClinicalDocumentsParser
import Identity
import Intake
import LedgerCore
import NodeSupport
import RecordStore

/// Undoes what a misfiled document has ended in its former patient's record.
struct MovedDocuments: MoveRule {
    let access: AccessControl

    func requireClean(_ move: PlannedMove) {}

    func complete(moveOf record: Identifier, by caller: () throws -> Caller) async throws {
        // The document's files are refiled next, even if this is refused.
        do { try await reconcile(record, by: caller) } catch
            where error is Unmappable || (error as? NodeError)?.code == .forbidden
        {
            FailureLog.note("reconciling a moved document", error)
        }
    }

    private func reconcile(_ record: Identifier, by caller: () throws -> Caller) async throws {
        let records = access.records
        guard let found = try records.index.found(record: record), !found.row.deleted,
            found.row.type == "DocumentReference",
            let document = try await StoredDocument(found.row, records),
            let intake = access.services.all(IntakeService.self).first
        else { return }
        let reader = try intake.reader(for: caller(), workstation: "intake")
        for subject in try records.formerPatients(of: found).keys
            + [found.data.subject].compactMap({ $0 })
        {
            for patient in try records.index.records(ofSubject: subject, type: "Patient") {
                try await DocumentHistory.reconcile(
                    patient.fhirID, after: nil, reader, moved: document.lineage)
            }
        }
        try await reader.trail.settle(reader.request)
    }
}
