@testable import BridgesContract
@testable import Contracts
@testable import CrossBorderContract
import Crypto
import Foundation
import LedgerCore
@testable import PrescriptionsContract
import StandardContracts
import TestSupport
import Testing
import struct LedgerCore.Digest

/// One prescription, a pharmacy in each network, and a relay that loses, repeats and reorders
/// real proofs.
struct CrossBorderContractTests {
    @Test func nothingIsDispensedTwiceAndEveryLockEnds() async throws {
        var seen = Set<WireForeignFill.Stage>()
        let cases = Soak.cases(usual: 24, long: 100_000, pinned: 1)
        for await one in cases {
            var world = try World(one.random)
            for step in 0..<70 {
                try world.step()
                let entry = try world.entry
                try #require(try world.handedOver <= entry.dispensed, "step \(step) of \(one)")
                try #require(entry.dispensed <= entry.total, "step \(step) of \(one)")
            }
            let laterMs = world.sides[0].timeMs + CrossBorderContract.lockMs
            #expect(try world.entry.status(atMs: laterMs) != .lockedAbroad, "\(one)")
            let isCut = world.draw(4) == 0
            if isCut { try world.cut() } else { try world.drain() }
            let entry = try world.entry
            let locks = try world.ids.compactMap(world.lock)
            let unknown = locks.filter { $0.stage == .unknown }.map(\.quantity).reduce(0, +)
            #expect(!locks.contains { $0.stage == .pending } && entry.lockedUntilMs == 0, "\(one)")
            #expect(entry.unconfirmed == unknown, "\(one)")
            let given = try world.handedOver
            #expect(isCut ? given <= entry.dispensed : given == entry.dispensed, "\(one)")
            seen.formUnion(locks.map(\.stage))
        }
        #expect(cases.count < 24 || seen == [.dispensed, .released, .undone, .unknown])
    }

    @Test func onlyTheNamedPartiesLockDispenseAndUndo() throws {
        var world = try World(SeededGenerator(seed: 1))
        let id = world.newID()
        let stranger = world.newID()
        #expect(try world.run(.lock(world.fill(at: 0)), id, at: 0, by: stranger) == .notCustodian)
        var request = world.fill(at: 1)
        request.partner = stranger.bytes.field
        #expect(try world.run(.request(request), id, at: 1) == nil)
        #expect(try world.run(.lock(world.fill(at: 0)), id, at: 0) == nil)
        #expect(try world.run(.lock(world.fill(at: 0)), stranger, at: 0) == .notDispensable)
        #expect(try world.run(.withdraw(true), id, at: 1, by: stranger) == .unknownFill)
        try world.drain()
        #expect(try world.lock(id)?.stage == .released)
        #expect(try world.run(.undo(true), id, at: 1) == .fillExists)
    }
}

private struct World {
    var random: SeededGenerator
    /// Home, and abroad.
    var sides: [BridgedState]
    var ids = [Identifier]()
    private var proofs = [(to: Int, proof: WireBridgeProof)]()
    private var dispensedAtHome: UInt64 = 0
    private let key = Curve25519.Signing.PrivateKey()
    private let member: Identifier

    init(_ random: SeededGenerator) throws {
        self.random = random
        sides = try [BridgedState("home"), BridgedState("abroad")]
        member = try #require(Identifier([UInt8](repeating: 1, count: 16)))
        for side in 0...1 {
            var table = WireContractsState()
            var row = WireActiveContract()
            row.name = CrossBorderContract.name.rawValue
            row.oldest = 1
            row.newest = 1
            table.contracts = [row]
            sides[side].state.set(.contracts, table)
            let trust = try sides[1 - side].trusted(as: "other")
            try sides[side].vote(trust)
        }
        try drain()
        try issue(repeats: 3)
    }

    private var publicKey: [UInt8] { [UInt8](key.publicKey.rawRepresentation) }
    private var prescription: Digest { PrescriptionContract.id(key: publicKey, of: member) }

    var entry: WirePrescriptionState {
        get throws { try PrescriptionContract.found(prescription.bytes, sides[0].state).1 }
    }

    /// What the pharmacies' own ledgers say that they have given out.
    var handedOver: UInt64 {
        get throws {
            try ids.reduce(dispensedAtHome) { sum, id in
                let key = FillSide.request.key(id, of: member)
                guard try sides[1].state.value(key, as: WireForeignFill.self)?.stage == .dispensed
                else { return sum }
                return try sum + #require(try lock(id)).quantity
            }
        }
    }

    func lock(_ id: Identifier) throws -> WireForeignFill? {
        try sides[0].state.value(FillSide.lock.key(id, of: member), as: WireForeignFill.self)
    }

    mutating func draw(_ count: Int) -> Int { .random(in: 0..<count, using: &random) }
    mutating func newID() -> Identifier { Identifier(using: &random) }

    func fill(at side: Int, quantity: Int = 1) -> WireForeignFill {
        var fill = WireForeignFill()
        fill.network = sides[1 - side].id.bytes.field
        fill.partner = member.bytes.field
        if side == 1 {
            fill.waitMs = 20_000
        } else {
            fill.prescription = prescription.bytes.field
            fill.quantity = UInt64(quantity)
        }
        return fill
    }

    mutating func step() throws {
        let side = draw(2)
        let quantity = draw(5)
        let place = draw(max(1, ids.count))
        let known = ids.isEmpty ? newID() : ids[place]
        switch draw(24) {
        case 0..<4:
            let id = newID()
            try run(.request(fill(at: 1)), id, at: 1)
            if try run(.lock(fill(at: 0, quantity: quantity)), id, at: 0) == nil { ids.append(id) }
        case 4 where !ids.isEmpty: try run(.lock(fill(at: 0)), known, at: 0)
        case 5: try run(.withdraw(true), ids.last ?? known, at: 1)
        case 6, 7: try run(.undo(true), known, at: 1)
        case 8, 9: try dispenseAtHome(UInt64(quantity))
        case 10: sides[side].timeMs += [1, 30_000, 700_000, 700_000, 31 * 86_400_000][quantity]
        case 11: try issue(repeats: UInt32(quantity))
        case 12..<17: try prove(from: side)
        default: try deliver(max(0, proofs.count - 1 - quantity * side))
        }
    }

    /// The relay works again.
    mutating func drain() throws {
        for side in [0, 1, 0] {
            try prove(from: side)
            try deliver(proofs.count - 1)
        }
    }

    /// The other network is gone, and home removes the bridge.
    mutating func cut() throws {
        try sides[0].vote(BridgeCommand.remove("other"))
        sides[0].timeMs += 2 * 86_400_000
        try bridge(.abandon(sides[1].id.bytes.field), at: 0)
    }

    private mutating func prove(from side: Int) throws {
        let other = sides[1 - side]
        let sent = try sides[side].state.bridge(other.id)?.pendingIDs ?? []
        let awaited = try other.state.bridge(sides[side].id)?.pendingIDs ?? []
        let keys = sent.map(StateKey.bridgeMessage) + awaited.map(StateKey.bridgeReceipt)
        proofs.append((1 - side, try sides[side].proof(keys, for: other)))
    }

    private mutating func deliver(_ place: Int) throws {
        try bridge(.relay(Wire.encode(proofs[place].proof).field), at: proofs[place].to)
    }

    private mutating func bridge(_ command: WireBridgesCommand.OneOf_Command, at side: Int) throws {
        try attempt(side) {
            try BridgeRules.run(BridgeCommand.bytes(command), $0, &$1)
        }
    }

    @discardableResult
    mutating func run(
        _ step: WireCrossBorderCommand.OneOf_Command, _ id: Identifier, at side: Int,
        by other: Identifier? = nil
    ) throws -> RefusalReason? {
        var command = WireCrossBorderCommand()
        command.id = id.bytes.field
        command.command = step
        let author = other ?? member
        return try attempt(side) { try CrossBorderContract.apply(command, by: author, $0, &$1) }
    }

    private mutating func issue(repeats: UInt32) throws {
        var command = WirePrescriptionCommand()
        command.issue.key = publicKey.field
        command.issue.terms.quantity = 3
        command.issue.terms.repeats = repeats
        _ = try atHome(command)
    }

    private mutating func dispenseAtHome(_ quantity: UInt64) throws {
        var command = WirePrescriptionCommand()
        command.fill.prescription = prescription.bytes.field
        command.fill.fill = newID().bytes.field
        command.fill.quantity = quantity
        command.fill.signature = try key.signature(
            for: PrescriptionContract.message(command.fill, by: member, network: sides[0].id))
        if try atHome(command) == nil { dispensedAtHome += quantity }
    }

    private mutating func atHome(_ command: WirePrescriptionCommand) throws -> RefusalReason? {
        try attempt(0) { [member] in
            try PrescriptionContract.apply(command, by: member, in: .zero, $0, state: &$1)
        }
    }

    @discardableResult
    private mutating func attempt(
        _ side: Int, _ body: (BlockContext, inout StateOverlay) throws -> Void
    )
        throws -> RefusalReason?
    {
        let context = sides[side].context
        do { try sides[side].state.attempt { try body(context, &$0) } } catch let refusal as Refusal
        {
            return refusal.reason
        }
        return nil
    }
}
