package import CairnKit
import SupplyChainContract
import SwiftProtobuf

/// Knows the packs that this member has handed over on prescription. Their ledger has them in stock
/// until they are reported, so this node keeps them from being dispensed or shipped again.
package protocol HandOverSource: Sendable {
    /// Learns of the fills that it has missed, as after a restore or a failover.
    func catchUp() throws
    /// The packs for which `handOver` may have an answer.
    func candidates() throws -> [Identifier]
    /// The fill that has taken a pack, or is about to.
    func handOver(of pack: Identifier) throws -> (fill: Identifier, atMs: UInt64)?
}

extension SupplyChain {
    var handOvers: (any HandOverSource)? { services.all((any HandOverSource).self).first }

    /// Its ledger's state, in which the packs that this member has handed over are dispensed.
    var overlay: StateOverlay {
        let shared = sharedOverlay
        let own = ledger.engine.state
        let member = member
        let handOvers = handOvers
        return StateOverlay(
            contracts: shared.contracts,
            base: { bytes in
                let key = StateKey(bytes: bytes)
                let value = try shared.value(key)
                guard let value, let token = key.packToken else { return value }
                var pack = try Wire.entry(WirePackState.self, from: value)
                guard Identifier(pack.holder) == member, pack.away.isEmpty,
                    let handOver = try handOvers?.handOver(of: token)
                else { return value }
                pack.status = .dispensed
                pack.statusMs = handOver.atMs
                pack.fill = handOver.fill.bytes.field
                pack.parent = [UInt8]().field
                return Wire.encode(pack)
            }, members: { try own.members() })
    }

    /// By lot, the packs that were handed over and that its ledger still counts as stock.
    func unreportedPacks() throws -> [Identifier: [WirePackState]] {
        guard let handOvers else { return [:] }
        var byLot = [Identifier: [WirePackState]]()
        for token in try handOvers.candidates() where try handOvers.handOver(of: token) != nil {
            guard let pack = try sharedOverlay.pack(token), pack.canExit(with: member),
                let lot = Identifier(pack.lot)
            else { continue }
            byLot[lot, default: []].append(pack)
        }
        return byLot
    }

    /// Runs `body` while nothing else takes packs from this member's stock on some ledgers, and
    /// only once all hand-overs are known.
    package func withStock<Value>(on ledgers: [ChannelLedger], _ body: () async throws -> Value)
        async throws -> Value
    {
        let turn = await records.turns.take(Set(ledgers.map { "packs stock \($0.name)" }))
        defer { turn.end() }
        if !ledgers.isEmpty { try handOvers?.catchUp() }
        return try await body()
    }

    /// Takes packs that were handed over out of the containers that are about to move.
    ///
    /// - Throws: `NodeError` if one of the units itself was handed over since it was checked.
    func leaveOutHandOvers(from steps: [PlannedStep]) async throws {
        guard let handOvers else { return }
        let candidates = Set(try handOvers.candidates())
        guard !candidates.isEmpty else { return }
        for planned in steps {
            let state = ledger.overlay
            let named = Set(planned.takenUnits)
            var byParent = [Identifier: [Identifier]]()
            for unit in named where try state.pack(unit) != nil {
                for (token, pack) in try state.contents(of: [unit])
                where candidates.contains(token) {
                    guard try handOvers.handOver(of: token) != nil else { continue }
                    guard !named.contains(token), let parent = Identifier(pack.parent) else {
                        throw NodeError(refusing: .packDispensed)
                    }
                    byParent[parent, default: []].append(token)
                }
            }
            for (parent, packs) in byParent {
                try await unpack(packs.sorted(), from: parent, before: planned.step)
            }
        }
    }

    /// Takes the step's time, since that of a hand-over must stay off the ledger.
    private func unpack(_ packs: [Identifier], from parent: Identifier, before next: WirePackStep)
        async throws
    {
        try await submitStep { step in
            guard case .record(let taking) = next.step else {
                step.disaggregate.parent = parent.bytes.field
                step.disaggregate.units = packs.packed.field
                return
            }
            step.record.fact.kind = .unpack
            step.record.fact.event = step.id
            step.record.fact.atMs = taking.fact.atMs
            step.record.fact.subject = parent.bytes.field
            step.record.units = packs.packed.field
        }
    }

    /// Whether this member has handed a pack over that its ledger still has in stock.
    func isHandedOver(_ token: Identifier, _ pack: WirePackState) throws -> Bool {
        try pack.canExit(with: member) && handOvers?.handOver(of: token) != nil
    }

    /// The state of a ledger without this member's hand-overs.
    package func sharedState(of ledger: ChannelLedger) -> StateOverlay { on(ledger).sharedOverlay }

    /// Main, and the channels that are neither frozen nor closed.
    package func tradingLedgers() throws -> [ChannelLedger] {
        try everywhere().map(\.ledger).filter { try $0.isMain || !bridge(to: $0).isClosed }
    }

    /// Tells a ledger that packs were dispensed, in an order that says nothing of their fills.
    package func report(handedOver packs: [Identifier], to ledger: ChannelLedger) async throws {
        let sorted = packs.sorted()
        for first in stride(from: 0, to: sorted.count, by: Packs.transferUnitsMax) {
            let some = Array(sorted[first...].prefix(Packs.transferUnitsMax))
            try await on(ledger).submitStep { $0.dispense = some.packed.field }
        }
    }

    private func submitStep(_ fill: (inout WirePackStep) -> Void) async throws {
        var random = SystemRandomNumberGenerator()
        var step = WirePackStep()
        step.id = Identifier(using: &random).bytes.field
        fill(&step)
        var command = WirePacksCommand()
        command.steps = [step]
        try await submit(command)
    }
}

extension PlannedStep {
    /// The units that it takes from the stock, or packs into a container.
    var takenUnits: [Identifier] {
        switch step.step {
        case .ship(let shipping): [Identifier](packed: shipping.units)
        case .aggregate(let packing): [Identifier](packed: packing.units)
        case .dispense(let units), .destroy(let units): [Identifier](packed: units)
        case .cross(let crossing): [Identifier](packed: crossing.send)
        case .record(let record) where record.fact.kind.takesUnits:
            [Identifier](packed: record.units)
        case .uncommission(let packs): [Identifier](packed: packs)
        default: []
        }
    }
}

extension WirePackFact.Kind {
    /// Whether it takes units from the stock, or packs them into a container.
    var takesUnits: Bool { [.ship, .pack, .dispense, .destroy].contains(self) }
}
