import LedgerCore
import Synchronization
import Threads

/// Keeps an eye on the fragments of packs that are read, also while the cache answers, and makes
/// those that a put left behind.
///
/// The first read of a pack has its fragments looked over in the background; every later one only
/// compares the sizes and times of those on the vault's own disk with what they were then. One of
/// these found missing, or changed, is made again under its name before the read returns, unless
/// its disk hangs. What rots below an unchanged file, or goes from another disk, is found at the
/// next start's first read, or by a scrub.
final class FragmentWatch: Sendable {
    private struct Watched: Sendable {
        let record: PackRecord
        /// The fragments on the vault's own disk.
        let files: [String]
        let data: OwnFragments?
        /// Looks that found these unchanged, and when the last one was.
        var looks = (count: 0, last: ContinuousClock.now)
        /// What these looked like when all were last good; `nil` until then.
        var look: Int?
        /// When a mend failed last, and how many did one after the other.
        var failedAt: ContinuousClock.Instant?
        var failures = 0

        /// Whether a mend failed less than so many seconds ago.
        func hasFailed(within seconds: Int) -> Bool {
            failedAt.map { ContinuousClock.now < $0 + .seconds(seconds) } ?? false
        }

        /// Whether it is time to try again though nobody asks.
        var isDue: Bool {
            let doublings = min(max(failures, 1) - 1, Limits.mendRetryDoublings)
            return !hasFailed(within: Limits.mendRetrySeconds << doublings)
        }
    }

    private struct State {
        var packs: [Identifier: Watched] = [:]
        /// Packs to look over, the next one first.
        var waiting: [Identifier] = []
        /// Packs that lack fragments: they are mended though nobody reads them.
        var lacking: Set<Identifier> = []
    }

    private let inUse: StoreInUse
    private let state = Mutex(State())
    private let mending = PackTurns()
    private let mendWaitSeconds: Int

    /// - Parameter mendWaitSeconds: how long a read waits for fragments to be made again.
    init(_ inUse: StoreInUse, mendWaitSeconds: Int) {
        self.inUse = inUse
        self.mendWaitSeconds = mendWaitSeconds
    }

    private var fragments: FragmentStore { inUse.now }

    /// Does what waits, until its task is cancelled.
    func run() async {
        while !Task.isCancelled {
            if await checkNext() { continue }
            await StorageThreads.pause(milliseconds: Limits.watchPauseMilliseconds)
        }
    }

    /// Looks one pack over that waits for it. Returns whether there was one.
    func checkNext() async -> Bool {
        let next = state.withLock { state -> PackRecord? in
            while !state.waiting.isEmpty {
                if let watched = state.packs[state.waiting.removeFirst()] { return watched.record }
            }
            return state.lacking.first { state.packs[$0]?.isDue == true }
                .flatMap { state.packs[$0]?.record }
        }
        guard let next else { return false }
        await StorageThreads.run { await check(next) }
        return true
    }

    /// How a pack is read in place, if it can be; `nil` for one that is not watched.
    func ownFragments(of pack: Identifier) -> OwnFragments?? {
        state.withLock { $0.packs[pack].map(\.data) }
    }

    /// Called with every read of a pack; `record` is asked for once.
    func look(_ pack: Identifier, record: () throws -> PackRecord) async {
        let watched: Watched
        if let known = state.withLock({ $0.packs[pack] }) {
            let now = ContinuousClock.now
            let isBusy = known.looks.count >= Limits.busyLooks
            if isBusy, now < known.looks.last + Limits.busyPause { return }
            let look = Self.look(of: known)
            if look != nil, look == known.look || known.look == nil {
                return state.withLock { $0.packs[pack]?.looks = (known.looks.count + 1, now) }
            }
            if known.hasFailed(within: Limits.mendRetrySeconds) { return }
            watched = known
        } else if let record = try? record() {
            watched = remember(record)
            guard Self.look(of: watched) == nil else { return checkLater(pack) }
        } else {
            return
        }
        // A disk that hangs holds no read for long.
        let isDone = await StorageThreads.run {
            await Limited.run(seconds: mendWaitSeconds) { [self] in
                await check(watched.record)
                return true
            }
        }
        guard isDone == nil else { return }
        // As it is known: that a mend failed spares the next reads the wait.
        state.withLock { state in
            guard state.packs[pack] != nil, state.lacking.count < Limits.lackingPacks else {
                return
            }
            state.lacking.insert(pack)
        }
    }

    /// The same for whoever reads on meanwhile: what is missing, or changed, is made again in the
    /// background.
    func lookLater(_ record: PackRecord) {
        guard let known = state.withLock({ $0.packs[record.pack] }) else {
            let isThere = Self.look(of: remember(record)) != nil
            return isThere ? checkLater(record.pack) : owe(record)
        }
        let look = Self.look(of: known)
        let isGood = look != nil && (known.look == nil || known.look == look)
        if isGood || isLacking(record.pack) || known.hasFailed(within: Limits.mendRetrySeconds) {
            return
        }
        owe(record)
    }

    /// Has the fragments made that a pack lacks. Beyond a bound that is left to reads and scrubs.
    func owe(_ record: PackRecord) {
        guard state.withLock({ $0.lacking.count < Limits.lackingPacks }) else { return }
        _ = remember(record)
        state.withLock { _ = $0.lacking.insert(record.pack) }
    }

    /// Stops watching a pack; none of its fragments is made again after this. Returns `false`, and
    /// changes nothing, where the task was cancelled.
    func forget(_ pack: Identifier) async -> Bool {
        let done: Void? = await mending.withTurn(pack) {
            state.withLock { state in
                state.packs[pack] = nil
                _ = state.lacking.remove(pack)
            }
        }
        return done != nil
    }

    /// Runs `body` while nobody else makes the pack's fragments or removes them; `nil` where the
    /// task was cancelled before.
    func alone<Value>(
        with pack: Identifier, _ body: () async throws -> Value
    ) async rethrows -> Value? {
        try await mending.withTurn(pack, body)
    }

    /// Whether a put has left fragments of a pack to be made.
    func isLacking(_ pack: Identifier) -> Bool { state.withLock { $0.lacking.contains(pack) } }

    /// Takes note that a pack is whole, perhaps in other places: its next read looks at it anew.
    func renew(_ pack: Identifier) {
        state.withLock { state in
            state.packs[pack] = nil
            _ = state.lacking.remove(pack)
        }
    }

    private func remember(_ record: PackRecord) -> Watched {
        let files = record.fragments.indices.compactMap { fragments.ownFile(record, $0) }
        let watched = Watched(
            record: record.withoutEntries, files: files, data: fragments.ownFragments(record))
        state.withLock { state in
            if state.packs.count >= Limits.watchedPacks {
                state.packs = state.packs.filter { state.lacking.contains($0.key) }
            }
            state.packs[record.pack] = watched
        }
        return watched
    }

    private func checkLater(_ pack: Identifier) {
        state.withLock { state in
            if state.waiting.count < Limits.waitingChecks {
                state.waiting.append(pack)
            } else if !state.lacking.contains(pack) {
                // Its next read begins anew.
                state.packs[pack] = nil
            }
        }
    }

    /// Looks all fragments of a pack over, makes bad ones again, and remembers how good ones look.
    /// Nothing is done where somebody else just did it.
    private func check(_ record: PackRecord) async {
        await mending.withTurn(record.pack) {
            guard let watched = state.withLock({ $0.packs[record.pack] }) else { return }
            let isLacking = state.withLock { $0.lacking.contains(record.pack) }
            let isDone = watched.look != nil && Self.look(of: watched) == watched.look
            if isDone && !isLacking || watched.hasFailed(within: Limits.mendRetrySeconds) { return }
            let mended = await Limited.run(seconds: Limits.mendSeconds) { [fragments] in
                await fragments.mend(record)
            }
            note(record.pack, isWhole: mended?.isWhole ?? false, Self.look(of: watched))
        }
    }

    private func note(_ pack: Identifier, isWhole: Bool, _ look: Int?) {
        state.withLock { state in
            if isWhole, look != nil {
                state.lacking.remove(pack)
                state.packs[pack]?.look = look
                state.packs[pack]?.failedAt = nil
                state.packs[pack]?.failures = 0
            } else {
                state.packs[pack]?.look = nil
                state.packs[pack]?.failedAt = .now
                state.packs[pack]?.failures += 1
            }
        }
    }

    /// The files' sizes, inodes and times in one value; `nil` where one is missing.
    private static func look(of watched: Watched) -> Int? {
        var hasher = Hasher()
        for file in watched.files {
            guard let look = Posix.look(file) else { return nil }
            hasher.combine(look)
        }
        return hasher.finalize()
    }
}
