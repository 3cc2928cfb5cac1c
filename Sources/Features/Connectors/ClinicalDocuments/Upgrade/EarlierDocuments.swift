import CairnKit
import ClinicalDocumentsParser

extension DocumentImporter {
    /// The patient's entries of a summary that was loaded like any other Bundle, as 0.4.0 did.
    static func entriesUnderOwnIDs(_ document: ClinicalDocument, _ context: ImportContext)
        async throws -> [String]
    {
        let reader = context.reader
        let index = context.reader.records.index
        guard let subject = try context.existing.flatMap({ try index.subject(of: $0.record) })
        else { return [] }
        func stored(_ reference: String) throws -> VersionRow? {
            guard case .relative(let type, let id, _) = ReferenceTarget(reference),
                let found = try index.found(type: type, fhirID: id), !found.row.deleted,
                found.data.subject == subject, try reader.knows(found)
            else { return nil }
            return found.row
        }
        guard let row = try document.ownReferences.first.flatMap(stored) else { return [] }
        // Some senders give each summary of a patient the same ids.
        let composition = try await reader.records.open(row, for: .rewrite).parsed()
        guard composition["date"]?.string == document.date else { return [] }
        return try document.ownReferences.filter { try stored($0) != nil }
    }
}

extension StoredDocument {
    /// 0.5.0 stored no lineage.
    static func reread(_ json: JSONView, _ records: Records) async throws
        -> DocumentLineage?
    {
        let url = json["content"]?.first?["attachment"]?["url"]?.filled
        guard let id = url.flatMap(Attachments.file(at:))?.id, let patient = json.patient,
            try records.index.current(type: "Binary", fhirID: id)?.deleted == false
        else { return nil }
        let file = try await records.file(id: id)
        guard file.sizeBytes <= IntakeService.fileBytesMax else { return nil }
        let stored = try await records.head(of: file, bytes: file.sizeBytes)
        let bytes = file.sidecar.form.isFile ? stored : try BinaryJSON.content(stored).bytes
        return ClinicalDocument.Format(recognising: bytes)
            .flatMap { try? ClinicalDocument(bytes, format: $0) }?.lineage(of: patient)
    }
}
