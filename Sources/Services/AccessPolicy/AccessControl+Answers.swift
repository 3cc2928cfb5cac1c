import LedgerCore
import RecordStore

/// What another member returns for an order belongs to the chart in which it was ordered.
extension AccessControl {
    /// Such a copy as a record of this member, whose rules then decide who reads it; `nil` for any
    /// other record. Safe in a scope.
    func inChart(_ copy: AccessedData) throws -> AccessedData? {
        guard shares.isAnswer(copy, atMs: clock()), let subject = try chart(of: copy) else {
            return nil
        }
        var filed = copy
        filed.share = nil
        filed.subject = subject
        return filed
    }

    /// An answer that names the performer's own Patient is about the patient of its order.
    private func chart(of copy: AccessedData) throws -> Identifier? {
        guard let subject = copy.subject else { return nil }
        let index = records.index
        let patients = try index.records(ofSubject: subject, type: "Patient")
            .compactMap { try index.found(record: $0.record) }
        if patients.contains(where: { $0.data.share == nil }) { return subject }
        let reports = try index.records(ofSubject: subject, type: "DiagnosticReport").filter {
            try index.references("result", of: $0.record).contains { $0.id == "\(copy.record)" }
        }
        return try ([copy.record] + reports.map(\.record)).flatMap { try index.orders(of: $0) }
            .first { $0.data.share == nil }?.data.subject
    }
}
