package import FoundationEssentials
package import LedgerCore
import LedgerRuntime
import NodeSupport
import Ordering
package import RecordStore
package import Vault
import VaultSharing

/// What somebody wants to share, permit or forbid: all that is said of a patient, later records
/// too, or some of it.
package struct SharedScope {
    package let patient: VersionRow
    /// The patient, as `Sidecar.patient` has them.
    package let name: Identifier
    /// These records alone; none for all.
    package let rows: [VersionRow]

    /// Records that are named by themselves: as many as an intent has writes.
    static let recordsMax = WireLimit.writesPerIntent

    /// Terms about it, which nobody can guess.
    package var terms: WireShareTerms {
        var random = SystemRandomNumberGenerator()
        var terms = WireShareTerms()
        terms.secret = (0..<2).flatMap { _ in Identifier(using: &random).bytes }.field
        terms.patient = patient.record.bytes.field
        terms.records = Set(rows.map(\.record)).sorted().map { $0.bytes.field }
        return terms
    }
}

extension Records {
    /// Finds a patient of this member, and records about them.
    ///
    /// - Parameters:
    ///   - subject: the patient's FHIR id, or the id of their record.
    ///   - names: `Type/id` or ids of records; none for all.
    /// - Throws: `NodeError`: `notFound`; `forbidden` for what another member keeps;
    ///   `unprocessable` for another patient's record.
    package func sharedScope(of subject: String, records names: [String]) throws -> SharedScope {
        let patient = try row(named: subject, type: "Patient")
        try state.requireOwn(patient.record, committer.member)
        guard !patient.deleted, let name = try index.subject(of: patient.record) else {
            throw NodeError(.gone, "this Patient was deleted")
        }
        guard names.count <= SharedScope.recordsMax else {
            throw NodeError(
                .tooLarge, "at most \(SharedScope.recordsMax) records can be listed at once",
                hint: "list none to cover all of the patient's records, or split the request")
        }
        let rows = try names.map { try row(named: $0, type: nil) }
        for row in rows {
            guard try index.subject(of: row.record) == name else {
                throw NodeError(
                    .unprocessable, "\(row.reference) does not belong to this patient",
                    hint: "files are included with the records that refer to them")
            }
        }
        return SharedScope(patient: patient, name: name, rows: rows)
    }
}

extension ShareTable {
    /// How long terms wait for the ledger: longer than any intent can be handed in.
    private static let waitingMs: UInt64 = 24 * 3_600_000

    /// Forgets terms that nobody stamped in time, or that are done with.
    package func sweep(_ keystore: Keystore) throws {
        // By the ledger's time, and no clock's: a node that was off or cut off for days has yet to
        // hear of what was stamped just before.
        let nowMs = news.withLock { $0.timeMs }
        guard isSweepDue(atMs: nowMs) else { return }
        let named = terms
        let waiting = try keystore.allTerms { named.contains($0.bytes.field) }
        for (digest, madeMs) in waiting where madeMs + ShareTable.waitingMs < nowMs {
            try keystore.forgetTerms(digest)
        }
    }

    /// Forgets terms of what is over, but for those that anything else names: another member's
    /// share may have named them, too.
    package func forget(_ over: [Data], _ keystore: Keystore) throws {
        guard !over.isEmpty else { return }
        for digest in unnamed(over).compactMap({ Digest($0) }) {
            try keystore.forgetTerms(digest)
        }
    }
}
