import Contracts
import LedgerCore
import SwiftProtobuf

/// Brings the stored states of units into line with their facts.
extension PackChange {
    /// Folds units again, with all that was inside them from `sinceMs` on.
    mutating func refold(
        _ tokens: [Identifier], after fact: WirePackFact, sinceMs: UInt64,
        _ state: inout StateOverlay
    ) throws {
        let units = try history.reach(of: tokens, sinceMs: sinceMs, state)
        try spend(units.count)
        var folds: [Identifier: PackFold] = [:]
        // By container: the units that its list may lack.
        var guests: [Identifier: [Identifier]] = [:]
        var spoilt: [(Identifier, WirePackState)] = []
        var held: [(Identifier, WirePackState)] = []
        for (token, old) in units {
            let fold = try history.fold(token, old, sinceMs: sinceMs, state)
            folds[token] = fold
            let parent = Identifier(old.parent)
            for (container, untilMs) in fold.insideUntilMs
            where untilMs >= sinceMs && (container != parent || fact.kind == .unpack) {
                guests[container, default: []].append(token)
            }
            if !old.children.isEmpty, guests[token] == nil { guests[token] = [] }
            var unit = fold.state.folded(as: old)
            try noteFault(of: token, unit, was: old, sinceMs: fold.unfitMs, &state)
            guard unit != old else { continue }
            try requireRight(
                toChange: token, from: old, to: unit, by: fact, sinceMs: sinceMs, state)
            var before = old
            try begin(&before, &state)
            unit.facts = before.facts
            try count(old, -1, state)
            try count(unit, 1, state)
            describeShipment(of: unit, atMs: fold.shippedMs ?? timeMs)
            put(token, unit, &state)
            if unit.coldChainBroken, !old.coldChainBroken { spoilt.append((token, unit)) }
            if unit.hold != old.hold { held.append((token, unit)) }
        }
        for (container, added) in guests.sorted(by: { $0.key < $1.key }) {
            try relist(container, adding: added, folds, sinceMs: sinceMs, &state)
        }
        try forward(spoilt: spoilt, &state)
        try forward(held: held, &state)
    }

    /// Facts about the past must not take what no step of today could take.
    private mutating func requireRight(
        toChange token: Identifier, from old: WirePackState, to unit: WirePackState,
        by fact: WirePackFact, sinceMs: UInt64, _ state: StateOverlay
    ) throws {
        let isLifted =
            unit.hold.rawValue < old.hold.rawValue || old.coldChainBroken && !unit.coldChainBroken
        guard old.away.isEmpty || !isLifted else { throw PackRefusal(.packElsewhere, token) }
        // A recipient may take back its refusal of a shipment, while the unit lies in its sender's
        // stock and nobody has signed for it since. Its own receipt may then count at once.
        let awaitsAgain =
            fact.kind == .retract && old.stockRefusal(for: Identifier(old.holder)) == nil
            && old.receivedMs < sinceMs && isCurrent(unit)
        guard unit.hasCustody(of: old) || isCurrent(old) || awaitsAgain else {
            throw PackRefusal(.packSignedFor, token)
        }
        // Nor may a newer dispense take the place of one that can no longer be undone.
        guard old.status == .dispensed, unit.status != .dispensed || unit.statusMs != old.statusMs
        else { return }
        let recordedMs = try history.facts(of: old, sinceMs: 0, state)
            .filter { $0.kind == .dispense && $0.atMs == old.statusMs && $0.member == old.holder }
            .map(\.recordedMs).min()
        guard timeMs <= (recordedMs ?? old.statusMs) + Packs.undoMs else {
            throw PackRefusal(.packUndoExpired, token)
        }
    }

    /// Each unit that was in a container is on its list, or in one of its facts of the kind `left`.
    ///
    /// Those that have left stay listed until the whole list is read anyway, or has doubled.
    private mutating func relist(
        _ token: Identifier, adding guests: [Identifier], _ folds: [Identifier: PackFold],
        sinceMs: UInt64, _ state: inout StateOverlay
    ) throws {
        let old = try state.known(token)
        let listed = [Identifier](packed: old.children)
        try spend(listed.count / Self.childrenPerUnit)
        let known = Set(listed)
        let departures = try history.departures(from: old, sinceMs: sinceMs, state)
        let notedMs = Dictionary(departures.map { ($0.unit, $0.untilMs) }) { max($0, $1) }
        let added = guests.filter { guest in
            guard !known.contains(guest) else { return false }
            guard let noted = notedMs[guest] else { return true }
            return noted < folds[guest]?.insideUntilMs[token] ?? 0
        }
        var children = listed + added
        var left: [Identifier] = []
        var leftMs: UInt64 = 0
        if children.count > Packs.childrenMax || children.allSatisfy({ folds[$0] != nil })
            || children.count.leadingZeroBitCount < listed.count.leadingZeroBitCount
        {
            for child in children {
                var fold = folds[child]
                if fold == nil {
                    try spend(1)
                    let unit = try state.known(child)
                    if Identifier(unit.parent) == token { continue }
                    fold = try history.fold(child, unit, sinceMs: 0, state)
                }
                let untilMs = fold?.insideUntilMs[token] ?? sinceMs
                guard untilMs != .max else { continue }
                left.append(child)
                leftMs = max(leftMs, untilMs)
            }
            let gone = Set(left)
            children.removeAll { gone.contains($0) }
        }
        guard children.count <= Packs.childrenMax else { throw PackRefusal(.containerFull, token) }
        var container = old
        container.children = children.packed.field
        try append(left: left, untilMs: leftMs, to: &container, &state)
        if container != old { put(token, container, &state) }
    }
}
