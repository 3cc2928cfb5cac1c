import Contracts
import LedgerCore
import SwiftProtobuf

/// Adds facts to units. Whatever is refused here is no part of their history.
extension PackChange {
    /// Facts after which a container gets a snapshot, so that its past need not be replayed. A
    /// member that no longer has a unit may add as many.
    private static let factsPerSnapshot = 256

    mutating func record(_ record: WireRecordFact, _ state: inout StateOverlay) throws {
        let fact = try prepare(record, &state)
        var seen = Set<Identifier>()
        let named = try tokens(record.units).filter { seen.insert($0).inserted }
        guard named.count <= Packs.unitsMax else { throw PackRefusal(.packsTooMany) }
        var changed: [Identifier] = []
        var sinceMs = UInt64.max
        var additions: [Addition.Key: Addition] = [:]
        for token in named {
            var unit = try state.known(token)
            try requireParty(to: fact, token, unit, state)
            try begin(&unit, &state)
            let key = Addition.Key(unit, isCurrent: isCurrent(unit))
            let addition = try additions[key] ?? add(fact, to: token, unit, &state)
            additions[key] = addition
            guard let head = addition.head else { continue }
            unit.facts = head.bytes.field
            put(token, unit, &state)
            guard let fromMs = addition.sinceMs else { continue }
            changed.append(token)
            sinceMs = min(sinceMs, fromMs)
        }
        history.forgetFolds()
        for token in changed where fact.kind != .retract {
            try check(fact, of: token, isStrict: record.strict, state)
        }
        try refold(changed, after: fact, sinceMs: sinceMs, &state)
        // Repeats cost too.
        try spend(named.count - changed.count)
    }

    /// What a fact does to the list of units that share one.
    private struct Addition {
        struct Key: Hashable {
            let head: Identifier?
            let isContainer: Bool
            let isCurrent: Bool

            init(_ unit: WirePackState, isCurrent: Bool) {
                head = Identifier(unit.facts)
                isContainer = unit.lot.isEmpty
                self.isCurrent = isCurrent
            }
        }

        /// `nil` for a repeat.
        var head: Identifier?
        /// From when their states may differ; `nil` if they cannot.
        var sinceMs: UInt64?
    }

    /// The fact as it is kept. Makes the container that it names, if that is new.
    private mutating func prepare(_ record: WireRecordFact, _ state: inout StateOverlay) throws
        -> WirePackFact
    {
        var stated = record.fact
        if stated.kind == .pack, !record.newContainer.isEmpty {
            let container = PackToken.container(try token(record.newContainer))
            stated.subject = container.bytes.field
            if try state.pack(container) == nil {
                var unit = WirePackState()
                unit.holder = member.bytes.field
                if channel != nil { unit.origin = record.newContainer }
                put(container, unit, &state)
            }
        }
        var fact = try WirePackFact(stated: stated, by: member)
        guard fact.endMs <= timeMs + Packs.skewMs else { throw PackRefusal(.packInFuture) }
        switch fact.kind {
        case .dispense: fact.recordedMs = timeMs
        case .ship:
            let recipient = try token(fact.subject)
            guard recipient != member, try state.takesPart(recipient) else {
                throw PackRefusal(.unknownSubject)
            }
        case .pack:
            let container = try token(fact.subject)
            try requireParty(to: fact, container, state.known(container), state)
        default: break
        }
        return fact
    }

    /// Whether this member holds or awaits a unit on this ledger.
    func isCurrent(_ unit: WirePackState) -> Bool {
        unit.away.isEmpty && [Identifier(unit.holder), Identifier(unit.recipient)].contains(member)
    }

    /// Only a member that has held or awaited a unit may say what happened to it.
    private mutating func requireParty(
        to fact: WirePackFact, _ token: Identifier, _ unit: WirePackState, _ state: StateOverlay
    ) throws {
        if unit.members.contains(member) { return }
        if try history.fold(token, unit, sinceMs: fact.startMs, state).parties[member] != nil {
            return
        }
        if fact.kind == .retract {
            let facts = try history.facts(of: unit, sinceMs: 0, state)
            if facts.contains(where: { $0.event == fact.event && $0.member == fact.member }) {
                return
            }
        }
        let isArrival = fact.kind == .receive || fact.kind == .cancel
        throw PackRefusal(isArrival ? .packNotShipped : .packNotHeld, token)
    }

    private mutating func add(
        _ fact: WirePackFact, to token: Identifier, _ unit: WirePackState,
        _ state: inout StateOverlay
    ) throws -> Addition {
        let list = try history.facts(of: unit, sinceMs: fact.startMs, state)
        let same = list.filter { $0.event == fact.event && $0.member == fact.member }
        if same.contains(where: { $0.kind == .retract || $0.name == fact.name }) {
            return Addition()
        }
        var unit = unit
        let recent = list.prefix { $0.kind != .snapshot }
        if !isCurrent(unit) {
            guard recent.count(where: { $0.member == fact.member }) < Self.factsPerSnapshot else {
                throw PackRefusal(.packNotHeld, token)
            }
        } else if unit.lot.isEmpty, recent.count >= Self.factsPerSnapshot {
            let atMs = try history.latestMs(of: unit, state) + 1
            if atMs < fact.startMs {
                var snapshot = WirePackFact(snapshotOf: unit)
                snapshot.atMs = atMs
                try append(snapshot, to: &unit, &state)
            }
        }
        try append(fact, to: &unit, &state)
        let head = Identifier(unit.facts)
        guard fact.kind == .retract else { return Addition(head: head, sinceMs: fact.startMs) }
        let settledMs = list.first(where: { $0.kind == .snapshot })?.atMs ?? 0
        guard !same.contains(where: { $0.isCustody && $0.atMs < settledMs }) else {
            throw PackRefusal(.packSettled, token)
        }
        return Addition(head: head, sinceMs: same.map(\.startMs).min())
    }

    /// Refuses a fact that was just added to a unit, if it must not stand.
    private mutating func check(
        _ fact: WirePackFact, of token: Identifier, isStrict: Bool, _ state: StateOverlay
    ) throws {
        guard isStrict || fact.isCustody else { return }
        let unit = try state.known(token)
        let fold = try history.fold(token, unit, sinceMs: fact.startMs, state)
        let outcome = fold.outcomes[fact.name]
        if isStrict, case .inert(let reason)? = outcome { throw PackRefusal(reason, token) }
        if fact.isCustody, outcome == .applied {
            let list = try history.facts(of: unit, sinceMs: fact.atMs, state)
            guard !list.contains(where: { $0.kind == .snapshot && $0.atMs > fact.atMs }) else {
                throw PackRefusal(.packSettled, token)
            }
        }
        guard fact.kind == .dispense else { return }
        try spend(unit.childCount)
        guard let lot = try state.lot(unit.lot), try state.children(of: token, unit).isEmpty else {
            throw PackRefusal(.packIsContainer, token)
        }
        // A command is about a pack that is still on the counter. An event reports what happened.
        guard isStrict || unit.withdrawn else { return }
        let then = fold.withCondition(WirePackState(), atMs: fact.atMs).folded(as: unit)
        if let reason = PackVerdict(then, lot, nowMs: fact.atMs).refusal {
            throw PackRefusal(reason, token)
        }
    }

    // MARK: Lists

    /// Gives a unit without facts its present state as the first, at time 0.
    mutating func begin(_ unit: inout WirePackState, _ state: inout StateOverlay) throws {
        guard unit.facts.isEmpty else { return }
        var first = WirePackFact(snapshotOf: unit)
        // Each later fact names the hash of this one, and so cannot be guessed either.
        if let salt = salt(member) { first.snapshot.salt = salt.bytes.field }
        try append(first, to: &unit, &state)
    }

    mutating func append(
        _ fact: WirePackFact, to unit: inout WirePackState, _ state: inout StateOverlay
    ) throws {
        var fact = fact
        fact.previous = unit.facts
        fact.latestMs = max(fact.endMs, try history.head(of: unit, state)?.latestMs ?? 0)
        let encoded = Wire.encode(fact)
        let id = PackToken.hash("fact", encoded)
        state.set(.packFact(id), encoded: encoded)
        unit.facts = id.bytes.field
    }

    /// Notes the units that a container stops listing, so that late facts still reach them.
    mutating func append(
        left units: [Identifier], untilMs: UInt64, to container: inout WirePackState,
        _ state: inout StateOverlay
    ) throws {
        guard !units.isEmpty else { return }
        var fact = WirePackFact()
        fact.kind = .left
        fact.atMs = untilMs
        fact.subject = units.packed.field
        try begin(&container, &state)
        try append(fact, to: &container, &state)
    }

    /// Keeps a change without a date as a snapshot, which follows all that is known of the unit.
    mutating func keepSnapshot(
        of token: Identifier, _ unit: inout WirePackState, _ state: inout StateOverlay
    ) throws {
        guard var old = try state.pack(token) else { return }
        let atMs = max(timeMs, try history.latestMs(of: unit, state) + 1)
        if unit.folded(as: old) != old {
            var fact = WirePackFact(snapshotOf: unit)
            fact.atMs = atMs
            // A condition that came from facts must go if they are retracted.
            if unit.hold == old.hold { fact.snapshot.hold = WirePackHold.none }
            if old.coldChainBroken { fact.snapshot.coldChainBroken = false }
            try begin(&old, &state)
            try append(fact, to: &old, &state)
        }
        let listed = Set([Identifier](packed: unit.children))
        let left = [Identifier](packed: old.children).filter { !listed.contains($0) }
        try append(left: left, untilMs: atMs, to: &old, &state)
        unit.facts = old.facts
    }
}
