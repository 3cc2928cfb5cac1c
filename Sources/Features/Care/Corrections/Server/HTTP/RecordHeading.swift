import CairnKit

/// Says which record of which patient a page is about.
struct RecordHeading {
    let title: String
    /// `nil` if the reader may not see the Patient.
    let patient: String?
    /// What the record says, and its date.
    let detail: String
    /// Of the record's panel.
    let path: String

    init(_ stored: StoredVersion, _ reader: RecordReader) async throws {
        let reading = Reading(resource: try stored.parsed())
        let owner = try reader.corrections.readable(
            try reader.records.index.patient(ofSubject: stored.sidecar.patient)?.record)
        title = stored.row.type == "Patient" ? localized("Personal details") : reading.title
        patient = try await reader.corrections.name(ofPatient: owner)
        let when = reading.time.start.map { text in
            let ms = text.contains("T") ? FHIRTime.range(text)?.lowMs : nil
            return ms.map(Local.minute) ?? Local.date(text)
        }
        detail = RecordHeading.line([reading.finding, when])
        path = owner.map { RecordHeading.path(stored.row, $0.row) } ?? "/corrections"
    }

    /// The same of a record that the reader may see; `nil` otherwise.
    init?(record: Identifier?, _ reader: RecordReader) async throws {
        try await self.init(try reader.corrections.readable(record), reader)
    }

    init?(_ found: FoundRecord?, _ reader: RecordReader) async throws {
        guard let row = found?.row else { return nil }
        try await self.init(
            try await reader.forPeople().read(type: row.type, id: row.fhirID), reader)
    }

    static func path(_ row: VersionRow, _ patient: VersionRow) -> String {
        "/patients/\(patient.fhirID)" + (row.type == "Patient" ? "" : "#\(row.reference)")
    }

    /// Joins the parts that are there.
    static func line(_ parts: [String?]) -> String {
        Local.joined(parts.compactMap { $0 }.filter { !$0.isEmpty }, separator: " · ")
    }

    func write(_ html: inout HTML) {
        html.element("p", [("class", "lead")]) { html in
            html.link(title, path)
            for part in [detail, patient ?? ""] where !part.isEmpty { html.text(" · " + part) }
        }
    }
}

extension CorrectionRequest {
    /// What the patient wrote.
    func write(_ html: inout HTML) {
        html.element("p", [("class", "typed")]) { html in
            html.element("strong", asked)
            if !content.text.isEmpty { html.text("\n" + content.text) }
        }
    }
}
