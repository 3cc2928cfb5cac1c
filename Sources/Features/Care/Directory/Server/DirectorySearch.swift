import CairnKit

/// Evaluates clauses and includes on the directory's entries, which are in memory.
struct DirectorySearch {
    typealias Indexed = CareDirectory.Indexed

    /// The types that references are followed to. Entries of others count as absent.
    let readable: [String]
    let load: (_ type: String) async throws -> [Indexed]
    /// Each type is loaded once, however many clauses look at it.
    var loaded: [String: [Indexed]]

    private mutating func entries(_ type: String) async throws -> [Indexed] {
        if loaded[type] == nil, readable.contains(type) { loaded[type] = try await load(type) }
        return loaded[type] ?? []
    }

    /// The entries of a type that satisfy a clause. Each step of a chain is evaluated once, from
    /// its far end.
    mutating func matches(_ type: String, _ clause: IndexClause) async throws -> [Indexed] {
        let candidates = try await entries(type)
        guard !candidates.isEmpty else { return [] }
        var reached: [IndexClause: Set<String>] = [:]
        for step in clause.steps where reached[step] == nil {
            switch step {
            case .chain(let link, let inner):
                reached[step] = Set(try await matches(link.type, inner).map(\.entry.reference))
            case .reverseChain(let link, let inner):
                let sources = try await matches(link.type, inner)
                reached[step] = Set(sources.flatMap { $0.references(link.parameter) })
            default: break
            }
        }
        return candidates.filter { candidate in
            clause.holds(for: candidate.values) { step in
                let reached = reached[step] ?? []
                guard case .chain(let link, _) = step else {
                    return reached.contains(candidate.entry.reference)
                }
                return candidate.references(link.parameter).contains(where: reached.contains)
            }
        }
    }

    /// The entries included with a page's matches. Each appears once, and none is itself a match.
    mutating func included(
        _ includes: [SearchInclude], with matches: [Indexed]
    ) async throws -> [Indexed] {
        var known = Set(matches.map(\.entry.reference))
        var all = [Indexed]()
        var newest = matches
        var steps = includes
        while !newest.isEmpty, !steps.isEmpty {
            var next: [Indexed] = []
            for step in steps {
                for link in step.links where readable.contains(link.source) {
                    let found =
                        step.isReverse
                        ? try await sources(of: newest, link) : try await targets(of: newest, link)
                    next += found.filter { known.insert($0.entry.reference).inserted }
                }
            }
            all += next
            guard all.count <= SearchInclude.resourcesMax else {
                let message =
                    "the page would include more than \(SearchInclude.resourcesMax) resources"
                throw NodeError(
                    .badRequest, message, hint: "search for the included type itself",
                    issues: [Issue(.tooCostly, message)])
            }
            newest = next
            steps = steps.filter(\.isIterative)
        }
        return all
    }

    private mutating func targets(
        of origins: [Indexed], _ link: SearchInclude.Link
    ) async throws -> [Indexed] {
        let named = Set(
            origins.filter { $0.entry.type == link.source }
                .flatMap { $0.references(link.entryName) })
        var found: [Indexed] = []
        for type in readable where link.leads(to: type) && !named.isEmpty {
            found += try await entries(type).filter { named.contains($0.entry.reference) }
        }
        return found
    }

    private mutating func sources(
        of origins: [Indexed], _ link: SearchInclude.Link
    ) async throws -> [Indexed] {
        let names = Set(origins.filter { link.leads(to: $0.entry.type) }.map(\.entry.reference))
        guard !names.isEmpty else { return [] }
        return try await entries(link.source).filter {
            $0.references(link.entryName).contains(where: names.contains)
        }
    }
}

extension IndexClause {
    /// Its chains and reverse chains, without those inside them.
    fileprivate var steps: [IndexClause] {
        switch self {
        case .chain, .reverseChain: [self]
        case .not(let inner): inner.steps
        case .any(let clauses), .all(let clauses): clauses.flatMap(\.steps)
        default: []
        }
    }
}
