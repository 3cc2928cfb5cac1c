package import CairnKit
import SupplyChainContract

extension SupplyChain: DepartureSource {
    package func effects(ofRemoving member: Identifier) throws -> [String] {
        let shipments = try tokens(after: StateKey.shipmentPrefix).compactMap(overlay.shipment)
            .count { [$0.sender, $0.recipient].contains(member.bytes.field) }
        let held = try tokens(after: StateKey.holdingPrefix(of: member))
            .compactMap { try overlay.holding($0, of: member) }
            .reduce(0) { $0 + Int(clamping: $1.available) }
        let products = try tokens(after: StateKey.productPrefix).compactMap(overlay.product)
            .count { Identifier($0.member) == member }
        return [
            (shipments, "shipment", "from or to it should first be received or cancelled."),
            (held, "pack", "in its stock can no longer be shipped or dispensed."),
            (products, "product", "that it owns can no longer be recalled on the ledger."),
        ].filter { $0.0 > 0 }.map { "\(Counted.text($0, $1)) \($2)" }
    }
}
