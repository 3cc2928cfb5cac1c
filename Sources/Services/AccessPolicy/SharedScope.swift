import CivilTime
package import FoundationEssentials
package import LedgerCore
import LedgerRuntime
import NodeSupport
import Ordering
package import RecordStore
package import Vault
import VaultSharing

/// The subject of a share, consent or objection: all of a patient's records, including later ones,
/// or only some.
package struct SharedScope {
    package let patient: VersionRow
    /// The patient, as `Sidecar.patient` has them.
    package let name: Identifier
    /// These records alone; none for all.
    package let rows: [VersionRow]

    /// Most records that can be listed: as many as an intent has writes.
    static let recordsMax = WireLimit.writesPerIntent

    /// New terms for this scope, with a random secret so that their digest cannot be guessed.
    package var terms: WireShareTerms {
        var terms = WireShareTerms()
        terms.secret = (0..<2).flatMap { _ in Identifier.random().bytes }.field
        terms.patient = patient.record.bytes.field
        terms.records = Set(rows.map(\.record)).sorted().map { $0.bytes.field }
        return terms
    }

    /// Finds a patient of this member, and records about them.
    ///
    /// - Parameters:
    ///   - subject: the patient's FHIR id, or the id of their record.
    ///   - names: `Type/id` or ids of records; none for all.
    /// - Throws: `NodeError`: `notFound`; `forbidden` for what another member keeps;
    ///   `unprocessable` for another patient's record.
    package init(of subject: String, records names: [String], in records: Records) throws {
        patient = try records.row(named: subject, type: "Patient")
        try records.state.requireOwn(patient.record, records.committer.member)
        guard !patient.deleted, let name = try records.index.subject(of: patient.record) else {
            throw NodeError(.gone, "this Patient was deleted")
        }
        guard names.count <= Self.recordsMax else {
            throw NodeError(
                .tooLarge, "at most \(Self.recordsMax) records can be listed at once",
                hint: "list none to cover all of the patient's records, or split the request")
        }
        rows = try names.map { try records.row(named: $0, type: nil) }
        for row in rows {
            guard try records.index.subject(of: row.record) == name else {
                throw NodeError(
                    .unprocessable, "\(row.reference) does not belong to this patient",
                    hint: "files are included with the records that refer to them")
            }
        }
        self.name = name
    }
}

extension ShareTable {
    /// How long unsigned terms are kept: longer than any intent stays valid.
    private static let waitingMs = Duration.days(1).ms

    /// Deletes terms that were not signed in time, or are finished.
    package func sweep(_ keystore: Keystore) throws {
        // Use ledger time: a node that was offline for days may not yet have seen the transactions
        // signed just before.
        let nowMs = news.withLock { $0.timeMs }
        guard isSweepDue(atMs: nowMs) else { return }
        let named = terms
        let waiting = try keystore.allTerms { named.contains($0.bytes.field) }
        for (digest, madeMs) in waiting where madeMs + ShareTable.waitingMs < nowMs {
            try keystore.forgetTerms(digest)
        }
    }

    /// Deletes the terms of ended shares, unless something else, such as another member's share,
    /// names the same digest.
    package func forget(_ over: [Data], _ keystore: Keystore) throws {
        guard !over.isEmpty else { return }
        for digest in unnamed(over).compactMap({ Digest($0) }) {
            try keystore.forgetTerms(digest)
        }
    }
}
