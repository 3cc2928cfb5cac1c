import CairnKit
import FoundationEssentials
import PrescriptionsContract
import SupplyChain
import SupplyChainContract
import SwiftProtobuf

/// Dispenses packs in their private channels, for fills on main that do not name them
/// (docs/design/channels.md).
///
/// The pack goes first, bound to its fill and a deadline. It returns to the stock once main shows
/// that the fill was undone, or can no longer be made. The two ledgers hold all state.
///
/// Main sees when a channel is anchored and how much it grew. So that this tells nobody which
/// channel supplied a fill, or whether any did, the others get a decoy.
struct ChannelPacks: Sendable {
    /// One attempt to dispense a pack.
    struct Binding {
        let fill: Identifier
        /// No later block of main accepts this attempt's fill, or an earlier one's.
        let deadlineMs: UInt64
        let encrypted: Data

        /// To be called right before the fill is signed.
        func requireTime(nowMs: UInt64) throws {
            guard nowMs + ChannelPacks.orderingMs > deadlineMs else { return }
            throw NodeError(
                .unavailable, "the pack's channel took too long, and nothing was dispensed",
                hint: "repeat the request with its Idempotency-Key")
        }
    }

    private enum Job: Hashable {
        case scan
        case settle(pack: Identifier)
        case watch(channel: String)
    }

    /// The window of a node's transaction, and a minute to spare.
    private static let orderingMs = Duration.minutes(3).ms
    /// `orderingMs`, plus time to anchor the channel.
    private static let bindingMs = Duration.minutes(5).ms
    /// Nonce, fill, deadline and tag.
    private static let bindingBytes = 12 + Identifier.size + 8 + 16
    /// A dispense does not wait longer for a channel that it does not need.
    private static let decoyTime = Duration.seconds(15)

    private let ledger: PrescriptionLedger
    private let packs: SupplyChain
    private let ledgers: Ledgers
    private let jobs: RetryQueue<Job>
    /// A request and the worker must not both release a pack: main would count two transactions.
    private let turns = KeyedMutex()

    init(_ ledger: PrescriptionLedger, _ context: NodeContext) {
        self.ledger = ledger
        ledgers = context.ledgers
        packs = context.services[SupplyChain.self]
        jobs = RetryQueue("prescription-packs", context.services)
    }

    private var records: Records { ledger.access.records }
    private var blockMs: UInt64 { records.committer.engine.head.tip.timeMs }

    func binding(of pack: Identifier, on channel: ChannelLedger) throws -> Binding? {
        guard !channel.isMain, let box = try BoundPacks(packs, on: channel).binding(of: pack),
            let plain = FillCipher(pack, records).decrypt(box),
            let fill = Identifier(plain.prefix(Identifier.size))
        else { return nil }
        let deadlineMs = plain.dropFirst(Identifier.size).reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
        return Binding(fill: fill, deadlineMs: deadlineMs, encrypted: box)
    }

    /// Returns the interrupted attempt at this fill that holds the pack. Throws if another fill
    /// holds it.
    func resume(_ check: inout PackCheck, on channel: ChannelLedger, for fill: Identifier) throws
        -> Binding?
    {
        guard let earlier = try binding(of: check.code.token, on: channel),
            try ledger.fill(earlier.fill) == nil
        else { return nil }
        guard earlier.fill == fill else { throw Pharmacy.unfinished }
        check.ignoreDispense(nowMs: ledger.nowMs)
        return earlier
    }

    func bind(
        _ pack: Identifier, on channel: ChannelLedger, to fill: Identifier, after earlier: Binding?
    ) async throws -> Binding {
        let deadlineMs = max(ledger.nowMs + Self.bindingMs, earlier?.deadlineMs ?? 0)
        let box = try FillCipher(pack, records)
            .encrypt(fill.bytes + withUnsafeBytes(of: deadlineMs.bigEndian) { [UInt8]($0) })
        async let decoys: Void = submitDecoys(isAnchored: true) { $0.name != channel.name }
        try await BoundPacks(packs, on: channel).bind(pack, to: box, replacing: earlier?.encrypted)
        await decoys
        return Binding(fill: fill, deadlineMs: deadlineMs, encrypted: box)
    }

    /// Submits decoys, so that a fill without a channel's pack looks to main like `bind`.
    func bindNothing() async { await submitDecoys(isAnchored: true) { _ in true } }

    /// Follows the refusal or the undoing of a fill that names no pack on main.
    func release(_ pack: Identifier?, refused: Binding? = nil) async {
        async let decoys: Void = submitDecoys(isAnchored: false) { channel in
            pack.flatMap { try? BoundPacks(packs, on: channel).has($0) } != true
        }
        if let pack { await settleSoon(pack, refused: refused) }
        await decoys
    }

    private func submitDecoys(isAnchored: Bool, where isWanted: (ChannelLedger) -> Bool) async {
        await withDiscardingTaskGroup { group in
            for channel in ledgers.channels where isWanted(channel) {
                let bound = BoundPacks(packs, on: channel)
                group.addTask {
                    await FailureLog.attempt("submitting a decoy to a channel") {
                        try await withTimeout(Self.decoyTime) {
                            try await bound.submitDecoy(
                                bindingBytes: Self.bindingBytes, isAnchored: isAnchored)
                        }
                    }
                }
            }
        }
    }

    /// Returns a pack to the stock if that is due, now or else in the background.
    ///
    /// - Parameter refused: a first attempt whose fill main has refused.
    func settleSoon(_ pack: Identifier, refused: Binding? = nil) async {
        do { try await settle(pack, refused: refused) } catch { jobs.add(.settle(pack: pack)) }
    }

    private func settle(_ pack: Identifier, refused: Binding? = nil) async throws {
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
            } else if !isOver, binding.encrypted != refused?.encrypted {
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
