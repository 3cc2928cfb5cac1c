import AccessAudit
import Contracts
import LedgerCore
import NodeSupport
package import RecordStore
package import SearchIndex

/// Lists the records of one patient, and of the Patients linked to them, for a page.
///
/// Every row that it returns was decided and audited as a read, so `RecordReader.opened` may open
/// it. A record that two linked Patients share is listed once.
package struct CompartmentReader: Sendable {
    let reader: RecordReader
    let patient: Identifier
    private var index: RecordIndex { reader.records.index }

    /// The newest, not deleted versions of one type in a patient's compartment, oldest record
    /// first, to be opened. Where there are more than the limit, those that changed last.
    ///
    /// - Parameter onlyActive: whether prescriptions that are over may be left out.
    package func versions(
        type: String, atMost limit: Int, onlyActive: Bool = false
    ) throws -> [VersionRow] {
        let person = try reader.combined(patient)
        var query = IndexQuery(
            type: type, clauses: [.subject(anyOf: person.subjects)], limit: limit + 1)
        if onlyActive {
            let over = ["cancelled", "completed", "stopped"].map(TokenMatch.anySystem)
            query.clauses.append(.token(parameter: "status", anyOf: over, negated: true))
        }
        // Decide each row only once: copies are decided singly, and a page has thousands.
        let all = try index.rows(query, in: .whole)
        if all.count <= limit {
            var notes: [Identifier: AccessNote] = [:]
            for found in all {
                let (decision, subject) = try reader.judge(found, .read)
                guard decision.isPermitted else { continue }
                var note = AccessNote(.opening, of: subject, decision)
                note.custodian = reader.access.custodian(of: found)
                notes[found.row.record] = note
            }
            let shown = try reader.duplicates.removed(
                from: all.filter { notes[$0.row.record] != nil }, of: person)
            for found in shown {
                if let note = notes[found.row.record] { try reader.audit(note, of: found) }
            }
            return shown.map(\.row)
        }
        let found = try index.rows(query, in: reader.scope)
        guard found.count > limit else { return try noted(found, of: person) }
        return try newest(type: type, atMost: limit).reversed()
    }

    /// A patient's most recently changed records of one type, newest first.
    package func newest(type: String, atMost limit: Int) throws -> [VersionRow] {
        let person = try reader.combined(patient)
        let query = IndexQuery(
            type: type, clauses: [.subject(anyOf: person.subjects)], sort: .lastUpdatedDescending,
            limit: limit)
        return try noted(index.rows(query, in: reader.scope), of: person)
    }

    private func noted(_ found: [FoundRecord], of person: CombinedPatient) throws -> [VersionRow] {
        try reader.duplicates.removed(from: found, of: person)
            .filter { try reader.authorize(.opening, $0) }.map(\.row)
    }

    /// The newest version of a resource in a patient's compartment.
    ///
    /// - Throws: `notFound` also where it is another patient's, or hidden: whether it exists is not
    ///   said.
    package func row(type: String, id: String) throws -> VersionRow {
        let missing = NodeError(.notFound, "this patient has no \(type) with this id")
        guard let found = try index.found(type: type, fhirID: id),
            let subject = found.data.subject,
            try reader.combined(patient).subjects.contains(subject)
        else {
            reader.trail.add(AccessNote(.refusal, of: nil, nil))
            throw missing
        }
        guard try reader.authorize(.opening, found) else { throw missing }
        guard !found.row.deleted else {
            throw NodeError(.gone, "this \(type) was deleted", hint: "its versions are kept")
        }
        return found.row
    }

    /// A person's most recent records by clinical time, newest first, to be opened. Older records
    /// cost no access decision.
    ///
    /// - Returns: also whether the caller may read older ones.
    package func latest(
        types: [String], where filters: [CodeFilter] = [], atMost limit: Int
    ) throws -> (rows: [VersionRow], hasOlder: Bool) {
        let person = try reader.combined(patient)
        let clauses = [.subject(anyOf: person.subjects)] + filters.map(\.clause)
        let all = try types.flatMap {
            try index.rows(IndexQuery(type: $0, clauses: clauses, limit: .max), in: .whole)
        }
        let times = all.map(\.data.dataMs)
        var visible = [FoundRecord]()
        for place in all.indices.sorted(by: { (times[$0], $0) > (times[$1], $1) }) {
            if try reader.mayReadCurrent(all[place]) { visible.append(all[place]) }
            if visible.count > limit { break }
        }
        let newest = visible.prefix(limit)
        let superseded = try Dictionary(grouping: newest, by: \.row.type).values
            .flatMap { try reader.duplicates.find(among: $0).keys }
        let shown = try newest.filter {
            try !superseded.contains($0.row.record) && reader.authorize(.opening, $0)
        }
        return (shown.map(\.row), visible.count > limit)
    }
}

/// Narrows the records that `CompartmentReader.latest` considers.
package struct CodeFilter: Sendable {
    fileprivate let clause: IndexClause

    /// The records that match a clause.
    package init(_ clause: IndexClause) { self.clause = clause }

    /// A token parameter with one of these codes, in any system.
    package static func codes(_ parameter: String, _ codes: [String], negated: Bool = false) -> Self
    {
        let matches = codes.map { TokenMatch.anySystem(code: $0) }
        return Self(.token(parameter: parameter, anyOf: matches, negated: negated))
    }
}
