import AccessAudit
import Contracts
import FHIR
package import FHIRSearch
import Identity
import LedgerCore
import NodeSupport
package import RecordStore
package import SearchIndex

/// A service that lists the codes behind `:in`, `:not-in`, `:above` and `:below`.
package protocol CodeSetSource: Sendable {
    /// - Parameter reader: terminology is read as the caller sees it.
    /// - Throws: `NodeError` where the set is not known, or too large to search by.
    func codes(in set: CodeSet, _ reader: RecordReader) async throws -> [TokenMatch]
}

extension RecordReader {
    /// A page of what matches. What is hidden is not counted, and moves no page.
    package func search(_ query: SearchQuery) async throws -> SearchPage {
        try await search([query])
    }

    /// A page of one search across several types.
    package func search(_ queries: [SearchQuery]) async throws -> SearchPage {
        guard let query = queries.first else { throw NodeError(.badRequest, "no type to search") }
        let finding = doing(.search)
        let scope = finding.scope
        var plan = try plan(try await resolved(queries))
        var page = try self.page(plan, in: scope)
        try requireIndexedChains(plan, in: scope)
        let fitting = try await records.fitting(page.found.map(\.row), room)
        if fitting < page.found.count {
            for place in plan.queries.indices { plan.queries[place].limit = fitting }
            page = try self.page(plan, in: scope)
        }
        let plans = plan.queries
        let included = try await included(query.includes, with: page.found)
        let shown = try page.found.filter(finding.noteShown)
        for found in page.linked { _ = try finding.note(.listing, found) }
        let isWhole = query.cursor == nil && page.nextCursor == nil && !query.isCountOnly
        let hasCounted = try !isWhole && finding.noteCounted(plans, beside: shown)
        let naming = plans.first { SealedMark.query(beside: $0) != nil } ?? plans[0]
        let sealed = try records.index.sealedDocuments(naming, in: scope)
        let hasSealed = try sealed > 0 && finding.noteSealed(naming, beside: shown)
        if shown.isEmpty && !hasCounted && !hasSealed {
            trail.add(AccessNote(.listing, of: nil, nil))
        }
        let (versions, unread) = try await open(
            (shown + included.filter(doing(.reading).noteShown)).map(\.row))
        // Other members may hold what has no link here. Asking them takes a round trip, so it is
        // done only where an empty list would be read as "no allergies" or "no medication".
        let essential = [
            "AllergyIntolerance", "Condition", "MedicationRequest", "MedicationStatement",
        ]
        if shown.isEmpty, plan.people.isEmpty, isWhole, essential.contains(query.type) {
            for case .reference(let parameter, let targets) in plans[0].clauses
            where targets.count == 1 && Self.personParameters.contains(parameter) {
                let patient = try records.index.current(type: "Patient", fhirID: targets[0].id)
                plan.people = try patient.map { [try combined($0.record)] } ?? []
            }
        }
        let withheld = warningOfUpgrade(plans, after: try await withheld(from: plan))
        let matches = Set(shown.map(\.row))
        var result = SearchPage(
            versions: versions.filter { matches.contains($0.row) }, total: page.total,
            nextCursor: page.nextCursor, withheld: withheld,
            sealedDocuments: sealed, unread: unread)
        result.included = versions.filter { !matches.contains($0.row) }
        (result.summary, result.elements) = (query.summary, query.elements)
        return result
    }

    /// Adds a warning where a chain runs on entries that an earlier release wrote.
    private func warningOfUpgrade(_ queries: [IndexQuery], after other: NodeError?) -> NodeError? {
        guard queries.contains(where: { $0.clauses.contains(where: \.followsReferences) }),
            records.index.reindexing.state.upgrade != nil
        else { return other }
        let text = "until reindexing ends, chains may miss contained resources and Bundle entries"
        return NodeError(
            .unavailable, other?.message ?? text, hint: other?.hint,
            issues: (other?.issues ?? []) + [Issue(.transient, severity: .warning, text)])
    }

    /// The queries with the codes of the value sets and hierarchies that they name.
    package func resolved(_ queries: [SearchQuery]) async throws -> [SearchQuery] {
        let wanted = Set(queries.flatMap(\.codeSets))
        guard !wanted.isEmpty else { return queries }
        guard let source = access.services.all((any CodeSetSource).self).first else {
            throw NodeError(.badRequest, "this node has no terminology service")
        }
        var sets: [CodeSet: [TokenMatch]] = [:]
        var codes = 0
        for set in wanted {
            sets[set] = try await source.codes(in: set, self)
            codes += sets[set]?.count ?? 0
            guard codes <= IndexLimits.alternativesMax else {
                throw NodeError(
                    .badRequest, "the search names more than \(IndexLimits.alternativesMax) codes",
                    hint: "use a smaller value set")
            }
        }
        return try records.index.parsing { _ in
            try queries.map { query in
                var query = query
                try query.resolve(sets)
                return query
            }
        }
    }

    /// Audits a result: a Patient as a listing, since staff search before opening one, and anything
    /// else as a read.
    private func noteShown(_ found: FoundRecord) throws -> Bool {
        try note(found.row.type == "Patient" ? .listing : .opening, found)
    }

    /// Opens search results; an unreadable record does not block the others.
    private func open(
        _ rows: [VersionRow]
    ) async throws -> (versions: [StoredVersion], unread: [VersionRow]) {
        await records.bring(rows)
        let start = ContinuousClock.now
        var (versions, unread) = ([StoredVersion](), [VersionRow]())
        var problem: NodeError?
        for row in rows {
            do {
                versions += try await records.open([row], isDecided: true, room: room)
            } catch let error as NodeError where error.isOfOne(since: start) {
                unread.append(row)
                problem = problem ?? error
            }
        }
        // An empty page would say that there is nothing.
        if versions.isEmpty, let problem { throw problem }
        return (versions, unread)
    }

    /// Audits the named patients that a page reveals only through its total or next link. Returns
    /// whether there were any.
    private func noteCounted(_ queries: [IndexQuery], beside shown: [FoundRecord]) throws -> Bool {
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
        let scope = scope
        for search in searches {
            let page = try records.index.page(search, in: scope)
            let subjects = Set(page.found.map(\.data.subject))
            guard subjects.count == 1, !subjects.isSubset(of: known) else { continue }
            known.formUnion(subjects)
            for found in page.found { _ = try noteShown(found) }
            for found in page.linked { _ = try note(.listing, found) }
            hasNoted = true
        }
        return hasNoted
    }

    func requireIndexedChains(_ plan: SearchPlan, in scope: IndexScope) throws {
        for query in plan.queries {
            try records.index.requireIndexedChains(query, in: scope) {
                _ = try doing(.search).note(.listing, $0)
            }
        }
    }

    /// Audits a patient revealed only by the count of end-to-end encrypted documents.
    private func noteSealed(_ query: IndexQuery, beside shown: [FoundRecord]) throws -> Bool {
        guard var plan = SealedMark.query(beside: query) else { return false }
        plan.limit = AccessNote.recordsMax
        let found = try records.index.rows(plan, in: scope, isBrief: true)
        let subjects = Set(found.map(\.data.subject))
        guard subjects.count == 1, !subjects.isSubset(of: shown.map(\.data.subject)) else {
            return false
        }
        for one in found { _ = try note(.listing, one) }
        return true
    }
}

extension IndexClause {
    /// Whether it names records, or patients whom they are about.
    var isOfFew: Bool {
        switch self {
        case .fhirId, .record, .subject: true
        case .reference(_, let targets): targets.allSatisfy { ($0.type ?? "Patient") == "Patient" }
        case .token(let parameter, let codes, let negated):
            parameter == "identifier" && !negated
                && codes.allSatisfy { if case .system = $0 { false } else { true } }
        case .any(let clauses): clauses.allSatisfy(\.isOfFew)
        default: false
        }
    }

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
