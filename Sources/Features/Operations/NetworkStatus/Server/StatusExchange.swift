import CairnKit
import EtcdOrdering

/// Swaps statuses with the hubs, which pass on the statuses of all other nodes.
final class StatusExchange: Sendable {
    private let engine: LedgerEngine
    private let directory: PeerDirectory
    private let meter: ResourceMeter
    private unowned let services: FeatureServices
    private let shared = Mutex(StatusTable())
    /// When this node first asked another.
    private let firstAsked = Mutex<ContinuousClock.Instant?>(nil)

    private static let interval = Duration.seconds(3)
    /// The most that a hanging node can delay the next round, well below `StatusTable.silence`.
    private static let timeout = Duration.seconds(4)

    init(_ context: NodeContext) {
        engine = context.records.committer.engine
        directory = PeerDirectory(state: engine.state)
        services = context.services
        meter = ResourceMeter(context.configuration.directory)
    }

    var table: StatusTable { shared.withLock { $0 } }

    /// This node's status. Its lag is measured against etcd's height, or else the last height that
    /// the ordering node reported.
    func own(_ consortium: Consortium) -> NodeStatus {
        let height = engine.head.tip.height
        let leader = engine.leader
        let newest =
            consortium.status.map { $0.height ?? 0 }
            ?? leader.flatMap { table.entries[$0]?.status.height } ?? 0
        var status = meter.status(
            height: height, blocksBehind: min(newest - min(height, newest), NodeStatus.numberMax),
            release: Installation.release)
        if services.all((any RecordLossSource).self).contains(where: \.hasUnreviewedLoss) {
            status.hasLostRecords = true
        }
        return status
    }

    /// The nodes that are not retired and whose member takes part, this one included.
    func nodesInService() throws -> [PeerDirectory.Node] {
        try directory.nodes().filter {
            try !$0.isRetired && engine.state.member($0.member)?.isStruck == false
        }
    }

    /// How many other nodes in service have sent no status lately.
    func silentCount() throws -> Int {
        let table = table
        let now = ContinuousClock.now
        return try nodesInService().count { $0.id != engine.node && table.isSilent($0.id, at: now) }
    }

    /// Takes a peer's status, and answers with this node's.
    func answer(_ request: [UInt8], from node: Identifier, _ consortium: Consortium) throws
        -> [UInt8]
    {
        let message = try StatusMessage(bytes: request)
        let height = engine.head.tip.height
        let relayed = shared.withLock { table in
            table.take(message, from: node, height: height, at: .now)
            return table.relay(message.wanted, at: .now)
        }
        return try StatusMessage(status: own(consortium), relayed: relayed).bytes
    }

    private func exchange(_ consortium: Consortium) async throws {
        let peers = consortium.peers
        let known = peers.hubs()
        var others = Set(try nodesInService().map(\.id))
        // A node that is out of service would only be refused.
        guard others.remove(engine.node) != nil else { return }
        let table = table
        let now = ContinuousClock.now
        if !known.isEmpty { firstAsked.withLock { $0 = $0 ?? now } }
        let wanted = Set(
            others.subtracting(known).filter { !table.isHeardDirectly($0, at: now) }.sorted()
                .prefix(StatusMessage.nodesMax))
        let request = try StatusMessage(status: own(consortium), wanted: wanted.map { "\($0)" })
            .bytes
        await withDiscardingTaskGroup { group in
            for node in known {
                group.addTask { [self] in
                    let height = engine.head.tip.height
                    let answer = try? await withTimeout(StatusExchange.timeout) {
                        try await peers.post(
                            node, "/peer/v1/status", request, answerBytesMax: StatusMessage.bytesMax
                        )
                    }
                    guard let answer, let message = try? StatusMessage(bytes: answer) else {
                        return
                    }
                    shared.withLock {
                        $0.take(message, from: node, wanted: wanted, height: height, at: .now)
                    }
                }
            }
        }
    }
}

extension StatusExchange: MemberLivenessSource {
    func membersReportingLoss() throws -> Set<Identifier> {
        Set(
            try table.entries.compactMap {
                $1.status.hasLostRecords == true ? try directory.node($0)?.member : nil
            })
    }

    func isSilent(member: Identifier) throws -> Bool {
        let table = table
        let now = ContinuousClock.now
        let nodes = try nodesInService().filter { $0.member == member }
        // Just after a start, nobody has had time to answer.
        let hasWaited = firstAsked.withLock { $0.map { now - $0 > StatusTable.silence } ?? false }
        return (hasWaited || nodes.contains { table.entries[$0.id] != nil })
            && nodes.allSatisfy { table.isSilent($0.id, at: now) }
    }
}

extension StatusExchange: BackgroundWorker {
    func run(_ environment: WorkerEnvironment) async {
        await withDiscardingTaskGroup { group in
            group.addTask(executorPreference: SerialThread("cairn.measure")) { [meter] in
                await meter.measureStorage()
            }
            while !Task.isCancelled {
                let next = ContinuousClock.now + StatusExchange.interval
                meter.sampleCPU()
                await FailureLog.attempt("exchanging node statuses") {
                    try await exchange(environment.consortium)
                }
                try? await Task.sleep(until: next)
            }
        }
    }
}
