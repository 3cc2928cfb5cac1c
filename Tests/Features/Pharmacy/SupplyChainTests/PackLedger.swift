import CivilTime
import Contracts
import Foundation
import LedgerCore
import StandardContracts
import SupplyChainContract
import SwiftProtobuf
import Testing

/// The contract's state with three members, of which the first owns one product.
struct PackLedger {
    static let gtin = "09521234543213"
    static let members = (0..<3).map { PackToken.hash("member", "\($0)") }

    var name = "main"
    var state = StateOverlay(emptyWith: .standard)
    /// 15 January 2027.
    var nowMs: UInt64 = Duration.days(20_833).ms
    private var steps = 0

    init() throws {
        for member in Self.members { state.set(.member(member), WireMemberState()) }
        var product = WireRegisterProduct()
        product.product = PackToken.product(Self.gtin).bytes.field
        product.facts = product.product
        try #require(try apply(by: 0) { $0.register = product } == nil)
    }

    mutating func activateFacts() {
        state.set(.contracts, Self.versions)
    }

    /// A table in which all versions of the contract are active.
    static var versions: WireContractsState {
        var row = WireActiveContract()
        row.name = Packs.name.rawValue
        row.oldest = 1
        row.newest = Packs.factsVersion
        var table = WireContractsState()
        table.contracts = [row]
        return table
    }

    /// - Returns: why the step was refused.
    @discardableResult
    mutating func apply(by member: Int, _ fill: (inout WirePackStep) -> Void) throws
        -> RefusalReason?
    {
        steps += 1
        var step = WirePackStep()
        step.id = PackToken.hash("step", "\(steps)").bytes.field
        fill(&step)
        let nowMs = nowMs
        let name = name
        do {
            try state.attempt {
                try Packs.apply(step, by: Self.members[member], atMs: nowMs, on: name, state: &$0)
                // Whatever is sent twice counts once.
                #expect(
                    try Packs.apply(
                        step, by: Self.members[member], atMs: nowMs, on: name, state: &$0) == 0)
            }
            return nil
        } catch let refusal as PackRefusal {
            return refusal.reason
        }
    }

    @discardableResult
    mutating func commission(_ serials: [String], lot: String, expiry: String, by member: Int = 0)
        throws -> RefusalReason?
    {
        var packs = WireCommissionPacks()
        packs.product = PackToken.product(Self.gtin).bytes.field
        packs.lot = PackToken.lotHash(Self.gtin, lot).bytes.field
        packs.expiryDay = try #require(ExpiryDate(expiry)).day
        packs.serials = serials.map { PackToken.serialHash(Self.gtin, $0) }.packed.field
        return try apply(by: member) { $0.commission = packs }
    }

    static func pack(_ serial: String) -> Data { PackToken.pack(gtin, serial).bytes.field }

    /// Containers travel with their contents, and the counters are those of the packs.
    static func checkBooks(
        _ units: [Identifier: WirePackState], lots: [Identifier], _ state: StateOverlay
    ) throws {
        for (token, unit) in units {
            if let parentToken = Identifier(unit.parent) {
                let parent = try #require(units[parentToken])
                #expect((parent.holder, parent.shipment) == (unit.holder, unit.shipment))
                #expect([Identifier](packed: parent.children).count { $0 == token } == 1)
                let above = sequence(first: parentToken) {
                    units[$0].flatMap { Identifier($0.parent) }
                }
                #expect(!above.prefix(units.count).contains(token))
            }
            guard let id = Identifier(unit.shipment) else { continue }
            let travelling = units.values.count { $0.shipment == unit.shipment && !$0.withdrawn }
            #expect(try state.shipment(id)?.units == Int64(travelling))
        }
        for lot in lots {
            let packs = units.values.filter { Identifier($0.lot) == lot && !$0.withdrawn }
            for member in PackLedger.members {
                let own = packs.filter { Identifier($0.holder) == member }
                let shelved = own.filter { $0.status == .active && $0.recipient.isEmpty }
                let free = shelved.filter { !$0.isHeld }
                let kept = try state.holding(lot, of: member) ?? WireLotHolding()
                let counters = [
                    kept.available, kept.coldChainBroken, kept.outgoing, kept.dispensed,
                    kept.destroyed, kept.incoming, kept.held,
                ]
                let counted = [
                    free.count { !$0.coldChainBroken }, free.count { $0.coldChainBroken },
                    own.count { !$0.recipient.isEmpty }, own.count { $0.status == .dispensed },
                    own.count { $0.status == .destroyed },
                    packs.count { Identifier($0.recipient) == member },
                    shelved.count - free.count,
                ]
                #expect(counters.map(Int.init) == counted)
            }
        }
    }
}
