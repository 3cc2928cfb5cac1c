import CivilTime
import Contracts
import Foundation
import LedgerCore
import SupplyChainContract
import SwiftProtobuf
import TestSupport
import Testing

/// The rules of the contract `packs`.
@Suite struct PacksContractTests {
    @Test func onlyTheOwnerCommissionsAndRecalls() throws {
        var ledger = try PackLedger()
        let lot = PackToken.lot(PackLedger.gtin, "A").bytes.field
        #expect(try ledger.commission(["1"], lot: "A", expiry: "2030-01", by: 1) == .notOwner)
        #expect(try ledger.apply(by: 0) { $0.recall = lot } == .lotUnknown)
        #expect(try ledger.commission(["1"], lot: "A", expiry: "2030-01") == nil)
        #expect(try ledger.commission(["1"], lot: "B", expiry: "2030-01") == .serialTaken)
        #expect(try ledger.commission(["2"], lot: "A", expiry: "2030-02") == .lotExpiryDiffers)
        #expect(try ledger.apply(by: 1) { $0.recall = lot } == .notOwner)
        #expect(try ledger.apply(by: 0) { $0.recall = lot } == nil)
        #expect(try ledger.apply(by: 0) { $0.dispense = PackLedger.pack("1") } == .packRecalled)
        #expect(try ledger.commission(["2"], lot: "A", expiry: "2030-01") == .packRecalled)
    }

    @Test func aDispenseIsUndoneWithinTenDaysByWhoeverMadeIt() throws {
        var ledger = try PackLedger()
        try ledger.commission(["1", "2"], lot: "A", expiry: "2030-01")
        let first = PackLedger.pack("1")
        let second = PackToken.pack(PackLedger.gtin, "2")
        let owner = PackLedger.members[0]
        let startMs = ledger.nowMs
        #expect(try ledger.apply(by: 0) { $0.dispense = first } == nil)
        try Packs.dispense(pack: second, fill: [7], by: owner, atMs: startMs, state: &ledger.state)
        #expect(try ledger.apply(by: 0) { $0.undoDispense = second.bytes.field } == .packOtherFill)
        ledger.nowMs += Packs.undoMs
        #expect(try ledger.apply(by: 1) { $0.undoDispense = first } == .packNotHeld)
        try Packs.undoDispense(
            pack: second, fill: [7], by: owner, atMs: ledger.nowMs, state: &ledger.state)
        #expect(try ledger.state.pack(second)?.status == .active)
        ledger.nowMs += 1
        #expect(try ledger.apply(by: 0) { $0.undoDispense = first } == .packUndoExpired)
    }

    @Test func aPackInTheWrongStateIsRefusedWithItsReason() throws {
        var ledger = try PackLedger()
        try ledger.commission(["1", "2", "3", "4"], lot: "A", expiry: "2030-01")
        try ledger.commission(["old"], lot: "B", expiry: "2026-12")
        let pack = PackLedger.pack
        let box = PackToken.container(Self.names[0]).bytes.field
        var shipping = WireShipPacks()
        var excursion = WireBreakColdChain()
        shipping.recipient = PackLedger.members[1].bytes.field
        shipping.units = pack("3")
        excursion.products = PackToken.product(PackLedger.gtin).bytes.field
        excursion.units = pack("4")
        var unregistered = WireCommissionPacks()
        unregistered.product = PackToken.product("09521234543220").bytes.field
        unregistered.serials = pack("5")
        let steps: [(WirePackStep.OneOf_Step, RefusalReason?)] = [
            (.commission(unregistered), .productUnknown),
            (.dispense(pack("5")), .packUnknown),
            (.dispense(pack("old")), .packExpired),
            (.undoDispense(pack("1")), .packNotDispensed),
            (.dispense(pack("1")), nil),
            (.dispense(pack("1")), .packDispensed),
            (.destroy(pack("2")), nil),
            (.dispense(pack("2")), .packDestroyed),
            (.receive(pack("3")), .packNotShipped),
            (.ship(shipping), nil),
            (.dispense(pack("3")), .packInTransit),
            (.breakColdChain(excursion), nil),
            (.dispense(pack("4")), .packColdChain),
            (Self.packing(pack("4")), nil),
            (.dispense(box), .packIsContainer),
            (Self.packing(box), .packInItself),
        ]
        for (step, reason) in steps {
            #expect(try ledger.apply(by: 0) { $0.step = step } == reason, "\(step)")
        }
    }

    @Test func aStepAndAContainerTakeOnlySoManyPacks() throws {
        var ledger = try PackLedger()
        var packs = WireCommissionPacks()
        packs.product = PackToken.product(PackLedger.gtin).bytes.field
        packs.serials = Data(count: (Packs.unitsMax + 1) * Identifier.size)
        #expect(try ledger.apply(by: 0) { $0.commission = packs } == .packsTooMany)
        let serials = (0...Packs.childrenMax).map(String.init)
        #expect(try ledger.commission(serials, lot: "A", expiry: "2030-01") == nil)
        let packing = Self.packing(Data(serials.flatMap(PackLedger.pack)))
        #expect(try ledger.apply(by: 0) { $0.step = packing } == .containerFull)
    }

    /// Puts units into the first container.
    private static func packing(_ units: Data) -> WirePackStep.OneOf_Step {
        var packing = WireAggregatePacks()
        packing.parent = names[0].bytes.field
        packing.isContainer = true
        packing.units = units
        return .aggregate(packing)
    }

    private static let lots = ["A", "B"].map { PackToken.lot(PackLedger.gtin, $0) }
    private static let names = (0..<3).map { PackToken.containerHash("case \($0)") }
    private static let tokens =
        (0..<8).map { PackToken.pack(PackLedger.gtin, "\($0)") } + names.map(PackToken.container)

    @Test func eachPackHasOneHolderWhateverMembersTry() async throws {
        var handOvers = 0
        var dispenses = 0
        for await seeded in Soak.cases(usual: 12, long: 5_000, pinned: 1) {
            var random = seeded.random
            var ledger = try PackLedger()
            try ledger.commission((0..<4).map(String.init), lot: "A", expiry: "2030-01")
            try ledger.commission((4..<8).map(String.init), lot: "B", expiry: "2027-02")
            var before = try units(ledger)
            for _ in 0..<120 {
                let actor = try act(&ledger, &random)
                let member = PackLedger.members[actor].bytes.field
                let after = try units(ledger)
                for (token, old) in before {
                    let new = try #require(after[token])
                    if new.holder != old.holder {
                        handOvers += 1
                        #expect(old.recipient == member && new.holder == member, "\(seeded)")
                    } else if new.status != old.status
                        || old.recipient.isEmpty != new.recipient.isEmpty
                    {
                        #expect(
                            old.holder == member || old.recipient == member && new.recipient.isEmpty
                        )
                    }
                    if new.status == .dispensed, old.status != .dispensed {
                        dispenses += 1
                        let lot = try #require(try ledger.state.lot(old.lot))
                        #expect(PackVerdict(old, lot, nowMs: ledger.nowMs) == .genuine)
                    }
                    #expect(old.status != .destroyed || new.status == .destroyed)
                    #expect(!old.coldChainBroken || new.coldChainBroken)
                }
                try PackLedger.checkBooks(after, lots: Self.lots, ledger.state)
                before = after
            }
        }
        #expect(Soak.isOn || handOvers > 10 && dispenses > 10, "\(handOvers), \(dispenses)")
    }

    private func units(_ ledger: PackLedger) throws -> [Identifier: WirePackState] {
        try Self.tokens.reduce(into: [:]) { $0[$1] = try ledger.state.pack($1) }
    }

    /// Tries a random step, mostly as a member that has a part in it.
    private func act(_ ledger: inout PackLedger, _ random: inout SeededGenerator) throws -> Int {
        func pick<Value>(_ values: [Value]) -> Value {
            values[.random(in: values.indices, using: &random)]
        }
        let token = pick(Self.tokens)
        let units = ([token] + (pick([0, 0, 1]) == 0 ? [] : [pick(Self.tokens)])).packed.field
        let involved = try ledger.state.pack(token)?.members.suffix(2) ?? []
        let parties = PackLedger.members + involved + involved + involved.suffix(1)
        let actor =
            PackLedger.members.firstIndex(of: pick(parties)) ?? 0
        var packing = WireAggregatePacks()
        var unpacking = WireDisaggregatePacks()
        var shipping = WireShipPacks()
        var excursion = WireBreakColdChain()
        packing.parent = pick(Self.names).bytes.field
        packing.isContainer = true
        packing.units = units
        unpacking.parent = token.bytes.field
        shipping.recipient = pick(PackLedger.members).bytes.field
        shipping.units = units
        excursion.products = PackToken.product(PackLedger.gtin).bytes.field
        excursion.units = units
        let kind = pick(Array(0..<100))
        let lot = pick(Self.lots).bytes.field
        ledger.nowMs += Duration.hours(12).ms
        try ledger.apply(by: actor) {
            switch kind {
            case 0..<22: $0.aggregate = packing
            case 22..<26: $0.disaggregate = unpacking
            case 26..<46: $0.ship = shipping
            case 46..<66: $0.receive = units
            case 66..<70: $0.cancelShipping = units
            case 70..<84: $0.dispense = units
            case 84..<97: $0.undoDispense = units
            case 97: $0.destroy = units
            case 98: $0.recall = lot
            default: $0.breakColdChain = excursion
            }
        }
        return actor
    }
}
