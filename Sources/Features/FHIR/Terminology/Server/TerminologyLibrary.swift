import CairnKit

/// The terminology resources that one request may read, by their canonicals.
final class TerminologyLibrary {
    private let reader: RecordReader
    private let cache: CanonicalCache
    private let supplied: () throws -> [JSONView]
    private var catalogs: [String: [(canonical: Canonical, found: FoundRecord)]] = [:]
    private var codeSystems: [Canonical: CodeSystem?] = [:]

    /// - Parameter supplied: resources that came with the request; they win over stored ones.
    init(_ reader: RecordReader, supplied: @escaping () throws -> [JSONView] = { [] }) {
        self.reader = reader
        self.supplied = supplied
        cache = reader.access.services[CanonicalCache.self]
    }

    /// The resource with a canonical; of several the highest version, then the last updated.
    func find(_ type: String, _ wanted: Canonical) async throws -> JSONView? {
        if let given = try given(type).first(where: { Canonical(of: $0).satisfies(wanted) }) {
            return given
        }
        let best = try await catalog(type).filter { $0.canonical.satisfies(wanted) }
            .sorted { $0.found.row.lastUpdatedMs > $1.found.row.lastUpdatedMs }
            .max { $0.canonical.precedes($1.canonical) }
        if let stored = try await open(best?.found) { return stored }
        for source in reader.access.services.all((any CanonicalSource).self) {
            if let found = try await source.resource(type, wanted) { return found }
        }
        if let core = try CoreTerminology.resource(type, wanted) { return core }
        guard type == "ValueSet" else { return nil }
        return try wanted.implicitValueSet(reader.access.services[TermStore.self])
    }

    /// The resource with an id; `nil` alike where it is unknown, deleted or hidden.
    func find(_ type: String, id: String) async throws -> JSONView? {
        try await open(try reader.referenced(type: type, id: id))
    }

    func codeSystem(_ wanted: Canonical) async throws -> CodeSystem? {
        if let known = codeSystems[wanted] { return known }
        let system = try await find("CodeSystem", wanted).map(CodeSystem.init)
        codeSystems[wanted] = .some(system)
        return system
    }

    /// An excerpt of an imported terminology, unless a complete resource takes its place.
    func imported(_ wanted: Canonical?, around codes: [String] = [], below roots: [String] = [])
        async throws -> CodeSystem?
    {
        guard let wanted, let system = TermSystem(rawValue: wanted.url),
            let index = reader.access.services[TermStore.self].index(system),
            try index.isVersion(wanted.version),
            try codes.isEmpty || !codes.allSatisfy(index.lacksTable),
            try await codeSystem(wanted)?.isComplete != true
        else { return nil }
        return try index.excerpt(around: codes, below: roots, version: wanted.version)
    }

    /// Visits the resources of a type; of each canonical URL only the highest version.
    func forEach(_ type: String, _ visit: (JSONView) throws -> Void) async throws {
        try given(type).forEach(visit)
        let all = try await catalog(type)
        let byURL = Dictionary(grouping: all.map(\.canonical), by: \.url)
        let current = all.filter { canonical, _ in
            canonical.url.isEmpty
                || !byURL[canonical.url, default: []].contains(where: canonical.precedes)
        }
        try await open(current.map(\.found), visit)
    }

    private func given(_ type: String) throws -> [JSONView] {
        try supplied().filter { $0["resourceType"]?.string == type }
    }

    private func catalog(
        _ type: String
    ) async throws -> [(canonical: Canonical, found: FoundRecord)] {
        if let known = catalogs[type] { return known }
        let listed = try reader.list(type)
        var canonicals: [VersionRow: Canonical] = [:]
        for found in listed { canonicals[found.row] = cache[found.row] }
        try await reader.scan(listed.filter { canonicals[$0.row] == nil }) { stored in
            let canonical = Canonical(of: try stored.parsed())
            canonicals[stored.row] = canonical
            cache.keep(canonical, of: stored.row)
            return true
        }
        let catalog = listed.compactMap { found in
            canonicals[found.row].map { (canonical: $0, found: found) }
        }
        catalogs[type] = catalog
        return catalog
    }

    private func open(_ found: [FoundRecord], _ visit: (JSONView) throws -> Void) async throws {
        try await reader.scan(found) { stored in
            try visit(try stored.parsed())
            return true
        }
    }

    private func open(_ found: FoundRecord?) async throws -> JSONView? {
        var resource: JSONView?
        try await open(found.map { [$0] } ?? []) { resource = $0 }
        return resource
    }
}
