import CairnKit
import DocumentExchangeParser

/// Checks the entries of a Provide Document Bundle, and stores them in one transaction. An XDS.b
/// submission is translated into such entries first.
struct Submission {
    /// One entry of the bundle.
    struct Entry {
        let sent: JSONView
        /// As it will be written.
        var resource: JSONView?
        /// The record that stands for it. Then it is not written.
        var existing: VersionRow?
        /// Whether it is the content of a document that was stored before, or a Patient for whom
        /// the assigned one stands.
        var isDropped = false

        var type: String? { resource?["resourceType"]?.string }
        var method: String? { sent["request"]?["method"]?.string }
        var url: String { sent["request"]?["url"]?.string ?? "" }
        var isWritten: Bool { existing == nil && !isDropped }
    }

    /// The record of an entry.
    struct Outcome {
        let row: VersionRow?
        var isCreated = false
    }

    let registry: Registry
    var entries: [Entry]
    /// The reference to the patient whom the intake found, or staff chose, for the SubmissionSet.
    let assigned: String?
    /// The places of the SubmissionSet and of the new documents.
    private(set) var described: [Int] = []
    /// Whether the SubmissionSet names no registered patient.
    var isUnmatched = false
    /// The reference to the patient.
    var patient = ""
    /// The same, and the references to the Patients that are merged or linked with it.
    var aliases: Set<String> = []
    /// Changes of stored DocumentReferences, by reference.
    var updates: [String: (etag: String, resource: JSONView)] = [:]
    /// The bytes of documents, by the place of their DocumentReference.
    var contents: [Int: [UInt8]] = [:]
    private let places: [String: Int]

    var reader: RecordReader { registry.reader }

    init(_ sent: [JSONView], _ reader: RecordReader, assigned: String? = nil) {
        self.assigned = assigned
        registry = Registry(reader: reader)
        entries = sent.map { Entry(sent: $0, resource: $0["resource"]) }
        places = Self.places(of: sent)
    }

    /// The place of each entry, by its `fullUrl` and by its relative reference.
    static func places(of entries: [JSONView]) -> [String: Int] {
        var places: [String: Int] = [:]
        for (place, entry) in entries.enumerated() {
            let type = entry["resource"]?["resourceType"]?.string ?? ""
            let id = entry["resource"]?["id"]?.string.map { "\(type)/\($0)" }
            guard let url = entry["fullUrl"]?.string ?? id else { continue }
            places[url] = place
            places[url.split(separator: "/").suffix(2).joined(separator: "/")] = place
        }
        return places
    }

    /// What submissions share that must be stored one after the other.
    static func locks(of entries: [JSONView]) -> [String] {
        entries.compactMap { $0["resource"]?.uniqueID }.map { "uniqueId \($0)" }
    }

    /// Checks the entries, and brings them into the form in which they are written.
    ///
    /// - Returns: `false` if the submission is stored already.
    /// - Throws: `RegistryError`.
    mutating func prepare() async throws -> Bool {
        let sets = entries.indices.filter { entries[$0].resource?.isSubmissionSet == true }
        guard sets.count == 1 else {
            throw RegistryError(
                .registryMetadata, "A submission needs one SubmissionSet; it has \(sets.count).")
        }
        let documents = try newDocuments()
        let links = (sets + documents).compactMap { entries[$0].resource }
            .reduce(0) { $0 + $1.items("entry").count + $1.items("relatesTo").count }
        guard links <= ExchangeLimits.entriesMax else {
            throw RegistryError(
                .outOfResources,
                "A submission may have \(ExchangeLimits.entriesMax) members and relationships.")
        }
        let folders = entries.indices.filter {
            $0 != sets[0] && entries[$0].type == Registry.list
                && entries[$0].resource?["subject"] != nil
        }
        described = sets + documents
        try checkUniqueIDs()
        for place in documents { try checkContent(of: place) }
        try await resolvePatient(of: described + folders)
        for place in documents { try await checkPatient(ofContent: place) }
        for place in documents { try await reuseDocument(at: place) }
        if try await isResend(sets[0], documents) { return false }
        for place in documents where entries[place].isWritten { try await relate(place) }
        try await resolveMembers(of: sets[0])
        for place in sets + documents where entries[place].isWritten { try await name(place) }
        return true
    }

    /// Writes what `prepare` leaves to write, with a Provenance.
    ///
    /// - Returns: one outcome for each entry.
    mutating func store(as format: ImportFormat, base: ServerBase?) async throws -> [Outcome] {
        guard try await prepare() else { return storedOutcomes }
        let (changes, links) = try changes()
        var targets = [place(of: patient).flatMap { links[$0] } ?? patient]
        targets += described.compactMap { links[$0] } + updates.keys.sorted()
        let files = described.compactMap {
            place(of: entries[$0].resource?.attachment?["url"]?.string)
        }
        let provenance = provenance(
            of: targets, from: files.compactMap { links[$0] }, as: format)
        let bundle = JSONObject.transaction(
            try changes + (mayWrite(.create, "Provenance") ? [provenance] : []))
        let request = WriteRequest(caller: reader.request.caller, base: base, reader: reader)
        let result = try await BundleProcessor(reader.records, request).process(bundle.bytes)
        var outcomes = storedOutcomes
        let written = entries.indices.filter { entries[$0].isWritten }
        for case (let place, .written(let one)) in zip(written, result.entries) {
            outcomes[place] = Outcome(row: one.row, isCreated: one.effect == .created)
        }
        return outcomes
    }

    /// Whether the caller's token has a scope for it. An application's may cover only documents.
    func mayWrite(_ interaction: TokenScope.Interactions, _ type: String) throws -> Bool {
        do {
            try reader.requireScope(to: interaction, type, about: reader.request.only)
            return true
        } catch let error as NodeError where error.code == .forbidden { return false }
    }

    /// The outcomes as far as the entries were stored before.
    var storedOutcomes: [Outcome] { entries.map { Outcome(row: $0.existing) } }

    /// The transaction entry of a Provenance with the caller as its agent.
    func provenance(
        of targets: [String], from sources: [String], as format: ImportFormat? = nil,
        labels: [JSONView] = []
    ) -> JSONObject {
        let members = reader.records.provenance(
            of: targets, format?.activity, by: reader.request.caller.person,
            entities: sources.map { .source($0) }, labels: labels.map(\.jsonValue))
        return .creating("Provenance", members)
    }

    /// The place of the entry that a link names.
    func place(of link: String?) -> Int? { link.flatMap { places[$0] } }

    mutating func set(_ changes: KeyValuePairs<String, (any JSONWritable)?>, at place: Int) throws {
        entries[place].resource = try entries[place].resource?.setting(changes).parsed()
    }

    /// A DocumentReference that is updated, as older editions of MHD supersede one, is not new.
    private func newDocuments() throws -> [Int] {
        let places = try entries.indices.filter { place in
            guard entries[place].type == Registry.document else { return false }
            guard case .relative(let type, let id, _) = ReferenceTarget(entries[place].url) else {
                return true
            }
            return try reader.referenced(type: type, id: id) == nil
        }
        guard places.count <= ExchangeLimits.documentsMax else {
            throw RegistryError(
                .outOfResources,
                "A submission may have \(ExchangeLimits.documentsMax) documents at most.")
        }
        return places
    }

    private func checkUniqueIDs() throws {
        var seen: Set<String> = []
        for place in described {
            guard let id = entries[place].resource?.uniqueID, !id.isEmpty else {
                throw RegistryError(
                    .registryMetadata, "The \(entries[place].type ?? "entry") has no uniqueId.",
                    at: entries[place].sent["fullUrl"]?.string)
            }
            guard seen.insert(id).inserted else {
                throw RegistryError(.duplicateInMessage, "Two objects have this uniqueId.", at: id)
            }
        }
    }

    /// Gives a new object an entryUUID, or checks that its own is free.
    private mutating func name(_ place: Int) async throws {
        guard let resource = entries[place].resource, let type = entries[place].type else { return }
        guard let uuid = resource.entryUUID else {
            let added = try JSONObject.entryUUID(RandomUUID.urn()).parsed()
            return try set(["identifier": resource.items("identifier") + [added]], at: place)
        }
        guard try await registry.find(type, entryUUID: uuid) == nil else {
            throw RegistryError(.registryMetadata, "Another object has this entryUUID.", at: uuid)
        }
    }

    /// The entries of the transaction, and how it refers to the resource at each place.
    func changes() throws -> (entries: [JSONObject], links: [Int: String]) {
        // A sender may name a new entry as `Binary/1`, or by a URL. Such a link must not end at a
        // stored record of that name, so the entry gets a URN.
        var links: [Int: String] = [:]
        for (place, entry) in entries.enumerated() {
            let url = entry.sent["fullUrl"]?.string
            if !entry.isWritten {
                links[place] =
                    entry.existing?.reference ?? (entry.type == "Patient" ? assigned : nil)
            } else if case .relative = ReferenceTarget(entry.url), entry.method != "POST" {
                links[place] = entry.url
            } else if entry.resource != nil {
                links[place] = url?.hasPrefix("urn:") == true ? url : RandomUUID.urn()
            }
        }
        let written = try entries.indices.filter { entries[$0].isWritten }.map { place in
            let resource = entries[place].resource?.relinked { _, link in
                self.place(of: link).flatMap { links[$0] }
            }
            let urn = links[place].flatMap { $0.hasPrefix("urn:") ? $0 : nil }
            return entries[place].sent.setting([
                "fullUrl": urn ?? entries[place].sent["fullUrl"]?.string,
                "resource": try resource.map { try JSONDocument(parsing: $0).root },
            ])
        }
        let updated = updates.sorted { $0.key < $1.key }.map {
            JSONObject.updating($0.key, with: $0.value.resource, etag: $0.value.etag)
        }
        return (written + updated, links)
    }
}
