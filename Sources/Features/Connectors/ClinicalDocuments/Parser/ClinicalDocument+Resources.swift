package import FHIR

extension ClinicalDocument {
    /// A resource as it is stored.
    package struct Resource: Sendable {
        /// `Type/id`.
        package let reference: String
        package let json: JSONValue
        /// Whether it is the DocumentReference to the original.
        package let isOriginal: Bool
    }

    /// An id depends on what lies this many references away: a report, its result, the result's
    /// performer, and the performer's organisation.
    private static let referenceDepth = 4
    /// Neither XML nor a FHIR string may contain this character.
    private static let linkMark = "\u{1}"
    static let patientLink = linkMark

    static func link(to index: Int) -> String { linkMark + String(index) }

    /// The resources for one patient, with the DocumentReference last.
    ///
    /// An id is a digest of the resource and of what it refers to. So no other resource is
    /// overwritten, and an entry that several documents repeat gets one id.
    ///
    /// - Parameters:
    ///   - patient: `Patient/id`.
    ///   - attachment: where the original is.
    ///   - existing: the entries, if they are stored already under other ids.
    ///   - digest: makes a FHIR id of bytes.
    package func resources(
        patient: String, attachment: (url: String, mediaType: String, sizeBytes: Int),
        existing: [String] = [], digest: ([UInt8]) -> String
    ) -> [Resource] {
        let resources = existing.isEmpty ? resources : []
        let labelled = resources.map(labelled)
        let names = Self.names(labelled, patient, digest)
        var seen: Set<String> = []
        var stored = zip(names, labelled).filter { seen.insert($0.0).inserted }.map {
            ($0, Self.linked($1, patient, names))
        }
        let file = JSONValue.element([
            "contentType": attachment.mediaType, "url": attachment.url, "title": title,
            "size": attachment.sizeBytes.jsonValue, "creation": date,
        ])
        stored.append(
            (
                "DocumentReference/\(digest(Array(patient.utf8) + fingerprint))",
                documentReference(
                    patient, file, lineage(names), related: existing + stored.map(\.0))
            ))
        return stored.map { reference, json in
            var json = json
            json.set("id", reference.split(separator: "/").last.map(String.init))
            return Resource(
                reference: reference, json: json.sorted, isOriginal: reference == stored.last?.0)
        }
    }

    /// `Type/id` of each resource.
    private static func names(
        _ labelled: [JSONValue], _ patient: String, _ digest: ([UInt8]) -> String
    ) -> [String] {
        var names = labelled.map(\.type)
        for _ in 0..<Self.referenceDepth {
            names = labelled.map {
                var content = Self.linked($0, patient, names)
                // A generated narrative says nothing more, and each sender words it differently.
                if content["text"]?["status"]?.string == "generated" { content.set("text", nil) }
                return "\($0.type)/\(digest(content.sorted.bytes))"
            }
        }
        return names
    }

    /// The lineage, with the ids that `resources` gives.
    package func lineage(patient: String, digest: ([UInt8]) -> String) -> DocumentLineage {
        problemPlaces.isEmpty
            ? lineage : lineage(Self.names(resources.map(labelled), patient, digest))
    }

    private func lineage(_ names: [String]) -> DocumentLineage {
        var lineage = lineage
        lineage.problems = problemPlaces.filter(names.indices.contains).map { names[$0] }
        return lineage
    }

    private func documentReference(
        _ patient: String, _ file: JSONValue, _ lineage: DocumentLineage, related: [String]
    )
        -> JSONValue
    {
        var resource = header
        var context = header["context"] ?? JSONValue.element([:])
        context.set("related", related.map { JSONValue.element(["reference": $0]) })
        resource.set("resourceType", "DocumentReference")
        resource.set("extension", [lineage.asExtension])
        resource.set("status", "current")
        resource.set("subject", JSONValue.element(["reference": patient]))
        resource.set("date", date?.contains("T") == true ? date : nil)
        resource.set("author", authors.map { JSONValue.element(["display": $0]) })
        resource.set("custodian", JSONValue.element(["display": custodian]))
        resource.set("description", title)
        resource.set("securityLabel", [JSONValue.term("v3-Confidentiality", confidentiality)])
        resource.set("content", [JSONValue.element(["attachment": file])])
        resource.set("context", context)
        return resource
    }

    /// What a restricted document says about the patient is restricted too.
    private func labelled(_ resource: JSONValue) -> JSONValue {
        guard confidentiality == "R" || confidentiality == "V",
            resource.subject != nil
        else { return resource }
        let label = JSONValue.element([
            "system": CodeSystems.hl7 + "v3-Confidentiality", "code": confidentiality,
        ])
        var resource = resource
        var meta = resource["meta"] ?? JSONValue.element([:])
        meta.set("security", (meta["security"]?.items ?? []) + [label])
        resource.set("meta", meta)
        return resource
    }

    /// Puts references in place of links.
    static func linked(_ value: JSONValue, _ patient: String, _ names: [String]) -> JSONValue {
        switch value {
        case .string(let text) where text.utf8.first == linkMark.utf8.first:
            guard text != patientLink else { return .string(patient) }
            guard let index = Int(text.dropFirst()), names.indices.contains(index) else {
                return value
            }
            return .string(names[index])
        default: return value.mapValues { linked($0, patient, names) }
        }
    }
}
