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
    /// first, to be opened.
    ///
    /// - Parameter onlyActive: whether prescriptions that are over may be left out.
    package func versions(type: String, onlyActive: Bool = false) throws -> [VersionRow] {
        let person = try reader.combined(patient)
        var query = IndexQuery(type: type, clauses: [.subject(anyOf: person.subjects)], limit: .max)
        if onlyActive {
            let over = ["cancelled", "completed", "stopped"].map(TokenMatch.anySystem)
            query.clauses.append(.token(parameter: "status", anyOf: over, negated: true))
        }
        if let bound = try reader.clerksBound(on: type, about: person.subjects) {
            query.clauses.append(bound)
        }
        // Decide each row only once: copies are decided singly, and a page has thousands.
        let all = try index.rows(query, in: .whole)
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

    /// A patient's most recently changed records of one type, newest first.
    package func newest(type: String, atMost limit: Int) throws -> [VersionRow] {
        let person = try reader.combined(patient)
        let query = IndexQuery(
            type: type, clauses: [.subject(anyOf: person.subjects)], sort: .lastUpdatedDescending,
            limit: limit)
        return try reader.duplicates.removed(from: index.rows(query, in: reader.scope), of: person)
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
    /// are not read.
    ///
    /// - Returns: also whether the caller may read older ones.
    package func latest(
        types: [String], where filters: [CodeFilter] = [], atMost limit: Int
    ) throws -> (rows: [VersionRow], hasOlder: Bool) {
        let visible = try visible(types, filters.map(\.clause), limit: limit + 1)
        let newest = visible.prefix(limit)
        let superseded = try Dictionary(grouping: newest, by: \.row.type).values
            .flatMap { try reader.duplicates.find(among: $0).keys }
        let shown = try newest.filter {
            try !superseded.contains($0.row.record) && reader.authorize(.opening, $0)
        }
        return (shown.map(\.row), visible.count > limit)
    }

    /// The newest records that the caller may read, newest first.
    private func visible(_ types: [String], _ clauses: [IndexClause], limit: Int) throws
        -> [FoundRecord]
    {
        let subjects = try reader.combined(patient).subjects
        var inSeries = [String]()
        // The records of the other types, which are listed whole.
        var listed = [FoundRecord]()
        for type in types {
            let bound = try reader.clerksBound(on: type, about: subjects)
            if bound == nil, try index.hasSeries(of: type, about: subjects) {
                inSeries.append(type)
                continue
            }
            let all = [.subject(anyOf: subjects)] + clauses + [bound].compactMap(\.self)
            listed += try index.rows(IndexQuery(type: type, clauses: all, limit: .max), in: .whole)
        }
        let query = SeriesQuery(types: inSeries, subjects: subjects, clauses: clauses)
        let readable = IndexScope { try reader.mayReadCurrent(index.found($0)) }
        let newest = try index.ask { try $0.newest(query, limit: limit, in: readable) }
            .map { try index.found($0) }
        guard !listed.isEmpty else { return newest }
        let all = listed + newest.reversed()
        let order = all.enumerated().map { place, found in
            (found.data.dataMs, types.firstIndex(of: found.row.type) ?? 0, place)
        }
        var visible = [FoundRecord]()
        for place in all.indices.sorted(by: { order[$0] > order[$1] })
        where try visible.count < limit && reader.mayReadCurrent(all[place]) {
            visible.append(all[place])
        }
        return visible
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
