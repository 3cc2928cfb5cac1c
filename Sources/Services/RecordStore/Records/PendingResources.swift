import CivilTime
import FHIR
import FHIRSearch
import SearchIndex

/// What a transaction writes and deletes, searchable before the index has it.
final class PendingResources {
    /// Gives an entry's resource with its references to other entries resolved.
    typealias Resolve = (BundleEntry, JSONView) throws -> JSONView

    /// A resource as the transaction leaves it.
    struct Change {
        let target: Planner.Target
        /// Its search entries; `nil` if it is deleted.
        let entries: [SearchEntry]?
        /// Whether it is a Patient replaced by another.
        let isReplaced: Bool
        /// Whether its entry is a POST.
        let isCreate: Bool
    }

    /// The changes to resources of one type.
    private struct Changes {
        var all: [Change] = []
        /// Indices into `all`, since there may be thousands of lookups.
        var byID: [String: Int] = [:]
        var byKey: [CandidateKey: [Int]] = [:]

        mutating func add(_ change: Change) {
            byID[change.target.fhirID] = all.count
            for key in (change.entries ?? []).compactMap(CandidateKey.init) {
                byKey[key, default: []].append(all.count)
            }
            all.append(change)
        }

        /// The changes that the search's most selective criterion may match.
        func candidates(_ search: SearchQuery) -> [Change] {
            let lists = search.criteria.compactMap { criterion in
                let keys =
                    criterion.codes?.map(CandidateKey.code)
                    ?? CandidateKey.all(of: criterion.clause)
                return keys?.flatMap { byKey[$0] ?? [] }
            }
            guard let fewest = lists.min(by: { $0.count < $1.count }) else { return all }
            return Set(fewest).sorted().map { all[$0] }
        }
    }

    /// A chain with fewer stored matches is looked up once, instead of once for each target.
    private static let fewTargets = 16

    private let index: RecordIndex
    private let reader: (any WriteAuthorizer)?
    private var written: [String: [(entry: BundleEntry, target: Planner.Target)]] = [:]
    /// `written`, as far as a search has needed it.
    private var changed: [String: Changes] = [:]
    private var stored: [IndexQuery: [VersionRow]] = [:]

    init(_ index: RecordIndex, _ request: WriteRequest) {
        self.index = index
        reader = request.reader
    }

    func add(_ entry: BundleEntry, _ target: Planner.Target) {
        written[target.type, default: []].append((entry, target))
    }

    func has(_ type: String) -> Bool { written[type] != nil }

    /// Has the resources read again, because more of their references can be resolved now.
    func refresh() { changed = [:] }

    /// The positions of a type's changes by their ids.
    func ids(of type: String, _ resolve: Resolve) throws -> [String: Int] {
        try changes(of: type, resolve).byID
    }

    func found(by search: SearchQuery, _ resolve: Resolve) throws -> [Change] {
        let clause = IndexClause.all(search.criteria.map(\.clause))
        return try changes(of: search.type, resolve).candidates(search).filter {
            try holds(clause, $0.entries, resolve)
        }
    }

    /// Whether a resource outside the transaction would match once it is stored.
    func matches(_ resource: JSONView, as target: Planner.Target, _ search: SearchQuery) throws
        -> Bool
    {
        try holds(.all(search.criteria.map(\.clause)), entries(of: resource, target)) { $1 }
    }

    private func holds(_ clause: IndexClause, _ entries: [SearchEntry]?, _ resolve: Resolve) throws
        -> Bool
    {
        guard let entries else { return false }
        var failure: (any Error)?
        let holds = clause.holds(for: entries) { step in
            guard case .chain(let link, let inner) = step else { return false }
            do {
                return try entries.contains { entry in
                    guard entry.parameter == link.parameter,
                        case .reference(link.type, let id) = entry.value
                    else { return false }
                    return try self.holds(inner, type: link.type, id: id, resolve)
                }
            } catch {
                failure = error
                return false
            }
        }
        if let failure { throw failure }
        return holds
    }

    /// Whether the target of a chain matches: as the transaction leaves it, or else as stored.
    private func holds(_ clause: IndexClause, type: String, id: String, _ resolve: Resolve) throws
        -> Bool
    {
        let changes = try changes(of: type, resolve)
        if let place = changes.byID[id] {
            return try holds(clause, changes.all[place].entries, resolve)
        }
        var rows = try rows(type, [clause])
        if rows.count == Self.fewTargets {
            rows = try self.rows(type, [.fhirId(anyOf: [id]), clause])
        }
        guard let row = rows.first(where: { $0.fhirID == id }) else { return false }
        try reader?.noteNamed([row])
        return true
    }

    private func rows(_ type: String, _ clauses: [IndexClause]) throws -> [VersionRow] {
        let query = IndexQuery(type: type, clauses: clauses, limit: Self.fewTargets)
        let rows = try stored[query] ?? index.rows(query, in: reader?.scope ?? .whole).map(\.row)
        stored[query] = rows
        return rows
    }

    private func changes(of type: String, _ resolve: Resolve) throws -> Changes {
        for (entry, target) in (written[type] ?? []).dropFirst(changed[type]?.all.count ?? 0) {
            let sent = entry.request?.method == .delete ? nil : entry.resource
            let resource = try sent.map { try resolve(entry, $0) }
            let change = Change(
                target: target, entries: resource.map { entries(of: $0, target) },
                isReplaced: resource.map { !ReplacedMark.entries(of: $0).isEmpty } ?? false,
                isCreate: entry.request?.method == .post)
            changed[type, default: Changes()].add(change)
        }
        return changed[type] ?? Changes()
    }

    private func entries(of resource: JSONView, _ target: Planner.Target) -> [SearchEntry] {
        SearchIndexer.entries(
            of: resource, id: target.fhirID, timeMs: target.lastUpdatedMs,
            parameters: index.parameters)
    }
}

/// A coarse form of a value, so that a transaction's conditions are not each tested on every entry.
private enum CandidateKey: Hashable {
    case code(String)
    /// The folded start of a text.
    case text([UInt8])
    /// The hour since 1970 in which a date begins.
    case hour(Int64)

    private static let textBytes = 3
    private static let hourMs = Duration.hours(1).signedMs

    init?(_ entry: SearchEntry) {
        switch entry.value {
        case .token(_, let code), .reference(_, let code): self = .code(code)
        case .string(let text): self.init(text: text)
        case .date(let lowMs, _, _): self = .hour(lowMs / Self.hourMs)
        case .text, .group: return nil
        }
    }

    private init?(text: String) {
        let start = Array(IndexText.fold(text).utf8.prefix(Self.textBytes))
        guard start.count == Self.textBytes else { return nil }
        self = .text(start)
    }

    /// Each match of the clause has one of these; `nil` if that cannot be said.
    static func all(of clause: IndexClause) -> [CandidateKey]? {
        func union(_ lists: [[CandidateKey]?]) -> [CandidateKey]? {
            lists.contains(nil) ? nil : lists.flatMap { $0 ?? [] }
        }
        return switch clause {
        case .reference(_, let targets): union(targets.map { $0.isPrefix ? nil : [.code($0.id)] })
        case .string(_, let texts): union(texts.map(keys))
        case .date(_, let dates): union(dates.map(keys))
        case .any(let clauses): union(clauses.map(all))
        default: nil
        }
    }

    private static func keys(_ match: StringMatch) -> [CandidateKey]? {
        switch match {
        case .prefix(let text), .exact(let text): CandidateKey(text: text).map { [$0] }
        default: nil
        }
    }

    private static func keys(_ date: DateMatch) -> [CandidateKey]? {
        let first = date.lowMs / hourMs
        let last = date.highMs / hourMs
        guard date.comparison == .equal, (0...24).contains(last - first) else { return nil }
        let zoneHours: Int64 = date.isWallClock ? 15 : 0
        return (first - zoneHours...last + zoneHours).map { .hour($0) }
    }
}
