import AccessAudit
import RecordStore
import SearchIndex

/// Audits what a page of results reveals: its records, and the patients whom only a total, a next
/// link or a count of encrypted documents gives away.
struct SearchAudit {
    let reader: RecordReader

    /// Audits a result: a Patient as a listing, since staff search before opening one, and anything
    /// else as a read.
    func noteShown(_ found: FoundRecord) throws -> Bool {
        try reader.authorize(found.row.type == "Patient" ? .listing : .opening, found)
    }

    /// Audits the named patients that a page reveals only through its total or next link. Returns
    /// whether there were any.
    func noteCounted(_ queries: [IndexQuery], beside shown: [FoundRecord]) throws -> Bool {
        let all = queries.map {
            IndexQuery(type: $0.type, clauses: $0.clauses, limit: AccessNote.recordsMax)
        }
        var searches = queries[0].countOnly ? [all] : []
        for plan in all {
            for (place, clause) in plan.clauses.enumerated() {
                let names = clause.names
                // A single named patient is already audited through the page's results.
                guard names.count > 1 || shown.isEmpty else { continue }
                for name in names {
                    var one = plan
                    one.clauses[place] = name
                    searches.append([one])
                }
            }
        }
        var known = Set(shown.map(\.data.subject))
        var hasNoted = false
        let scope = reader.scope
        for search in searches {
            let page = try reader.records.index.page(search, in: scope)
            let subjects = Set(page.found.map(\.data.subject))
            guard subjects.count == 1, !subjects.isSubset(of: known) else { continue }
            known.formUnion(subjects)
            for found in page.found { _ = try noteShown(found) }
            for found in page.linked { _ = try reader.authorize(.listing, found) }
            hasNoted = true
        }
        return hasNoted
    }

    /// Audits a patient revealed only by the count of end-to-end encrypted documents.
    func noteSealed(_ query: IndexQuery, beside shown: [FoundRecord]) throws -> Bool {
        guard var plan = SealedMark.query(beside: query) else { return false }
        plan.limit = AccessNote.recordsMax
        let found = try reader.records.index.rows(plan, in: reader.scope, isBrief: true)
        let subjects = Set(found.map(\.data.subject))
        guard subjects.count == 1, !subjects.isSubset(of: shown.map(\.data.subject)) else {
            return false
        }
        for one in found { _ = try reader.authorize(.listing, one) }
        return true
    }
}

extension IndexClause {
    /// Splits the clause into one clause per record or patient that it may name.
    fileprivate var names: [IndexClause] {
        switch self {
        case .fhirId(let ids): ids.map { .fhirId(anyOf: [$0]) }
        case .reference(let parameter, let targets):
            targets.map { .reference(parameter: parameter, anyOf: [$0]) }
        case .token(let parameter, let codes, negated: false)
        where parameter.hasSuffix("identifier"):
            codes.map { .token(parameter: parameter, anyOf: [$0]) }
        case .chain(let link, let inner): inner.names.map { .chain(link, $0) }
        case .reverseChain(let link, let inner): inner.names.map { .reverseChain(link, $0) }
        case .any(let clauses): clauses.flatMap(\.names)
        case .all(let clauses):
            clauses.indices.flatMap { place in
                clauses[place].names.map { name in
                    .all(clauses.indices.map { $0 == place ? name : clauses[$0] })
                }
            }
        default: []
        }
    }
}
