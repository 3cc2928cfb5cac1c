import Contracts
import ChannelsContract
import Foundation
import LedgerCore
import SupplyChainContract
import SwiftProtobuf
import TestSupport
import Testing

/// The rules for packs between ledgers.
@Suite struct PackTransferTests {
    private static let packs = (0..<6).map { PackToken.pack(PackLedger.gtin, "\($0)") }
    private static let boxNames = ["case", "pallet"].map(PackToken.containerHash)
    private static let units = boxNames.reversed().map(PackToken.container) + packs
    private static let lots = ["P", "Q"].map { PackToken.lot(PackLedger.gtin, $0) }
    private static let names = ["main", "a", "b"]

    @Test func aLaterAnchorDefeatsAnExitAndOnlyTheFrozenStateCounts() throws {
        var net = try PackNetwork()
        let pack = Self.packs[4]
        try net.anchor("a")
        let sold = try Int(#require(try net["main"].lastAnchor(of: "a")).height)
        try net.apply(on: "a", by: 0) {
            $0.ship.units = pack.bytes.field
            $0.ship.recipient = PackLedger.members[1].bytes.field
        }
        try net.apply(on: "a", by: 1) { $0.receive = pack.bytes.field }
        #expect(try net.cross("a", by: 2, .claimExit(true)) == .unknownChannel)
        #expect(try net.cross("a", by: 0, .claimExit(true)) == nil)
        net.pass(ms: PackNetwork.challengeMs - 1)
        #expect(try net.cross("a", by: 0, .freeze(true)) == .exitNotDue)
        #expect(try net.withdraw(pack, from: "a", by: 0) == .exitNotDue)
        try net.anchor("a")
        net.pass(ms: 1)
        #expect(try net.cross("a", by: 0, .freeze(true)) == .exitNotDue)
        try net.freeze("a")
        #expect(try net.withdraw(pack, from: "a", by: 0, at: sold) == .channelFrozen)
        #expect(try net.withdraw(pack, from: "a", by: 0) == .packNotHeld)
        #expect(try net.withdraw(pack, from: "a", by: 1) == nil)
        #expect(
            try net["main"].pack(pack)?.takesExcursion(from: PackLedger.members[0], atMs: 1) == true
        )
        #expect(try net.cross("a", .send(pack.bytes.field)) == .channelFrozen)
        #expect(try net.apply(on: "main", by: 1) { $0.dispense = pack.bytes.field } == nil)
        try net.withdraw(pack, from: "a", by: 1)
        #expect(try net["main"].pack(pack)?.status == .dispensed)
    }

    @Test func aPackHasOneBindingAndLateStepsAreRefused() throws {
        var net = try PackNetwork()
        func bind(_ previous: String, _ new: String, by member: Int = 0, on name: String = "a")
            throws -> RefusalReason?
        {
            var step = WireBindPack()
            step.pack = PackLedger.pack("4")
            step.previous = Data(previous.utf8)
            step.binding = Data(new.utf8)
            return try net.cross("a", on: name, by: member, .bind(step))
        }
        #expect(try bind("", "x", on: "main") == .malformed)
        #expect(try bind("", "x") == nil)
        #expect(try bind("", "y") == .packDispensed)
        #expect(try bind("x", "y") == nil)
        #expect(try bind("x", "") == .packOtherFill)
        #expect(try bind("y", "", by: 1) == .packNotHeld)
        net.pass(ms: Packs.undoMs + 1)
        #expect(try bind("y", "") == nil)
        #expect(try bind("y", "z") == .packNotDispensed)
        #expect(try net["a"].holding(Self.lots[1], of: PackLedger.members[0])?.available == 2)
    }

    @Test func aLotIsCommissionedOnOneLedger() throws {
        var net = try PackNetwork()
        try net.cross("a", by: 0, .send(PackLedger.pack("0")))
        try net.settle("a")
        #expect(try net.commission(["9"], lot: "Q", on: "main") == .lotElsewhere)
        #expect(try net.commission(["9"], lot: "P", on: "a") == .lotElsewhere)
        #expect(try net.commission(["9"], lot: "R", on: "a") == .lotUnknown)
        let moved = PackLedger.pack("0")
        #expect(try net.apply(on: "main", by: 0) { $0.dispense = moved } == .packElsewhere)
        #expect(try net.cross("a", on: "a", .claimExit(true)) == .packsMainOnly)
        net.forge(.packLink("b"), WirePackLink(), on: "main")
        #expect(try net.cross("b", .claimExit(true)) == .channelSilent)
    }

    @Test func aDishonestChannelTouchesOnlyItsOwnPacks() throws {
        var net = try PackNetwork()
        try net.cross("a", by: 0, .send(PackLedger.pack("1")))
        var transfer = WirePackTransfer()
        // Live on main, locked for the other channel, of its lot, and posing as a container.
        for (serial, lot) in [("0", 0), ("1", 0), ("4", 1), ("5", nil)] {
            var group = WirePackGroup()
            group.state.holder = PackLedger.members[2].bytes.field
            group.state.lot = lot.map { Self.lots[$0].bytes.field } ?? Data()
            group.units = PackLedger.pack(serial)
            group.origins = PackToken.serialHash(PackLedger.gtin, serial).bytes.field
            transfer.groups.append(group)
        }
        transfer.spoilt = Self.packs.packed.field
        let before = try Self.packs.map(net["main"].pack)
        let key = StateKey.packTransfer("b", 1)
        net.forge(key, transfer, on: "b")
        try net.anchor("b")
        #expect(try net.cross("b", .deliver(net.proof([key], of: "b"))) == nil)
        #expect(try Self.packs.map(net["main"].pack) == before)
    }

    @Test(.enabled(if: Soak.isOn)) func theLargestMoveFitsAnIntent() throws {
        var net = try PackNetwork()
        let serials = (0...Packs.transferUnitsMax).map { "S\($0)" }
        let all = Data(serials.flatMap(PackLedger.pack))
        #expect(try net.commission(serials, lot: "Q", on: "a") == nil)
        #expect(try net.cross("a", on: "a", by: 0, .send(all)) == .transferTooLarge)
        #expect(try net.cross("a", on: "a", by: 0, .send(all.dropLast(Identifier.size))) == nil)
        try net.settle("a")
        let holding = try net["main"].holding(Self.lots[1], of: PackLedger.members[0])
        #expect(holding?.available == Int64(Packs.transferUnitsMax))
    }

    /// A killed node is a delivery or an anchor that comes late, twice or never.
    @Test func eachPackHasOneHolderAcrossChannelsAndExits() async throws {
        let start = try PackNetwork()
        var accepted: [String: Int] = [:]
        for await seeded in Soak.cases(usual: 30, long: 20_000, pinned: 1) {
            var net = start
            var random = seeded.random
            var before = try places(net)
            for _ in 0..<150 {
                guard let kind = try act(&net, &random) else { continue }
                accepted[kind, default: 0] += 1
                let after = try places(net)
                // An exit goes back to the anchored state, of which no more was acknowledged.
                for (token, old) in before where kind != "freeze" {
                    let new = try #require(after[token], "\(kind) lost a pack; \(seeded)")
                    #expect(new.holder == old.holder || kind == "receive", "\(kind); \(seeded)")
                    #expect(new.status == old.status || old.status == .active, "\(seeded)")
                    #expect(new.coldChainBroken || !old.coldChainBroken, "\(seeded)")
                }
                before = after
            }
            try leaveAll(&net, seeded)
        }
        #expect(Soak.isOn || accepted.count == 14, "\(accepted)")
    }

    /// Each pack's one live state: on a ledger, or in a queue.
    private func places(_ net: PackNetwork) throws -> [Identifier: WirePackState] {
        var found: [Identifier: WirePackState] = [:]
        func add(_ token: Identifier, _ pack: WirePackState) throws {
            try #require(found.updateValue(pack, forKey: token) == nil, "a pack is live twice")
        }
        let main = net["main"]
        for name in Self.names {
            let state = try net.binding(name)
            let isFrozen = try main.packLink(name).exit.frozen
            for token in Self.packs {
                guard let pack = try state.pack(token), pack.away.isEmpty,
                    try !isFrozen || main.pack(token)?.away ?? name == name
                else { continue }
                try add(token, pack)
            }
            for (source, target) in [(main, state), (state, main)] {
                let next = try target.packLink(name).received
                let end = try source.packLink(name).sent
                try #require(next <= end, "more transfers arrived than were sent")
                for number in next..<end {
                    let sent = try source.value(
                        .packTransfer(name, number), as: WirePackTransfer.self)
                    for group in sent?.groups ?? [] where !group.state.lot.isEmpty {
                        for token in [Identifier](packed: group.units) {
                            try add(token, group.state)
                        }
                    }
                }
            }
        }
        return found
    }

    /// - Returns: the kind of step, if it was accepted.
    private func act(_ net: inout PackNetwork, _ random: inout SeededGenerator) throws -> String? {
        func pick<Value>(_ values: [Value]) -> Value {
            values[.random(in: values.indices, using: &random)]
        }
        let token = pick(Self.units)
        let live = try Self.names.filter { try net[$0].pack(token)?.away.isEmpty == true }
        let name = pick(live + live + live + [pick(Self.names)])
        let party = try net[name].pack(token)?.members.last.flatMap(PackLedger.members.firstIndex)
        let members = PackNetwork.channels[name] ?? [0, 1, 2]
        let actor = pick([party, party, party, nil]) ?? pick(members)
        let channel = name == "main" ? pick(["a", "b"]) : name
        let unit = token.bytes.field
        let height = pick([nil, pick(Array((net.anchors[channel] ?? []).indices))])
        let old = StateKey.packTransfer(channel, pick([0, 1, 2, 3]))
        var step = WirePackStep()
        let kind: String
        switch pick(Array(0..<100)) {
        case 0..<20:
            return try net.cross(channel, on: name, by: actor, .send(unit)) == nil ? "send" : nil
        case 20..<30: return try net.deliver(channel, toMain: false) ? "enter" : nil
        case 30..<40:
            if pick([true, false]) { try net.anchor(channel) }
            return try net.deliver(channel, toMain: true) ? "return" : nil
        case 40..<44:
            let proof = try net.proof([old], of: channel, at: height)
            return try net.cross(channel, .deliver(proof)) == nil ? "return" : nil
        case 44:
            return try net.cross(channel, on: channel, .deliver(net.proofOfMain(old))) == nil
                ? "enter" : nil
        case 45..<47: return try net.cross(channel, .claimExit(true)) == nil ? "claim" : nil
        case 47..<50:
            net.pass(ms: PackNetwork.challengeMs)
            return try net.cross(channel, .freeze(true)) == nil ? "freeze" : nil
        case 50..<53:
            let proof = try net.proof([.packLink(channel)], of: channel, at: height)
            return try net.cross(channel, .refund(proof)) == nil ? "refund" : nil
        case 53..<60:
            return try net.withdraw(token, from: channel, by: actor, at: height) == nil
                ? "withdraw" : nil
        case 60..<69:
            kind = "pack"
            step.aggregate.units = unit
            step.aggregate.isContainer = true
            step.aggregate.parent = pick(Self.boxNames).bytes.field
        case 69..<79:
            kind = "ship"
            step.ship.units = unit
            step.ship.recipient = PackLedger.members[pick(members)].bytes.field
        case 79..<94:
            kind = "receive"
            step.receive = unit
        case 94:
            kind = "dispense"
            step.dispense = unit
        case 95:
            kind = "destroy"
            step.destroy = unit
        case 96:
            kind = "recall"
            step.recall = pick(Self.lots).bytes.field
        default:
            kind = "spoil"
            step.breakColdChain.units = unit
            step.breakColdChain.products = PackToken.product(PackLedger.gtin).bytes.field
        }
        return try net.apply(on: name, by: actor) { $0.step = step.step } == nil ? kind : nil
    }

    /// All news arrives; then every usable pack comes back to its holder, and no other reads good.
    private func leaveAll(_ net: inout PackNetwork, _ seeded: some Any) throws {
        for name in ["a", "b", "a"] { try net.settle(name) }
        let last = try places(net)
        for name in ["a", "b"] where try !net["main"].packLink(name).exit.frozen {
            for token in Self.packs {
                guard let pack = try net[name].pack(token), pack.away.isEmpty else { continue }
                #expect(
                    try net[name].lot(pack.lot)?.recalledMs == net["main"].lot(pack.lot)?.recalledMs
                )
                #expect(
                    try net["main"].pack(token)?.coldChainBroken != true || pack.coldChainBroken)
            }
        }
        for name in ["a", "b"] {
            try net.freeze(name)
            while try net.cross(name, .refund(net.proof([.packLink(name)], of: name))) == nil {}
            for token in Self.units {
                for member in 0..<3 { try net.withdraw(token, from: name, by: member) }
            }
        }
        var units: [Identifier: WirePackState] = [:]
        for token in Self.units where try net["main"].pack(token)?.away.isEmpty == true {
            units[token] = try net["main"].pack(token)
        }
        for (token, pack) in last {
            #expect((units[token]?.status == .active) == (pack.status == .active), "\(seeded)")
            guard let back = units[token] else { continue }
            let isSpoilt = try Self.names.contains {
                try net.binding($0).pack(token)?.coldChainBroken == true
            }
            #expect((back.holder, back.coldChainBroken) == (pack.holder, isSpoilt), "\(seeded)")
        }
        try PackLedger.checkBooks(units, lots: Self.lots, net["main"])
    }
}
