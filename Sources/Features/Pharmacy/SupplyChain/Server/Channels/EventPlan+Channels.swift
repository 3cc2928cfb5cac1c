import CairnKit
import EPCIS
import SupplyChainContract
import SwiftProtobuf

extension SupplyChain {
    /// Refuses units that this ledger lacks but another of this member's ledgers has. Otherwise
    /// they would be treated as unregistered.
    func requireNotElsewhere(_ unknown: [EPC]) throws {
        guard !unknown.isEmpty else { return }
        for other in [ledgers.main] + ledgers.channels where other !== ledger {
            let state = other.overlay
            let isFrozen = try bridge(to: other).isFrozen
            for epc in unknown {
                guard let unit = try EventPlan.Unit(epc, state), unit.state.away.isEmpty else {
                    continue
                }
                if !isFrozen {
                    throw EventPlan.Refused(
                        reason: "\(epc.label) is on the channel \(other.name); name that "
                            + "channel, or move it with `cairn pack move`")
                }
                guard unit.isPack,
                    try ledgers.main.overlay.pack(unit.token)?.away ?? other.name == other.name
                else { continue }
                throw EventPlan.Refused(
                    reason: "\(epc.label) has not left the frozen channel \(other.name); "
                        + "`cairn pack verify` shows its status")
            }
        }
    }
}

extension EventPlan {
    /// No ledger sees all serial numbers of a product with private lots, but its owner's node does.
    func requireUnused(_ serials: [String], of lot: Lot) async throws {
        let homes = try state.product(PackToken.product(lot.gtin))?.channels ?? []
        let own = lot.id.bytes.field
        for name in homes + [Execution.main] where name != service.ledger.name {
            let ledger = try service.ledgers.require(name)
            if !ledger.isMain { try await service.bridge(to: ledger).requireCurrent() }
            let other = ledger.overlay
            for serial in serials
            where try other.pack(PackToken.pack(lot.gtin, serial))?.lot ?? own != own {
                throw Refused(
                    reason: "\(EPC.sgtin(gtin: lot.gtin, serial: serial).label): the serial number "
                        + "was already commissioned on the channel \(name)")
            }
        }
    }

    /// One pack of a sequence that reaches main would show how many were made before it.
    func requireRandom(_ serials: [String]) throws {
        guard !service.ledger.isMain,
            Set(serials.map { $0.dropLast(2) }).count * 2 < Set(serials).count
        else { return }
        throw Refused(
            reason: "sequential serial numbers would reveal a private lot's size; "
                + "use random ones, as --count does")
    }

    /// Has main assign a new lot to the channel, and waits until the channel knows.
    func openLot(_ packs: WireCommissionPacks, _ lot: Lot) async throws {
        guard !service.ledger.isMain, try service.ledger.overlay.lot(lot.id.bytes) == nil else {
            return
        }
        let bridge = service.bridge(to: service.ledger)
        try await bridge.connect()
        var plan = EventPlan(service.on(bridge.main), caller: caller)
        try plan.add { step in
            step.cross.channel = bridge.name
            step.cross.openLot = packs
        }
        try await plan.service.submit(plan.steps)
        try await bridge.deliver(to: bridge.channel)
    }
}
