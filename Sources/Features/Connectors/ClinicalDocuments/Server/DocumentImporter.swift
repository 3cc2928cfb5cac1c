import CairnKit
import ClinicalDocumentsParser

/// Stores a document's entries beside a DocumentReference to its original.
struct DocumentImporter: Importer {
    let kind: ClinicalDocument.Format

    /// The types in a summary whose labels a resource that refers to them does not inherit.
    private static let surroundings: Set = ["Coverage", "Device", "Encounter", "RelatedPerson"]

    var format: ImportFormat {
        ImportFormat(
            name: kind.rawValue, title: kind == .cda ? "C-CDA document" : "Patient summary",
            mediaType: kind.mediaType, isText: true)
    }

    func recognises(_ head: [UInt8]) -> Bool { ClinicalDocument.Format(recognising: head) == kind }

    func read(_ input: ImportInput) async throws -> ImportItem {
        let document: ClinicalDocument
        do { document = try ClinicalDocument(input.bytes, format: kind) } catch let error
            as DocumentError
        {
            if error.needsReview { throw Unmappable("The header cannot be mapped: \(error).") }
            throw NodeError(.unprocessable, error.description)
        }
        let wrapped = document.files.first(where: \.isBody)
        let body = wrapped?.attachment
        let sizeBytes = input.bytes.count
        var item = ImportItem(patient: document.patient.bytes, title: kind == .cda ? "CDA" : "IPS")
        {
            context in
            let file = (context.original, kind.mediaType, sizeBytes)
            let records = context.reader.records
            let existing = try await Self.entriesUnderOwnIDs(document, context)
            let resources = document.resources(
                patient: context.patient, attachment: file, existing: existing,
                digest: ClinicalDocument.id)
            let labels = try Self.labels(ofSurroundings: resources, records)
            return try resources.compactMap { try Self.entry($0, labels, body, records) }
                + existing.map(JSONObject.unchanged)
        }
        item.key = ClinicalDocument.id(document.fingerprint)
        item.warnings = document.notes
        if wrapped?.bytes != nil, body == nil {
            item.warnings.append("The body is damaged or large. Open it on the document's page.")
        }
        item.isSerial = true
        item.finish = { patient, reader in
            do { try await DocumentHistory.reconcile(patient, after: document, reader) } catch let
                doubt as Unmappable
            {
                // A labelled document is queued by reference, because the queued file would lack
                // its labels.
                let resources = document.resources(
                    patient: "Patient/\(patient)", attachment: ("", "", 0),
                    digest: ClinicalDocument.id)
                guard let row = try resources.last?.stored(in: reader.records),
                    try reader.records.index.found(record: row.record)?.data.sensitivity.isEmpty
                        == false
                else { throw doubt }
                try await ReviewRequest.queue(row.reference, patient: patient, reader)
            }
        }
        return item
    }

    /// An entry that an earlier document created is not written again: staff may have corrected or
    /// deleted it.
    private static func entry(
        _ resource: ClinicalDocument.Resource, _ labels: [JSONObject], _ body: JSONObject?,
        _ records: Records
    ) throws -> JSONObject? {
        if let row = try resource.stored(in: records) {
            return row.deleted ? nil : .unchanged(resource.reference)
        }
        var json = resource.json
        if resource.isOriginal { json["meta"] = JSONObject(["security": labels]).jsonValue }
        if resource.isOriginal, let body {
            json["content"] = .array(
                (json["content"]?.items ?? []) + [JSONObject(["attachment": body]).jsonValue])
        }
        return .updating(resource.reference, with: json)
    }

    /// The labels that the DocumentReference must state, because the original is read through it.
    private static func labels(
        ofSurroundings resources: [ClinicalDocument.Resource], _ records: Records
    ) throws -> [JSONObject] {
        var classes: Set<String> = []
        for resource in resources {
            guard case .relative(let type, let id, _) = ReferenceTarget(resource.reference),
                surroundings.contains(type)
            else { continue }
            let json = try JSONDocument(parsing: resource.json.bytes).root
            classes.formUnion(SensitivityLabel(of: json, by: records.sensitivity).codes)
            classes.formUnion(
                try records.index.found(type: type, fhirID: id)?.data.sensitivity.codes ?? [])
        }
        return JSONObject.labels(classes)
    }
}

extension ClinicalDocument.Format {
    var mediaType: String {
        switch self {
        case .cda: "application/cda+xml"
        case .ips: "application/fhir+json"
        case .ipsXML: "application/fhir+xml"
        }
    }
}
