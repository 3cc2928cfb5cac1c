import LedgerCore
import Synchronization

/// Forwards reads from replaced packs to their replacements, for readers that looked a version up
/// before the move. In memory only.
package final class PackMoves: Sendable {
    /// Versions and packs remembered, at about 32 bytes each; covers at least several seconds of
    /// moves. That suffices: reads are short, and large files look up each pack as they reach it.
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
        /// The number of runs and packs in `recent`.
        var runs = 0
        var older: [Identifier: Move] = [:]
    }

    private let state = Mutex(State())

    /// Records a move before the pack is replaced. It applies once the pack leaves the catalogue.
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
