import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import Vault

/// A submitted intent with its checked and planned writes. A class, to avoid copying.
final class PreparedWrites: Sendable {
    let intent: ReceivedIntent
    /// The author's signatures; empty if the node signs on their behalf.
    let stamps: [EStamp]
    /// Empty for contracts that keep no content.
    let writes: [PlannedWrite]
    /// The transaction that the stored versions depend on; `nil` if there are none.
    let naming: PendingCommit?
    /// The reservation by which a retry finds this transaction.
    let idempotency: IdempotencyReservation?

    init(
        intent: ReceivedIntent, stamps: [EStamp], writes: [PlannedWrite] = [],
        naming: PendingCommit? = nil, idempotency: IdempotencyReservation? = nil
    ) {
        self.intent = intent
        self.stamps = stamps
        self.writes = writes
        self.naming = naming
        self.idempotency = idempotency
    }
}

extension Committer {
    /// Commits several independent intents, each atomically. Their versions are stored and their
    /// transactions submitted together, to share the cost.
    ///
    /// - Returns: for each intent, in order, its decision (possibly a refusal) or an error. A vault
    ///   failure fails them all.
    func commit(
        _ items: [PreparedWrites], caller: Caller
    ) async -> [Result<CommittedTransaction, any Error>] {
        var failures = [Int: any Error]()
        var versions = [VersionToSeal]()
        for (place, item) in items.enumerated() {
            do { versions += try sealable(item) } catch { failures[place] = error }
        }
        let places = items.indices.filter { failures[$0] == nil }
        let open = places.map { items[$0] }
        var results = [Result<CommittedTransaction, any Error>]()
        do {
            if versions.isEmpty {
                results = await submit(open, [:], caller)
            } else {
                results = try await ContentFirst.commit {
                    try await put(versions)
                } submit: { sizes in
                    await submit(open, sizes, caller)
                }
            }
        } catch {
            results = open.map { _ in .failure(error) }
        }
        var next = results.makeIterator()
        return items.indices.map { place in
            if let failure = failures[place] { return .failure(failure) }
            return next.next() ?? .failure(CancellationError())
        }
    }

    /// An item's versions.
    ///
    /// - Throws: `NodeError` if one cannot be stored, so that only this item fails.
    private func sealable(_ item: PreparedWrites) throws -> [VersionToSeal] {
        let versions = try versions(item.writes, item.naming)
        guard versions.allSatisfy({ $0.sidecar.count <= Limits.sidecarBytes }) else {
            throw NodeError(
                .tooLarge, "the metadata stored with this resource is too large",
                hint: "split the resource: it has too many references")
        }
        return versions
    }

    /// Submits stored writes and waits for their blocks.
    private func submit(
        _ items: [PreparedWrites], _ sizes: [Identifier: UInt64], _ caller: Caller
    ) async -> [Result<CommittedTransaction, any Error>] {
        let made = items.map { item in
            Result {
                HandedIn(
                    transaction: try transaction(
                        item.intent, stamps: item.stamps,
                        attachment: attachment(
                            item.writes, item.writes.map { sealedSize($0, sizes) },
                            idempotency: item.idempotency),
                        caller: caller),
                    versions: try item.writes.map {
                        try IndexedVersion(written: $0, for: indexer.index)
                    })
            }
        }
        let handedIn = made.compactMap { try? $0.get() }
        indexer.expect(handedIn.flatMap(\.versions))
        let decided = await submit(handedIn.map(\.transaction), by: caller)
        var lost = [Identifier]()
        for (one, decision) in zip(handedIn, decided) {
            if case .success(let committed) = decision, committed.refusal == nil { continue }
            lost += one.versions.map(\.row.locator)
        }
        indexer.forget(lost)
        var next = decided.makeIterator()
        return made.map { one in
            one.flatMap { _ in next.next() ?? .failure(CancellationError()) }
        }
    }

    private struct HandedIn {
        let transaction: UnverifiedTransaction
        let versions: [IndexedVersion]
    }
}
