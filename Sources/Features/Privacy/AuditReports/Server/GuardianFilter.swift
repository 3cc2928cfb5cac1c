import CairnKit

/// Keeps records that a guardian may not read, such as private ones, out of a ward's audit events.
final class GuardianFilter: Sendable {
    private let reader: RecordReader
    private let records: Records
    /// Years of events name the same records.
    private let cache = Mutex<[Identifier: Bool]>([:])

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
        try shown.records.removeAll { try isHidden(Identifier($0)) }
        return shown.records.isEmpty && !event.records.isEmpty ? nil : shown
    }

    private func isHidden(_ record: Identifier?) throws -> Bool {
        guard let record else { return true }
        if let known = cache.withLock({ $0[record] }) { return known }
        var isHidden = false
        if let found = try records.index.found(record: record) {
            let decision = try reader.judge(found, .read).decision
            // An application's AuditEvent scope need not cover the records that events name.
            isHidden = !decision.isPermitted && decision.step != .scope
        }
        cache.withLock { $0[record] = isHidden }
        return isHidden
    }
}
