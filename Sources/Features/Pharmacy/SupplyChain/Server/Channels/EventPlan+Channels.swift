import Contracts
import EPCIS
import FHIR
import FeatureKit
import LedgerCore
import SupplyChainContract
import SwiftProtobuf

extension EPCISEvent {
    /// The extension field that names an event's private channel.
    static let channelKey = "urn:cairn:channel"

    var channel: String { json[Self.channelKey]?.string ?? Execution.main }
}

extension SupplyChain {
    /// Refuses units that its ledger lacks and another of this member's has. They would else pass
    /// for unregistered.
    func requireNotElsewhere(_ unknown: [EPC]) throws {
        guard !unknown.isEmpty else { return }
        for other in try everywhere() where other.ledger !== ledger {
            let state = other.ledger.overlay
            for epc in unknown where try EventPlan.Unit(epc, state)?.state.away.isEmpty == true {
                throw EventPlan.Refused(
                    reason: "\(epc.label) is on the channel \(other.ledger.name); name that "
                        + "channel, or move it with `cairn pack move`")
            }
        }
    }
}

extension EventPlan {
    /// No ledger sees all serial numbers of a product with private lots, but its owner's node does.
    func requireUnused(_ serials: [String], of lot: Lot) throws {
        let homes = try state.product(PackToken.product(lot.gtin))?.channels ?? []
        let own = lot.id.bytes.field
        for name in homes + [Execution.main] where name != service.ledger.name {
            let other = try service.ledgers.require(name).overlay
            for serial in serials
            where try other.pack(PackToken.pack(lot.gtin, serial))?.lot ?? own != own {
                throw Refused(
                    reason: "\(EPC.sgtin(gtin: lot.gtin, serial: serial).label): the serial number "
                        + "was already commissioned on the channel \(name)")
            }
        }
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
