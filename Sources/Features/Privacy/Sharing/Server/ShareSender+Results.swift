import CairnKit
import FoundationEssentials

/// The results that go back to the member that ordered them.
extension ShareSender {
    /// Whether a share sent a result to a requester, and the result is no longer linked to their
    /// order.
    func isUnlinkedResult(_ given: Given) throws -> Bool {
        guard given.rule.kind == .order, given.terms.disclosureGround == nil,
            given.records.count == 1,
            let row = try records.index.current(record: given.records[0]), !row.deleted,
            ["DiagnosticReport", "Observation"].contains(row.type)
        else { return false }
        return try !([row] + reports(naming: row)).contains { one in
            try records.index.ask { try $0.entries(one.record) }.contains {
                $0.parameter == "based-on"
            }
        }
    }

    /// The grantee's Patient for whom a result was ordered; `nil` under any other share.
    func orderersPatient(of result: VersionRow, _ given: Given) throws -> Identifier? {
        guard given.rule.kind == .order, given.terms.disclosureGround == nil, given.terms.isOfOne
        else { return nil }
        let orders = try ([result] + reports(naming: result)).flatMap {
            try records.index.orders(of: $0.record)
        }
        let patients = try orders.filter { access.custodian(of: $0) == given.grantee }
            .flatMap { try records.index.references("subject", of: $0.row.record) }
            .filter { $0.type == "Patient" }.compactMap { Identifier(hex: $0.id) }
        return Set(patients).count == 1 ? patients.first : nil
    }

    /// Makes references to this member's Patient lead to the grantee's. A performer that has
    /// registered the patient itself reports under its own Patient, which the grantee lacks.
    func file(
        _ beside: inout WireSharedSidecar, of stored: StoredVersion, under patient: Identifier
    )
        throws
    {
        guard let subject = stored.sidecar.patient else { return }
        let own = try records.index.records(ofSubject: subject, type: "Patient")
            .map { "Patient/\($0.record)" }
        for place in beside.references.indices where own.contains(beside.references[place].target) {
            beside.references[place].target = "Patient/\(patient)"
        }
    }

    private func reports(naming row: VersionRow) throws -> [VersionRow] {
        let naming = IndexClause.reference(
            parameter: "result", anyOf: [ReferenceMatch(type: row.type, id: row.fhirID)])
        return try records.index.rows(
            IndexQuery(type: "DiagnosticReport", clauses: [naming], limit: .max), in: .whole
        ).map(\.row)
    }
}
