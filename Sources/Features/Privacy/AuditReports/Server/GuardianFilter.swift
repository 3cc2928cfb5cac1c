import AccessAudit
import AccessPolicy
import Contracts
import FeatureKit
import Identity
import LedgerCore
import RecordStore
import Synchronization

/// Keeps records that a guardian may not read, such as private ones, out of a ward's audit events.
final class GuardianFilter: Sendable {
    private enum Visibility { case readable, hidden, erased }

    private let reader: RecordReader
    private let records: Records
    /// Years of events name the same records.
    private let cache = Mutex<[Identifier: Visibility]>([:])

    /// `nil` unless the caller acts for this patient as a guardian.
    init?(_ request: AccessRequest, of subject: Identifier, _ node: CairnNode) throws {
        let own = try node.records.patients(ofPerson: request.caller.person)
            .map { try node.records.index.subject(of: $0.record) }
        guard request.own.contains(subject), !own.contains(subject) else { return nil }
        records = node.records
        reader = try node.access.reader(request, node.access.trail(), records)
    }

    /// The event without hidden records; `nil` if it has no others.
    func redacted(_ event: WireAccessReceipt) throws -> WireAccessReceipt? {
        var shown = event
        try shown.records.removeAll { try visibility(Identifier($0)) == .hidden }
        return shown.records.isEmpty && !event.records.isEmpty ? nil : shown
    }

    /// Whether a verifiable list, whose events cannot be redacted, has only this event's hash.
    ///
    /// An erased record may have been hidden. The family's own reads, this export among them, are
    /// hashed as well, so that every guardian's list has hashes.
    func hidesInList(_ event: WireAccessReceipt) throws -> Bool {
        try event.rule == AccessStep.own.rawValue
            || event.records.contains { try visibility(Identifier($0)) != .readable }
    }

    private func visibility(_ record: Identifier?) throws -> Visibility {
        guard let record else { return .hidden }
        if let known = cache.withLock({ $0[record] }) { return known }
        var visibility = Visibility.erased
        if let found = try records.index.found(record: record) {
            let decision = try reader.judge(found, .read).decision
            // An application's AuditEvent scope need not cover the records that events name.
            visibility = decision.isPermitted || decision.step == .scope ? .readable : .hidden
        }
        cache.withLock { $0[record] = visibility }
        return visibility
    }
}
