import CairnKit

/// Sends transactions to several members with `wait=final`, and counts those
/// that a final checkpoint covers. All are signed before the clock starts.
struct FinalLoad: Sendable {
    let members: [BenchMember]
    /// Transactions in a request.
    let batch: Int
    /// Transactions under way at each member at full load.
    let inFlight: Int
    /// The channels, which share each member's load evenly.
    let channels: [String]
    let item: Item

    /// Signs a member's transaction for a channel.
    typealias Item = @Sendable (BenchMember, _ channel: String) throws -> WireSubmitItem

    /// What a load achieved.
    struct Outcome: Sendable {
        /// The transactions that became final, and the latency of their requests.
        var final = Measured()
        /// Transactions whose request failed, or that were not final within the node's wait.
        var missed = 0
        /// Why the first of them was missed.
        var cause: String?
    }

    /// Well below a node's limit on connections.
    private static let connectionsMax = 256
    /// The most transactions signed in advance. This bounds memory, at about 700 bytes each.
    private static let preparedMax = 600_000
    /// After a failed request, so that a node that refuses at once does not use up the load.
    private static let pauseMs = 100

    /// Closed loop: each connection sends its next request when the last one is answered.
    ///
    /// - Parameters:
    ///   - count: How many transactions to sign. The load ends early if a member uses up its share.
    ///   - begin: Runs just before the first request.
    func saturate(seconds: Int, count: Int, begin: () -> Void = {}) async throws -> Outcome {
        let connections = min(max(inFlight / batch / channels.count, 1), Self.connectionsMax)
        return try await run(count: count) { senders, tally in
            begin()
            let deadline = tally.start + .seconds(seconds)
            try await withThrowingDiscardingTaskGroup { group in
                for sender in senders {
                    for _ in 0..<connections {
                        group.addTask {
                            while ContinuousClock.now < deadline,
                                senders.allSatisfy(\.hasMore), let body = sender.next()
                            {
                                try await send(body, by: sender, due: .now, tally)
                            }
                        }
                    }
                }
            }
        }
    }

    /// Open loop: requests go to the members in turn at a fixed rate, whatever is unanswered, and
    /// latency counts from when each was due.
    func pace(perSecond rate: Double, seconds: Int) async throws -> Outcome {
        try await run(count: Int(rate * Double(seconds))) { senders, tally in
            try await withThrowingDiscardingTaskGroup { group in
                for index in 0... {
                    let sender = senders[index % senders.count]
                    guard let body = sender.next() else { return }
                    let due = tally.start + .seconds(Double(index * batch) / rate)
                    try await Task.sleep(until: due)
                    group.addTask { try await send(body, by: sender, due: due, tally) }
                }
            }
        }
    }

    private func run(
        count: Int, _ load: ([Sender], Tally) async throws -> Void
    ) async throws -> Outcome {
        let requests = max(min(count, Self.preparedMax) / batch / members.count / channels.count, 1)
        var senders: [Sender] = []
        do {
            for (member, channel) in members.flatMap({ member in channels.map { (member, $0) } }) {
                let bodies = try await SubmitBench.prepare(requests, of: batch) {
                    try item(member, channel)
                }
                let token = try await member.withClient { try await $0.token().token }
                let client = CairnHTTPClient(
                    server: member.address, credentials: .token(token),
                    connections: Self.connectionsMax)
                senders.append(Sender(client, channel, bodies))
            }
            let tally = Tally()
            try await load(senders, tally)
            var outcome = tally.outcome.withLock { $0 }
            outcome.final.seconds = (ContinuousClock.now - tally.start).totalSeconds
            for sender in senders { await sender.client.shutdown() }
            return outcome
        } catch {
            for sender in senders { await sender.client.shutdown() }
            throw error
        }
    }

    private func send(
        _ body: [UInt8], by sender: Sender, due: ContinuousClock.Instant, _ tally: Tally
    ) async throws {
        var accepted = 0
        var cause = "no final checkpoint covered them in time"
        do {
            let answer = try await sender.client.send(
                ClientRequest(
                    .post, sender.target, headers: SubmitBench.protobuf,
                    body: .bytes(body, digest: nil)))
            if answer.header("cairn-final") == "true" {
                accepted = try SubmitBench.accepted(answer.body).count
            }
        } catch {
            try Task.checkCancellation()
            cause = CommandFailure(error).message
        }
        let took = ContinuousClock.now - due
        tally.outcome.withLock {
            $0.final.done += accepted
            $0.missed += batch - accepted
            if accepted > 0 { $0.final.latencies.add(took) } else { $0.cause = $0.cause ?? cause }
        }
        if accepted == 0 { try await Task.sleep(for: .milliseconds(Self.pauseMs)) }
    }

    private final class Tally: Sendable {
        let start = ContinuousClock.now
        let outcome = Mutex(Outcome())
    }

    /// One member's client for a channel, and the requests that are left for it.
    private final class Sender: Sendable {
        let client: CairnHTTPClient
        let target: String
        private let bodies: Mutex<[[UInt8]]>

        init(_ client: CairnHTTPClient, _ channel: String, _ bodies: [[UInt8]]) {
            target = "/api/v1/ledger/\(channel)/transactions?wait=final"
            self.client = client
            self.bodies = Mutex(bodies)
        }

        var hasMore: Bool { bodies.withLock { !$0.isEmpty } }
        func next() -> [UInt8]? { bodies.withLock { $0.popLast() } }
    }
}
