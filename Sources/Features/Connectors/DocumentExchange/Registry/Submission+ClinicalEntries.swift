import CairnKit
import ClinicalDocuments
import ClinicalDocumentsParser
import DocumentExchangeParser
import PatientIdentity

/// The problems, medications and other entries of provided C-CDA and IPS documents.
extension Submission {
    /// How much of a document tells its format.
    private static let headBytes = 8 << 10
    /// Confidentiality codes that restrict nothing.
    private static let ordinary: Set = ["U", "L", "M", "N"]

    /// Stores them after the documents, which stay whatever happens here. A resend tries again.
    ///
    /// - Returns: a warning for each document whose entries are not stored.
    func importClinicalEntries(_ outcomes: [Outcome]) async -> [RegistryError] {
        var warnings: [RegistryError] = []
        for place in entries.indices {
            let bytes = contents[place] ?? fhirDocument(of: place) ?? []
            let format = ClinicalDocument.Format(recognising: Array(bytes.prefix(Self.headBytes)))
            let replaces =
                entries[place].type == Registry.document
                && entries[place].resource?.items("relatesTo").contains {
                    $0["code"]?.string == "replaces"
                } == true
            guard format != nil || replaces else { continue }
            do {
                guard let stored = try await registry.open(outcomes[place].row?.reference) else {
                    if format == nil { continue }
                    throw NodeError(.forbidden, "you may not read the document")
                }
                guard let patient = stored.subject?.without("Patient/") else { continue }
                var document: ClinicalDocument?
                do {
                    document = try format.map { try ClinicalDocument(bytes, format: $0) }
                    if let document { try await importEntries(of: document, stored) }
                } catch {
                    // Even if its entries cannot be imported, the document has superseded another
                    // one.
                    if replaces { try await DocumentHistory.reconcile(patient, after: nil, reader) }
                    throw error
                }
                do {
                    try await DocumentHistory.reconcile(patient, after: document, reader)
                } catch let doubt as Unmappable {
                    if try mayQueue() {
                        try await ReviewRequest.queue(
                            stored.row.reference, patient: patient, reader)
                    }
                    throw doubt
                }
            } catch let error as Unmappable {
                warnings.append(
                    RegistryError(
                        .repository, error.reason, at: entries[place].resource?.uniqueID,
                        isWarning: true))
            } catch {
                let reason = (error as? NodeError)?.message ?? "\(error)"
                warnings.append(
                    RegistryError(
                        .repository, "The document is stored without its entries: \(reason).",
                        at: entries[place].resource?.uniqueID, isWarning: true))
            }
        }
        return warnings
    }

    /// Whether the token's scopes allow an item in the intake queue.
    func mayQueue() throws -> Bool {
        try reader.request.only == nil
            && ["Binary", "Provenance", "Task"].allSatisfy { try mayWrite(.update, $0) }
    }

    /// The Bundle that a DocumentReference has in place of a Binary.
    private func fhirDocument(of place: Int) -> [UInt8]? {
        guard let holder = self.place(of: entries[place].resource?.attachment?["url"]?.string),
            entries[holder].sent["resource"]?["resourceType"]?.string == "Bundle"
        else { return nil }
        return entries[holder].sent["resource"].map { Array($0.rawBytes) }
    }

    private func importEntries(of document: ClinicalDocument, _ stored: Registered) async throws {
        let described = try JSONDocument(parsing: document.patient.bytes).root
        guard let patient = stored.subject, try fits(described, patient) else {
            throw NodeError(.unprocessable, "its header does not match the patient")
        }
        let labels = stored.json.items("securityLabel").flatMap { $0.items("coding") }
            .filter { !Self.ordinary.contains($0["code"]?.string ?? "") }
        // The document follows the entries that it repeats, too, when they are moved or erased.
        let repeated = try document.storedEntries(of: patient, in: reader.records)
        var writes = [JSONObject]()
        var targets = [patient] + repeated
        for resource in try document.newEntries(of: patient, in: reader.records) {
            let json = try JSONDocument(parsing: resource.json.bytes).root
            writes.append(.updating(resource.reference, with: Self.adding(labels, to: json)))
            targets.append(resource.reference)
        }
        let needsLink =
            try (!repeated.isEmpty || document.lineage.endsOthers)
            && mayWrite(.create, "Provenance")
            && reader.records.index.provenances("entity", stored.row).isEmpty
        guard !writes.isEmpty || needsLink else { return }
        var link = provenance(of: targets, from: [stored.row.reference], labels: labels)
        link["resource"]?["extension"] = [document.lineage(of: patient).asExtension]
        writes.append(link)
        _ = try await reader.commit(writes)
    }

    private func fits(_ header: JSONView, _ patient: String) throws -> Bool {
        if case .known(let found) = try PatientResolver(reader).identify(header) {
            return try found.row.reference == patient
                || registry.areOnePerson([found.row.reference, patient])
        }
        // Staff have decided whom the submission's identifiers mean.
        guard assigned != nil else { return false }
        let sent = try Self.patient(describedIn: entries.map(\.sent)).parsed()
        return sent.items("identifier").contains { one in
            header.items("identifier").contains { OID.uniqueID($0) == OID.uniqueID(one) }
        }
    }

    /// What the metadata restricts stays restricted, even if the document itself does not say so.
    private static func adding(_ labels: [JSONView], to resource: JSONView) -> JSONObject {
        guard !labels.isEmpty,
            resource["subject"] ?? resource["patient"] ?? resource["beneficiary"] != nil
        else {
            return JSONObject(copying: resource)
        }
        let security = (resource["meta"]?.items("security") ?? []) + labels
        let meta = resource["meta"]?.setting(["security": security])
        return resource.setting(["meta": meta ?? JSONObject(["security": security])])
    }
}
