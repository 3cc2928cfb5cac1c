import Contracts
package import LedgerCore
import RecordStore

/// The part of a patient's audit events that one belongs to. Each part is read by itself, so that
/// no number of ordinary reads hides another event or makes it slow to find.
///
/// The raw value is stored in the map and never changes.
package enum EventGroup: UInt64, Sendable {
    case ordinary = 0
    /// Break-glass access, legally required reads, erasures, and acts in the patient's name.
    case notable = 1
    case refusal = 2

    package init(_ event: WireAccessReceipt) {
        self.init(
            kind: event.kind, rule: event.rule, hasBasis: !event.basis.isEmpty,
            hasRecords: !event.records.isEmpty)
    }

    /// The same without decoding the event.
    init(_ event: EncodedEvent) throws {
        self = try event.bytes.withUnsafeBytes { message in
            var unread = message
            var kind = ""
            var rule = ""
            var hasBasis = false
            var hasRecords = false
            while !hasRecords, let field = try WireField(popping: &unread) {
                switch field.number {
                case 11: kind = String(decoding: field.bytes, as: UTF8.self)
                case 12: rule = String(decoding: field.bytes, as: UTF8.self)
                case 13: hasBasis = !field.bytes.isEmpty
                case 15: hasRecords = true
                default: break
                }
            }
            return EventGroup(kind: kind, rule: rule, hasBasis: hasBasis, hasRecords: hasRecords)
        }
    }

    private init(kind: String, rule: String, hasBasis: Bool, hasRecords: Bool) {
        // An act reads nothing, and its basis says what was done.
        let isAct = rule == AccessStep.own.rawValue && hasBasis && !hasRecords
        if isAct || rule == AccessStep.emergency.rawValue || rule == AccessStep.duty.rawValue
            || kind == AccessNote.Kind.erasure.rawValue
        {
            self = .notable
        } else {
            self = kind == AccessNote.Kind.refusal.rawValue ? .refusal : .ordinary
        }
    }
}
