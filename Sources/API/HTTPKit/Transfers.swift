package import Hummingbird
import Identity
import NIOCore
import NIOPosix
import Synchronization

/// What comes in or goes out for as long as a client takes: files, other bodies, and streams. A
/// node that stops waits a moment for them, not for the slowest client's gigabytes, nor for one
/// that is gone: a download goes on with a range, an upload where it can be resumed.
package final class Transfers: Sendable {
    private struct State {
        var next: UInt64 = 0
        /// What ends the connection of each.
        var interrupts: [UInt64: @Sendable () -> Void] = [:]
        /// Whether the grace is over: what begins now ends at once.
        var isOver = false
    }

    private let state = Mutex(State())

    /// Runs a transfer.
    func during<Result>(
        _ interrupt: @escaping @Sendable () -> Void, _ work: () async throws -> Result
    ) async rethrows -> Result {
        let (number, isOver) = state.withLock { state in
            state.next += 1
            state.interrupts[state.next] = interrupt
            return (state.next, state.isOver)
        }
        defer { state.withLock { _ = $0.interrupts.removeValue(forKey: number) } }
        if isOver { interrupt() }
        return try await work()
    }

    /// Ends those that are left after the grace.
    package func endSoon() {
        let loop = MultiThreadedEventLoopGroup.singleton.any()
        loop.scheduleTask(in: GatewayLimits.transferGrace) { [self] in
            let interrupts = state.withLock { state in
                state.isOver = true
                return Array(state.interrupts.values)
            }
            for interrupt in interrupts { interrupt() }
        }
    }
}

extension Handlers {
    /// An answer's body that is a file or a stream.
    package func transfer(_ body: ResponseBody, _ call: Call) -> ResponseBody {
        let (transfers, request) = (lifecycle.transfers, call.body)
        return ResponseBody(contentLength: body.contentLength) { writer in
            let writer = writer
            try await transfers.during(request.interrupt) { try await body.write(writer) }
        }
    }

    /// Takes a request's body that is a file, or a part of one. Somebody's files wait while half of
    /// all that are under way are theirs.
    package func receive(_ call: Call, _ take: ([UInt8]) async throws -> Void) async throws {
        let person = try call.requireCaller().person
        // A part may be small, and what it is a part of is not.
        let isSmall =
            call.operation != "appendToUpload"
            && call.body.announcedBytes ?? .max <= GatewayLimits.smallFileBytes
        // Those that wait end with the node, too: nothing would end them once they have begun.
        try await lifecycle.transfers.during(call.body.interrupt) {
            try await fileRoom.holding(isSmall ? 0 : GatewayLimits.fileBytes, of: "\(person)") {
                try await call.body.forEach(take)
            }
        }
    }
}
