import CairnKit
import ClinicalDocumentsParser

/// Undoes what a misfiled document has ended in its former patient's record, and tells staff of
/// entries that did not move with it.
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
            let intake = access.services.all(IntakeService.self).first
        else { return }
        let former = try records.moves.formerPatients(of: found)
        let isRetracted = try await records.open(found.row, for: .rewrite).parsed().isRetracted
        var restoring: [Identifier: [String]] = [:]
        for (subject, row) in former {
            restoring[subject] = try await ReplacementChain(records).superseded(
                byMisfiled: row, of: subject)
        }
        if isRetracted, let subject = found.data.subject {
            restoring[subject] = try await ReplacementChain(records).superseded(
                byMisfiled: found.row, of: subject)
        }
        let document = try await StoredDocument(found.row, records)
        guard document != nil || !restoring.values.allSatisfy(\.isEmpty) else { return }
        let reader = try intake.reader(for: caller(), workstation: "intake")
        if !isRetracted, try await hasLeftEntries(with: former),
            let subject = found.data.subject,
            let patient = try records.index.records(ofSubject: subject, type: "Patient").first
        {
            try await ReviewRequest.queue(
                found.row.reference, patient: patient.fhirID, reader,
                because: "it was moved here without some of its entries, so an allergy, "
                    + "medicine or problem may be missing")
        }
        for subject in former.keys + [found.data.subject].compactMap({ $0 }) {
            for patient in try records.index.records(ofSubject: subject, type: "Patient") {
                try await DocumentHistory.reconcile(
                    patient.fhirID, after: nil, reader,
                    moved: document?.lineage ?? DocumentLineage(),
                    restoring: restoring[subject] ?? [])
            }
        }
        try await reader.trail.settle(reader.request)
    }

    /// An entry stays with a former patient if another of their documents repeats it.
    private func hasLeftEntries(with former: [Identifier: VersionRow]) async throws -> Bool {
        for (subject, row) in former {
            for reference in try await StoredDocument(row, access.records)?.entries ?? [] {
                guard case .relative(let type, let id, _) = ReferenceTarget(reference),
                    type != "Patient",
                    let entry = try access.records.index.found(type: type, fhirID: id)
                else { continue }
                if entry.data.subject == subject, !entry.row.deleted { return true }
            }
        }
        return false
    }
}
