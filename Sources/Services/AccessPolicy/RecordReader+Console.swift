import AccessAudit
import Contracts
package import LedgerCore
import NodeSupport
package import RecordStore
import SearchIndex

/// What the console asks for: everything about one patient and the Patients linked to them.
extension RecordReader {
    /// The newest, not deleted versions of one type in a patient's compartment, oldest record
    /// first, to be opened. Where there are more than the limit, those that changed last.
    ///
    /// - Parameters:
    ///   - patient: the record of the Patient.
    ///   - onlyActive: whether prescriptions that are over may be left out.
    package func versions(
        ofPatient patient: Identifier, type: String, atMost limit: Int, onlyActive: Bool = false
    ) throws -> [VersionRow] {
        let person = try combined(patient)
        var query = IndexQuery(
            type: type, clauses: [.subject(anyOf: person.subjects)], limit: limit + 1)
        if onlyActive {
            let over = ["cancelled", "completed", "stopped"].map(TokenMatch.anySystem)
            query.clauses.append(.token(parameter: "status", anyOf: over, negated: true))
        }
        // Decide each row only once: copies are decided singly, and a page has thousands.
        let all = try records.index.rows(query, in: .whole)
        if all.count <= limit {
            var notes: [Identifier: AccessNote] = [:]
            for found in all {
                let (decision, subject) = try judge(found, .read)
                guard decision.isPermitted else { continue }
                var note = AccessNote(.opening, of: subject, decision)
                note.custodian = custodian(of: found)
                notes[found.row.record] = note
            }
            let shown = try withoutDuplicates(
                all.filter { notes[$0.row.record] != nil }, of: person)
            for found in shown {
                if let note = notes[found.row.record] { try audit(note, of: found) }
            }
            return shown.map(\.row)
        }
        let found = try records.index.rows(query, in: scope)
        guard found.count > limit else { return try noted(withoutDuplicates(found, of: person)) }
        return try newest(ofPatient: patient, type: type, atMost: limit).reversed()
    }

    /// A patient's most recently changed records of one type, newest first.
    package func newest(
        ofPatient patient: Identifier, type: String, atMost limit: Int
    ) throws -> [VersionRow] {
        let person = try combined(patient)
        let query = IndexQuery(
            type: type, clauses: [.subject(anyOf: person.subjects)], sort: .lastUpdatedDescending,
            limit: limit)
        return try noted(withoutDuplicates(records.index.rows(query, in: scope), of: person))
    }

    private func noted(_ found: [FoundRecord]) throws -> [VersionRow] {
        try found.filter { try note(.opening, $0) }.map(\.row)
    }

    /// The newest version of a resource in a patient's compartment.
    ///
    /// - Throws: `notFound` also where it is another patient's, or hidden: whether it exists is not
    ///   said.
    package func row(ofPatient patient: Identifier, type: String, id: String) throws -> VersionRow {
        let missing = NodeError(.notFound, "this patient has no \(type) with this id")
        guard let found = try records.index.found(type: type, fhirID: id),
            let subject = found.data.subject,
            try combined(patient).subjects.contains(subject)
        else {
            trail.add(AccessNote(.refusal, of: nil, nil))
            throw missing
        }
        guard try note(.opening, found) else { throw missing }
        guard !found.row.deleted else {
            throw NodeError(.gone, "this \(type) was deleted", hint: "its versions are kept")
        }
        return found.row
    }

    /// The versions of a record that this reader gave, with the transactions that wrote them,
    /// newest first.
    package func ledgerHistory(
        of record: Identifier
    ) throws -> [(row: VersionRow, place: Records.Place)] { try records.ledgerHistory(of: record) }

    /// Prefetches the remote fragments of versions in parallel.
    package func bring(_ rows: [VersionRow]) async { await records.bring(rows) }
}
