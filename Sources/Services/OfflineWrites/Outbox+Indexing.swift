import Contracts
import LedgerCore
import LedgerRuntime
import NodeSupport
import Ordering
import RecordStore
import Vault

/// Keeps the index in step with the entries. All of it runs within `exclusively`.
extension Outbox {
    /// Adds the pending versions that the index lacks, in order.
    func indexPending() async throws {
        let (entries, observer) = state.withLock { state in
            (state.unindexed.compactMap { state.queue.entries[$0] }, state.observer)
        }
        var indexed = [UnverifiedTransaction]()
        var failure = (any Error)?.none
        for entry in entries.sorted(by: { $0.number < $1.number }) {
            do {
                if !entry.isDiscarded { try await index(entry) }
                state.withLock { _ = $0.unindexed.remove(entry.id) }
                indexed.append(entry.transaction)
            } catch { failure = VaultProblem.error(error) }
        }
        if !indexed.isEmpty { observer?(indexed) }
        if let failure { throw failure }
    }

    private func index(_ entry: OutboxEntry) async throws {
        var entry = entry
        var lacking = [IndexedVersion]()
        for version in entry.versions where try records.state.erasure(of: version.record) == nil {
            if try records.index.version(record: version.record, version.number) != nil {
                entry.patients[version.record] = try records.index.subject(of: version.record)
                continue
            }
            guard let found = try await read(version.locator) else {
                entry.hold = .contentLost
                return try update([entry])
            }
            entry.patients[version.record] = found.patient
            if try entry.hold == nil || !isHidden(version, of: entry) { lacking.append(found) }
        }
        state.withLock { $0.queue.setPatients(entry.patients, of: entry.id) }
        if !lacking.isEmpty { try indexer.publish(pending: lacking, of: entry.id) }
    }

    /// `nil` if the version is lost for good.
    func read(_ locator: Identifier) async throws -> IndexedVersion? {
        guard try records.vault.hasWhole(locator) else { return nil }
        do { return try await indexer.take(locator) } catch let error as VaultError {
            guard try await records.vault.isLost(locator) else { throw error }
            return nil
        }
    }

    /// Whether a version belongs to a record that the ledger lacks, and would bring back data of an
    /// erased patient.
    private func isHidden(_ version: OutboxEntry.Version, of entry: OutboxEntry) throws -> Bool {
        try entry.patients[version.record].map(records.isErased(patient:)) == true
            && records.state.overlay.value(.record(version.record)) == nil
    }

    /// The hold that an erasure puts on an entry.
    func erasureHold(of entry: OutboxEntry) throws -> RefusalReason? {
        if try entry.versions.contains(where: { try records.state.erasure(of: $0.record) != nil }) {
            return .recordErased
        }
        guard entry.released != .patientErased else { return nil }
        return try Set(entry.patients.values).contains(where: records.isErased(patient:))
            ? .patientErased : nil
    }

    /// Puts a hold on the entries that an erasure affects, and hides erased patients' new records.
    func reviewErasures() throws {
        var changed = [OutboxEntry]()
        var hidden = [Identifier]()
        for var entry in state.withLock({ $0.queue.ordered }) {
            guard entry.hold != .contentLost, let hold = try erasureHold(of: entry) else {
                continue
            }
            for version in entry.versions where version.number == 1 {
                guard try records.index.current(record: version.record) != nil else { continue }
                if try isHidden(version, of: entry) { hidden.append(version.record) }
            }
            guard entry.hold != hold else { continue }
            entry.hold = hold
            changed.append(entry)
        }
        try update(changed)
        if !hidden.isEmpty { try records.index.erase(hidden) }
    }

    /// Destroys the index rows and keys of discarded entries. It may be repeated after a crash.
    func destroyDiscarded() async throws {
        let entries = state.withLock { $0.queue.entries.values.filter(\.isDiscarded) }
        guard !entries.isEmpty else { return }
        // An erasure needs its records' rows, and removes them itself.
        let living = try entries.flatMap(\.versions).map(\.record)
            .filter { try records.state.erasure(of: $0) == nil }
        try await indexer.withdraw(Set(entries.map(\.id)), from: Set(living))
        try records.vault.forget(
            entries.flatMap { entry in
                let naming = PendingCommit(
                    transaction: entry.id, endMs: entry.transaction.intent.notAfterMs)
                return entry.versions.map { NamedVersion(locator: $0.locator, naming: naming) }
            })
        remove(entries.map(\.id))
        try log.save()
        state.withLock { $0.observer }?([])
    }
}
