import LedgerCore
import Synchronization

/// Where the versions of packs went that others took the place of: whoever looked a version up
/// before reads on from the new pack. Nothing of it outlives the process, nor need it.
package final class PackMoves: Sendable {
    /// Versions and packs that are remembered, at some 32 bytes each: those that moved within the
    /// last seconds at least. Reads are short; of a large file each pack is looked up when its turn
    /// comes.
    private static let runsMax = 1_000_000

    /// One pack's sealed runs in their new places.
    package struct Move: Sendable {
        let pack: Identifier
        let runs: [(old: Range<Int>, new: Int)]

        /// The same bytes in the new pack.
        func range(_ old: Range<Int>) throws(VaultError) -> Range<Int> {
            let run = runs.first {
                $0.old.lowerBound <= old.lowerBound && old.upperBound <= $0.old.upperBound
            }
            guard let run else {
                throw .damaged(
                    place: "pack \(pack)", reason: "it does not contain the requested range")
            }
            let start = run.new + old.lowerBound - run.old.lowerBound
            return start..<start + old.count
        }
    }

    private struct State {
        var recent: [Identifier: Move] = [:]
        /// In `recent`.
        var runs = 0
        var older: [Identifier: Move] = [:]
    }

    private let state = Mutex(State())

    /// Called before another takes the pack's place. It holds once the catalogue does not keep the
    /// pack any more.
    func note(_ old: Identifier, _ move: Move) {
        state.withLock { state in
            if state.runs >= Self.runsMax / 2 {
                state.older = state.recent
                state.recent = [:]
                state.runs = 0
            }
            state.recent[old] = move
            state.runs += move.runs.count + 1
        }
    }

    func find(_ pack: Identifier) -> Move? {
        state.withLock { $0.recent[pack] ?? $0.older[pack] }
    }
}
