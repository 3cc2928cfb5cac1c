import CairnKit
import DocumentExchangeParser

/// A Provide and Register Document Set-b request (ITI-41), as the entries of an MHD bundle.
struct ProvideRequest {
    private(set) var entries: [JSONObject] = []
    private(set) var warnings: [RegistryError] = []

    private let repositoryID: String
    private let set: RegistryObject
    private let documents: [RegistryObject]
    private let folders: Set<String>
    private let associations: [Association]
    /// The `fullUrl` of each document's entry, by its id.
    private var urls: [String: String] = [:]

    init(_ request: XMLTree, _ message: SOAPMessage, _ repositoryID: String) throws {
        self.repositoryID = repositoryID
        let all = request["SubmitObjectsRequest"]?["RegistryObjectList"]?.children ?? []
        guard all.count <= ExchangeLimits.entriesMax else {
            throw RegistryError(
                .outOfResources, "A submission may have \(ExchangeLimits.entriesMax) objects.")
        }
        let beside = Dictionary(grouping: all.filter { $0.name == "Classification" }) {
            $0.attributes["classifiedObject"]
        }
        let elements = all.filter { ["ExtrinsicObject", "RegistryPackage"].contains($0.name) }
        guard Set(elements.map { $0.attributes["id"] ?? "" }).count == elements.count else {
            throw RegistryError(.registryMetadata, "Two objects have the same id.")
        }
        let objects = elements.map {
            RegistryObject($0, classifiedBy: beside[$0.attributes["id"]] ?? [])
        }
        let sets = objects.filter { !$0.isDocument && !$0[.submissionSet].isEmpty }
        guard sets.count == 1 else {
            throw RegistryError(
                .registryMetadata, "A submission needs one SubmissionSet; it has \(sets.count).")
        }
        set = sets[0]
        documents = objects.filter(\.isDocument)
        folders = Set(objects.filter { !$0.isDocument }.map(\.id)).subtracting([set.id])
        let links = all.filter { $0.name == "Association" }.map(\.attributes)
        // A SubmissionSet also has the associations of folders as members.
        let linkIDs = Set(links.compactMap { $0["id"] })
        associations = links.map {
            Association(
                type: $0["associationType"] ?? "", source: $0["sourceObject"] ?? "",
                target: $0["targetObject"] ?? "")
        }.filter { !linkIDs.contains($0.target) }
        for document in documents { urls[document.id] = RandomUUID.urn() }
        try addSubmissionSet()
        try addDocuments(request.all("Document"), message)
    }

    private mutating func addSubmissionSet() throws {
        let memberships = associations.filter { $0.type == Association.hasMember }
        let members = memberships.filter { $0.source == set.id && !folders.contains($0.target) }
        if let stray = documents.first(where: { one in !members.contains { $0.target == one.id } })
        {
            throw stray.invalid("The DocumentEntry is not a member of the SubmissionSet.")
        }
        if !folders.isEmpty || members.count < memberships.count {
            warnings.append(
                RegistryError(.folderIgnored, "Folders are not stored.", isWarning: true))
        }
        if let other = associations.first(where: {
            $0.type != Association.hasMember && urls[$0.source] == nil
        }) {
            throw RegistryError(
                .registryMetadata, "A relationship must start at a document of this submission.",
                at: other.source)
        }
        let list = try set.list(of: members.map { reference(to: $0.target) }, patient(set))
        entries.append(.creating(Registry.list, list))
    }

    private mutating func addDocuments(
        _ contents: [XMLTree], _ message: SOAPMessage
    ) throws {
        if let stray = contents.first(where: { urls[$0.attributes["id"] ?? ""] == nil }) {
            throw RegistryError(
                .missingMetadata, "The Document has no DocumentEntry.", at: stray.attributes["id"])
        }
        var sizeBytes = 0
        for document in documents {
            let element = contents.first { $0.attributes["id"] == document.id }
            guard let bytes = try element.flatMap(message.content), !bytes.isEmpty else {
                throw RegistryError(
                    .missingDocument, "The DocumentEntry has no content.", at: document.id)
            }
            sizeBytes += bytes.count
            guard sizeBytes <= ExchangeLimits.submissionBytesMax else {
                throw RegistryError.submissionTooLarge
            }
            let url = RandomUUID.urn()
            let members = try document.documentReference(
                content: url, relations: try relations(of: document), patient(document))
            let file = JSONObject(["contentType": document.mimeType, "data": Base64.encode(bytes)])
            entries.append(.creating(Registry.document, members, fullURL: urls[document.id]))
            entries.append(.creating("Binary", file, fullURL: url))
        }
    }

    private func relations(of document: RegistryObject) throws -> [JSONObject] {
        try associations.filter { $0.source == document.id }.flatMap { association in
            let name = association.type.without(Association.prefix)
            guard let codes = Association.relationships.first(where: { $0.key == name }) else {
                throw document.invalid("The association type \(association.type) is not supported.")
            }
            return codes.value.map {
                JSONObject(["code": $0, "target": reference(to: association.target)])
            }
        }
    }

    /// To a document of this submission, or to a registered one by its entryUUID.
    private func reference(to id: String) -> JSONObject {
        urls[id].map { .reference($0) } ?? JSONObject(["identifier": JSONObject.entryUUID(id)])
    }

    private func patient(_ object: RegistryObject) throws -> JSONObject {
        let id = object.identifiers[object.isDocument ? .documentPatientID : .setPatientID]
        guard let reference = id.flatMap({ XDSRegistry.patient($0, repositoryID: repositoryID) })
        else {
            throw object.invalid("patientId must have the form ID^^^&OID&ISO.")
        }
        guard id == set.identifiers[.setPatientID] else {
            throw RegistryError(
                .patientMismatch, "The DocumentEntry has another patientId than the SubmissionSet.",
                at: object.id)
        }
        return reference
    }
}
