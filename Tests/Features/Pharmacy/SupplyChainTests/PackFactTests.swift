import CivilTime
import Contracts
import Foundation
import LedgerCore
import SupplyChainContract
import SwiftProtobuf
import TestSupport
import Testing

/// The rules of the contract `packs` for dated facts.
@Suite struct PackFactTests {
    private static let lot = PackToken.lot(PackLedger.gtin, "A")
    private static let box = FactHistory.tokens[0]
    private static let pallet = FactHistory.tokens[1]
    /// It lies in the box.
    private static let pack = FactHistory.tokens[3]
    private static let loose = FactHistory.tokens[8]
    private static let buyer = PackLedger.members[1]

    /// The start of a `FactHistory`, from steps without dates.
    private func stocked(activates: Bool = true) throws -> PackLedger {
        var ledger = try PackLedger()
        try ledger.commission(FactHistory.serials, lot: "A", expiry: "2030-01")
        for (name, pack) in zip(FactHistory.names, FactHistory.tokens.dropFirst(3)) {
            var packing = WireAggregatePacks()
            packing.parent = name.bytes.field
            packing.isContainer = true
            packing.units = pack.bytes.field
            try ledger.apply(by: 0) { $0.aggregate = packing }
        }
        if activates { ledger.activateFacts() }
        return ledger
    }

    @Test func factsGiveTheSameStateInAnyOrder() async throws {
        let start = try stocked()
        for await seeded in Soak.cases(usual: 12, long: 3_000, pinned: 1) {
            var random = seeded.random
            let history = FactHistory(startMs: start.nowMs - Duration.days(1).ms, &random)
            let events = history.events
            let orders: [[FactHistory.Event]] = [
                events, Array(events.reversed()), (events + events).shuffled(using: &random),
            ]
            for order in orders {
                var ledger = try stocked()
                let stuck = try deliver(order, to: &ledger)
                #expect(stuck.isEmpty, "\(seeded)")
                let states = try FactHistory.tokens.compactMap { try ledger.state.pack($0) }
                #expect(states.map(FactHistory.unit) == history.units, "\(seeded)")
                let units = Dictionary(uniqueKeysWithValues: zip(FactHistory.tokens, states))
                try PackLedger.checkBooks(units, lots: [Self.lot], ledger.state)
            }
        }
    }

    /// Sends refused events again, as nodes do. Nothing is taken from a member that has signed for
    /// it, so a receipt waits for earlier movements, and a cancellation for earlier receipts.
    ///
    /// - Returns: the numbers of the events that were never taken.
    private func deliver(_ events: [FactHistory.Event], to ledger: inout PackLedger) throws -> [Int]
    {
        let conditions: [WirePackFact.Kind] = [.hold, .release, .warm]
        var waiting = events
        var countBefore = Int.max
        while waiting.count < countBefore {
            countBefore = waiting.count
            var place = 0
            while place < waiting.count {
                let event = waiting[place]
                let kind = event.record.fact.kind
                let earlier = waiting.filter { $0.number < event.number }.map(\.record.fact.kind)
                let waits =
                    kind == .receive
                    ? !earlier.allSatisfy { conditions.contains($0) }
                    : kind == .cancel && earlier.contains(.receive)
                if !waits, try ledger.apply(by: event.member, { $0.record = event.record }) == nil {
                    waiting.remove(at: place)
                } else {
                    place += 1
                }
            }
        }
        return waiting.map(\.number)
    }

    @Test func aReadingSpoilsWhatWasInsideThen() throws {
        var ledger = try stocked()
        try ledger.record(.pack, Self.box, minute: 10, subject: Self.pallet)
        try ledger.record(.empty, Self.pallet, minute: 30)
        try ledger.record(.pack, Self.loose, minute: 40, subject: Self.pallet)
        let product = PackToken.product(PackLedger.gtin)
        #expect(try ledger.record(.warm, Self.pallet, minute: 20, subject: product) == nil)
        #expect(try ledger.verdict(Self.pack) == .coldChainBroken)
        #expect(try ledger.verdict(Self.loose) == .genuine)
        let atMs = ledger.ms(minute: 20)
        let inside = try ledger.state.contents(of: [Self.pallet], during: atMs...atMs).map(\.0)
        #expect(Set(inside) == [Self.pallet, Self.box, Self.pack, FactHistory.tokens[4]])
        #expect(
            try ledger.record(.dispense, Self.pack, minute: 50, isStrict: true) == .packColdChain)
        #expect(try ledger.record(.retract, Self.pallet, minute: 20) == nil)
        #expect(try ledger.verdict(Self.pack) == .genuine)
    }

    @Test func nothingIsTakenFromAMemberThatHasSignedForIt() throws {
        var ledger = try stocked()
        #expect(try ledger.record(.receive, Self.box, minute: 19, by: 1) == .packNotShipped)
        try ledger.record(.ship, Self.box, minute: 20, subject: Self.buyer)
        // The buyer's clock is behind.
        #expect(try ledger.record(.receive, Self.box, minute: 19, by: 1) == nil)
        #expect(try ledger.record(.pack, Self.loose, minute: 5, subject: Self.box) == nil)
        #expect(try ledger.state.pack(Self.loose)?.holder == Self.buyer.bytes.field)
        #expect(try ledger.record(.destroy, Self.pack, minute: 10) == .packSignedFor)
        #expect(try ledger.record(.retract, Self.box, minute: 20) == .packSignedFor)
        #expect(try ledger.record(.hold, Self.pack, minute: 30) == nil)
        let event = PackLedger.event(minute: 30)
        let outcomes = try ledger.state.outcomes(
            of: event, by: PackLedger.members[0], on: [Self.pack, Self.box])
        #expect(outcomes == [.inert(.packNotHeld), .absent])
        #expect(try ledger.record(.hold, Self.pack, minute: 11) == nil)
        let sale = try ledger.record(.dispense, Self.pack, minute: 40, by: 1, isStrict: true)
        #expect(sale == .packQuarantined)
        #expect(try ledger.record(.retract, Self.box, minute: 19, by: 1) == nil)
        #expect(try ledger.record(.destroy, Self.pack, minute: 10) == nil)
        #expect(try ledger.verdict(Self.pack) == .destroyed)
    }

    @Test func aRecipientTakesBackItsRefusalButNotAReturn() throws {
        var ledger = try stocked()
        let seller = PackLedger.members[0]
        try ledger.record(.ship, Self.box, minute: 10, subject: Self.buyer)
        try ledger.record(.cancel, Self.box, minute: 20, by: 1)
        #expect(try ledger.record(.receive, Self.box, minute: 15, by: 1) == .packSignedFor)
        #expect(try ledger.record(.receive, Self.box, minute: 30, by: 1) == nil)
        #expect(try ledger.record(.retract, Self.box, minute: 20, by: 1) == nil)
        #expect(try ledger.state.pack(Self.pack)?.holder == Self.buyer.bytes.field)
        try ledger.record(.ship, Self.box, minute: 40, subject: seller, by: 1)
        #expect(try ledger.record(.receive, Self.box, minute: 50) == nil)
        for minute in [30, 40] {
            #expect(try ledger.record(.retract, Self.box, minute: minute, by: 1) == .packSignedFor)
        }
    }

    @Test func thePastDoesNotReviveADispensedPack() throws {
        var ledger = try stocked()
        #expect(try ledger.record(.dispense, Self.pack, minute: 10_000) == .packInFuture)
        #expect(try ledger.record(.dispense, Self.pack, minute: 10) == nil)
        try Packs.dispense(
            pack: Self.loose, fill: [7], by: PackLedger.members[0], atMs: ledger.nowMs,
            state: &ledger.state)
        #expect(try ledger.record(.destroy, Self.loose, minute: 20) == .packSettled)
        ledger.nowMs += Packs.undoMs + 1
        #expect(try ledger.record(.undo, Self.pack, minute: 11) == .packUndoExpired)
        #expect(try ledger.record(.retract, Self.pack, minute: 10) == .packUndoExpired)
        #expect(try ledger.record(.dispense, Self.pack, minute: 9) == .packUndoExpired)
    }

    @Test func aContainerThatIsUsedForYearsKeepsItsPast() throws {
        var ledger = try stocked()
        for minute in 1...300 {
            try ledger.record(minute == 100 ? .empty : .release, Self.box, minute: minute)
        }
        try ledger.record(.pack, Self.loose, minute: 301, subject: Self.box)
        let product = PackToken.product(PackLedger.gtin)
        #expect(try ledger.record(.warm, Self.box, minute: 50, subject: product) == nil)
        #expect(try ledger.record(.ship, Self.box, minute: 302, subject: Self.buyer) == nil)
        #expect(try ledger.verdict(Self.pack) == .coldChainBroken)
        #expect(try ledger.state.holding(Self.lot, of: Self.buyer)?.incoming == 1)
    }

    @Test func aCommissioningIsTakenBackOnlyAfterTheActivation() throws {
        var ledger = try stocked(activates: false)
        let pack = Self.pack.bytes.field
        #expect(try ledger.apply(by: 0) { $0.uncommission = pack } == .malformed)
        #expect(try ledger.record(.hold, Self.pack, minute: 1) == .malformed)
        ledger.activateFacts()
        #expect(try ledger.apply(by: 1) { $0.uncommission = pack } == .notOwner)
        #expect(try ledger.apply(by: 0) { $0.uncommission = pack } == nil)
        #expect(try ledger.verdict(Self.pack) == .unknownSerial)
        #expect(try ledger.commission(["0"], lot: "B", expiry: "2031-01") == nil)
        #expect(try ledger.verdict(Self.pack) == .genuine)
        #expect(try ledger.state.holding(Self.lot, of: PackLedger.members[0])?.available == 5)
    }

    @Test func olderPacksCarryOnAfterTheActivation() throws {
        var ledger = try stocked(activates: false)
        try ledger.apply(by: 0) {
            $0.ship.units = [Self.box, Self.loose].packed.field
            $0.ship.recipient = Self.buyer.bytes.field
        }
        try ledger.apply(by: 1) { $0.receive = Self.loose.bytes.field }
        ledger.activateFacts()
        let product = PackToken.product(PackLedger.gtin)
        #expect(try ledger.record(.warm, Self.loose, minute: 5, subject: product) == nil)
        #expect(try ledger.verdict(Self.loose) == .coldChainBroken)
        #expect(try ledger.record(.receive, Self.box, minute: 10, by: 1) == nil)
        #expect(try ledger.record(.dispense, Self.pack, minute: 20, by: 1) == nil)
        #expect(try ledger.verdict(Self.pack) == .alreadyDispensed)
        let states = try FactHistory.tokens.compactMap { try ledger.state.pack($0) }
        let units = Dictionary(uniqueKeysWithValues: zip(FactHistory.tokens, states))
        try PackLedger.checkBooks(units, lots: [Self.lot], ledger.state)
    }

    @Test func aStolenPackIsNotDispensedOnPrescription() throws {
        var ledger = try stocked()
        #expect(try ledger.apply(by: 0) { $0.record = Self.theft(of: ["0"]) } == nil)
        let nowMs = ledger.nowMs
        #expect(throws: Refusal(.packStolen)) {
            try Packs.dispense(
                pack: Self.pack, fill: [7], by: PackLedger.members[0], atMs: nowMs,
                state: &ledger.state)
        }
    }

    @Test func neitherDamageNorAWriteOffIsReleased() throws {
        var damaged = try stocked()
        var damage = Self.theft(of: ["0"])
        damage.fact.hold = .damaged
        #expect(try damaged.apply(by: 0) { $0.record = damage } == nil)
        #expect(try damaged.record(.release, Self.pack, minute: 2, isStrict: true) == .packDamaged)

        var disposed = try stocked()
        #expect(try disposed.record(.hold, Self.pack, minute: 1, subject: Self.pack) == nil)
        let release = try disposed.record(.release, Self.pack, minute: 2, isStrict: true)
        #expect(release == .packWrittenOff)
        #expect(try disposed.verdict(Self.pack) == .quarantined)
    }

    private static func theft(of serials: [String]) -> WireRecordFact {
        var record = WireRecordFact()
        record.units = Data(serials.flatMap(PackLedger.pack))
        record.fact.kind = .hold
        record.fact.hold = .stolen
        record.fact.event = PackLedger.event(minute: 1).bytes.field
        record.fact.atMs = 1
        return record
    }

    /// The reasons are those of a program that cannot decode the fields.
    @Test func newFieldsInProofsAreRefusedUntilTheActivation() throws {
        var net = try PackNetwork()
        try net.cross("a", by: 0, .send(PackLedger.pack("0")))
        try net.settle("a")
        var ahead = net
        ahead.forge(.contracts, PackLedger.versions, on: "main")
        try ahead.apply(on: "main", by: 0) { $0.record = Self.theft(of: ["0"]) }
        let next = try ahead["a"].packLink("a").received
        let proof = try ahead.proofOfMain(.packTransfer("a", next))
        #expect(try ahead.cross("a", on: "a", .deliver(proof)) == .proofInvalid)
        ahead.forge(.contracts, PackLedger.versions, on: "a")
        #expect(try ahead.cross("a", on: "a", .deliver(proof)) == nil)

        net.forge(.contracts, PackLedger.versions, on: "a")
        try net.apply(on: "a", by: 0) { $0.record = Self.theft(of: ["0"]) }
        try net.anchor("a")
        try net.freeze("a")
        var packs = WireWithdrawPacks()
        packs.held = PackLedger.pack("0")
        #expect(try net.cross("a", by: 0, .withdraw(packs)) == .malformed)
        #expect(try net.withdraw(Self.pack, from: "a", by: 0) == .proofInvalid)
        net.forge(.contracts, PackLedger.versions, on: "main")
        #expect(try net.withdraw(Self.pack, from: "a", by: 0) == nil)
        #expect(try net["main"].pack(Self.pack)?.hold == .stolen)
    }

    @Test func aLateHoldFollowsAPackIntoItsChannel() throws {
        var net = try PackNetwork()
        net.forge(.contracts, PackLedger.versions, on: "main")
        net.forge(.contracts, PackLedger.versions, on: "a")
        var record = Self.theft(of: ["0", "1"])
        #expect(try net.cross("a", by: 0, .send(PackLedger.pack("0"))) == nil)
        #expect(try net.apply(on: "main", by: 0) { $0.record = record } == nil)
        #expect(try net.cross("a", by: 0, .send(PackLedger.pack("1"))) == .packStolen)
        try net.settle("a")
        #expect(try net["a"].pack(Self.pack)?.hold == .stolen)
        record.fact.kind = .retract
        #expect(try net.apply(on: "main", by: 0) { $0.record = record } == .packElsewhere)
    }
}

extension PackLedger {
    /// Counted from the day before the ledger's first.
    fileprivate func ms(minute: Int) -> UInt64 {
        Duration.days(20_832).ms + UInt64(minute) * 60_000
    }

    fileprivate static func event(minute: Int) -> Identifier {
        PackToken.hash("event", "\(minute)")
    }

    /// Records a fact whose event is named after its minute. A hold is a quarantine.
    @discardableResult
    fileprivate mutating func record(
        _ kind: WirePackFact.Kind, _ unit: Identifier, minute: Int, subject: Identifier? = nil,
        by member: Int = 0, isStrict: Bool = false
    ) throws -> RefusalReason? {
        var step = WireRecordFact()
        step.units = unit.bytes.field
        step.strict = isStrict
        step.fact.kind = kind
        step.fact.event = Self.event(minute: minute).bytes.field
        step.fact.atMs = ms(minute: minute)
        step.fact.hold = .quarantined
        step.fact.subject = Data(subject?.bytes ?? [])
        step.fact.spans = [step.fact.atMs, step.fact.atMs]
        return try apply(by: member) { $0.record = step }
    }

    fileprivate func verdict(_ token: Identifier) throws -> PackVerdict? {
        guard let pack = try state.pack(token), let lot = try state.lot(pack.lot) else {
            return nil
        }
        return PackVerdict(pack, lot, nowMs: nowMs)
    }
}
