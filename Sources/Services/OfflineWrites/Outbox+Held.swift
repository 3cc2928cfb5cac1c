import Contracts
package import LedgerCore
import LedgerRuntime
import NodeSupport
import Ordering
package import RecordStore

/// A pending write that waits for a privacy officer.
package struct HeldWrite: Sendable {
    package let transaction: UnverifiedTransaction
    /// Its position in the outbox.
    package let number: UInt64
    /// When the node took it, in ms since 1970.
    package let claimedMs: UInt64
    /// A ledger's refusal, `patient-erased`, `content-lost` or `depends-on-held`.
    package let reason: String
    package let records: [Identifier]
    /// Whether an officer's approval can get it onto the ledger.
    package let isReleasable: Bool

    /// The transaction's id.
    package var id: Digest { transaction.id }
    /// A person, or this node.
    package var author: Identifier { transaction.intent.author }
}

/// The privacy officer's decisions. The caller checks permissions and writes audit events.
extension Outbox {
    /// A node signs its own records alone, so the ledger takes no approval of those.
    private func isReleasable(_ entry: OutboxEntry) -> Bool {
        let waivable: [RefusalReason?] = [
            .keyRevoked, .policyNotMet, .patientErased, .deferralEarly,
        ]
        return waivable.contains(entry.hold) && !entry.isDiscarded
            && entry.transaction.intent.author != engine.node
    }

    /// The held writes and those that depend on them, oldest first.
    package var held: [HeldWrite] {
        let entries = state.withLock { state in
            state.queue.blocked.compactMap { state.queue.entries[$0] }
        }
        return entries.sorted { $0.number < $1.number }.map {
            HeldWrite(
                transaction: $0.transaction, number: $0.number, claimedMs: $0.claimedMs,
                reason: ($0.hold ?? .dependsOnHeld).rawValue, records: $0.versions.map(\.record),
                isReleasable: isReleasable($0))
        }
    }

    /// The later writes that cannot stay if one is discarded.
    package func dependents(of id: Digest) -> [Digest] {
        state.withLock { $0.queue.dependents(of: [id]) }
    }

    /// Whether a write to an erasure's records, or about its patients, awaits a decision.
    package func keepsErased(_ erased: Set<Identifier>, patients: Set<Identifier>) throws -> Bool {
        try state.withLock { $0.queue.entries }.values.contains { entry in
            try entry.versions.contains { erased.contains($0.record) }
                || !patients.isDisjoint(with: entry.patients.values)
                    && erasureHold(of: entry) != nil
        }
    }

    /// The content of a held write, also where the index hides it. A file's bytes are left out.
    package func versions(of id: Digest) async throws -> [StoredVersion] {
        var found = [StoredVersion]()
        for version in try heldEntry(id).versions {
            guard let row = try await read(version.locator)?.row else { continue }
            found.append(try await records.open(row, for: .oversight))
        }
        return found
    }

    /// Lets a held write go to the ledger.
    ///
    /// - Parameter approval: a privacy officer's `approve` signature of the transaction id.
    package func release(_ id: Digest, approval: EStamp) async throws {
        try await exclusively {
            var entry = try heldEntry(id)
            guard isReleasable(entry) else {
                throw NodeError(
                    .conflict, "this write cannot be released: \(entry.hold ?? .dependsOnHeld)",
                    hint: "decide on the write that it depends on, or enter it again and discard it"
                )
            }
            let deferral = Deferral(after: .empty, claimedMs: entry.claimedMs)
            let approved = try entry.transaction.stamped([approval]).deferred(deferral)
            _ = try await engine.verify([approved])[0].get()
            guard try Deferrals.releaser(of: approved, records.state.localOverlay) != nil else {
                throw NodeError(
                    .forbidden, "the approval is not that of a privacy officer of this member",
                    hint: "an officer other than the write's author must sign it")
            }
            try engine.checkPasskeys(of: approved)
            let stamps = entry.transaction.stamps.dropLast(entry.released == nil ? 0 : 1)
            entry.transaction = try entry.transaction.stamped(stamps + [approval])
            if entry.released != .patientErased { entry.released = entry.hold }
            entry.hold = nil
            try update([entry])
            state.withLock { _ = $0.unindexed.insert(id) }
            await FailureLog.attempt("indexing the outbox") { try await indexPending() }
        }
    }

    /// Destroys held writes, so that their records are as before.
    ///
    /// - Throws: `NodeError.conflict` unless all that depends on them is included.
    package func discard(_ ids: [Digest]) async throws {
        try await exclusively {
            var entries = try Set(ids).map(heldEntry).sorted { $0.number > $1.number }
            let others = state.withLock { $0.queue.dependents(of: Set(ids)) }
            guard others.isEmpty else {
                throw NodeError(
                    .conflict, "later writes depend on this one: \(others.count)",
                    hint: "review them, and discard them together with it")
            }
            try requireNoChart(beyond: ids)
            // Otherwise a block could yet name the destroyed content.
            try requireOnline()
            guard state.withLock({ $0.awaited.isEmpty }) else {
                throw NodeError(.busy, "the outbox is being sent", hint: "try again in a moment")
            }
            for place in entries.indices { entries[place].isDiscarded = true }
            try update(entries)
            state.change { $0.needsReview = true }
            try await destroyDiscarded()
        }
    }

    /// Throws if held writes that can be released register a patient who has other records, which
    /// no chart would show once those writes were discarded.
    package func requireNoChart(beyond ids: [Digest]) throws {
        let entries = try ids.map(heldEntry)
        guard entries.contains(where: isReleasable) else { return }
        let created = Set(entries.flatMap(\.versions).filter { $0.number == 1 }.map(\.record))
        for record in created where try records.index.current(record: record)?.type == "Patient" {
            guard let subject = try records.index.subject(of: record) else { continue }
            let others = try records.index.records(ofSubject: subject)
                .count { !created.contains($0.record) && !$0.deleted && !$0.isPrivate }
            guard others > 0 else { continue }
            throw NodeError(
                .conflict, "this write registers a patient who has other records: \(others)",
                hint: "release it, or first discard, move or delete those records")
        }
    }

    private func heldEntry(_ id: Digest) throws -> OutboxEntry {
        let entry = state.withLock { $0.queue.blocked.contains(id) ? $0.queue.entries[id] : nil }
        guard let entry, try records.reader.leaf(of: id) == nil else {
            throw NodeError(.notFound, "no held write has this id")
        }
        return entry
    }
}
