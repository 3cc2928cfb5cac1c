import AccessAudit
import Contracts
import Identity
import LedgerCore
import RecordStore
import Vault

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

extension RecordReader {
    /// This member's own answer, as a record of the patient who has connected the ordering member
    /// to her account here; `nil` for any other record or reader. It is filed under that member's
    /// Patient, and no connection brings it back. Safe in a scope.
    func inAccount(_ data: AccessedData) throws -> AccessedData? {
        guard data.share == nil, let subject = data.subject, !request.own.isEmpty,
            !request.own.contains(subject), try isConnected(to: subject)
        else { return nil }
        let linked = try records.index.records(ofSubject: subject, type: "Patient")
            .flatMap { try links(of: $0.record) }.compactMap(\.subject)
        guard let own = linked.first(where: request.own.contains) else { return nil }
        var filed = data
        filed.subject = own
        return filed
    }

    /// Whether another member shares this patient's records with the caller by name.
    private func isConnected(to subject: Identifier) throws -> Bool {
        try access.shares.bases(about: subject).contains { id, share in
            guard !share.isOver(atMs: access.clock()), !access.shares.isWithheld(id),
                let terms = try records.vault.keystore.shareTerms(share.terms)
            else { return false }
            return Identifier(terms.provision.person) == caller.person
        }
    }
}
