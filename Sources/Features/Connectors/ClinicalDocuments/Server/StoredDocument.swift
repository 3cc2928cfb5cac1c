import CairnKit
import ClinicalDocumentsParser

/// A document whose entries are in the record.
struct StoredDocument {
    let row: VersionRow
    let status: String?
    let isRestricted: Bool
    /// Whether the document was moved from another patient. If so, its lists lack the entries that
    /// the former patient's other documents also state.
    let wasMoved: Bool
    let lineage: DocumentLineage
    /// Whether the lineage was read from the original, so that its entries may have other ids.
    let isReread: Bool
    /// `Type/id`.
    let entries: Set<String>
    let arrivalMs: Int64
    /// Sorts documents from the oldest to the newest.
    let order: (Int64, Int, Int64)

    /// `nil` for a DocumentReference of another kind.
    init?(_ row: VersionRow, _ records: Records) async throws {
        let isImported = row.fhirID.hasPrefix(Records.entryPrefix)
        // A submitted document has its entries and its lineage in a Provenance.
        let notes = isImported ? [] : try records.index.provenances("entity", row)
        guard isImported || !notes.isEmpty else { return nil }
        let json = try await records.open(row, for: .rewrite).parsed()
        var stored = DocumentLineage(in: json)
        var entries =
            isImported ? json["context"]?.references("related").compactMap(\.literal) ?? [] : []
        for note in notes where !note.row.deleted {
            let provenance = try await records.open(note.row, for: .rewrite).parsed()
            stored = stored ?? DocumentLineage(in: provenance)
            entries += provenance.references("target").compactMap(\.literal)
                .filter { $0.contains("/" + Records.entryPrefix) }
        }
        guard stored != nil || !entries.isEmpty else { return nil }
        isReread = stored == nil
        if isReread { stored = try await Self.reread(json, records) }
        self.row = row
        self.entries = Set(entries)
        status = json["status"]?.string
        isRestricted = json["securityLabel"]?.hasCode(["R", "V"]) == true
        wasMoved = try records.index.found(record: row.record).map(records.moves.wasMoved) == true
        let isAddendum = json.items("relatesTo").contains { $0["code"]?.string == "appends" }
        lineage = (isAddendum ? stored?.asAddendum : stored) ?? DocumentLineage()
        arrivalMs = (try records.index.version(record: row.record, 1) ?? row).lastUpdatedMs
        // A date in the future would outrank every later document.
        let latestMs = arrivalMs + Duration.days(1).signedMs
        let writtenMs = lineage.date.flatMap(FHIRTime.range).flatMap {
            $0.lowMs > latestMs ? nil : $0.lowMs
        }
        order = (writtenMs ?? arrivalMs, lineage.version ?? 0, arrivalMs)
    }

    /// Whether an entry is in its list of allergies, problems or payers.
    func lists(_ entry: ReconciledRecord) -> Bool {
        entry.type != "Condition" || lineage.problems.contains(entry.reference)
            || isReread && entry.content["category"]?.items.first?.firstCode == "problem-list-item"
    }
}
