import FHIR
import FHIRSearch
import Identity
import LedgerCore
import NodeSupport
import RecordStore
import SearchIndex

/// `_include` and `_revinclude`. Each step finds only what the caller may see, and goes on from
/// nothing else.
extension RecordReader {
    /// References in one query of the index.
    private static let referencesMax = 1_000

    /// The resources included with a page's matches, without duplicates or matches. Not audited.
    func included(
        _ includes: [SearchInclude], with matches: [FoundRecord]
    ) async throws -> [FoundRecord] {
        guard !includes.isEmpty else { return [] }
        // To follow a reference is to read; to find what refers to something is to search.
        let scopes = (forward: doing(.reading).scope, reverse: doing(.search).scope)
        var known = Set(matches.map(\.row.record))
        var (all, newest, steps) = ([FoundRecord](), matches, includes)
        for depth in 0... {
            guard !newest.isEmpty, !steps.isEmpty else { break }
            guard depth <= SearchInclude.depthMax else {
                throw Self.tooMuch("resources more than \(SearchInclude.depthMax) references away")
            }
            let origins = try newest.map { found in
                Origin(
                    row: found.row,
                    entries: try records.index.ask { try $0.entries(found.row.record) })
            }
            newest = []
            let lookups =
                try targets(steps, of: origins).map { ($0, scopes.forward) }
                + referrers(steps, to: origins).map { ($0, scopes.reverse) }
            for case (var query, let scope) in lookups {
                query.limit = SearchInclude.resourcesMax + matches.count + 1
                newest += try records.index.rows(query, in: scope).filter {
                    known.insert($0.row.record).inserted
                }
                guard all.count + newest.count <= SearchInclude.resourcesMax else {
                    throw Self.tooMuch("more than \(SearchInclude.resourcesMax) resources")
                }
            }
            all += newest
            steps = steps.filter(\.isIterative)
        }
        guard try await records.fitting(all.map(\.row), room) == all.count else {
            throw Self.tooMuch("more than \(ResponseMemoryBudget.bytesMax >> 20) MiB")
        }
        return all
    }

    private static func tooMuch(_ amount: String) -> NodeError {
        let message = "the page would include \(amount)"
        return NodeError(
            .badRequest, message, hint: "lower _count, or search for the included type itself",
            issues: [Issue(.tooCostly, message)])
    }

    private func targets(_ includes: [SearchInclude], of origins: [Origin]) -> [IndexQuery] {
        let byType = Dictionary(grouping: origins, by: \.row.type)
        var queries: [IndexQuery] = []
        var ids: [String: Set<String>] = [:]
        var urls: [String: Set<String>] = [:]
        for link in Set(includes.filter { !$0.isReverse }.flatMap(\.links)) {
            for origin in byType[link.source] ?? [] {
                let targets = origin.targets(of: link.entryName)
                for case (let type?, let id) in targets where link.leads(to: type) {
                    ids[type, default: []].insert(id)
                }
                guard link.hasCanonicals else { continue }
                let meant = targets.filter { $0.type == nil }.map(\.id)
                for type in Self.canonicalTypes where link.leads(to: type) && !meant.isEmpty {
                    urls[type, default: []].formUnion(meant)
                }
            }
        }
        for (type, ids) in ids.sorted(by: { $0.key < $1.key }) {
            queries += Self.queries(type, ids.sorted()) { .fhirId(anyOf: $0) }
        }
        for (type, urls) in urls.sorted(by: { $0.key < $1.key }) {
            queries += Self.queries(type, urls.sorted()) { urls in
                .token(parameter: IndexLink.urlParameter, anyOf: urls.map { .noSystem(code: $0) })
            }
        }
        return queries
    }

    private func referrers(_ includes: [SearchInclude], to origins: [Origin]) throws -> [IndexQuery]
    {
        let byType = Dictionary(grouping: origins, by: \.row.type)
        var queries: [IndexQuery] = []
        var known = Set<SearchInclude.Link>()
        for link in includes.filter(\.isReverse).flatMap(\.links) where known.insert(link).inserted
        {
            let targets = byType.filter { link.leads(to: $0.key) }.flatMap(\.value)
            var names = targets.flatMap { $0.names(withCanonical: link.hasCanonicals) }
            // A search returns one Patient per person, so follow its linked Patients too.
            for target in targets
            where target.row.type == "Patient" && Self.personParameters.contains(link.entryName) {
                let ids = try linked(id: target.row.fhirID)?.ids ?? []
                names += ids.map { ReferenceMatch(type: "Patient", id: $0) }
            }
            queries += Self.queries(link.source, names) {
                .reference(parameter: link.entryName, anyOf: $0)
            }
        }
        return queries
    }

    private static func queries<Value>(
        _ type: String, _ values: [Value], _ clause: ([Value]) -> IndexClause
    ) -> [IndexQuery] {
        stride(from: 0, to: values.count, by: referencesMax).map { start in
            IndexQuery(type: type, clauses: [clause(Array(values[start...].prefix(referencesMax)))])
        }
    }

    private static let canonicalTypes = FHIRDefinitions.shared.resourceTypes.filter {
        SearchTables.shared.parameter(IndexLink.urlParameter, of: $0) != nil
    }
}

/// A resource from which references are followed.
private struct Origin {
    let row: VersionRow
    let entries: [SearchEntry]

    func targets(of parameter: String) -> [(type: String?, id: String)] {
        entries.compactMap { entry in
            guard entry.parameter == parameter, case .reference(let type, let id) = entry.value
            else {
                return nil
            }
            return (type, id)
        }
    }

    /// The references by which other resources may name it.
    func names(withCanonical: Bool) -> [ReferenceMatch] {
        var names = [ReferenceMatch(type: row.type, id: row.fhirID)]
        for entry in entries where withCanonical && entry.parameter == IndexLink.urlParameter {
            if case .token(_, let url) = entry.value {
                names.append(ReferenceMatch(type: nil, id: url))
            }
        }
        return names
    }
}
