import CairnKit
import Erasure
import FoundationEssentials

// The share of a whole patient covers the Patients that are merged with hers, while they are. The
// custodian names them, and the grantee's progress repeats the names. When one is added, the
// grantee fetches the share from its start; when one is gone, it destroys that Patient's copies.

extension ShareSender {
    /// The merged Patients whose records a share covers now, sorted by record.
    func merged(under given: Given, _ progress: WireShareProgress) throws -> [FoundRecord] {
        guard progress.hasMerged, given.records.isEmpty,
            let patient = try given.patient.flatMap({ try records.index.current(record: $0) })
        else { return [] }
        return try records.index.merged(with: patient).sorted { $0.row.record < $1.row.record }
    }

    /// The batch that names a share's merged Patients; `nil` if the grantee's node knows them.
    func mergeNote(
        _ given: Given, _ share: WireShareState, about progress: WireShareProgress,
        to member: Identifier
    ) async throws -> WireShareBatch? {
        let names = given.merged.map(\.row.record.bytes.field)
        guard names != progress.merged.records else { return nil }
        let added = given.merged.filter {
            !progress.merged.records.contains($0.row.record.bytes.field)
        }
        try await noteHandOver(given, share, of: added.map(\.row.record), to: member)
        var batch = nothing(for: member)
        batch.share = progress.share
        batch.forbidden = progress.forbidden
        batch.merged.records = names
        return batch
    }

    /// Whether the grantee would file a version under the Patient that it has here. It files one
    /// that names nobody under the share's own, where it would outlast the merge.
    func namesItsPatient(_ stored: StoredVersion) throws -> Bool {
        guard stored.sidecar.form == .fhirJSON, stored.row.type != "Patient" else { return true }
        return try PatientCompartment.subject(of: stored.parsed()) != nil
    }
}

extension ShareSender.Given {
    /// Whether it covers a subject only because of a merge.
    func isMerged(_ subject: Identifier) -> Bool { merged.contains { $0.data.subject == subject } }
}

extension ShareReceiver {
    /// Destroys the copies of Patients that are no longer merged with a share's.
    func withdraw(
        unmerged patients: [Data], of id: Digest, from custodian: Data
    ) async throws {
        guard !patients.isEmpty else { return }
        let subjects = Set(try table.subjects(ofCopies: patients, vault.keystore))
        let records = try vault.keystore.copies(of: id).map(\.record).filter {
            try index.subject(of: $0).map(subjects.contains) == true
        }
        await abandon(id)
        try await eraser.withdraw(Set(records), of: id, from: custodian)
    }
}
