package import Contracts
package import LedgerCore
import SwiftProtobuf

/// What an event does to a unit, given all that is known now. Later facts may change it.
package enum FactOutcome: Hashable, Sendable {
    case applied
    /// The unit was already as the event says.
    case already
    case retracted
    /// The unit has no fact of this event.
    case absent
    /// It is kept, and applies once the facts that it needs have arrived.
    case inert(RefusalReason)
}

/// What the facts of units tell nodes. Each function throws `PackRefusal` if it has to read more
/// than one step may.
extension StateOverlay {
    /// One outcome for each unit. Of an event's several facts, an inert one counts first.
    package func outcomes(of event: Identifier, by member: Identifier, on units: [Identifier])
        throws -> [FactOutcome]
    {
        let source = member.bytes + event.bytes
        var history = PackHistory()
        return try units.map { token -> FactOutcome in
            guard let unit = try pack(token) else { return .absent }
            let facts = try history.facts(of: unit, sinceMs: 0, self).filter { $0.source == source }
            guard let sinceMs = facts.map(\.startMs).min() else { return .absent }
            if facts.contains(where: { $0.kind == .retract }) { return .retracted }
            let fold = try history.fold(token, unit, sinceMs: sinceMs, self)
            let outcomes = facts.compactMap { fold.outcomes[$0.name] }
            let inert = outcomes.first { $0 != .applied && $0 != .already }
            return inert ?? (outcomes.contains(.applied) ? .applied : .already)
        }
    }

    /// These units and all that was in them at some moment of a period, as each was then.
    ///
    /// - Throws: `PackRefusal` for an unknown unit.
    package func contents(of units: [Identifier], during period: ClosedRange<UInt64>) throws
        -> [(Identifier, WirePackState)]
    {
        let named = Set(units)
        var history = PackHistory()
        var found: [(Identifier, WirePackState)] = []
        for (token, unit) in try history.reach(of: units, sinceMs: period.lowerBound, self) {
            let fold = try history.fold(token, unit, sinceMs: period.lowerBound, self)
            let last = fold.stays.last { stay in
                period.overlaps(stay.fromMs...stay.toMs)
                    && (named.contains(token) || !named.isDisjoint(with: stay.containers))
            }
            guard let last else { continue }
            let then = fold.withCondition(last.state, atMs: min(last.toMs, period.upperBound))
            found.append((token, then.folded(as: unit)))
        }
        return found
    }

    /// The time after which a fact follows all that is known of these units and their contents.
    /// Unknown units are passed over.
    package func latestMs(of units: [Identifier]) throws -> UInt64 {
        var history = PackHistory()
        var latestMs: UInt64 = 0
        for (token, unit) in try contents(of: units.filter { try pack($0) != nil }) {
            // A container that it has left may have been the last to move it.
            let movedMs = try history.fold(token, unit, sinceMs: .max, self).stays.last?.fromMs
            latestMs = max(latestMs, movedMs ?? 0, try history.latestMs(of: unit, self))
        }
        return latestMs
    }
}
