package import LedgerCore
package import NodeSupport
import Synchronization
package import Vault

/// Garbage-collects versions that were stored but never accepted: their keys, packs, fragments and
/// catalogue entries. Their transactions were refused, never ordered, or cut off by a crash.
///
/// Contract:
/// - A version is an orphan once its transaction's window has ended in a block *applied here* and
///   no applied block accepted it: no later block can. No wall clock is used.
/// - A halted node collects nothing, since its state may be wrong.
/// - A freshly restored node removes no uncatalogued fragments: they may be newer than its keys,
///   and restoring a newer backup would need them.
/// - A crash anywhere is harmless; the next round resumes. A failure is kept in `problem`, and the
///   round is retried.
package final class OrphanCollector: Sendable {
    /// What was collected since the start.
    package struct Tally: Hashable, Sendable {
        /// Versions whose keys were destroyed.
        package var versions = 0
        /// Packs that were removed whole.
        package var packs = 0
        /// Fragments that were not in the catalogue.
        package var fragments = 0

        package init() {}
    }

    /// Versions that one round settles.
    private static let roundVersions = 1_024
    /// Merged packs that one round removes: a backup waits for its end.
    private static let roundPacks = 256
    /// Most accepted versions queued for settling; any more are looked up on the ledger later.
    private static let acceptedMax = 65_536
    private static let pauseMs = 1_000
    private static let shortPauseMs = 20
    /// Delay before retrying a backend's failed deletion, or a failed step.
    private static let retrySeconds = 60

    private let vault: Vault
    private let appliedMs: @Sendable () -> UInt64?
    private let accepted: @Sendable (Digest) throws -> Set<Identifier>
    private let hold: @Sendable () -> DataDirectoryLock?
    private let isRestored: Bool

    private struct State {
        var accepted: [NamedVersion] = []
        var tally = Tally()
        var problem: String?
        /// When to retry half-collected packs and failed deletions; `nil` if none is pending.
        var retryAt: ContinuousClock.Instant? = .now
    }
    private let state = Mutex(State())

    /// - Parameters:
    ///   - appliedMs: the time of the newest applied block, milliseconds since 1970; `nil` where
    ///     nothing may be collected.
    ///   - accepted: the locators of the accepted transaction with an id; none if there is none.
    ///     The id is not enough: another submission of the same intent may be the accepted one.
    ///   - hold: takes the lock for one round; `nil` while a backup is copying.
    ///   - isRestored: whether the data directory was just restored from a backup.
    package init(
        vault: Vault, isRestored: Bool = false, appliedMs: @escaping @Sendable () -> UInt64?,
        accepted: @escaping @Sendable (Digest) throws -> Set<Identifier>,
        hold: @escaping @Sendable () -> DataDirectoryLock?
    ) {
        self.hold = hold
        self.isRestored = isRestored
        self.vault = vault
        self.appliedMs = appliedMs
        self.accepted = accepted
    }

    /// What was collected since the start.
    package var tally: Tally { state.withLock { $0.tally } }

    /// Why the newest round failed; `nil` where it did not.
    package var problem: String? { state.withLock { $0.problem } }

    /// Takes note of versions that a block accepted: they stay, and need not be looked up.
    package func note(_ accepted: [NamedVersion]) {
        state.withLock { state in
            guard state.accepted.count + accepted.count <= OrphanCollector.acceptedMax else {
                return
            }
            state.accepted += accepted
        }
    }

    /// Works in the background until it is cancelled.
    package func run() async {
        // An unfinished sweep runs again at the next start.
        var sweep = vault.needsSweep && !isRestored ? FragmentSweep(vault) : nil
        while !Task.isCancelled {
            var isMore = false
            guard let held = hold() else {
                try? await Task.sleep(for: .milliseconds(OrphanCollector.pauseMs))
                continue
            }
            do {
                isMore = try await round() || vault.hasReplaced
                if sweep != nil, appliedMs() != nil {
                    let removed = try await sweep?.step() ?? 0
                    state.withLock { $0.tally.fragments += removed }
                    isMore = isMore || sweep?.isLooking == true
                    if sweep?.isDone == true { sweep = nil }
                }
                state.withLock { $0.problem = nil }
            } catch {
                state.withLock { $0.problem = error.nodeMessage }
            }
            held.release()
            let pauseMs = isMore ? OrphanCollector.shortPauseMs : OrphanCollector.pauseMs
            try? await Task.sleep(for: .milliseconds(pauseMs))
        }
        FailureLog.attempt("settling accepted writes") { try settleAccepted() }
    }

    /// One bounded piece of work. Returns whether more is due. For one caller at a time.
    package func round() async throws -> Bool {
        try settleAccepted()
        if state.withLock({ $0.retryAt.map { $0 <= .now } ?? false }) {
            try await removeDoomed()
        } else if vault.hasReplaced {
            try await removeReplaced()
        }
        guard let timeMs = appliedMs() else { return false }
        return try await collect(before: timeMs)
    }

    private func settleAccepted() throws {
        let accepted = state.withLock { state in
            defer { state.accepted.removeAll() }
            return state.accepted
        }
        try vault.settle(accepted)
    }

    /// Settles versions whose windows ended before an applied block.
    private func collect(before timeMs: UInt64) async throws -> Bool {
        let ended = try vault.takeEnded(before: timeMs, limit: OrphanCollector.roundVersions)
        guard !ended.isEmpty else { return false }
        do {
            let kept = Set(try stillNamed(ended))
            try vault.settle(Array(kept))
            let orphans = ended.filter { !kept.contains($0) }
            if !orphans.isEmpty {
                try vault.forget(orphans)
                state.withLock { $0.tally.versions += orphans.count }
                CrashPoint.afterForgetting.pass()
                try await removeDoomed()
            }
        } catch {
            vault.revisit(ended)
            throw error
        }
        return ended.count == OrphanCollector.roundVersions
    }

    /// Those of the versions that the ledger has accepted.
    private func stillNamed(_ versions: [NamedVersion]) throws -> [NamedVersion] {
        var last: (transaction: Digest, locators: Set<Identifier>)?
        return try versions.filter { version in
            let transaction = version.naming.transaction
            if last?.transaction != transaction {
                last = (transaction, try accepted(transaction))
            }
            return last?.locators.contains(version.locator) == true
        }
    }

    /// Deletes the fragments of replaced packs, and schedules a retry if a backend fails.
    private func removeReplaced() async throws {
        let isGone = try await vault.removeReplaced(limit: OrphanCollector.roundPacks)
        guard !isGone else { return }
        state.withLock { state in
            state.retryAt = state.retryAt ?? .now + .seconds(OrphanCollector.retrySeconds)
        }
    }

    /// Deletes packs marked for collection, now or before a crash, and replaced packs.
    private func removeDoomed() async throws {
        // Set first, so that a failed step is retried too.
        state.withLock { $0.retryAt = .now + .seconds(OrphanCollector.retrySeconds) }
        let doomed = try vault.doomed(limit: OrphanCollector.roundVersions)
        var isLeft = false
        for pack in doomed {
            try Task.checkCancellation()
            try vault.strike(pack)
            CrashPoint.afterStriking.pass()
            guard await vault.removeCopies(of: pack, isHasty: isLeft) else {
                isLeft = true
                continue
            }
            CrashPoint.afterRemoving.pass()
            try vault.finish(pack)
            state.withLock { $0.tally.packs += 1 }
        }
        // Packs that were merged into others go the same way.
        let isGone = try await vault.removeReplaced(limit: OrphanCollector.roundPacks)
        isLeft = isLeft || !isGone
        guard !isLeft else {
            throw NodeError(
                .unavailable, "a storage backend has not deleted a garbage-collected pack")
        }
        let isMore = doomed.count == OrphanCollector.roundVersions
        state.withLock { $0.retryAt = isMore ? .now : nil }
    }
}
