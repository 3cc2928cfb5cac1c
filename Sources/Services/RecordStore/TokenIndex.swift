import Crypto
import LedgerCore
import NodeSupport
import SearchIndex
import Synchronization
package import Vault
import struct LedgerCore.Digest

/// Keeps a token index at another member's node: whoever has this node's keys finds a patient's
/// records by it where the node's own index is lost (``PatientFinder``). Its holder learns neither
/// terms nor records; docs/design/threat-model.md says what it does learn.
///
/// Everything is handed over anew each time, under tokens that the holder has never seen: which
/// postings change would tell whose records the writes on the ledger are. A *head*, whose token
/// stays, leads to the newest ones.
package final class TokenIndex: Sendable {
    package let holder: PeerProvider
    private let index: RecordIndex
    private let clock: @Sendable () -> UInt64
    private let state = Mutex(State())

    private struct State {
        /// What the holder has; `nil` at first, and after a failure.
        var done: Moment?
        /// When it is looked at again, unless the keys change.
        var next = ContinuousClock.now
        var problem: String?
    }

    /// What the index knows, and what its keys follow from.
    private struct Moment: Equatable {
        let height: UInt64
        let root: SymmetricKey
    }

    /// Between two looks whether there is something to do.
    private static let lookMs = 1_000
    /// Between two times that everything is handed over, and longer where that takes long: it stays
    /// a small part of what both nodes do.
    private static let pause = Duration.seconds(3_600)
    private static let pauseFactor = 200
    /// How long a failure is waited out, as where the holder is away. With too many entries it
    /// fails again, after all that it takes have been read.
    static func retry(after error: any Error) -> Duration {
        (error as? NodeError)?.code == .tooLarge ? pause : .seconds(30)
    }
    /// Postings that are handed over side by side: each waits for the holder's disk.
    private static let atOnce = 8
    /// Postings that go in one time: what a few times left that failed half-way.
    private static let removedFactor = 4
    static let removedMin = 1_024
    /// Entries, at some 16 bytes of memory each while they are handed over.
    private static let entriesMax = 4_000_000

    package init(
        _ holder: PeerProvider, _ index: RecordIndex, clock: @escaping @Sendable () -> UInt64
    ) {
        self.holder = holder
        self.index = index
        self.clock = clock
    }

    /// Why the holder does not have what it should; `nil` where it has.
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
                let words = (error as? NodeError)?.message ?? "\(error)"
                state.withLock { state in
                    state.done = nil
                    state.next = .now + TokenIndex.retry(after: error)
                    if !Task.isCancelled { state.problem = words }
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
        // Records were erased: what the holder has opens no more.
        return now.root != done.root || isTime && now.height != done.height
    }

    private func moment() throws -> Moment {
        guard let root = index.rootOfOtherIndices else {
            throw NodeError(.damaged, "the file keys/index.key is missing")
        }
        return Moment(height: try index.appliedHeight ?? 0, root: root)
    }

    /// Hands everything over, and has the holder let go of what it had. One call at a time.
    package func handOver() async throws {
        let began = ContinuousClock.now
        let now = try moment()
        var random = SystemRandomNumberGenerator()
        let head = TokenHead(
            epoch: Identifier(using: &random), height: now.height, timeMs: clock())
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
            // The next time has all the room.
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

    /// Has the holder let go of what it had before, a page at a time.
    ///
    /// It may name more than it ever got. Of names beyond some times as many as it has now, the
    /// rest is left for the next time.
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

    /// Runs `body` for all, some at a time.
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
