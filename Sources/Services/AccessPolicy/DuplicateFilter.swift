import LedgerCore
import RecordStore
import SearchIndex

/// What the index says of a record with a business identifier.
private struct IdentifiedRecord {
    /// Search parameters in which two records must agree to be one. Where they differ, one record
    /// was changed or the identifier is that of a whole panel, and both are shown.
    private static let statementParameters: Set<String> = [
        "status", "clinical-status", "verification-status", "criticality", "severity", "date",
        "authoredon", "value-quantity", "value-concept", "value-string", "value-date",
        "component-value-quantity", "component-value-concept", "manifestation",
    ]

    let found: FoundRecord
    private(set) var identifiers: Set<SearchValue> = []
    private var codes: Set<SearchValue> = []
    private var statement: Set<SearchEntry> = []

    init(_ found: FoundRecord, _ entries: [SearchEntry]) {
        self.found = found
        for entry in entries {
            // Without a system, equal values at two members are a coincidence.
            if entry.parameter == "identifier", case .token(_?, let value) = entry.value {
                if !value.isEmpty { identifiers.insert(entry.value) }
            } else if entry.parameter == "code" || entry.parameter == "vaccine-code" {
                codes.insert(entry.value)
            } else if IdentifiedRecord.statementParameters.contains(entry.parameter) {
                statement.insert(entry)
            } else if found.row.type.hasPrefix("Medication"),
                ["_content", "medication"].contains(entry.parameter)
            {
                // No search parameter has the dosage, so all their words must agree.
                statement.insert(entry)
            }
        }
    }

    /// Whether this record states the same as another, and was stored later.
    func supersedes(_ other: IdentifiedRecord) -> Bool {
        let own = found.row
        let theirs = other.found.row
        return (own.lastUpdatedMs, own.record) > (theirs.lastUpdatedMs, theirs.record)
            && statement == other.statement
            && (codes == other.codes || !codes.isDisjoint(with: other.codes))
    }
}

/// Finds a person's records that were filed twice under one business identifier: under two linked
/// Patients, or at two members. It makes no access decision.
struct DuplicateFilter {
    let index: RecordIndex
    let access: AccessControl

    /// Where a record is filed: under which Patient, and at which member.
    private struct Filing: Hashable {
        let subject: Identifier?
        let custodian: Identifier?
    }

    private func filing(_ found: FoundRecord) -> Filing {
        Filing(subject: found.data.subject, custodian: access.custodian(of: found))
    }

    /// A person's records of one type that are filed twice under one business identifier, each with
    /// the records that supersede it. Any of them may be hidden.
    func find(
        of type: String, about person: CombinedPatient
    ) throws -> [Identifier: [Identifier]] {
        guard type != "Patient", !person.links.isEmpty else { return [:] }
        let clauses: [IndexClause] = [
            .subject(anyOf: person.subjects), .missing(parameter: "identifier", false),
        ]
        let rows = try index.rows(
            IndexQuery(type: type, clauses: clauses, limit: .max), in: .whole)
        return try find(among: rows)
    }

    /// The same among some records of one type and person.
    func find(among rows: [FoundRecord]) throws -> [Identifier: [Identifier]] {
        guard Set(rows.map(filing)).count > 1 else { return [:] }
        var byIdentifier: [SearchValue: [Filing: [IdentifiedRecord]]] = [:]
        for found in rows {
            let entries = try index.ask { try $0.entries(found.row.record) }
            let record = IdentifiedRecord(found, entries)
            for identifier in record.identifiers {
                byIdentifier[identifier, default: [:]][filing(found), default: []].append(record)
            }
        }
        var duplicates: [Identifier: [Identifier]] = [:]
        for filings in byIdentifier.values where filings.count > 1 {
            guard filings.values.allSatisfy({ $0.count <= Self.sharersMax }) else { continue }
            for (place, group) in filings {
                let others = filings.filter { $0.key != place }.flatMap(\.value)
                for record in group {
                    let newer = others.filter { $0.supersedes(record) }.map(\.found.row.record)
                    if !newer.isEmpty { duplicates[record.found.row.record, default: []] += newer }
                }
            }
        }
        return duplicates
    }

    /// An identifier shared by more of a Patient's records than a large panel has is ignored: it
    /// identifies none, and comparing all pairs would be slow.
    private static let sharersMax = 100

    /// Visible records of one type and person, without superseded duplicates.
    func removed(
        from found: [FoundRecord], of person: CombinedPatient
    ) throws -> [FoundRecord] {
        guard !person.links.isEmpty, let first = found.first,
            case let place = filing(first), found.contains(where: { filing($0) != place })
        else { return found }
        let duplicates = try find(of: first.row.type, about: person)
        guard !duplicates.isEmpty else { return found }
        let listed = Set(found.map(\.row.record))
        return found.filter { duplicates[$0.row.record]?.contains(where: listed.contains) != true }
    }
}
