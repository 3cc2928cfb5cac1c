import AccessPolicy
import FHIR
import FHIRAPI
import FeatureKit
import HTTPKit
import NodeSupport
import RecordStore

/// One call of a terminology operation, with the resources that its caller may read.
final class TerminologyRequest {
    let input: OperationInput
    let nowMs: Int64
    private let reader: RecordReader
    private let cache: CanonicalCache
    /// The id in the path, at instance level.
    private let id: String?
    private var catalogs: [String: [(canonical: Canonical, found: FoundRecord)]] = [:]
    private var codeSystems: [Canonical: CodeSystem?] = [:]

    init(_ handlers: Handlers, _ call: Call, _ input: OperationInput) throws {
        self.input = input
        nowMs = Int64(clamping: handlers.clock())
        reader = try handlers.reader(call)
        cache = handlers.node.access.services[CanonicalCache.self]
        id = call.arguments.isEmpty ? nil : try call.resourceID(0)
    }

    /// Checks the parameters. Every operation takes `tx-resource`: resources for this call alone.
    func allow(_ single: [String], repeated: [String] = []) throws {
        try input.allow(single, repeated: repeated + ["tx-resource"])
    }

    /// The resource that the operation is about: that of the path, the one in the parameter
    /// `inline`, or the one with a canonical; `nil` where none is named.
    func target(_ type: String, inline: String?, _ wanted: Canonical?) async throws -> JSONView? {
        var resource = try inline.flatMap { try input.structures($0).first }
        if let resource {
            guard id == nil, resource["resourceType"]?.string == type else {
                throw OperationInput.malformed(
                    inline ?? "", expected: "a \(type), and absent where the URL has an id")
            }
        } else if let id {
            resource = try Self.parse(try await reader.read(type: type, id: id))
        } else if let wanted {
            return try await require(type, wanted)
        }
        if let resource, let wanted, !Canonical(of: resource).satisfies(wanted) {
            throw NodeError(.badRequest, "this \(type) is not \(wanted)")
        }
        return resource
    }

    /// The canonical that two parameters name.
    func canonical(_ url: String, version: String) throws -> Canonical? {
        let version = try input.text(version)
        return try input.text(url).map { Canonical($0, version: version) }
    }

    func require(_ type: String, _ wanted: Canonical) async throws -> JSONView {
        guard let resource = try await find(type, wanted) else {
            throw NodeError(
                .notFound, "there is no \(type) \(wanted)", hint: "store it on this server first")
        }
        return resource
    }

    /// The resource with a canonical; of several the highest version, then the last updated.
    func find(_ type: String, _ wanted: Canonical) async throws -> JSONView? {
        if let given = try given(type).first(where: { Canonical(of: $0).satisfies(wanted) }) {
            return given
        }
        let best = try await catalog(type).filter { $0.canonical.satisfies(wanted) }
            .sorted { $0.found.row.lastUpdatedMs > $1.found.row.lastUpdatedMs }
            .max { $0.canonical.precedes($1.canonical) }
        var resource: JSONView?
        try await open(best.map { [$0.found] } ?? []) { resource = $0 }
        return resource
    }

    func codeSystem(_ wanted: Canonical) async throws -> CodeSystem? {
        if let known = codeSystems[wanted] { return known }
        let system = try await find("CodeSystem", wanted).map(CodeSystem.init)
        codeSystems[wanted] = .some(system)
        return system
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
        try input.structures("tx-resource").filter { $0["resourceType"]?.string == type }
    }

    private func catalog(
        _ type: String
    ) async throws -> [(canonical: Canonical, found: FoundRecord)] {
        if let known = catalogs[type] { return known }
        let listed = try reader.list(type)
        var canonicals: [VersionRow: Canonical] = [:]
        for found in listed { canonicals[found.row] = cache[found.row] }
        try await reader.scan(listed.filter { canonicals[$0.row] == nil }) { stored in
            let canonical = Canonical(of: try Self.parse(stored))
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
            try visit(try Self.parse(stored))
            return true
        }
    }

    private static func parse(_ stored: StoredVersion) throws -> JSONView {
        try JSONDocument(parsing: try stored.served()).root
    }
}

extension NodeError {
    /// The terminology resources do not allow an answer.
    static func terminology(_ code: Issue.Code, _ text: String) -> NodeError {
        NodeError(.unprocessable, text, issues: [Issue(code, text)])
    }

    static func missing(_ what: String) -> NodeError {
        NodeError(.badRequest, "the operation requires \(what)")
    }
}
