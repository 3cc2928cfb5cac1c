import ChainStore
import Contracts
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore
import Replication

/// Runs the whole chain again from the genesis file, in memory, and compares every header, and the
/// applied state where it stands.
struct Replay {
    let identity: NodeIdentity
    let directory: DataDirectory
    let contracts: ContractRegistry
    let channel: String
    /// What a private channel's block 0 is made from.
    private let founding: WireChannelFounding?
    /// By locator: what was committed.
    private(set) var versions: [Identifier: CommittedVersion] = [:]
    private let memory = MemoryLedgerStore()
    private(set) var tip: LedgerTip?
    private(set) var broken = false
    private(set) var finalCheckpoint: FinalCheckpointCheck?

    init(
        identity: NodeIdentity, directory: DataDirectory, contracts: ContractRegistry,
        channel: String = NodeIdentity.channel, founding: WireChannelFounding? = nil
    ) {
        self.identity = identity
        self.directory = directory
        self.contracts = contracts
        self.channel = channel
        self.founding = founding
    }

    /// The replayed state.
    var state: LedgerState { LedgerState(store: memory, contracts: contracts) }

    private var execution: Execution {
        state.execution(network: identity.genesis.digest, channel: channel)
    }

    mutating func run(_ report: inout VerificationReport) async throws {
        // A restored channel has no state until it first opens.
        let hasState = founding == nil || FileSystem.exists(directory.state)
        let applied = hasState ? StateCheck(directory: directory.state, &report) : nil
        var waiting = [ChainRecord]()
        let findings = try ChainLog.inspect(
            directory: directory.chain, network: identity.genesis.digest,
            channel: channel
        ) { waiting.append($0) }
        for finding in findings {
            let place = "\(finding.file)@\(finding.offset)"
            report.add("chain", place, finding.reason, isHarmless: finding.isHarmless)
        }
        finalCheckpoint = FinalCheckpointCheck(directory, &report)
        begin(waiting, &report)
        if let applied, let tip, applied.height == tip.height, !broken { compare(applied, &report) }
        for record in waiting where !broken {
            if let tip, record.height <= tip.height { continue }
            await apply(record, &report)
            if let applied, record.height == applied.height, !broken { compare(applied, &report) }
        }
        if let tip { report.head = "\(tip.height) \(tip.hash)" }
        if let tip, !broken { finalCheckpoint?.finish(logSize: tip.log.size, &report) }
        if tip == nil { report.damage("chain", directory.chain, "the chain has no blocks") }
        if let applied, applied.height > tip?.height ?? 0, !broken {
            report.damage(
                "chain", directory.chain,
                "the chain ends at height \(tip?.height ?? 0), but the state is at height "
                    + "\(applied.height)"
            )
        }
    }

    private func compare(_ applied: StateCheck, _ report: inout VerificationReport) {
        applied.compare(with: memory, begun: tip?.begun, &report)
        applied.close()
    }

    /// Imports the snapshot that the node started from, if any, and compares the blocks that are in
    /// both snapshot and chain.
    private mutating func begin(_ records: [ChainRecord], _ report: inout VerificationReport) {
        guard FileSystem.exists(directory.snapshot) else { return }
        let places = Dictionary(uniqueKeysWithValues: records.map { ($0.height, $0) })
        do {
            let summary = try SnapshotImport(
                genesis: identity.genesis, channel: channel, store: memory
            ) { height, block in
                guard let record = places[height], record.payload == block else {
                    throw NodeError(
                        .damaged, "the chain's block at height \(height) is different or missing")
                }
                return record.position
            }.run(directory.snapshot)
            tip = try LedgerTip(readFrom: memory)
            report.beginning = VerificationReport.Beginning(
                stateHeight: summary.manifest.stateHeight, firstBody: summary.manifest.firstBody)
        } catch {
            broken = true
            let reason = (error as? SnapshotRefusal)?.message ?? error.nodeMessage
            report.damage("snapshot", directory.snapshot, reason + "; blocks were not checked")
        }
    }

    private mutating func apply(_ record: ChainRecord, _ report: inout VerificationReport) async {
        let place = "\(record.position.fileName)@\(record.position.offset), height \(record.height)"
        do {
            let block = try Block(bytes: record.payload)
            let executed = try await execute(block)
            guard executed.block.bytes == record.payload else {
                throw NodeError(
                    .damaged, "the block differs from the result of re-executing its batch")
            }
            try memory.commit(executed.commit(at: record.position))
            tip = executed.tip
            report.blocks += 1
            try note(executed, &report)
            try finalCheckpoint?.run(after: executed, state, &report)
        } catch {
            broken = true
            let reason = (error as? LackedVersion)?.message ?? error.nodeMessage
            report.damage("ledger", place, reason + "; later blocks were not checked")
        }
    }

    private func execute(_ block: Block) async throws -> ExecutedBlock {
        guard let tip else {
            return try founding?.block(execution) ?? execution.genesis(identity.genesis)
        }
        let batch = try Batch(bytes: block.batchBytes)
        let submissions = Array(batch.decodedSubmissions)
        let stamps = await CheckedStamps(submissions.flatMap(\.transactions), state: state)
        return try execution.apply(
            batch, submissions: submissions, verified: stamps.byDigest, refused: stamps.refused,
            after: tip)
    }

    /// The erasure that ended a record; `nil` where none did.
    func erasure(of record: Identifier) throws -> WireErasureState? {
        try state.erasure(of: record).flatMap { try state.erasure($0) }
    }

    /// Whether this node's member wrote it; other members store their own records.
    private func isOwn(_ transaction: UnverifiedTransaction) throws -> Bool {
        try state.authorsMember(transaction.intent.author) == identity.member
    }

    private mutating func note(
        _ executed: ExecutedBlock, _ report: inout VerificationReport
    ) throws {
        for outcome in executed.outcomes where outcome.refusal == nil {
            report.transactions += 1
            let transaction = outcome.transaction
            guard transaction.intent.contract == Contracts.Name.records.rawValue,
                try isOwn(transaction)
            else { continue }
            let writes = try RecordsCommand.writes(transaction.intent.command)
            for (write, attached) in zip(writes, transaction.attachment.writes)
            where attached.satisfiedBy == nil {
                versions[attached.locator] = CommittedVersion(
                    record: write.record, version: write.previous + 1,
                    commitment: write.commitment, height: executed.tip.height,
                    transaction: transaction.id)
            }
        }
    }
}

extension ChainFinding {
    /// What is wrong, without the place.
    fileprivate var reason: String {
        switch kind {
        case .segmentHeaderDamaged: "the segment header is damaged"
        case .foreignSegment: "the segment belongs to another network or channel"
        case .unknownFile: "the file is not a chain segment"
        case .recordDamaged: "the record at height \(height) is damaged"
        case .tornTail(let bytes):
            "\(bytes) bytes of a record that was never durable; the next start truncates them"
        case .heightUnexpected(let found):
            "found a record of height \(found) where height \(height) was expected"
        case .tailMissing(let last):
            last.map { "the chain ends at height \($0), but height \(height) was durable" }
                ?? "the chain is empty, but height \(height) was durable"
        }
    }
}
