import Foundation
import LedgerCore
import SupplyChainContract
import SwiftProtobuf
import TestSupport

/// A random history of two members that could have happened, and how it ends.
struct FactHistory {
    struct Place: Equatable {
        var holder = 0
        var recipient: Int?
        var parent: Int?
        var status = WirePackStatus.active
        var hold = WirePackHold.none
        var isSpoilt = false
    }

    struct Event {
        let number: Int
        let member: Int
        let record: WireRecordFact
    }

    static let names = (0..<3).map { PackToken.containerHash("case \($0)") }
    static let serials = (0..<6).map { "\($0)" }
    /// The containers, then the packs.
    static let tokens: [Identifier] =
        names.map(PackToken.container) + serials.map { PackToken.pack(PackLedger.gtin, $0) }

    /// At first, each container has one pack.
    private(set) var units: [Place] = (0..<9).map { (unit: Int) in
        Place(parent: (3..<6).contains(unit) ? unit - 3 : nil)
    }
    private(set) var events: [Event] = []
    private let startMs: UInt64

    init(startMs: UInt64, _ random: inout SeededGenerator) {
        self.startMs = startMs
        let kinds: [WirePackFact.Kind] = [
            .pack, .pack, .pack, .pack, .pack, .unpack, .empty, .ship, .ship, .receive, .receive,
            .receive, .cancel, .hold, .release, .release, .warm, .dispense, .undo, .retract,
        ]
        for _ in 0..<100 {
            let kind = kinds[Int.random(in: kinds.indices, using: &random)]
            let box = Int.random(in: Self.names.indices, using: &random)
            let drawn = Int.random(in: units.indices, using: &random)
            let unit = Bool.random(using: &random) ? drawn : drawn % Self.names.count
            move(kind, unit, box: box)
            judge(kind, unit, isGrave: box == 0)
        }
    }

    /// What the ledger has of a unit, in the model's terms.
    static func unit(_ state: WirePackState) -> Place {
        Place(
            holder: PackLedger.members.firstIndex { $0 == Identifier(state.holder) } ?? -1,
            recipient: PackLedger.members.firstIndex { $0 == Identifier(state.recipient) },
            parent: tokens.firstIndex { $0 == Identifier(state.parent) }, status: state.status,
            hold: state.hold, isSpoilt: state.coldChainBroken)
    }

    private func contents(_ unit: Int) -> [Int] {
        [unit] + units.indices.filter { units[$0].parent == unit }.flatMap { contents($0) }
    }

    private func isInStock(_ unit: Int) -> Bool {
        units[unit].status == .active && units[unit].recipient == nil
    }

    private mutating func move(_ kind: WirePackFact.Kind, _ unit: Int, box: Int) {
        let old = units[unit]
        let inside = contents(unit)
        var member = old.holder
        var subject: Identifier?
        var parent: Int?
        switch kind {
        case .pack where isInStock(unit) && isInStock(box):
            guard units[box].holder == member, !inside.contains(box) else { return }
            parent = box
            subject = Self.tokens[box]
        case .unpack where isInStock(unit) && old.parent != nil:
            subject = old.parent.map { Self.tokens[$0] }
        case .empty where isInStock(unit):
            parent = old.parent
            for child in inside where units[child].parent == unit { units[child].parent = nil }
        case .ship where isInStock(unit):
            subject = PackLedger.members[1 - member]
            for moved in inside { units[moved].recipient = 1 - member }
        case .receive, .cancel:
            guard let recipient = old.recipient else { return }
            if kind == .receive { member = recipient }
            for moved in inside {
                units[moved].holder = member
                units[moved].recipient = nil
            }
        case .dispense where isInStock(unit) && unit >= Self.names.count:
            units[unit].status = .dispensed
        case .undo where old.status == .dispensed: units[unit].status = .active
        default: return
        }
        units[unit].parent = parent
        note(kind, unit, by: member) { $0.subject = Data(subject?.bytes ?? []) }
    }

    /// Holds, releases and readings, and a write-off that is a mistake.
    private mutating func judge(_ kind: WirePackFact.Kind, _ unit: Int, isGrave: Bool) {
        let packs = contents(unit).filter { $0 >= Self.names.count }
        let member = units[unit].holder
        switch kind {
        case .hold:
            let hold: WirePackHold = isGrave ? .stolen : .quarantined
            for pack in packs where units[pack].hold != .stolen { units[pack].hold = hold }
            note(kind, unit, by: member) { $0.hold = hold }
        case .release:
            for pack in packs where units[pack].hold == .quarantined {
                units[pack].hold = WirePackHold.none
            }
            note(kind, unit, by: member) { _ in }
        case .warm:
            for pack in packs { units[pack].isSpoilt = true }
            // The logger is read when everything has moved on.
            note(kind, unit, by: units[unit].recipient ?? member) { fact in
                fact.subject = PackToken.product(PackLedger.gtin).bytes.field
                fact.spans = [fact.atMs, fact.atMs + 1_000]
                fact.atMs += 20_000_000
            }
        case .retract:
            let event = note(.destroy, unit, by: member) { _ in }
            note(.retract, unit, by: member) { $0.event = event }
        default: break
        }
    }

    /// - Returns: the event's id.
    @discardableResult
    private mutating func note(
        _ kind: WirePackFact.Kind, _ unit: Int, by member: Int,
        _ fill: (inout WirePackFact) -> Void
    ) -> Data {
        var record = WireRecordFact()
        record.units = Self.tokens[unit].bytes.field
        record.fact.kind = kind
        record.fact.event = PackToken.hash("event", "\(events.count)").bytes.field
        record.fact.atMs = startMs + UInt64(events.count) * 60_000
        fill(&record.fact)
        events.append(Event(number: events.count, member: member, record: record))
        return record.fact.event
    }
}
