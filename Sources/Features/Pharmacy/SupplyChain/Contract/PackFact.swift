import Contracts
import LedgerCore
import SwiftProtobuf

extension WirePackFact {
    /// All that facts decide about a unit, as it is stored now.
    init(snapshotOf unit: WirePackState) {
        self.init()
        snapshot = unit.folded(as: WirePackState())
    }

    /// What a member may say of a fact of its kind, and nothing else.
    ///
    /// - Throws: `PackRefusal` if it lacks something.
    init(stated: WirePackFact, by member: Identifier) throws {
        self.init()
        kind = stated.kind
        event = stated.event
        atMs = stated.atMs
        self.member = member.bytes.field
        var isWhole = Identifier(event) != nil
        switch kind {
        case .receive, .empty, .release, .dispense, .undo, .destroy, .cancel: break
        case .retract: atMs = 0
        case .hold:
            hold.raise(to: stated.hold)
            // With a subject, no release ends it.
            if !stated.subject.isEmpty { subject = event }
            isWhole = isWhole && hold != WirePackHold.none
        case .pack, .unpack, .ship:
            subject = stated.subject
            isWhole = isWhole && Identifier(subject) != nil
        case .warm:
            subject = stated.subject
            spans = stated.spans
            isWhole =
                isWhole && Identifier(subject) != nil && spans.count == 2 * periods.count
                && (2...2 * Packs.spansMax).contains(spans.count)
        case .snapshot, .left, .UNRECOGNIZED: isWhole = false
        }
        guard isWhole else { throw PackRefusal(.malformed) }
    }

    /// Whose event it comes from. A retraction cancels the facts of its source.
    var source: [UInt8] { [UInt8](member) + [UInt8](event) }

    /// The same for a fact and its repeats. It also orders the facts of one time.
    var name: [UInt8] {
        var name = [UInt8(clamping: kind.rawValue)]
        name.append(contentsOf: event)
        name.append(contentsOf: member)
        name.append(UInt8(clamping: hold.rawValue))
        name.append(contentsOf: subject)
        return name
    }

    /// The times of which it speaks.
    var periods: [ClosedRange<UInt64>] {
        guard kind == .warm else { return [atMs...atMs] }
        return stride(from: 1, to: spans.count, by: 2).compactMap { end in
            spans[end - 1] <= spans[end] ? spans[end - 1]...spans[end] : nil
        }
    }

    var startMs: UInt64 { min(atMs, spans.min() ?? atMs) }
    var endMs: UInt64 { max(atMs, spans.max() ?? atMs) }

    /// Whether it is about the condition of packs, which never decides where they are.
    var isCondition: Bool { kind == .hold || kind == .release || kind == .warm }

    /// Whether it changes a holder, a shipment or a status.
    var isCustody: Bool {
        switch kind {
        case .ship, .cancel, .receive, .dispense, .undo, .destroy: true
        default: false
        }
    }
}

extension WirePackHold {
    /// Why a pack with this hold is set aside; `nil` without one.
    var refusal: RefusalReason? {
        switch self {
        case .none: nil
        case .stolen: .packStolen
        case .damaged: .packDamaged
        case .quarantined, .UNRECOGNIZED: .packQuarantined
        }
    }

    /// Keeps the graver of two holds.
    mutating func raise(to other: WirePackHold) {
        if case .UNRECOGNIZED = other { return }
        if other.rawValue > rawValue { self = other }
    }
}

extension WirePackState {
    /// What facts decide, from this state; the rest from `unit`.
    func folded(as unit: WirePackState) -> WirePackState {
        var result = self
        result.lot = unit.lot
        result.children = unit.children
        result.channels = unit.channels
        result.origin = unit.origin
        result.salt = unit.salt
        result.facts = unit.facts
        result.withdrawn = unit.withdrawn
        return result
    }

    /// Whether two units may lie in each other.
    func hasCustody(of other: WirePackState) -> Bool {
        holder == other.holder && shipment == other.shipment && status == other.status
            && away == other.away
    }

    /// Why it is not in a member's stock; `nil` if it is.
    func stockRefusal(for member: Identifier?) -> RefusalReason? {
        guard away.isEmpty else { return .packElsewhere }
        guard status == .active else {
            return status == .dispensed ? .packDispensed : .packDestroyed
        }
        guard Identifier(holder) == member else { return .packNotHeld }
        return shipment.isEmpty ? nil : .packInTransit
    }

    /// Whether it has fields that programs without `Packs.factsVersion` do not decode.
    var needsFacts: Bool { isHeld || withdrawn || !facts.isEmpty }
}
