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

    /// A new node comes with a block. This only bounds the wait for one.
    private static let idleMs = Duration.minutes(1).wholeMilliseconds
    /// The least time between two looks for new nodes, and after a failure.
    private static let retry = Duration.milliseconds(500)
    /// Between two polls of a node that calls this one itself.
    private static let rest = Duration.seconds(30)
    /// Before the next poll after an empty one, so that a faulty node causes no busy loop.
    private static let pause = Duration.milliseconds(50)

    init(calls: MemberCalls, engine: LedgerEngine, _ services: FeatureServices) {
        (self.calls, self.engine) = (calls, engine)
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
        while !Task.isCancelled {
            var pause = CallPoller.rest
            await retries.retry(job) {
                if let member = try await member() { pause = try await serve(member, post) }
            }
            try? await Task.sleep(for: pause)
        }
    }

    /// Polls once, and says how long to wait before the next time.
    private func serve(_ member: Identifier, _ post: @escaping MemberCalls.Post) async throws
        -> Duration
    {
        let batch: CallMessage.Batch = try CallMessage.decode(await post("/peer/v1/calls", []))
        await withDiscardingTaskGroup { group in
            for request in batch.requests.prefix(MemberCalls.batchMax) {
                group.addTask {
                    let reply = await calls.reply(to: request, from: member)
                    _ = try? await MemberCalls.send(reply, to: "/peer/v1/replies", post)
                }
            }
        }
        return batch.dials ? CallPoller.rest : batch.requests.isEmpty ? CallPoller.pause : .zero
    }
}
