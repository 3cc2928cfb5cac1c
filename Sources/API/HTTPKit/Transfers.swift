package import Hummingbird
import Identity
import NIOCore
import NIOPosix
import Synchronization

/// Tracks transfers whose duration depends on the client: files, other bodies and streams. A
/// stopping node gives them a short grace period and then interrupts them. Downloads can continue
/// with a range request, and resumable uploads can be resumed.
package final class Transfers: Sendable {
    private struct State {
        var next: UInt64 = 0
        /// For each transfer, a function that closes its connection.
        var interrupts: [UInt64: @Sendable () -> Void] = [:]
        /// Whether the grace period is over, so that new transfers are interrupted at once.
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

    /// Interrupts the transfers that remain after the grace period.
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
    /// Wraps a file or stream body so that shutdown can interrupt it.
    package func transfer(_ body: ResponseBody, _ call: Call) -> ResponseBody {
        let transfers = lifecycle.transfers
        let request = call.body
        return ResponseBody(contentLength: body.contentLength) { writer in
            let writer = writer
            try await transfers.during(request.interrupt) { try await body.write(writer) }
        }
    }

    /// Receives a file or part of one. It waits while the caller holds half of the upload slots.
    package func receive(_ call: Call, _ take: ([UInt8]) async throws -> Void) async throws {
        let person = try call.requireCaller().person
        // A small part may belong to a large file.
        let isSmall =
            call.operation != "appendToUpload"
            && call.body.announcedBytes ?? .max <= GatewayLimits.smallFileBytes
        // Register before waiting, so that shutdown also interrupts queued uploads.
        try await lifecycle.transfers.during(call.body.interrupt) {
            try await fileRoom.holding(isSmall ? 0 : GatewayLimits.fileBytes, of: "\(person)") {
                try await call.body.forEach(take)
            }
        }
    }
}
