import Ordering

/// The height of the newest applied block, for those who wait for the next.
package final class HeadSignal: Sendable {
    private let state: Watched<State>

    private struct State: Sendable {
        var height: UInt64
        var isClosed = false
    }

    package init(height: UInt64) { state = Watched(State(height: height)) }

    /// The height of the newest applied block.
    package var height: UInt64 { state.withLock { $0.height } }

    /// A block was applied.
    package func move(to height: UInt64) {
        state.change { $0.height = max($0.height, height) }
    }

    /// Something came that is counted in the place of blocks.
    package func step() { state.change { $0.height += 1 } }

    /// Nobody waits any longer.
    package func close() {
        state.change { $0.isClosed = true }
    }

    /// Waits until there is a block above `height`, at most so long.
    ///
    /// - Returns: whether there is one.
    package func wait(above height: UInt64, atMostMs ms: Int) async -> Bool {
        await state.wait(atMost: .milliseconds(ms)) { !$0.isClosed && $0.height <= height }
        return self.height > height
    }
}
