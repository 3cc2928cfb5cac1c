import CairnKit
import FoundationEssentials
import PrescriptionsContract
import SupplyChain
import SupplyChainContract
import SwiftProtobuf

/// Looks after the packs that a node before 0.9.0 dispensed in their private channels, each bound
/// to its fill and a deadline.
///
/// Such a pack returns to the stock once main shows that the fill was undone, or can no longer be
/// made. The two ledgers hold all state.
struct ChannelPacks: Sendable {
    /// One attempt to dispense a pack.
    private struct Binding {
        let fill: Identifier
        /// No later block of main accepts this attempt's fill, or an earlier one's.
        let deadlineMs: UInt64
        let encrypted: Data
    }

    private enum Job: Hashable {
        case scan
        case settle(pack: Identifier)
        case watch(channel: String)
    }

    private let ledger: PrescriptionLedger
    private let packs: SupplyChain
    private let ledgers: Ledgers
    private let jobs: RetryQueue<Job>
    /// A request and the worker must not both release a pack.
    private let turns = KeyedMutex()

    init(_ ledger: PrescriptionLedger, _ context: NodeContext) {
        self.ledger = ledger
        ledgers = context.ledgers
        packs = context.services[SupplyChain.self]
        jobs = RetryQueue("prescription-packs", context.services)
    }

    private var records: Records { ledger.access.records }
    private var blockMs: UInt64 { records.committer.engine.head.tip.timeMs }

    private func binding(of pack: Identifier, on channel: ChannelLedger) throws -> Binding? {
        guard !channel.isMain, let box = try BoundPacks(packs, on: channel).binding(of: pack),
            let plain = FillCipher(pack, records).decrypt(box),
            let fill = Identifier(plain.prefix(Identifier.size))
        else { return nil }
        let deadlineMs = plain.dropFirst(Identifier.size).reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
        return Binding(fill: fill, deadlineMs: deadlineMs, encrypted: box)
    }

    /// Returns a pack to the stock if that is due, now or else in the background.
    func settleSoon(_ pack: Identifier) async {
        do { try await settle(pack) } catch { jobs.add(.settle(pack: pack)) }
    }

    private func settle(_ pack: Identifier) async throws {
        let turn = await turns.take(["\(pack)"])
        defer { turn.end() }
        for channel in ledgers.channels {
            guard let binding = try binding(of: pack, on: channel) else { continue }
            // Check the deadline before reading the fill, since a block in between could add the
            // fill.
            let isOver = blockMs > binding.deadlineMs
            if let fill = try ledger.fill(binding.fill) {
                let memo = FillMemo(decrypting: fill.memo, of: binding.fill, records)
                if fill.undoneMs == 0, memo?.packs.contains(pack) ?? true { continue }
            } else if !isOver {
                if ledger.nowMs > binding.deadlineMs { try await pass(binding.deadlineMs) }
                jobs.add(.settle(pack: pack), after: .seconds(1))
                continue
            }
            try await BoundPacks(packs, on: channel).release(pack, from: binding.encrypted)
        }
    }

    /// Advances an idle ledger's time past the deadline, by submitting a command that is refused
    /// but produces a block.
    private func pass(_ deadlineMs: UInt64) async throws {
        if blockMs <= deadlineMs { _ = try await ledger.submit(.undo(.init())) }
        guard blockMs <= deadlineMs else { return }
        throw NodeError(.unavailable, "this node's clock is ahead of the ledger's")
    }
}

extension ChannelPacks: PrimaryWorker, ChannelWorker {
    func run(_ environment: WorkerEnvironment) async {
        await jobs.run(startingWith: [.scan]) { job in
            if case .settle(let pack) = job { return try await settle(pack) }
            for channel in ledgers.channels {
                try BoundPacks(packs, on: channel).forEach { jobs.add(.settle(pack: $0)) }
            }
        }
    }

    func run(on channel: ChannelLedger) async {
        await jobs.retry(.watch(channel: channel.name)) {
            try await BoundPacks(packs, on: channel).watch { jobs.add($0.map(Job.settle) ?? .scan) }
        }
    }
}
