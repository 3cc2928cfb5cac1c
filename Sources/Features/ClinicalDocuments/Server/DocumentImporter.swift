import AccessPolicy
import ClinicalDocumentsParser
import FHIR
import FHIRAPI
import Intake
import NodeSupport
import RecordStore

/// Stores a document's entries beside a DocumentReference to its original.
struct DocumentImporter: Importer {
    let kind: ClinicalDocument.Format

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
        let sizeBytes = input.bytes.count
        var item = ImportItem(patient: document.patient.bytes, title: kind == .cda ? "CDA" : "IPS")
        {
            context in
            let file = (context.original, kind.mediaType, sizeBytes)
            return try document.resources(
                patient: context.patient, attachment: file, digest: ClinicalDocument.id
            ).compactMap { try Self.entry($0, context.reader.records) }
        }
        item.key = ClinicalDocument.id(document.fingerprint)
        item.warnings = document.notes
        return item
    }

    /// What an earlier document brought is not written: staff may have corrected or deleted it.
    private static func entry(_ resource: ClinicalDocument.Resource, _ records: Records) throws
        -> JSONObject?
    {
        if let row = try resource.stored(in: records) {
            return row.deleted ? nil : .unchanged(resource.reference)
        }
        return JSONObject([
            "resource": try JSONDocument(parsing: resource.json.bytes).root,
            "request": JSONObject(["method": "PUT", "url": resource.reference]),
        ])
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
