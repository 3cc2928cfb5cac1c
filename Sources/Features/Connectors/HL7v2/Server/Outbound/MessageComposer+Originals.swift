import CairnKit
import HL7v2Parser

/// Senders' own messages, found by the Provenance of their import.
extension MessageComposer {
    /// What each type of message is about.
    private static let subjects: KeyValuePairs<String, [String]> = [
        "ADT": ["Patient", "Encounter"], "ORU OUL": ["DiagnosticReport", "Observation"],
        "ORM OML OMG OMI OMP RDE REF": ["ServiceRequest", "MedicationRequest"],
        "RAS RDS": ["MedicationAdministration", "MedicationDispense"], "SIU": ["Appointment"],
        "DFT": ["ChargeItem"], "MDM": ["DocumentReference"], "VXU": ["Immunization"],
    ]
    /// These go to the receivers of another type.
    private static let companions = [
        "Observation": "DiagnosticReport", "MedicationAdministration": "MedicationRequest",
        "MedicationDispense": "MedicationRequest",
    ]

    /// `nil` if it is hidden, withheld or erased, or the import was of another format.
    func original(of provenance: VersionRow) async throws -> [UInt8]? {
        guard let note = try await read(provenance.type, provenance.fhirID, "1"),
            note.at("activity.coding.code")?.text == "hl7v2",
            let id = note.at("entity.what.reference")?.text.flatMap(Attachments.file(at:))?.id,
            try targets(of: provenance).allSatisfy(mayRead)
        else { return nil }
        return try await file(id, atMost: HL7Limits.messageBytesMax)?.bytes
    }

    /// The newest versions of the records that an import concerned.
    func targets(of provenance: VersionRow) throws -> [VersionRow] {
        try node.records.index.references("target", of: provenance.record).compactMap {
            try current($0.type, $0.id)
        }
    }

    /// The original, if the receiver gets any of what it is about.
    func originals(of provenance: VersionRow) async throws -> [OutboundMessage] {
        guard let bytes = try await original(of: provenance) else { return [] }
        let message = try OutboundMessage(original: bytes, tables: tables)
        let types = Self.subjects.first { $0.key.contains(message.type.prefix(3)) }?.value ?? []
        let wanted = settings.topics.flatMap(\.types)
        var rows = try targets(of: provenance).filter { types.contains($0.type) }
        // The filter is asked about the visit or the report, if there is one.
        if rows.contains(where: { ["Encounter", "DiagnosticReport"].contains($0.type) }) {
            rows.removeAll { ["Patient", "Observation"].contains($0.type) }
        }
        for row in rows where wanted.contains(Self.companions[row.type] ?? row.type) {
            if row.type == "ServiceRequest", var order = try await read(row.type, row.fhirID) {
                order["status"] = nil
                guard try await addressed(order)["status"] == nil else { continue }
            }
            if try await firstWanted(upTo: row) != nil { return [message] }
        }
        return []
    }
}
