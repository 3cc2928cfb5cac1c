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

    var state = StateOverlay.empty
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
        do {
            try state.attempt {
                try Packs.apply(step, by: Self.members[member], atMs: nowMs, state: &$0)
                // Whatever is sent twice counts once.
                #expect(
                    try Packs.apply(step, by: Self.members[member], atMs: nowMs, state: &$0) == 0)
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
}
