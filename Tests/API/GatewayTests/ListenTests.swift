import Foundation
import HTTPKit
import Testing

/// The check that the listen address is free before a start.
@Suite struct ListenTests {
    /// A client that comes back while a server restarts is turned away, not kept without an answer.
    @Test func portProbeLeavesNoClientHanging() async throws {
        // Below those that the system gives to connections.
        var port = Int.random(in: 20_000..<32_000)
        while (try? await ListenFailure.requireFree(host: "127.0.0.1", port: port)) == nil {
            port = Int.random(in: 20_000..<32_000)
        }
        let longest = await withTaskGroup(of: Void.self) { [port] group in
            group.addTask {
                while !Task.isCancelled {
                    try? await ListenFailure.requireFree(host: "127.0.0.1", port: port)
                }
            }
            defer { group.cancelAll() }
            return await Self.knock(port, times: 50)
        }
        #expect(longest < .seconds(10))
    }

    /// The longest time that a connection stayed open; ends with the first that takes too long.
    private static func knock(_ port: Int, times: Int) async -> Duration {
        await withCheckedContinuation { continuation in
            Thread.detachNewThread {
                var longest = Duration.zero
                var met = 0
                while met < times, longest < .seconds(10) {
                    guard let socket = try? TestSocket(port: port) else { continue }
                    let start = ContinuousClock.now
                    // A system may forget to say that nobody is there, until it is spoken to.
                    try? socket.write(Array("GET / HTTP/1.1\r\n\r\n".utf8))
                    _ = try? socket.readToEnd()
                    longest = max(longest, ContinuousClock.now - start)
                    met += 1
                }
                continuation.resume(returning: longest)
            }
        }
    }
}
