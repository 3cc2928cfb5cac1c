import CairnKit
import CairnServer
import Gateway
import ServiceLifecycle

/// Measures what an audit event adds to a read over HTTP. One server runs with audit logging on and
/// off in turn.
///
/// The server runs in this process, because no option of `cairn serve` turns audit logging off.
enum ReceiptCost {
    /// The number of rounds, each of which measures with and without audit logging.
    private static let rounds = 5
    /// The size of one audit event in the journal.
    private static let receiptBytes = 256

    /// Switches audit logging on and off, and times the writing of audit events.
    private final class Keeping: Sendable {
        let isOn = Atomic<Bool>(true)
        /// Group commit latencies of reads on a single connection; `nil` during concurrent reads.
        let commits = Mutex<Latencies?>(nil)

        func keep(_ request: AccessRequest, _ notes: [AccessNote], in log: AccessLog) async throws {
            guard isOn.load(ordering: .relaxed) else { return }
            let start = ContinuousClock.now
            try await log.keep(request, notes)
            commits.withLock { $0?.add(.now - start) }
        }
    }

    /// - Parameter seconds: the time for reads on all connections. Reads on a single connection
    ///   take another quarter of that.
    static func measure(seconds: Int, in folder: String) async throws -> [BenchResult.Detail] {
        let node = try await CairnNode.open(
            NodeConfiguration(directory: DataDirectory(folder)), clock: WallClock.nowMs)
        let keeping = Keeping()
        let (ports, found) = AsyncStream<Int>.makeStream()
        let sink = LogSink(
            path: node.configuration.directory.log + "/cairn.log", echoesToStderr: false)
        let logger = JSONLogHandler.logger("cairn", sink: sink, clock: WallClock.nowMs)
        let server = GatewayServer(
            node: node, configuration: GatewayConfiguration(port: 0, version: Installation.release),
            logger: logger, clock: WallClock.nowMs, onReady: { found.yield($0) },
            trail: { AccessTrail { try await keeping.keep($0, $1, in: node.access.log) } })
        let group = ServiceGroup(configuration: .init(services: [server], logger: logger))
        let details = try await withThrowingTaskGroup(of: Void.self) { tasks in
            tasks.addTask { try await node.run() }
            tasks.addTask {
                defer {
                    found.finish()
                    node.stop()
                }
                try await group.run()
            }
            var ready = ports.makeAsyncIterator()
            let port = await ready.next() ?? 0
            let details = try await compare(port, node, keeping, seconds: seconds)
            await group.triggerGracefulShutdown()
            try await tasks.waitForAll()
            return details
        }
        try node.close()
        return details
    }

    private static func compare(
        _ port: Int, _ node: CairnNode, _ keeping: Keeping, seconds: Int
    ) async throws -> [BenchResult.Detail] {
        guard port > 0, let address = HTTPURL(base: "http://127.0.0.1:\(port)") else {
            throw CommandFailure(
                .server, "cannot-start", "the server did not start", hint: "run it again")
        }
        let folder = node.configuration.directory
        let wallet = try WalletFile.read(folder.administratorWallet).unlock(passphrase: nil)
        let (token, targets) = try await CairnHTTPClient.with(
            server: address, credentials: .wallet(wallet)
        ) { client in
            (try await client.token().token, try await ReadBench.load(client))
        }
        let requests = PreparedRequests(server: address, token: token)
        let slice = Duration.milliseconds(seconds * 1_000 / (2 * rounds))
        // Warm up, because the first reads find the caches empty.
        _ = try await ReadBench.get(targets, for: slice, requests)
        var all = Turns()
        var alone = Turns()
        var commits = [Double]()
        let clock = ContinuousClock()
        for round in 0..<rounds {
            // Alternate which mode runs first, because the machine may become busier.
            let order = round % 2 == 0 ? [true, false] : [false, true]
            for isKept in order {
                keeping.isOn.store(isKept, ordering: .relaxed)
                let start = clock.now
                var measured = try await ReadBench.get(targets, for: slice, requests)
                // Moving the remaining audit events into the audit log's map is part of the cost.
                _ = try node.access.log.receipts(of: node.identity.node, newest: 0)
                measured.seconds = (clock.now - start).totalSeconds
                all.add(measured, isKept)
                keeping.commits.withLock { $0 = Latencies() }
                alone.add(
                    try await ReadBench.get(targets, on: 1, for: slice / 4, requests), isKept)
                let took = keeping.commits.withLock { $0.take() }
                if isKept, let took { commits.append(took.percentile(0.5)) }
            }
        }
        let writes = Machine.fsync(folder: folder.path, bytes: receiptBytes)
        let committed = spread(
            "commit_ms", "group commit of an audited read: p50", commits, "ms")
        return details(all, alone) + committed + [
            BenchResult.Detail(
                name: "write_ms", words: "one write to a continuously busy disk: p50",
                value: writes.percentile(0.5), unit: "ms")
        ]
    }

    private static func details(_ all: Turns, _ alone: Turns) -> [BenchResult.Detail] {
        let kept = all.kept.map(\.perSecond)
        let unkept = all.unkept.map(\.perSecond)
        let added = zip(alone.kept, alone.unkept).map { kept, unkept in
            kept.latencies.percentile(0.5) - unkept.latencies.percentile(0.5)
        }
        return spread("kept", "audited reads (alternating runs):", kept, "per second")
            + spread("unkept", "unaudited reads:", unkept, "per second")
            + spread(
                "cost", "throughput cost of an audited read:",
                zip(kept, unkept).map { $1 / max($0, 1) }, "times an unaudited read")
            + spread("added_ms", "added p50 latency on one connection:", added, "ms")
    }

    /// The median, the smallest and the largest.
    private static func spread(
        _ name: String, _ words: String, _ values: [Double], _ unit: String
    ) -> [BenchResult.Detail] {
        let sorted = values.sorted()
        guard let low = sorted.first, let high = sorted.last else { return [] }
        return [
            .init(name: name, words: words, value: sorted[sorted.count / 2], unit: unit),
            .init(name: name + "_low", words: "  at least:", value: low, unit: unit),
            .init(name: name + "_high", words: "  at most:", value: high, unit: unit),
        ]
    }

    /// The measurements of each round, with and without audit logging.
    private struct Turns {
        var kept: [Measured] = []
        var unkept: [Measured] = []

        mutating func add(_ measured: Measured, _ isKept: Bool) {
            if isKept { kept.append(measured) } else { unkept.append(measured) }
        }
    }
}
