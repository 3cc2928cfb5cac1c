import CivilTime
import FeatureKit
import LedgerCore
import LedgerRuntime
import NodeSupport
import Replication

/// Fetches and answers the requests of nodes that cannot call this one.
struct CallPoller: PrimaryWorker {
    let calls: MemberCalls
    let engine: LedgerEngine
    /// A job is the node or the partner that is polled.
    private let retries: RetryQueue<String>

    /// The longest wait for a block. A new node is announced in a block, which ends the wait.
    private static let idleMs = Duration.minutes(1).wholeMilliseconds
    /// The least time between two looks for new nodes, and after a failure.
    private static let retry = Duration.milliseconds(500)
    /// The pause between two polls of a node that calls this one itself.
    private static let rest = Duration.seconds(30)
    /// Before the next poll after an empty one, so that a faulty node causes no busy loop.
    private static let pause = Duration.milliseconds(50)

    init(calls: MemberCalls, engine: LedgerEngine, _ services: FeatureServices) {
        self.calls = calls
        self.engine = engine
        // Another member's restart is no reason for a warning here.
        retries = RetryQueue(
            "member-calls", services, pauses: Self.retry...Self.retry, warnsAfter: .seconds(600))
    }

    func prepare(_ environment: WorkerEnvironment) { calls.connect(environment) }

    func run(_ environment: WorkerEnvironment) async {
        await withDiscardingTaskGroup { group in
            for (position, partner) in environment.partners.enumerated() {
                guard let post = partner.post else { continue }
                group.addTask {
                    await poll("partner \(position)", post) {
                        let member = try await partner.peer().member
                        calls.note(partner: position, of: member)
                        return member
                    }
                }
            }
            var polled = Set<Identifier>()
            while !Task.isCancelled {
                let height = engine.heads.height
                for node in environment.peers.nodes() where polled.insert(node).inserted {
                    group.addTask {
                        await poll("\(node)", MemberCalls.route(to: node, environment.peers)) {
                            try calls.otherMember(of: node)
                        }
                    }
                }
                var awaitsAddress = environment.consortium.isOrdering
                await retries.attempt("nodes") {
                    if awaitsAddress { awaitsAddress = try hasNode(besides: polled) }
                }
                try? await Task.sleep(for: CallPoller.retry)
                guard !awaitsAddress else { continue }
                _ = await engine.heads.wait(above: height, atMostMs: CallPoller.idleMs)
            }
        }
    }

    /// Whether another member has a further node. Its address would come through etcd, without a
    /// block.
    private func hasNode(besides known: Set<Identifier>) throws -> Bool {
        try PeerDirectory(state: engine.state).nodes().contains {
            try !known.contains($0.id) && calls.otherMember(of: $0.id) != nil
        }
    }

    /// - Parameter member: whose node it is; `nil` if that is not to be polled now.
    private func poll(
        _ job: String, _ post: @escaping MemberCalls.Post, member: () async throws -> Identifier?
    ) async {
        await withTaskGroup(of: Void.self) { answers in
            var running = 0
            while !Task.isCancelled {
                var polled: (member: Identifier, batch: CallMessage.Batch)?
                await retries.retry(job) {
                    guard let member = try await member() else { return }
                    polled = (member, try CallMessage.decode(await post("/peer/v1/calls", [])))
                }
                guard let (member, batch) = polled, !batch.requests.isEmpty else {
                    try? await Task.sleep(
                        for: polled?.batch.dials == false ? Self.pause : Self.rest)
                    continue
                }
                // The next poll does not wait for these, or one slow answer would delay all others.
                for request in batch.requests.prefix(MemberCalls.batchMax) {
                    if running < MemberCalls.batchMax { running += 1 } else { await answers.next() }
                    answers.addTask {
                        let reply = await calls.reply(to: request, from: member)
                        _ = try? await MemberCalls.send(reply, to: "/peer/v1/replies", post)
                    }
                }
            }
        }
    }
}
