import CivilTime
import Crypto
import LedgerCore
import NodeSupport
package import RecordStore
import SearchIndex
import Synchronization
package import Vault
import struct LedgerCore.Digest

/// Keeps an encrypted token index at another member's node, so that this node's keys can find a
/// patient's records if the local index is lost (``PatientFinder``). The holder learns neither
/// terms nor records; docs/design/threat-model.md says what it does learn.
///
/// The whole index is resent under fresh tokens each time, since incremental updates would link
/// ledger writes to patients. A *head* with a fixed token points to the newest postings.
package final class TokenIndex: Sendable {
    package let holder: PeerProvider
    private let index: RecordIndex
    private let clock: @Sendable () -> UInt64
    private let state = Mutex(State())

    private struct State {
        /// What the holder has; `nil` at first, and after a failure.
        var done: Moment?
        /// When the next upload is due, unless the keys change.
        var next = ContinuousClock.now
        var problem: String?
    }

    /// The index's height and the root of its token keys.
    private struct Moment: Equatable {
        let height: UInt64
        let root: SymmetricKey
    }

    /// Polling interval.
    private static let lookMs = 1_000
    /// Minimum time between uploads; longer after a slow one, to keep the load on both nodes small.
    private static let pause = Duration.hours(1)
    private static let pauseFactor = 200
    /// The delay before retrying. It is long after `tooLarge`, which would recur only after reading
    /// all the entries again.
    static func retry(after error: any Error) -> Duration {
        (error as? NodeError)?.code == .tooLarge ? pause : .seconds(30)
    }
    /// Concurrent uploads of postings; each waits for the holder's disk.
    private static let atOnce = 8
    /// Deletions per run, as a multiple of the postings: enough for a few failed uploads.
    private static let removedFactor = 4
    static let removedMin = 1_024
    /// Most entries; each takes about 16 bytes of memory during an upload.
    private static let entriesMax = 4_000_000

    package init(
        _ holder: PeerProvider, _ index: RecordIndex, clock: @escaping @Sendable () -> UInt64
    ) {
        self.holder = holder
        self.index = index
        self.clock = clock
    }

    /// Why the last upload failed; `nil` if it did not.
    package var problem: String? { state.withLock { $0.problem } }

    /// Whether the holder has what the index knew at a height.
    package func isDone(through height: UInt64) -> Bool {
        state.withLock { $0.done.map { $0.height >= height } ?? false }
    }

    /// Works in the background until it is cancelled.
    package func run() async {
        while !Task.isCancelled {
            do {
                if try isDue() { try await handOver() }
            } catch {
                state.withLock { state in
                    state.done = nil
                    state.next = .now + TokenIndex.retry(after: error)
                    if !Task.isCancelled { state.problem = error.nodeMessage }
                }
            }
            try? await Task.sleep(for: .milliseconds(TokenIndex.lookMs))
        }
    }

    private func isDue() throws -> Bool {
        let (done, next) = state.withLock { ($0.done, $0.next) }
        let isTime = ContinuousClock.now >= next
        guard let done else { return isTime }
        let now = try moment()
        // An erasure changes the root key, which makes the holder's postings unreadable.
        return now.root != done.root || isTime && now.height != done.height
    }

    private func moment() throws -> Moment {
        guard let root = index.rootOfOtherIndices else {
            throw NodeError(.damaged, "the file keys/index.key is missing")
        }
        return Moment(height: try index.appliedHeight ?? 0, root: root)
    }

    /// Uploads all postings and deletes the old ones. One call at a time.
    package func handOver() async throws {
        let began = ContinuousClock.now
        let now = try moment()
        let head = TokenHead(
            epoch: Identifier.random(), height: now.height, timeMs: clock())
        let keys = TokenKeys(root: now.root, epoch: head.epoch)
        let postings = try postings(keys)
        do {
            try await each(Array(postings)) { [holder] token, entries in
                try await holder.put("\(token)", try keys.seal(entries, under: token)[...])
            }
            let (token, posting) = try head.sealed(root: now.root)
            try await holder.put("\(token)", posting[...])
            try await remove(besides: postings.count) { $0 == token || postings[$0] != nil }
        } catch VaultError.full(let place) {
            // Delete everything, so that the next attempt has the whole quota.
            try await remove(besides: postings.count) { _ in false }
            throw VaultError.full(place: place)
        }
        let took = ContinuousClock.now - began
        state.withLock { state in
            state.done = now
            state.next = .now + max(TokenIndex.pause, took * TokenIndex.pauseFactor)
            state.problem = nil
        }
    }

    /// All postings, by token.
    private func postings(_ keys: TokenKeys) throws -> [Digest: [Identifier]] {
        var postings = [Digest: [Identifier]]()
        var count = 0
        try index.forEachPatientEntry { patient, entry in
            count += 1
            guard count <= TokenIndex.entriesMax else {
                throw NodeError(
                    .tooLarge, "a token index can have at most \(TokenIndex.entriesMax) entries")
            }
            switch entry {
            case .identifier(let value):
                postings[keys.token(.identifier(value)), default: []].append(patient)
            case .record(let locator):
                postings[keys.token(.patient(patient)), default: []].append(locator)
            }
        }
        return postings
    }

    /// Deletes the holder's old postings, a page at a time.
    ///
    /// A dishonest holder could list any number, so deletions are capped at a multiple of `count`.
    /// The rest wait for the next run.
    private func remove(
        besides count: Int, _ isKept: @Sendable (Digest) -> Bool
    ) async throws {
        var left = TokenIndex.removedFactor * count + TokenIndex.removedMin
        var cursor: String?
        repeat {
            let page = try await holder.list(after: cursor)
            let old = page.names.filter { !(Digest(hex: $0).map(isKept) ?? false) }.prefix(left)
            try await each(Array(old)) { [holder] in try await holder.delete($0) }
            left -= old.count
            cursor = page.next
        } while cursor != nil && left > 0
    }

    /// Runs `body` on all items with bounded concurrency.
    private func each<Item: Sendable>(
        _ items: [Item], _ body: @escaping @Sendable (Item) async throws -> Void
    ) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            for (index, item) in items.enumerated() {
                if index >= TokenIndex.atOnce { try await group.next() }
                group.addTask { try await body(item) }
            }
            try await group.waitForAll()
        }
    }
}
