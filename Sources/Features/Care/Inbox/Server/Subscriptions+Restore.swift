import CairnKit

/// Subscriptions that come back from a backup.
///
/// Their receivers may have been told since under the numbers that would come next here, and would
/// take new events for old ones.
extension Subscriptions {
    /// Is there until the node has seen that its subscriptions come from a backup.
    static func restored(_ folder: String) -> String { folder + "/restored" }

    /// Has the subscriptions of this folder begin again at the next start.
    static func noteRestore(_ folder: String) throws {
        if !FileSystem.exists(folder) { try FileSystem.makeDirectory(folder, mode: 0o700) }
        try FileSystem.write([], to: restored(folder), mode: 0o600)
    }

    /// Whether records of the backup are gone: by a receipt that the restore has replayed, or
    /// because newer keys lack them. The backup's ledger knows nothing of an erasure since.
    func hasLostRecords() throws -> Bool {
        try access.records.index.lost.count > 0
            || !ReceiptFolder(path: access.directory.erasures).readRestored().isEmpty
    }

    /// Whether a restored one is about a Patient, or of a patient, whom this node no longer has.
    func hasLostItsPatient(_ kept: WireSubscription) throws -> Bool {
        let index = access.records.index
        guard !kept.once else { return false }
        if let subject = Identifier(kept.subject) {
            return try !index.found(ofSubject: subject).contains { $0.row.type == "Patient" }
        }
        guard let person = Identifier(kept.person) else { return false }
        return try isOnlyPatient(person) && access.records.patients(ofPerson: person).isEmpty
    }
}

extension WireSubscription {
    /// More events than anybody is told of between two backups.
    private static let restoreGap: UInt64 = 1_000_000

    /// Greets the receiver anew, and goes on behind a gap: both say that something may be missing.
    /// What the receiver had not confirmed comes under new numbers.
    mutating func beginAgain() {
        for index in events.indices where events[index].number > confirmed {
            events[index].number += WireSubscription.restoreGap
        }
        newest += WireSubscription.restoreGap
        confirmed += WireSubscription.restoreGap
        active = false
    }
}
