import Contracts
import LedgerCore
import LedgerRuntime
import NodeSupport
import OfflineWrites

/// Checks the outbox's log, and lists the versions that the vault must have for it.
struct OutboxCheck {
    /// By locator.
    private(set) var versions: [Identifier: CommittedVersion] = [:]
    /// Records of writes whose discarding is unfinished.
    private(set) var discarding: Set<Identifier> = []

    init(_ replay: Replay, _ report: inout VerificationReport) {
        let place = replay.directory.outbox
        do {
            let entries = try OutboxContents(replay.directory, replay.identity, replay.state)
                .entries
            for entry in entries where entry.hold != .contentLost { add(entry) }
            guard !entries.isEmpty else { return }
            report.warn(
                "outbox", place,
                "writes that are not on the ledger yet: \(entries.count), of which "
                    + "\(entries.count { $0.hold != nil }) are held for a privacy officer")
        } catch {
            report.damage("outbox", place, error.nodeMessage)
        }
    }

    private mutating func add(_ entry: OutboxEntry) {
        guard !entry.isDiscarded else { return discarding.formUnion(entry.versions.map(\.record)) }
        for version in entry.versions {
            versions[version.locator] = CommittedVersion(
                record: version.record, version: version.number, commitment: version.commitment,
                height: PendingWrites.height, transaction: entry.transaction.id)
        }
    }
}
