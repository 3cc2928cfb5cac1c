import Contracts
import FHIR
import FHIRSearch
import Identity
import LedgerCore
import NodeSupport
import RecordStore
import SearchIndex

/// Resolves `_include` and `_revinclude`. Each step finds only resources that the caller may see,
/// and follows references only from those.
struct IncludeResolver {
    let reader: RecordReader
    private var records: Records { reader.records }

    /// References in one query of the index.
    private static let referencesMax = 1_000

    /// The resources included with a page's matches, without duplicates or matches. A reference to
    /// one version gives that version's row. The caller audits them.
    func resolve(
        _ includes: [SearchInclude], with matches: [FoundRecord]
    ) async throws -> [FoundRecord] {
        // To follow a reference is to read; to find what refers to something is to search.
        let scopes = (forward: reader.doing(.reading).scope, reverse: reader.doing(.search).scope)
        var known = Set(matches.map(\.row))
        var all = [FoundRecord]()
        var newest = matches
        var steps = includes
        for depth in 0... {
            guard !newest.isEmpty, !steps.isEmpty else { break }
            guard depth <= SearchInclude.depthMax else {
                throw Self.tooMuch("resources more than \(SearchInclude.depthMax) references away")
            }
            let links = Set(steps.filter { !$0.isReverse }.flatMap(\.links))
            let origins = try await origins(newest, of: links)
            newest = try await versions(namedBy: origins).filter { known.insert($0.row).inserted }
            let lookups =
                try targets(of: origins).map { ($0, scopes.forward) }
                + referrers(steps, to: origins).map { ($0, scopes.reverse) }
            for case (var query, let scope) in lookups {
                query.limit = SearchInclude.resourcesMax + matches.count + 1
                newest += try records.index.rows(query, in: scope).filter {
                    known.insert($0.row).inserted
                }
                if all.count + newest.count > SearchInclude.resourcesMax { break }
            }
            guard all.count + newest.count <= SearchInclude.resourcesMax else {
                throw Self.tooMuch("more than \(SearchInclude.resourcesMax) resources")
            }
            all += newest
            steps = steps.filter(\.isIterative)
        }
        guard try await records.fitting(all.map(\.row), reader.room) == all.count else {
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

    private func origins(
        _ found: [FoundRecord], of links: Set<SearchInclude.Link>
    ) async throws -> [Origin] {
        let index = records.index
        let isUpgrading = index.reindexing.state.upgrade != nil
        let bySource = Dictionary(grouping: links, by: \.source)
        var origins: [Origin] = []
        for row in found.map(\.row) {
            let links = bySource[row.type] ?? []
            var entries = try index.ask { try $0.entries(row.record) }
            // The index has the newest version's targets, but not which of their versions it means.
            if !links.isEmpty, row.type != "Binary",
                try isUpgrading || links.contains(where: { $0.namesVersions(in: entries) })
                    || index.current(record: row.record) != row
            {
                entries = try await records.open(
                    [row], for: .rule, isDecided: true, room: reader.room
                ).flatMap {
                    SearchIndexer.entries(of: try $0.parsed(), parameters: index.parameters)
                }
            }
            origins.append(Origin(row: row, entries: entries, links: links))
        }
        return origins
    }

    /// The readable targets of references to single versions.
    private func versions(namedBy origins: [Origin]) async throws -> [FoundRecord] {
        var named = Set<[String]>()
        for origin in origins {
            for link in origin.links {
                for case (let type?, let id, let version?) in link.references(in: origin.entries)
                where link.leads(to: type) { named.insert([type, id, version]) }
            }
        }
        guard named.count <= SearchInclude.resourcesMax else {
            throw Self.tooMuch("more than \(SearchInclude.resourcesMax) resources")
        }
        var found: [FoundRecord?] = []
        for name in named.sorted(by: { $0.lexicographicallyPrecedes($1) }) {
            found.append(try await reader.referenced(type: name[0], id: name[1], version: name[2]))
        }
        return found.compactMap(\.self)
    }

    private func targets(of origins: [Origin]) -> [IndexQuery] {
        var queries: [IndexQuery] = []
        var ids: [String: Set<String>] = [:]
        var urls: [String: Set<String>] = [:]
        for origin in origins {
            for link in origin.links {
                let targets = link.references(in: origin.entries)
                for case (let type?, let id, nil) in targets where link.leads(to: type) {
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
            where target.row.type == "Patient"
                && SearchPlan.personParameters.contains(link.entryName)
            {
                let ids = try reader.linked(id: target.row.fhirID)?.ids ?? []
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
    /// The forward includes that start at its type.
    let links: [SearchInclude.Link]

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
