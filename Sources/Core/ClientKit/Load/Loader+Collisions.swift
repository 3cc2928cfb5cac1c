import FHIR

/// Resources keep their ids, and two servers give the same ids to different things. A load with
/// such an id stores nothing: if only that resource were refused, references to it would name the
/// other one.
extension Loader {
    /// The failure of a load in which an id stands for two servers' resources; `nil` if none does.
    ///
    /// - Throws: `CancellationError` alone.
    func collision(in plan: LoadPlan) async throws -> LoadResult? {
        var result = LoadResult()
        let files = LoadPlan.Phase.allCases.flatMap { plan.phases[$0] ?? [] }
        do {
            var found = try await firstCollision(in: files)
            if found == nil { found = try await firstReplacedPerson(in: files) }
            guard let (place, reason) = found else { return nil }
            result.fail(
                place, code: "conflict",
                "conflict: \(reason), so nothing was loaded; give this server's resources "
                    + "other ids, or load them into another node")
        } catch let error as ClientError {
            result.fail(
                LoadPlace(files.first?.path ?? ""), error,
                note: "; nothing was loaded, since the ids could not be checked")
        }
        return result
    }

    private func firstCollision(in files: [LoadPlan.File]) async throws -> (LoadPlace, String)? {
        guard survey.hasVersions else { return nil }
        var occupied = Set<String>()
        // Files are too large to fetch for this.
        for type in survey.read.keys where type != "Binary" {
            let total = try await search(type, "_summary=count")?["total"]?.integer ?? 0
            if total > 0 { occupied.insert(type) }
        }
        guard !occupied.isEmpty || survey.hasRepetitions else { return nil }
        var reader = LoadWorkReader(files)
        var repeated = [String: [SourceVersion]]()
        var batches = [String: [ExportedVersion]]()
        while let work = reader.next() {
            try Task.checkCancellation()
            guard let version = ExportedVersion(work), !version.isDeletion,
                let type = version.resource.resourceType,
                version.resource["id"]?.string.map(ReferenceTarget.isID) == true
            else { continue }
            if survey.isRepeated(version.target), !options.overwrites {
                if repeated[version.target, default: []].contains(where: version.source.contradicts)
                {
                    return (version.place, "the load has the same id and version with another date")
                }
                repeated[version.target, default: []].append(version.source)
            }
            guard occupied.contains(type) else { continue }
            batches[type, default: []].append(version)
            if let batch = batches[type], batch.count == Self.idsPerSearch {
                if let found = try await firstCollision(among: batch, type) { return found }
                batches[type] = nil
            }
        }
        for (type, batch) in batches.sorted(by: { $0.key < $1.key }) {
            if let found = try await firstCollision(among: batch, type) { return found }
        }
        return nil
    }

    private func firstCollision(among versions: [ExportedVersion], _ type: String) async throws
        -> (LoadPlace, String)?
    {
        let ids = versions.compactMap { $0.resource["id"]?.string }
        for held in try await resources(type, ids) {
            for version in versions where version.target == Self.target(of: held) {
                if let reason = collision(of: version, with: held) {
                    return (version.place, reason)
                }
            }
        }
        return nil
    }

    /// Compares the Patients that state no version of their server, and so would replace any other.
    private func firstReplacedPerson(in files: [LoadPlan.File]) async throws -> (LoadPlace, String)?
    {
        guard survey.hasPlainPatients, !options.overwrites else { return nil }
        var people = [String: (place: LoadPlace, traits: [Set<String>])]()
        var reader = LoadWorkReader(files)
        while let work = reader.next() {
            try Task.checkCancellation()
            for patient in Self.plainPatients(in: work) {
                guard let id = patient["id"]?.string, ReferenceTarget.isID(id) else { continue }
                let traits = Self.traits(patient)
                if let other = people[id], Self.areDifferentPeople(other.traits, traits) {
                    return (work.place, "the load has another person under this id")
                }
                people[id] = (work.place, traits)
            }
        }
        let all = people.keys.sorted()
        for start in stride(from: 0, to: all.count, by: Self.idsPerSearch) {
            let ids = Array(all.dropFirst(start).prefix(Self.idsPerSearch))
            for held in try await resources("Patient", ids) {
                guard let person = held["id"]?.string.flatMap({ people[$0] }),
                    Self.areDifferentPeople(person.traits, Self.traits(held))
                else { continue }
                return (person.place, "the node has another person under this id")
            }
        }
        return nil
    }

    private static func plainPatients(in work: LoadWork) -> [JSONView] {
        switch work {
        case .entry(let place, _, let content, _):
            guard let root = try? JSONDocument(parsing: content).root else { return [] }
            if isRequest(root, at: place) { return patientsPut(by: root) }
            return root.resourceType == "Patient" && SourceVersion(statedBy: root) == nil
                ? [root] : []
        case .file(let file):
            return (try? JSONDocument(input: file.json()).root).map(patientsPut) ?? []
        case .document, .unreadable: return []
        }
    }

    /// The Patients that a batch or transaction writes under their own ids.
    static func patientsPut(by bundle: JSONView) -> [JSONView] {
        bundle.items("entry").compactMap { entry in
            guard let request = entry["request"], request["method"]?.string == "PUT",
                let patient = entry["resource"], let id = patient["id"]?.string,
                request["url"]?.string?.hasSuffix("Patient/\(id)") == true
            else { return nil }
            return patient
        }
    }

    private func resources(_ type: String, _ ids: [String]) async throws -> [JSONView] {
        let list = ids.map(RequestTarget.segment).joined(separator: ",")
        let found = try await search(type, "_count=\(ids.count)&_id=\(list)")
        return (found?.items("entry") ?? []).compactMap { $0["resource"] }
    }

    /// Why the node's resource is not the one of which this is a version; `nil` if it may be.
    func collision(of version: ExportedVersion, with held: JSONView) -> String? {
        let bases = SourceVersion.bases(taggedOn: held)
        // The node's own exports have the tags of the load that stored them.
        let carried = SourceVersion.bases(taggedOn: version.resource).compactMap { ServerBase($0) }
        let sources = options.sourceBases + carried
        if let first = bases.first, !sources.isEmpty {
            let isSame = bases.contains { base in
                sources.contains { $0.relative(base + "/metadata") == "metadata" }
            }
            return isSame ? nil : "the node has this id from another server, \(first)"
        }
        guard !options.overwrites else { return nil }
        if let loaded = SourceVersion(taggedOn: held), version.source.contradicts(loaded),
            SourceVersion(taggedOn: version.resource) == nil
        {
            return "the node has this id and version with another date, as from another server"
        }
        // A history may show how everything about a Patient was corrected.
        guard held.resourceType == "Patient", !survey.isRepeated(version.target),
            Self.areDifferentPeople(Self.traits(version.resource), Self.traits(held))
        else { return nil }
        return "the node has another person under this id"
    }

    /// A Patient's numbers, family names and birth date.
    private static func traits(_ patient: JSONView) -> [Set<String>] {
        let numbers = patient.items("identifier").compactMap { identifier in
            identifier["value"]?.string.map { "\(identifier["system"]?.string ?? "")|\($0)" }
        }
        let names = patient.items("name").compactMap { $0["family"]?.string?.lowercased() }
        return [Set(numbers), Set(names), Set([patient["birthDate"]?.string].compactMap(\.self))]
    }

    /// Whether both Patients state at least two traits, and agree in none of them.
    private static func areDifferentPeople(_ one: [Set<String>], _ other: [Set<String>]) -> Bool {
        let stated = zip(one, other).filter { !$0.isEmpty && !$1.isEmpty }
        return stated.count >= 2 && stated.allSatisfy { $0.isDisjoint(with: $1) }
    }

    /// `nil` if the node refuses the type or the query. Each resource is compared again before it
    /// is replaced.
    private func search(_ type: String, _ query: String) async throws -> JSONView? {
        let target = "/fhir/\(RequestTarget.segment(type))?\(query)"
        let request = ClientRequest(.get, target, headers: [("Accept", Loader.fhirJSON)])
        do {
            return try await client.send(request).json
        } catch ClientError.notFound, ClientError.refused(400, _), ClientError.refused(403, _) {
            return nil
        }
    }
}
