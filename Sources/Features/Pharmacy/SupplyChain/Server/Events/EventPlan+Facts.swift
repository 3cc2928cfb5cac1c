import CairnKit
import EPCIS
import FoundationEssentials
import SupplyChainContract
import SwiftProtobuf

/// Records what happened to packs and containers as dated facts, and takes facts back.
extension EventPlan {
    mutating func perform(_ act: EventMeaning.Act, of meaning: EventMeaning) async throws {
        var units = try known(act.epcs)
        if act.sparesContainers {
            // A system may also decommission what was handed over on prescription.
            units = try units.filter { try $0.isPack && !service.isHandedOver($0.token, $0.state) }
        }
        guard try isDated, !isStrict || act.kind == .warm else {
            return try await perform(act, of: meaning, on: units)
        }
        // The units of other members must not hold up this member's own.
        let groups = Dictionary(grouping: units) { unit -> Int in
            if [unit.state.holder, unit.state.recipient].contains(member.bytes.field) { return 0 }
            return unit.state.members.contains(member) ? 1 : 2
        }
        for (_, group) in groups.sorted(by: { $0.key < $1.key }) {
            try await perform(act, of: meaning, on: group)
        }
    }

    private mutating func perform(
        _ act: EventMeaning.Act, of meaning: EventMeaning, on units: [Unit]
    ) async throws {
        guard !units.isEmpty else { return }
        try prepare(act.kind)
        try requireNotHandedOver(units, for: act.kind)
        var record = WireRecordFact()
        record.fact.kind = act.kind
        record.fact.event = meaning.id(of: act).bytes.field
        record.fact.atMs = UInt64(clamping: meaning.timeMs)
        record.fact.hold = act.hold
        if act.writeOff != nil { record.fact.subject = record.fact.event }
        // A reading that concerns no pack is no mistake.
        record.strict = isStrict && act.kind != .warm
        if let container = act.container {
            if act.kind == .pack, try self.units([container]).isEmpty {
                let name = PackToken.containerHash(container.uri)
                record.newContainer = name.bytes.field
                record.fact.subject = PackToken.container(name).bytes.field
            } else {
                guard let parent = try known([container]).first else { return }
                record.fact.subject = parent.token.bytes.field
            }
        }
        switch act.kind {
        case .warm: try await measure(record, on: units, in: meaning.event)
        case .ship: try await ship(record, on: units, as: act, of: meaning)
        default: try add(record, on: units)
        }
        if act.kind == .receive {
            let contents = try state.contents(of: units.map(\.token))
            let held = contents.filter { Identifier($0.1.holder) == member }
            receivedLots.formUnion(held.compactMap { Identifier($0.1.lot) })
        }
    }

    mutating func retract(_ meaning: EventMeaning) async throws {
        for act in meaning.acts.reversed() {
            if try act.epcs.contains(where: state.isRegistered) { try requireRole(for: act.kind) }
            let listed = try units(act.epcs)
            guard !listed.isEmpty else { continue }
            try requireDated("a correction")
            let id = meaning.id(of: act)
            try endDispute(over: id, kind: act.kind, on: listed)
            let affected = try bearing(id, among: listed)
            guard !affected.isEmpty else { continue }
            try prepare(act.kind)
            if act.kind == .receive,
                try state.contents(of: affected.map(\.token)).contains(where: {
                    try service.isHandedOver($0.0, $0.1)
                })
            {
                throw Refused(reason: "one of its packs was handed over on prescription since")
            }
            try retract(id, on: affected)
        }
        try await uncommission(meaning)
    }

    /// The units on which an event has facts that stand.
    private func bearing(_ id: Identifier, among units: [Unit]) throws -> [Unit] {
        let outcomes = try state.outcomes(of: id, by: member, on: units.map(\.token))
        return zip(units, outcomes).filter { $0.1 != .absent && $0.1 != .retracted }.map(\.0)
    }

    private mutating func retract(_ id: Identifier, on units: [Unit]) throws {
        guard !units.isEmpty else { return }
        var record = WireRecordFact()
        record.fact.kind = .retract
        record.fact.event = id.bytes.field
        try add(record, on: units)
    }

    /// Adds a fact about units, or has it wait for the member that has them.
    mutating func add(_ record: WireRecordFact, on units: [Unit]) throws {
        guard try isDated else { return try addUndated(record, on: units) }
        guard let id = Identifier(record.fact.event) else { return }
        var record = record
        record.units = units.map(\.token).packed.field
        let passing: [RefusalReason?] = [.packSignedFor, .packNotHeld, .packNotShipped]
        do { try add { $0.record = record } } catch let refused as Refused {
            guard !record.strict, passing.contains(refused.cause) else { throw refused }
            if refused.cause == .packSignedFor,
                let dispute = Self.dispute(over: id, kind: record.fact.kind)
            {
                record.fact.kind = .hold
                record.fact.hold = .quarantined
                record.fact.event = dispute.bytes.field
                try add { $0.record = record }
            }
            awaited.obstacle = refused.reason
            var tokens = units.map(\.token)
            if record.fact.kind == .pack { tokens += [Identifier](packed: record.fact.subject) }
            return try awaited.add(tokens, in: state)
        }
        if !record.strict { try endDispute(over: id, kind: record.fact.kind, on: units) }
    }

    /// The name of the quarantine that lasts while one member says that it used up a pack, and
    /// another has signed for it. `nil` for a fact that uses up nothing.
    private static func dispute(over id: Identifier, kind: WirePackFact.Kind) -> Identifier? {
        kind == .dispense || kind == .destroy ? PackToken.hash("fact", "\(id) disputed") : nil
    }

    private mutating func endDispute(over id: Identifier, kind: WirePackFact.Kind, on units: [Unit])
        throws
    {
        guard let dispute = Self.dispute(over: id, kind: kind) else { return }
        try retract(dispute, on: bearing(dispute, among: units))
    }

    /// The units that are on the ledger. The event waits for the others.
    private mutating func known(_ epcs: [EPC]) throws -> [Unit] {
        let found = try units(epcs).filter { !$0.state.withdrawn }
        guard found.count < epcs.count else { return found }
        let present = Set(found.map(\.epc))
        for epc in epcs where !present.contains(epc) {
            awaited.add(unknown: epc, isRegistered: try state.isRegistered(epc))
        }
        return found
    }

    private func requireRole(for kind: WirePackFact.Kind) throws {
        guard kind == .dispense || kind == .undo else { return }
        try require(SupplyChainFeature.dispensers, to: "dispense packs")
    }

    /// Checks the caller's role, and notes what the other members must confirm.
    private mutating func prepare(_ kind: WirePackFact.Kind) throws {
        try requireRole(for: kind)
        if kind == .dispense || kind == .undo { dispenses = true }
        if [.ship, .receive, .cancel].contains(kind) { transfers = true }
    }

    private func requireNotHandedOver(_ units: [Unit], for kind: WirePackFact.Kind) throws {
        guard kind.takesUnits || kind == .undo,
            let unit = try units.first(where: { try service.isHandedOver($0.token, $0.state) })
        else { return }
        let reason = Packs.explain(kind == .undo ? .packOtherFill : .packDispensed) ?? ""
        throw Refused(reason: "\(unit.epc.label): \(reason)")
    }

    /// The units, and all that was in them at some time of a period.
    func contents(of units: [Unit], during period: ClosedRange<UInt64>) throws -> [WirePackState] {
        let tokens = units.map(\.token)
        do {
            guard try isDated else { return try state.contents(of: tokens).map(\.1) }
            return try state.contents(of: tokens, during: period).map(\.1)
        } catch is PackRefusal {
            throw Refused(reason: "one event can concern at most \(Packs.unitsMax) packs")
        }
    }

    // MARK: Before the contract's version 3

    func requireDated(_ what: String) throws {
        guard try !isDated else { return }
        throw Refused(
            reason: "\(what) needs the contract packs in version \(Packs.factsVersion); an "
                + "administrator runs `cairn network activate`")
    }

    /// Leaves out the units that are as the fact says, so that two systems may report one thing.
    private mutating func addUndated(_ record: WireRecordFact, on units: [Unit]) throws {
        let fact = record.fact
        switch fact.kind {
        case .receive:
            try add(units.filter { Identifier($0.state.holder) != member }) { $0.receive = $1 }
        case .pack:
            try add(units.filter { $0.state.parent != fact.subject }) {
                $0.aggregate.isContainer = !record.newContainer.isEmpty
                $0.aggregate.parent =
                    record.newContainer.isEmpty ? fact.subject : record.newContainer
                $0.aggregate.units = $1
            }
        case .unpack:
            try add(units.filter { $0.state.parent == fact.subject }) {
                $0.disaggregate.parent = fact.subject
                $0.disaggregate.units = $1
            }
        case .empty:
            try add(units.filter { !$0.state.children.isEmpty }) { $0.disaggregate.parent = $1 }
        case .warm:
            try add(units) {
                $0.breakColdChain.products = fact.subject
                $0.breakColdChain.atMs = fact.spans.min() ?? 0
                $0.breakColdChain.units = $1
            }
        case .dispense: try add(units) { $0.dispense = $1 }
        case .undo: try add(units) { $0.undoDispense = $1 }
        case .destroy:
            let left = units.filter {
                isStrict ? $0.state.status != .destroyed : $0.state.status == .active
            }
            try add(left) { $0.destroy = $1 }
        case .cancel:
            try add(units.filter { !$0.state.shipment.isEmpty }) { $0.cancelShipping = $1 }
        case .release: break
        default: try requireDated("a hold")
        }
    }
}
