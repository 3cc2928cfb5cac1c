import ChainStore
import Contracts
import Glibc
import LedgerCore
import NodeSupport
import Ordering
import Synchronization

/// Computes deferred state roots in the background, storing tree pages as they are finished so that
/// no block waits for all of them.
///
/// The work is paced over the available time, unless a block is waiting for the root. At full speed
/// it would take a whole core from requests.
final class StateRootWorker: Sendable {
    private let begun = Handoff<BegunSeal>(limit: EngineLimit.begunSeals)
    private let store: any LedgerStore
    private let state = Mutex(State())
    /// Whether a block is waiting for the root.
    private let isUrgent = Atomic<Bool>(false)

    private struct State {
        var done: (height: UInt64, sealed: SealedState)?
        /// The height of the newest root that a block asked for.
        var taken: UInt64 = 0
    }

    /// - Parameter store: has the pages of the state tree.
    init(store: any LedgerStore) { self.store = store }

    /// Runs until `close`.
    func run() async {
        while let seals = await begun.takeAll() {
            for seal in seals { finish(seal) }
        }
    }

    func begin(_ seal: BegunSeal) async { await begun.give(seal) }

    func close() { begun.close() }

    private func finish(_ seal: BegunSeal) {
        state.withLock { state in
            guard seal.height > state.taken else { return }
            // A failure recurs, and is reported, in the block that needs the root.
            state.done = (try? storing(seal)).map { (seal.height, $0) }
        }
    }

    /// Computes the root and stores its pages.
    private func storing(_ seal: BegunSeal) throws -> SealedState {
        let clock = ContinuousClock()
        let start = clock.now
        var parts = 0
        var sealed = try seal.sealed(
            page: store.stateNode,
            finished: { pages in
                try self.store(pages)
                if self.isUrgent.load(ordering: .relaxed) { return }
                parts += 1
                let due = start + StateRootWorker.span * parts / StateTreeUpdate.finishedParts
                let early = (due - clock.now) / .microseconds(1)
                if early > StateRootWorker.restMinMicroseconds { usleep(UInt32(early)) }
            })
        try store(sealed.pages)
        sealed.pages = []
        return sealed
    }

    /// The time over which the work is spread: less than the interval between roots.
    private static let span = Duration.milliseconds(Int64(SealRule.intervalMs) * 7 / 10)
    /// A shorter pause costs more than it gives.
    private static let restMinMicroseconds = 500.0

    private func store(_ pages: [StateTree.PageWrite]) throws {
        try store.store(nodes: pages.compactMap { page in page.bytes.map { (page.name, $0) } })
    }

    /// The deferred root: waits if it is being computed, and computes it if it was not.
    func sealed(_ seal: BegunSeal) throws -> SealedState {
        isUrgent.store(true, ordering: .relaxed)
        defer { isUrgent.store(false, ordering: .relaxed) }
        return try state.withLock { state in
            state.taken = seal.height
            defer { state.done = nil }
            if let done = state.done, done.height == seal.height { return done.sealed }
            return try seal.sealed(page: store.stateNode)
        }
    }
}
