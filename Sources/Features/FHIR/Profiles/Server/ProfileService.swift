import CairnKit
import Terminology

/// Keeps the installed packages, and the library of those and of stored definitions.
final class ProfileService: CanonicalSource, ProfileSource {
    static let settingsStore = StoreDeclaration("profiles")
    static let packageStore = StoreDeclaration("packages")
    /// Well below the limit of a store's value.
    private static let partBytes = 1 << 20

    private struct Loaded {
        var installed: [ProfileSettings.Package] = []
        var packages: [FHIRPackage] = []
        var stored: [VersionRow: JSONView] = [:]
        var library: ProfileLibrary?
    }

    let records: Records
    /// The name of the settings in their store.
    private let member: Identifier
    private let terms: TermStore
    private let store: FeatureStore<ProfileSettings>
    private let parts: FeatureStore<[UInt8]>
    private let cachedSettings = Mutex<(revision: UInt64, value: ProfileSettings)?>(nil)
    private let loaded = Mutex(Loaded())
    let turns = KeyedMutex()

    init(_ context: NodeContext) throws {
        records = context.records
        terms = context.services[TermStore.self]
        member = context.identity.member
        store = try FeatureStore(Self.settingsStore, context)
        parts = try FeatureStore(bytes: Self.packageStore, context)
    }

    func settings() throws -> ProfileSettings {
        let revision = store.revision
        if let known = cachedSettings.withLock({ $0 }), known.revision == revision {
            return known.value
        }
        let value = try store.read(member) ?? ProfileSettings()
        cachedSettings.withLock { $0 = (revision, value) }
        return value
    }

    // MARK: Reading

    /// The definitions as they are now.
    func library() async throws -> ProfileLibrary {
        let rows = try storedRows()
        let known = loaded.withLock { $0 }
        if let library = known.library, try known.installed == settings().packages,
            Set(known.stored.keys) == Set(rows)
        {
            return library
        }
        let turn = await turns.take(["library"])
        defer { turn.end() }
        let next = try await load(try settings().packages)
        loaded.withLock { $0 = next.state }
        return next.library
    }

    func resource(_ type: String, _ wanted: Canonical) async throws -> JSONView? {
        guard try !settings().packages.isEmpty else { return nil }
        let entry = try await library().find(type, Profile.Link(canonical: "\(wanted)"))
        return entry?.origin == nil ? nil : entry?.resource
    }

    /// Those of installed packages. Anyone may ask, so stored definitions stay out.
    func supportedProfiles() async throws -> [String: [String]] {
        let installed = try settings().packages.indices
        guard !installed.isEmpty else { return [:] }
        let profiles = try await library().resourceProfiles.filter {
            $0.origin.map(installed.contains) == true && $0.resource["abstract"]?.bool != true
                && $0.resource["derivation"]?.string != "specialization"
        }
        return Dictionary(grouping: profiles) { $0.resource["type"]?.string ?? "" }
            .mapValues { Set($0.map(\.canonical.url)).sorted() }
    }

    /// What the installed packages require of a server.
    func instantiatedStatements() async throws -> [String] {
        let statements = try await installed("CapabilityStatement").filter {
            $0["kind"]?.string == "requirements"
                && $0.items("rest").contains { $0["mode"]?.string == "server" }
        }
        return Set(statements.flatMap { $0.strings("url") }).sorted()
    }

    /// The packages' resources of a type, without R4's own examples of it.
    func installed(_ type: String) async throws -> [JSONView] {
        guard try !settings().packages.isEmpty else { return [] }
        return try await library().packages.filter { !$0.id.hasPrefix("hl7.fhir.r4.") }
            .flatMap(\.resources).filter {
                $0.resourceType == type && $0["status"]?.string != "retired"
            }
    }

    /// This member's own definitions. Findings quote them to any caller, so those with sensitivity
    /// labels are left out.
    func storedRows(_ types: [String] = FHIRPackage.types) throws -> [VersionRow] {
        try types.flatMap { type in
            var query = IndexQuery(type: type, clauses: [], limit: IndexLimits.pageRowsMax)
            var rows: [VersionRow] = []
            repeat {
                let page = try records.index.page([query], in: .whole)
                rows += page.found.filter {
                    $0.data.share == nil && $0.data.subject == nil && $0.data.sensitivity.bits == 0
                }.map(\.row)
                query.cursor = page.nextCursor
            } while query.cursor != nil
            return rows
        }
    }

    private func load(_ installed: [ProfileSettings.Package]) async throws
        -> (state: Loaded, library: ProfileLibrary)
    {
        let known = loaded.withLock { $0 }
        var next = Loaded(installed: installed)
        next.packages = try await BlockingPool.run {
            try installed.map { package in
                try known.installed.firstIndex(of: package).map { known.packages[$0] }
                    ?? self.read(package)
            }
        }
        let rows = try storedRows().sorted { $0.lastUpdatedMs > $1.lastUpdatedMs }
        for row in rows { next.stored[row] = known.stored[row] }
        for version in try await records.open(
            rows.filter { next.stored[$0] == nil }, for: .bookkeeping)
        {
            next.stored[version.row] = try version.parsed()
        }
        let library = try ProfileLibrary(
            next.packages, stored: rows.compactMap { next.stored[$0] }, terms: terms)
        next.library = library
        return (next, library)
    }

    private func read(_ package: ProfileSettings.Package) throws -> FHIRPackage {
        let bytes = try package.partNames.flatMap { name in
            guard let part = try parts.read(name) else {
                throw NodeError(
                    .damaged, "the package \(package.id) is incomplete at this node",
                    hint: "install it again with `cairn load`")
            }
            return part
        }
        let lines = try Gzip.decompress(bytes, limitBytes: FHIRPackage.unpackedBytesMax)
        return FHIRPackage(
            id: package.id, dependencies: package.dependencies,
            resources: try FHIRPackage.resources(inLines: lines))
    }

    // MARK: Changing

    /// Changes the settings in one write, unless a required profile would be lost by it.
    @discardableResult
    func change(_ edit: (inout ProfileSettings) async throws -> Void) async throws
        -> ProfileSettings
    {
        let turn = await turns.take(["library"])
        defer { turn.end() }
        let before = try settings()
        var settings = before
        try await edit(&settings)
        if !settings.required.isEmpty, !before.packages.allSatisfy(settings.packages.contains) {
            let library = try await load(settings.packages).library
            for url in settings.required.map(\.profile)
            where library.profile(Profile.Link(canonical: url)) == nil {
                throw NodeError(
                    .conflict, "the required profile \(url) would no longer be available",
                    hint: "first run `cairn profile unrequire`")
            }
        }
        try await BlockingPool.run { [settings, store, parts, member] in
            try store.write(settings, as: member)
            let used = Set(settings.packages.flatMap(\.partNames))
            for name in try parts.names() where !used.contains(name) { try parts.remove(name) }
        }
        return settings
    }

    /// Installs a package beside its other versions. Installing it again repairs its files.
    func install(archive: [UInt8]) async throws -> PackageInstallation {
        var result = PackageInstallation()
        try await change { settings in
            let package = try await BlockingPool.run {
                try self.write(FHIRPackage(archive: archive))
            }
            if let place = settings.packages.firstIndex(where: { $0.id == package.id }) {
                result.status = settings.packages[place] == package ? .unchanged : .replaced
                settings.packages[place] = package
            } else {
                settings.packages.append(package)
            }
            result.package = package
            result.missing = settings.missing(for: package)
        }
        return result
    }

    private func write(_ package: FHIRPackage) throws -> ProfileSettings.Package {
        let lines = package.lines
        let bytes = try Gzip.compress(lines)
        let counts = FHIRPackage.types.map { type in
            package.resources.count { $0.resourceType == type }
        }
        let entry = ProfileSettings.Package(
            id: package.id, dependencies: package.dependencies, structureDefinitions: counts[0],
            valueSets: counts[1], codeSystems: counts[2], digest: "\(Digest.sha256(bytes))",
            parts: (bytes.count + Self.partBytes - 1) / Self.partBytes)
        for (place, name) in entry.partNames.enumerated() {
            let part = bytes.dropFirst(place * Self.partBytes).prefix(Self.partBytes)
            try parts.write(Array(part), as: name)
        }
        return entry
    }
}
