import AccessPolicy
import ClinicalDocumentsParser
import FHIR
import FHIRAPI
import Intake
import LedgerCore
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
            try document.resources(
                patient: context.patient, attachment: (context.original, kind.mediaType, sizeBytes),
                digest: Self.id
            ).compactMap { try Self.entry($0, context.reader.records) }
        }
        item.key = Self.id(document.fingerprint)
        item.warnings = document.notes
        return item
    }

    /// 128 bits of a hash.
    private static func id(_ bytes: [UInt8]) -> String {
        "doc-" + "\(Digest.sha256(bytes))".prefix(32)
    }

    /// `nil` for what an earlier document brought: staff may have corrected or deleted it since.
    private static func entry(_ resource: ClinicalDocument.Resource, _ records: Records) throws
        -> JSONObject?
    {
        guard case .relative(let type, let id, _) = ReferenceTarget(resource.reference),
            try records.index.current(type: type, fhirID: id) == nil
        else { return nil }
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
