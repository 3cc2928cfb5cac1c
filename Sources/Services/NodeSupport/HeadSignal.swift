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

    /// Advances to the height of a block that was applied.
    package func move(to height: UInt64) {
        state.change { $0.height = max($0.height, height) }
    }

    /// Advances by one, for signals that count events other than blocks.
    package func step() { state.change { $0.height += 1 } }

    /// Wakes all waiters; later waits return at once.
    package func close() {
        state.change { $0.isClosed = true }
    }

    /// Waits for a block above `height`, even after `close`; throws on cancellation.
    package func wait(above height: UInt64) async throws {
        try await state.until { $0.height > height }
    }

    /// Checks a condition now and after each advance, until it holds; throws on cancellation.
    package func until(_ condition: () throws -> Bool) async throws {
        while true {
            let seen = height
            if try condition() { return }
            try await wait(above: seen)
        }
    }

    /// Waits up to `ms` for a block above `height`.
    ///
    /// - Returns: whether there is one.
    package func wait(above height: UInt64, atMostMs ms: Int) async -> Bool {
        await state.wait(atMost: .milliseconds(ms)) { !$0.isClosed && $0.height <= height }
        return self.height > height
    }
}
