import CFHIRTables
import CairnKit
package import Terminology

/// The definitions that validation can use. Each is compiled at its first use.
package final class ProfileLibrary: Sendable {
    /// A canonical as a definition names it. Without a version, its own package's is preferred.
    struct Link: Hashable, Sendable {
        let canonical: String
        var origin: Int?
        /// For `#id`, the profile that contains it.
        var container: String?

        var url: String { Canonical(canonical).url }
    }

    struct Entry: Sendable {
        let resource: JSONView
        let canonical: Canonical
        /// Its place among the packages; `nil` for a stored resource.
        let origin: Int?
    }

    static let corePrefix = "http://hl7.org/fhir/StructureDefinition/"
    private static let core = Result {
        let table = cairn_fhir_core_profiles()
        let lines = Array(UnsafeBufferPointer(start: table.bytes, count: table.count))
        return FHIRPackage(
            id: "hl7.fhir.r4.core#\(FHIRDefinitions.fhirVersion)",
            resources: try FHIRPackage.resources(inLines: lines))
    }

    let packages: [FHIRPackage]
    private let entries: [String: [Entry]]
    let terms: TermStore?
    /// By resource type, the profiles that the packages' ImplementationGuides apply to all.
    let globals: [String: [Link]]
    private let codeSystems = Mutex<[Canonical: KnownCodes]>([:])
    private let profiles = Mutex<[Link: Profile]>([:])
    private let valueSets = Mutex<[Link: CodeMembership]>([:])

    /// The packages, and R4's own extensions and profiles.
    package convenience init(_ packages: [FHIRPackage], terms: TermStore? = nil) throws {
        try self.init(packages, stored: [], terms: terms)
    }

    /// - Parameter stored: newest first. They never take the place of a package's definition.
    init(_ packages: [FHIRPackage], stored: [JSONView], terms: TermStore?) throws {
        self.packages = packages + [try Self.core.get()]
        self.terms = terms
        let all = self.packages.enumerated().flatMap { origin, package in
            package.resources.map { Entry(resource: $0, canonical: .init(of: $0), origin: origin) }
        }
        entries = Dictionary(
            grouping: all
                + stored.map { Entry(resource: $0, canonical: .init(of: $0), origin: nil) },
            by: \.canonical.url)
        globals = all.reduce(into: [:]) { globals, entry in
            for global in entry.resource.items("global") {
                globals[global["type"]?.string ?? "", default: []] +=
                    global.strings("profile").map { Link(canonical: $0, origin: entry.origin) }
            }
        }
    }

    func find(_ type: String, _ link: Link) -> Entry? {
        let wanted = Canonical(link.canonical)
        func rank(_ entry: Entry) -> Int {
            guard let origin = entry.origin else { return 0 }
            guard let asking = link.origin else { return 1 }
            if origin == asking { return 3 }
            return packages[asking].dependencies.contains(packages[origin].id) ? 2 : 1
        }
        return entries[wanted.url]?.filter { entry in
            // 6.1 stands for 6.1.0 too.
            entry.resource.resourceType == type
                && wanted.version.map { "\(entry.canonical.version ?? "").".hasPrefix($0 + ".") }
                    != false
        }.max { rank($0) == rank($1) ? $0.canonical.precedes($1.canonical) : rank($0) < rank($1) }
    }

    /// - Parameter path: the profiles that are being compiled and need this one.
    func profile(_ link: Link, path: [String] = []) -> Profile? {
        if let known = profiles.withLock({ $0[link] }) { return known }
        let wanted = Canonical(link.canonical)
        let type = String(wanted.url.dropFirst(Self.corePrefix.count))
        let profile: Profile
        if wanted.url.hasPrefix(Self.corePrefix), FHIRPathNode.isType(type),
            entries[wanted.url]?.first?.resource["type"]?.string ?? type == type,
            [nil, "4.0", "4.0.0", FHIRDefinitions.fhirVersion].contains(wanted.version)
        {
            profile = Profile(base: type)
        } else {
            guard let entry = find("StructureDefinition", link), !path.contains(link.canonical),
                path.count < ValidationLimits.derivationsMax
            else { return nil }
            let exact = Link(canonical: "\(entry.canonical)", origin: entry.origin)
            profile =
                profiles.withLock { $0[exact] }
                ?? Profile(entry) { self.profile($0, path: path + [link.canonical]) }
            profiles.withLock { $0[exact] = profile }
        }
        profiles.withLock { $0[link] = profile }
        return profile
    }

    func valueSet(_ link: Link) -> CodeMembership {
        if let known = valueSets.withLock({ $0[link] }) { return known }
        let container = link.container.flatMap {
            find("StructureDefinition", Link(canonical: $0, origin: link.origin))?.resource
        }
        let compiled = CodeMembership.of(link.canonical, in: container, terms: terms) {
            self.find($0, Link(canonical: "\($1)", origin: link.origin))?.resource
        }
        valueSets.withLock { $0[link] = compiled }
        return compiled
    }

    func codeSystem(_ wanted: Canonical) -> KnownCodes {
        if let known = codeSystems.withLock({ $0[wanted] }) { return known }
        let resource = find("CodeSystem", Link(canonical: "\(wanted)"))?.resource
        let compiled = KnownCodes(wanted, resource: resource, terms: terms)
        if resource != nil { codeSystems.withLock { $0[wanted] = compiled } }
        return compiled
    }

    /// The profiles of resources, by URL and version.
    var resourceProfiles: [Entry] {
        entries.values.joined().filter {
            $0.resource.resourceType == "StructureDefinition"
                && FHIRDefinitions.shared.isResourceType($0.resource["type"]?.string ?? "")
        }.sorted { "\($0.canonical)" < "\($1.canonical)" }
    }

    /// The profile that a person names: by its canonical, or by the last part if that is unique.
    func profile(named name: String) throws -> Profile {
        if let found = profile(Link(canonical: name)) { return found }
        let wanted = Canonical(name)
        let all = resourceProfiles.map(\.canonical)
        let urls = Set(all.map(\.url).filter { $0.hasSuffix("/" + wanted.url) })
        if urls.count == 1, let url = urls.first,
            let found = profile(Link(canonical: "\(Canonical(url, version: wanted.version))"))
        {
            return found
        }
        let typed = Profile.name(of: wanted.url).prefix(100).lowercased()
        let similar = all.filter {
            Profile.name(of: $0.url).lowercased().difference(from: typed).count <= 2
        }
        let hint =
            similar.isEmpty
            ? "it needs the package or StructureDefinition that defines it"
            : "did you mean \(similar.prefix(3).map(\.description).joined(separator: " or "))?"
        let text = "unknown profile \(name.prefix(200))"
        throw NodeError(
            .badRequest, text, hint: hint, issues: [Issue(.notSupported, "\(text): \(hint)")])
    }
}
