import BridgesContract
import CairnKit
import CrossBorderContract
import Prescriptions
import SupplyChainContract

/// This member's requests, or its locks.
struct FillLedger: Sendable {
    let records: Records
    let side: FillSide

    var member: Identifier { records.committer.member }
    var engine: LedgerEngine { records.committer.engine }

    static let unknown = NodeError(
        .notFound, "this pharmacy has no such dispense", hint: "`cairn cross-border list` shows ids"
    )

    func requireActive() throws {
        let name = CrossBorderContract.name.rawValue
        guard try ContractVersions.isActive(name, Contracts.version, records.state.overlay) else {
            throw NodeError(
                .conflict, "one of the networks has not activated the contract \(name)",
                hint: "an administrator proposes it with `cairn network activate`")
        }
    }

    func fill(_ id: Identifier) throws -> WireForeignFill? {
        try records.state.overlay.value(side.key(id, of: member), as: WireForeignFill.self)
    }

    func all() throws -> [(id: Identifier, fill: WireForeignFill)] {
        var all = [(id: Identifier, fill: WireForeignFill)]()
        try records.state.entries(prefix: side.key(nil, of: member).bytes) { key, value in
            guard let id = Identifier(key.suffix(Identifier.size)) else { return }
            all.append((id, try Contracts.command(value)))
        }
        return all
    }

    /// The lot of a pack that was handed over, if that was recalled.
    func recall(of fill: WireForeignFill) throws -> (lot: Identifier, atMs: UInt64)? {
        let state = records.state.overlay
        guard fill.stage == .dispensed, let pack = try Identifier(fill.pack).flatMap(state.pack),
            let lot = Identifier(pack.lot), let atMs = try state.lot(pack.lot)?.recalledMs, atMs > 0
        else { return nil }
        return (lot, atMs)
    }

    /// An entry once it is no longer pending, or the time is up.
    func outcome(of id: Identifier, within time: Duration) async throws -> WireForeignFill {
        let end = ContinuousClock.now + time
        while true {
            let height = engine.heads.height
            let leftMs = (end - .now).wholeMilliseconds
            guard let fill = try fill(id) else { throw Self.unknown }
            guard fill.stage == .pending, leftMs > 0,
                await engine.heads.wait(above: height, atMostMs: leftMs)
            else { return fill }
        }
    }

    /// `MEMBER@BRIDGE`.
    func name(of other: Identifier?, in network: Digest) throws -> String {
        let bridge = try records.state.overlay.bridge(network)
        let name = bridge?.members.first { $0.id == other }?.name
        return "\(name ?? "A former member")@\(bridge?.name ?? "")"
    }
}

extension FillLedger: PackRequestSource {
    /// A request ends by the time of a block, which may lag behind this node's clock.
    private static let lagMs = Duration.minutes(5).ms

    func requestedPacks(atMs nowMs: UInt64) throws -> Set<Identifier> {
        let open = try all().filter {
            $0.fill.stage == .pending && nowMs <= $0.fill.untilMs + Self.lagMs
        }
        return Set(open.compactMap { Identifier($0.fill.pack) })
    }
}

extension WireCrossBorderCommand.OneOf_Command {
    func encoded(for id: Identifier) -> [UInt8] {
        var wire = WireCrossBorderCommand()
        wire.id = id.bytes.field
        wire.command = self
        return Wire.encode(wire)
    }
}
