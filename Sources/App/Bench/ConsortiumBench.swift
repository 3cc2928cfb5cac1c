import CairnKit
import LocalEtcd

/// Three members on three etcd processes, beside three members on `local` ordering.
///
/// A transaction creates one encrypted 256-byte record at the member that receives it, carries its
/// author's P-256 signature, and counts once a final checkpoint covers it.
struct ConsortiumBench {
    /// The length of each load.
    let seconds: Int
    /// Transactions in a request.
    let batch: Int
    var channels = ["main"]
    var item: FinalLoad.Item = { member, _ in try SubmitBench.item(member.wallet, member.key) }

    /// Spreads the cost of a request, yet keeps a node busy for milliseconds only.
    static let batchUsual = 50
    /// The largest batch, since no more transactions than this are in flight at a member.
    static let batchMax = 1_000
    /// Transactions under way at each member: several blocks' worth, so that no node idles while
    /// others wait for their checkpoint.
    private static let inFlightMax = 1_000
    /// Limits the transactions in flight by the run's length. Otherwise a short run would be a
    /// single burst followed by the wait for it to finish.
    private static let inFlightPerSecond = 100
    /// Opens connections and fills caches, and tells how many transactions to sign.
    private static let warmUpCount = 6_000
    /// A warm network is faster, and one member may take more than its share.
    private static let headroom = 2.5

    func run(folder: BenchFolder) async throws -> BenchResult {
        do {
            // First, so that a machine without etcd is told at once.
            let etcd = try LocalEtcd(folder: folder.path + "/etcd")
            defer { etcd.stop() }
            let local = try await BenchNetwork.with(folder: folder.path + "/local", etcd: nil) {
                try await saturate(
                    $0.members, count: needed(after: try await warmUp($0.members)), etcd: nil)
            }
            try await etcd.start()
            return try await BenchNetwork.with(folder: folder.path + "/members", etcd: etcd) {
                try await measure($0, etcd, beside: local, folder: folder)
            }
        } catch let error as LocalProcessError {
            throw CommandFailure(.server, "cannot-start", error.message, hint: error.hint)
        }
    }

    private func measure(
        _ network: BenchNetwork, _ etcd: LocalEtcd, beside local: Load, folder: BenchFolder
    ) async throws -> BenchResult {
        let members = network.members
        let empty = Self.ledgerBytes(members[1])
        let warm = try await warmUp(members)
        let full = try await saturate(members, count: needed(after: warm), etcd: etcd)
        let half = try checked(
            await load(to: members)
                .pace(perSecond: full.rate / 2, seconds: seconds))
        let count = needed(after: full.outcome)
        // Only the last member receives requests, so the others show what replication alone costs.
        let apart = try await saturate(members, to: members.suffix(1), count: count / 2, etcd: etcd)
        let memory = members.map { ProcessUsage.residentKilobytes($0.process.id) }.max() ?? 0
        let killed = try checked(
            await load(to: Array(members.dropFirst()))
                .saturate(seconds: seconds, count: count) { members[0].process.kill() })
        let outcomes = [warm, full.outcome, half, apart.outcome, killed]
        let missed = outcomes.reduce(local.outcome.missed) { $0 + $1.missed }
        // A running node keeps its newest state in memory, and writes it out when it stops.
        try await BenchNetwork.settle(Array(members.dropFirst()))
        members[1].process.stop()
        let ledgerBytes =
            Double(Self.ledgerBytes(members[1]) - empty)
            / Double(outcomes.reduce(0) { $0 + $1.final.done })
        var result = BenchResult(
            name: "consortium", full.outcome.final, unit: "transactions/s", bound: local.rate,
            boundName: "three members on local ordering", fsyncP99Ms: folder.fsyncP99())
        let report = ConsortiumReport(
            batch: batch, local: local, full: full, half: half.final, apart: apart,
            killed: killed.final, missed: missed, memoryKilobytes: memory, ledgerBytes: ledgerBytes)
        result.details = report.details
        result.text = report.lines
        return result
    }

    private func load(to members: [BenchMember]) -> FinalLoad {
        FinalLoad(
            members: members, batch: batch,
            inFlight: min(seconds * Self.inFlightPerSecond, Self.inFlightMax), channels: channels,
            item: item)
    }

    /// The size of the files that every member keeps.
    private static func ledgerBytes(_ member: BenchMember) -> Int {
        let data = member.directory
        return [data.chain, data.state, data.index].map(Prefill.bytes(below:)).reduce(0, +)
    }

    func warmUp(_ members: [BenchMember]) async throws -> FinalLoad.Outcome {
        try checked(
            await load(to: members)
                .saturate(seconds: 1, count: Self.warmUpCount))
    }

    /// How many transactions to sign for a full load.
    func needed(after outcome: FinalLoad.Outcome) -> Int {
        Int(outcome.final.perSecond * Double(seconds) * Self.headroom)
    }

    func saturate(
        _ members: [BenchMember], to receivers: [BenchMember]? = nil, count: Int, etcd: LocalEtcd?
    ) async throws -> Load {
        var before = ConsortiumUsage(members, etcd)
        let outcome = try checked(
            await load(to: receivers ?? members)
                .saturate(seconds: seconds, count: count) {
                    before = ConsortiumUsage(members, etcd)
                }
        )
        try await BenchNetwork.settle(members)
        return Load(outcome: outcome, before: before, after: ConsortiumUsage(members, etcd))
    }

    private func checked(_ outcome: FinalLoad.Outcome) throws -> FinalLoad.Outcome {
        guard outcome.final.done == 0 else { return outcome }
        throw CommandFailure.failedRun(
            "no transaction became final: \(outcome.cause ?? "none was sent")")
    }

    /// A full load, and what the processes had used before and after it.
    struct Load {
        let outcome: FinalLoad.Outcome
        let before: ConsortiumUsage
        let after: ConsortiumUsage

        var rate: Double { outcome.final.perSecond }

        /// How much a quantity grew for each final transaction.
        func each(_ quantity: (ConsortiumUsage) -> Double) -> Double {
            (quantity(after) - quantity(before)) / Double(outcome.final.done)
        }
    }
}

/// What the processes of a network have used so far.
struct ConsortiumUsage {
    struct Node {
        let microseconds: Double
        let chainBytes: Double
        /// The size of the files that only a record's custodian keeps.
        let vaultBytes: Double
        let writtenBytes: Double
    }

    let nodes: [Node]
    /// The mean of the etcd processes.
    let etcdMicroseconds, etcdWrittenBytes: Double
    let clientMicroseconds = Machine.processorSeconds * 1e6

    init(_ members: [BenchMember], _ etcd: LocalEtcd?) {
        nodes = members.map { member in
            let data = member.directory
            let id = member.process.id
            func size(_ paths: [String]) -> Double {
                Double(paths.map(Prefill.bytes(below:)).reduce(0, +))
            }
            return Node(
                microseconds: ProcessUsage.processorSeconds(id) * 1e6,
                chainBytes: size([data.chain, data.channels]),
                vaultBytes: size(data.providers + [data.catalogue, data.keyrings, data.cache]),
                writtenBytes: Double(ProcessUsage.writtenBytes(id)))
        }
        let ids = etcd.map { $0.endpoints.indices.compactMap($0.processID) } ?? []
        etcdMicroseconds = Self.mean(ids) { ProcessUsage.processorSeconds($0) * 1e6 }
        etcdWrittenBytes = Self.mean(ids) { Double(ProcessUsage.writtenBytes($0)) }
    }

    static func mean<Item>(_ items: some Collection<Item>, _ value: (Item) -> Double) -> Double {
        items.map(value).reduce(0, +) / Double(max(items.count, 1))
    }
}
