import ClientKit
import Dispatch
import Foundation
@testable import Gateway
import Glibc
@testable import HTTPKit
import LedgerCore
import Logging
import NodeSupport
import RecordStore
import Testing

/// Graceful shutdown, memory budgets, metrics and log files.
@Suite struct ShutdownTests {
    @Test func aRequestUnderWayIsFinishedBeforeTheServerStops() async throws {
        let body = [UInt8](repeating: 7, count: 200_000)
        let answers = try await TestServer.withStop { server, stop in
            let head = try server.head(
                "POST", "/fhir/Binary", .token(try await server.token()),
                [("content-type", "image/png")], length: body.count)
            return try await TestSocket.with(port: server.port) { socket in
                try socket.write(head + body[..<100_000])
                Thread.sleep(forTimeInterval: 0.2)
                stop()
                Thread.sleep(forTimeInterval: 0.2)
                try socket.write(Array(body[100_000...]))
                let answer = try socket.readResponse()
                let isRefused = (0..<100).contains { _ in
                    if (try? TestSocket(port: server.port)) == nil { return true }
                    // The listening socket closes at some moment after the signal.
                    Thread.sleep(forTimeInterval: 0.1)
                    return false
                }
                return (answer.status, isRefused)
            }
        }
        #expect(answers.0 == 201)
        #expect(answers.1)
    }

    /// Whoever takes a file slowly holds a stopping server up for seconds, not for the whole file.
    @Test(.timeLimit(.minutes(1)))
    func aSlowDownloadEndsWithTheServer() async throws {
        let file = [UInt8](repeating: 7, count: 32 << 20)
        let socket = try await TestServer.withStop { server, stop in
            let token = TestServer.Credential.token(try await server.token())
            let created = try await server.send(
                "POST", "/fhir/Binary", as: token, headers: [("content-type", "image/png")],
                body: file)
            let location = try #require(created.headers["location"])
            let socket = try TestSocket(port: server.port)
            try socket.write(try server.head("GET", location, token))
            // The server is at it, and the rest is more than buffers take.
            #expect(try socket.readHead().hasPrefix("HTTP/1.1 200"))
            stop()
            return socket
        }
        #expect(try socket.readToEnd().utf8.count < file.count)
    }

    /// The same of files on their way in, of which some wait for the others.
    @Test(.timeLimit(.minutes(1)))
    func slowUploadsEndWithTheServer() async throws {
        let heads = try await TestServer.withStop { server, stop in
            let head = try server.head(
                "POST", "/fhir/Binary", .token(try await server.token()),
                [("content-type", "image/png"), ("upload-complete", "?0")], length: 1_000_000)
            return try await TestSocket.with(port: server.port) { _ in
                let slow = try (0..<12).map { _ in try TestSocket(port: server.port) }
                for socket in slow { try socket.write(head) }
                let heads = try slow.map { try $0.readHead() }
                stop()
                for socket in slow { _ = try socket.readToEnd() }
                return heads
            }
        }
        #expect(heads.allSatisfy { $0.hasPrefix("HTTP/1.1 104") }, "\(heads)")
    }

    /// The same of a resource that never comes whole.
    @Test(.timeLimit(.minutes(1)))
    func aSlowResourceEndsWithTheServer() async throws {
        let socket = try await TestServer.withStop { server, stop in
            let head = try server.head(
                "POST", "/fhir/Patient", .token(try await server.token()),
                [("content-type", "application/fhir+json")], length: 1_000)
            let socket = try TestSocket(port: server.port)
            try socket.write(head + Array("{".utf8))
            // The server is at it.
            try await Task.sleep(for: .milliseconds(200))
            stop()
            return socket
        }
        withExtendedLifetime(socket) {}
    }

    @Test func requestsQueueForTheMemoryBudget() async throws {
        let budget = ByteBudget(capacity: 1_000_000, waitSeconds: 600)
        do {
            let lease = try await budget.lease(400_000)
            let taken = withExtendedLifetime(lease) { budget.taken }
            #expect(taken == 400_000)
        }
        #expect(budget.taken == 0, "it comes back with the last who holds it")
        let most = await withTaskGroup(of: Int.self) { group in
            for _ in 0..<20 {
                group.addTask {
                    let taken = try? await budget.holding(400_000) {
                        let taken = budget.taken
                        await Task.yield()
                        return taken
                    }
                    return taken ?? .max
                }
            }
            return await group.reduce(0) { max($0, $1) }
        }
        #expect(most == 800_000)
        #expect(budget.taken == 0)
    }

    /// A client that waits beyond its own quota blocks no other client.
    @Test func oneClientCannotTakeTheWholeMemoryBudget() async throws {
        let budget = ByteBudget(capacity: 1_000_000, waitSeconds: 600)
        let (ends, end) = AsyncStream<Void>.makeStream()
        let (begins, begin) = AsyncStream<Void>.makeStream()
        try await withThrowingTaskGroup(of: Void.self) { group in
            for _ in 0..<3 {
                group.addTask {
                    try await budget.holding(300_000, of: "slow") {
                        begin.yield()
                        for await _ in ends { break }
                    }
                }
            }
            for await _ in begins { break }
            for _ in 0..<3 {
                let taken = try await budget.holding(600_000, of: "other") { budget.taken }
                #expect(taken == 900_000)
            }
            end.finish()
            try await group.waitForAll()
        }
        #expect(budget.taken == 0)
    }

    /// A client's small bodies do not starve its large one.
    @Test func oneClientsRequestsAreServedInOrder() async throws {
        let budget = ByteBudget(capacity: 1_000_000, waitSeconds: 600)
        let (ends, end) = AsyncStream<Void>.makeStream()
        try await withThrowingTaskGroup(of: Void.self) { group in
            for bytes in [200_000, 450_000, 100_000] {
                let before = (budget.taken, budget.waiting)
                group.addTask {
                    try await budget.holding(bytes, of: "one") { for await _ in ends {} }
                }
                while (budget.taken, budget.waiting) == before { await Task.yield() }
            }
            #expect(budget.taken == 200_000 && budget.waiting == 2)
            end.finish()
            try await group.waitForAll()
        }
        #expect(budget.taken == 0)
    }

    /// A client that reads no responses exhausts only its own quota. Break-glass reads never wait.
    @Test func unreadResponsesUseOnlyTheirClientsQuota() async throws {
        let budget = ResponseMemoryPool(capacity: 16 << 20, waitSeconds: 0)
        let slow = Fresh.identifier()
        let other = Fresh.identifier()
        let third = Fresh.identifier()
        func take(
            _ bytes: Int, for person: Identifier, isUrgent: Bool = false
        ) async throws -> AnswerLease {
            let lease = AnswerLease(budget, for: person) { isUrgent }
            try await lease.reserve(bytes)
            return lease
        }
        var held = [try await take(4 << 20, for: slow), try await take(4 << 20, for: slow)]
        await #expect(throws: NodeError.self) { try await take(2 << 20, for: slow) }
        held.append(try await take(ResponseMemoryBudget.smallBytes, for: slow))
        held.append(try await take(8 << 20, for: other))
        try await held[3].reserve(5 << 20)
        #expect(budget.taken == 16 << 20, "what a request holds it does not take again")
        await #expect(throws: NodeError.self) { try await take(2 << 20, for: third) }
        held.append(try await take(8 << 20, for: third, isUrgent: true))
        #expect(budget.taken == 24 << 20)
        held.removeAll()
        #expect(budget.taken == 0)
    }

    @Test func largeResponseHoldsItsMemoryLeaseUntilRead() async throws {
        try await TestServer.with { server in
            let data = String(repeating: "A", count: 16 << 20)
            let made = try await server.send(
                "POST", "/fhir/DocumentReference",
                json: #"{"resourceType":"DocumentReference","status":"current","content":"#
                    + #"[{"attachment":{"data":"\#(data)"}}]}"#,
                headers: [("prefer", "return=minimal")])
            let location = try #require(made.headers["location"], "\(made.text)")
            let large = try server.head("GET", location, server.own)
            let small = try server.head("GET", "/livez", .none)
            let answers = server.gateway.answers
            let (before, size, after) = try await TestSocket.with(port: server.port) { socket in
                try socket.write(large)
                // The rest is more than buffers take.
                _ = try socket.readHead()
                let before = answers.taken
                let size = try socket.readResponse().body.count
                try socket.write(small)
                _ = try socket.readResponse()
                return (before, size, answers.taken)
            }
            #expect(before > 16 << 20 && size > 16 << 20 && after == 0)
        }
    }

    @Test func metricsEscapeLabelsAndAccumulateBuckets() {
        let registry = PrometheusRegistry()
        registry.counter("a.b", [("x", "q\"\\\n")]).increment(by: Int64(2))
        let histogram = registry.histogram("h", bounds: [1, 2])
        for value in [0.5, 1.5, 9] { histogram.record(value) }
        let text = String(decoding: registry.text(), as: UTF8.self)
        #expect(text.contains("a_b{x=\"q\\\"\\\\\\n\"} 2\n"))
        #expect(
            text.contains("h_bucket{le=\"1\"} 1\nh_bucket{le=\"2\"} 2\nh_bucket{le=\"+Inf\"} 3\n"))
        #expect(text.contains("h_sum 11\nh_count 3\n"))
    }

    /// A removed backend must not raise an alert forever.
    @Test func gaugeOfARemovedBackendDisappears() {
        let registry = PrometheusRegistry()
        registry.gauges("there", by: "provider", [("1", 1), ("2", 0)])
        registry.gauges("there", by: "provider", [("1", 1)])
        let text = String(decoding: registry.text(), as: UTF8.self)
        #expect(text.contains("there{provider=\"1\"} 1\n") && !text.contains("provider=\"2\""))
    }

    /// The reader of stderr may be a stalled journal or a paused terminal.
    @Test func blockedStderrDoesNotBlockLogging() throws {
        var ends: [CInt] = [0, 0]
        try #require(pipe(&ends) == 0)
        let echo = LogEcho(to: ends[1])
        let ended = DispatchSemaphore(value: 0)
        // Sixteen times what a pipe holds, on a thread of its own: it might not come back.
        DispatchQueue(label: "log").async {
            for _ in 0..<1_000 { echo.write([UInt8](repeating: 0x61, count: 1_000)) }
            ended.signal()
        }
        #expect(ended.wait(timeout: .now() + 60) == .success)
        for end in ends { close(end) }
    }

    @Test func aLogIsRotatedAtItsSize() throws {
        let folder = FileManager.default.temporaryDirectory.appendingPathComponent(
            "log-\(UInt64.random(in: 0 ... .max))")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: folder) }
        let sink = LogSink(
            path: folder.path + "/cairn.log", echoesToStderr: false, limitBytes: 1_000)
        let logger = JSONLogHandler.logger("t", sink: sink, clock: { 0 })
        for number in 0..<100 { logger.info("line", metadata: ["n": .stringConvertible(number)]) }
        let names = try FileManager.default.contentsOfDirectory(atPath: folder.path).sorted()
        #expect(names == ["cairn.log", "cairn.log.1", "cairn.log.2", "cairn.log.3", "cairn.log.4"])
        for name in names {
            let text = try String(contentsOfFile: folder.path + "/" + name, encoding: .utf8)
            #expect(text.utf8.count <= 1_000 && text.hasSuffix("\n"))
        }
    }

    /// It may be deleted to free space, or by log rotation.
    @Test func deletedLogFileIsRecreated() throws {
        let folder = FileManager.default.temporaryDirectory.appendingPathComponent(
            "log-\(UInt64.random(in: 0 ... .max))")
        let path = folder.path + "/cairn.log"
        // It cannot be opened at first, as on a full disk.
        let sink = LogSink(path: path, echoesToStderr: false)
        sink.write(Array("lost\n".utf8))
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: folder) }
        for line in ["one\n", "two\n"] {
            sink.write(Array(line.utf8))
            #expect(try String(contentsOfFile: path, encoding: .utf8) == line)
            try FileManager.default.removeItem(atPath: path)
        }
    }
}
