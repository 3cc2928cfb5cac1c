import AccessAudit
import AccessPolicy
import DocumentExchangeParser
import FHIR
import FHIRAPI
import FeatureKit
import NodeSupport
import RecordStore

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
        /// Whether it is the content of a document that was stored before.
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
    /// The reference to the patient.
    var patient = ""
    /// The same, and the references to the Patients that are merged or linked with it.
    var aliases: Set<String> = []
    /// Changes of stored DocumentReferences, by reference.
    var updates: [String: (etag: String, resource: JSONView)] = [:]
    /// The bytes of documents, by the place of their DocumentReference.
    var contents: [Int: [UInt8]] = [:]
    /// The place of each entry, by its `fullUrl` and by its relative reference.
    private var places: [String: Int] = [:]

    var reader: RecordReader { registry.reader }

    init(_ sent: [JSONView], _ reader: RecordReader) {
        registry = Registry(reader: reader)
        entries = sent.map { Entry(sent: $0, resource: $0["resource"]) }
        for (place, entry) in entries.enumerated() {
            let id = entry.resource?["id"]?.string.map { "\(entry.type ?? "")/\($0)" }
            guard let url = entry.sent["fullUrl"]?.string ?? id else { continue }
            places[url] = place
            places[url.split(separator: "/").suffix(2).joined(separator: "/")] = place
        }
    }

    /// - Returns: one outcome for each entry.
    /// - Throws: `RegistryError`, or the `NodeError` of the write.
    mutating func store(on node: CairnNode, base: ServerBase?) async throws -> [Outcome] {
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
        let names = try uniqueIDs(of: sets + documents)
        let turn = await node.services[SubmissionLocks.self].turns.take(names)
        defer { turn.end() }
        try await resolvePatient(of: sets + documents + folders)
        for place in documents { try checkContent(of: place) }
        for place in documents { try await checkPatient(ofContent: place) }
        for place in documents { try await reuseDocument(at: place) }
        if try await isResend(sets[0], documents) {
            return entries.map { Outcome(row: $0.existing) }
        }
        for place in documents where entries[place].isWritten { try await relate(place) }
        try await resolveMembers(of: sets[0])
        for place in sets + documents where entries[place].isWritten { try await name(place) }
        return try await commit(base: base)
    }

    /// The place of the entry that a link names.
    func place(of link: String?) -> Int? { link.flatMap { places[$0] } }

    mutating func set(_ changes: KeyValuePairs<String, (any JSONWritable)?>, at place: Int) throws {
        entries[place].resource = try entries[place].resource?.setting(changes).view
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

    private func uniqueIDs(of places: [Int]) throws -> Set<String> {
        var seen: Set<String> = []
        for place in places {
            guard let id = entries[place].resource?.uniqueID, !id.isEmpty else {
                throw RegistryError(
                    .registryMetadata, "The \(entries[place].type ?? "entry") has no uniqueId.",
                    at: entries[place].sent["fullUrl"]?.string)
            }
            guard seen.insert(id).inserted else {
                throw RegistryError(.duplicateInMessage, "Two objects have this uniqueId.", at: id)
            }
        }
        return seen
    }

    /// Gives a new object an entryUUID, or checks that its own is free.
    private mutating func name(_ place: Int) async throws {
        guard let resource = entries[place].resource, let type = entries[place].type else { return }
        guard let uuid = resource.entryUUID else {
            let added = try JSONObject.entryUUID(RandomUUID.urn()).view
            return try set(["identifier": resource.items("identifier") + [added]], at: place)
        }
        guard try await registry.find(type, entryUUID: uuid) == nil else {
            throw RegistryError(.registryMetadata, "Another object has this entryUUID.", at: uuid)
        }
    }

    private func commit(base: ServerBase?) async throws -> [Outcome] {
        let written = entries.indices.filter { entries[$0].isWritten }
        // A sender may name a new entry as `Binary/1`, or by a URL. Such a link must not end at a
        // stored record of that name, so the entry gets a URN.
        var urns: [Int: String] = [:]
        for place in written where entries[place].method == "POST" {
            let url = entries[place].sent["fullUrl"]?.string
            if url?.hasPrefix("urn:") != true { urns[place] = RandomUUID.urn() }
        }
        var changes = try written.map { place in
            let resource = entries[place].resource?.relinked { _, link in
                self.place(of: link).flatMap { entries[$0].existing?.reference ?? urns[$0] }
            }
            return entries[place].sent.setting([
                "fullUrl": urns[place] ?? entries[place].sent["fullUrl"]?.string,
                "resource": try resource.map { try JSONDocument(parsing: $0).root },
            ])
        }
        changes += updates.sorted { $0.key < $1.key }.map {
            JSONObject.updating($0.key, with: $0.value.resource, etag: $0.value.etag)
        }
        let bundle = JSONObject([
            "resourceType": "Bundle", "type": "transaction", "entry": changes,
        ])
        let request = WriteRequest(caller: reader.request.caller, base: base, reader: reader)
        let results = try await reader.records.bundle(bundle.bytes, request).entries
        var outcomes = entries.map { Outcome(row: $0.existing) }
        for case (let place, .written(let result)) in zip(written, results) {
            outcomes[place] = Outcome(row: result.row, isCreated: result.effect == .created)
        }
        return outcomes
    }
}
