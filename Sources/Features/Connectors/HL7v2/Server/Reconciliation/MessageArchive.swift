import CairnKit
import HL7v2Parser

/// Finds the stored messages from which a record was imported, to reconcile it with a new one.
struct MessageArchive {
    let reader: RecordReader
    private var records: Records { reader.records }

    init(_ reader: RecordReader) { self.reader = reader }

    /// The last ones about a record, in the order of arrival.
    func messages(about row: VersionRow, atMost limit: Int) async throws -> [HL7Message] {
        let notes = try records.index.provenances("target", row).map(\.row).filter(\.isImportNote)
        var all: [HL7Message] = []
        for note in notes.sorted(by: { $0.lastUpdatedMs < $1.lastUpdatedMs }).suffix(limit) {
            if let message = try await message(of: note) { all.append(message) }
        }
        return all
    }

    /// The same without those that only name a patient or a visit.
    func messages(stating row: VersionRow, atMost limit: Int) async throws -> [HL7Message] {
        try await messages(about: row, atMost: limit).filter {
            $0.type == "ADT" || !["Encounter", "Patient"].contains(row.type)
        }
    }

    func message(of provenance: VersionRow) async throws -> HL7Message? {
        for id in try records.index.files(namedBy: provenance.record)
        where try records.index.current(type: "Binary", fhirID: id)?.deleted == false {
            let file = try await records.file(id: id)
            guard file.sidecar.mediaType == HL7Importer.mediaType || !file.sidecar.form.isFile
            else { continue }
            return try? HL7Message(parsing: try await reader.content(of: file))
        }
        return nil
    }
}
