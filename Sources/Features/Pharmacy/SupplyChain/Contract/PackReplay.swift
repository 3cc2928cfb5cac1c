import Contracts
import LedgerCore
import SwiftProtobuf

/// Where a unit and its containers are, while their facts are applied in the order of their times.
///
/// Contents have the custody of their outermost container. What becomes of a unit depends only on
/// its own facts and on those of the containers around it, so replays for different units agree.
struct PackReplay {
    /// A fact of a unit.
    struct Entry {
        let unit: Identifier
        let fact: WirePackFact
        let name: [UInt8]
    }

    /// Up to date only for units that lie in no container.
    private var states: [Identifier: WirePackState] = [:]
    private var parents: [Identifier: Identifier] = [:]
    /// Receipts whose shipping may still follow, because clocks differ.
    private var early: [Entry] = []

    /// Bounds the work of applying one entry.
    var size: Int { parents.count + early.count }

    /// Splits sorted entries into those of one fact each. Snapshots of one time stay together.
    static func groups(of entries: [Entry]) -> [[Entry]] {
        var groups: [[Entry]] = []
        for entry in entries {
            if let first = groups.last?.first, first.fact.atMs == entry.fact.atMs,
                first.name == entry.name
            {
                groups[groups.count - 1].append(entry)
            } else {
                groups.append([entry])
            }
        }
        return groups
    }

    /// A unit, then the containers around it.
    func chain(of unit: Identifier) -> [Identifier] {
        var chain = [unit]
        while let parent = parents[chain[chain.count - 1]] { chain.append(parent) }
        return chain
    }

    /// A state with the unit's holder, shipment and status.
    func custody(of unit: Identifier) -> WirePackState {
        states[chain(of: unit).last ?? unit] ?? WirePackState()
    }

    /// Applies snapshots. A unit stays in a container only if they still belong together.
    mutating func restore(_ snapshots: [Entry]) {
        let units = Set(snapshots.map(\.unit))
        var links = parents.filter { units.contains($0.key) || units.contains($0.value) }
        for unit in links.keys.sorted() { detach(unit) }
        for entry in snapshots {
            states[entry.unit] = entry.fact.snapshot
            links[entry.unit] = Identifier(entry.fact.snapshot.parent)
        }
        early.removeAll { units.contains($0.unit) }
        for (unit, parent) in links.sorted(by: { $0.key < $1.key }) {
            if custody(of: unit).hasCustody(of: custody(of: parent)),
                !chain(of: parent).contains(unit)
            {
                parents[unit] = parent
            }
        }
    }

    /// Applies one fact to its units. One that is named with a container around it stays inside.
    mutating func apply(_ group: [Entry]) -> [Identifier: FactOutcome] {
        let named = Set(group.map(\.unit))
        var outcomes: [Identifier: FactOutcome] = [:]
        for entry in group {
            let carrier = chain(of: entry.unit).last { named.contains($0) } ?? entry.unit
            let unit = entry.fact.isCustody ? carrier : entry.unit
            let outcome = outcomes[unit] ?? apply(entry.fact, to: unit)
            outcomes[unit] = outcome
            outcomes[entry.unit] = outcome
            if entry.fact.kind == .receive, case .inert = outcome { early.append(entry) }
        }
        return outcomes
    }

    /// The early receipts of what was just shipped.
    mutating func takeEarlyReceipts(atMs: UInt64) -> [[Entry]] {
        var due: [Entry] = []
        var later: [Entry] = []
        for entry in early where entry.fact.atMs + Packs.skewMs >= atMs {
            if custody(of: entry.unit).recipient == entry.fact.member {
                due.append(entry)
            } else {
                later.append(entry)
            }
        }
        early = later
        return Self.groups(of: due)
    }

    private mutating func apply(_ fact: WirePackFact, to unit: Identifier) -> FactOutcome {
        var state = custody(of: unit)
        if let outcome = obstacle(to: fact, unit, state) { return outcome }
        switch fact.kind {
        case .pack:
            parents[unit] = Identifier(fact.subject)
            return .applied
        case .empty:
            empty(unit)
            return .applied
        case .ship:
            guard let event = Identifier(fact.event), let member = Identifier(fact.member) else {
                return .inert(.malformed)
            }
            state.shipment = PackToken.step(event, of: member).bytes.field
            state.recipient = fact.subject
        case .receive, .cancel:
            if fact.kind == .receive { state.holder = fact.member }
            state.shipment = [UInt8]().field
            state.recipient = [UInt8]().field
        case .dispense, .destroy:
            if fact.kind == .dispense { empty(unit) }
            state.status = fact.kind == .dispense ? .dispensed : .destroyed
            state.statusMs = fact.atMs
        case .undo:
            state.status = .active
            state.statusMs = 0
        default: break
        }
        parents[unit] = nil
        states[unit] = state
        return .applied
    }

    /// Why a fact changes nothing; `nil` if it applies.
    private func obstacle(to fact: WirePackFact, _ unit: Identifier, _ state: WirePackState)
        -> FactOutcome?
    {
        let member = Identifier(fact.member)
        let holds = state.holder == fact.member
        let awaits = state.recipient == fact.member
        let subject = Identifier(fact.subject)
        var reason = state.stockRefusal(for: member)
        switch fact.kind {
        case .receive:
            if holds { return .already }
            reason = awaits ? nil : .packNotShipped
        case .cancel:
            if holds, state.shipment.isEmpty { return .already }
            reason = holds || awaits ? nil : .packNotShipped
        case .ship where holds && state.recipient == fact.subject: return .already
        case .destroy where state.status == .destroyed: return .already
        case .unpack where parents[unit] != subject: return .already
        case .pack:
            guard let subject, parents[unit] != subject else { return .already }
            reason = reason ?? custody(of: subject).stockRefusal(for: member)
            if reason == nil, chain(of: subject).contains(unit) { reason = .packInItself }
        case .undo:
            guard state.status == .dispensed else { return .inert(.packNotDispensed) }
            guard holds else { return .inert(.packNotHeld) }
            guard state.fill.isEmpty else { return .inert(.packOtherFill) }
            reason = fact.atMs <= state.statusMs + Packs.undoMs ? nil : .packUndoExpired
        default: break
        }
        return reason.map(FactOutcome.inert)
    }

    private mutating func empty(_ container: Identifier) {
        let contents = parents.filter { $0.value == container }
        for unit in contents.keys.sorted() { detach(unit) }
    }

    private mutating func detach(_ unit: Identifier) {
        let state = custody(of: unit)
        states[unit] = state
        parents[unit] = nil
    }
}
