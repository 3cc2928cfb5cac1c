import CairnKit
import FHIROperations

/// A visitor's summary from all their providers.
struct VisitorSummary: Codable, Sendable {
    struct SummaryPart: Codable, Sendable {
        let title: String
        let items: [SummaryItem]
    }

    struct SummaryItem: Codable, Sendable {
        let name, detail: String
        /// The member that holds this record.
        let source: String
        let record: Identifier?
        /// Absent for a Patient, for which its member vouches.
        let proven: Bool?
    }

    static let empty = "No information. That does not mean that there are none."

    let home: String
    /// When the patient or a guardian confirmed with their key that they are here, if just now.
    let identified: Identification?
    /// The last warning is the general caveat that every summary has.
    let warnings: [String]
    /// The first is the patient, as each member has them.
    let sections: [SummaryPart]
    let notes: [SentNote]
    /// The International Patient Summary, as FHIR JSON.
    let document: String

    /// States how the identity of the person who showed the code was confirmed, if at all.
    var identity: String {
        guard let identified else {
            return "Identity not confirmed. Ask the patient to choose “Confirm my identity” under "
                + "Travel, and open this again; or compare an identity document."
        }
        let whose = identified.isGuardian ? "a guardian's" : "the patient's own"
        return "Identity confirmed with \(whose) key at \(FHIRTime.minute(identified.atMs))."
    }

    init(_ reading: VisitorService.Reading, home: String, cultures: Cultures) throws {
        var items: [String: [SummaryItem]] = [:]
        var births = Set<String>()
        var unproven = 0
        var stopped: [String] = []
        let extracts = try SummaryExtract.markingStops(in: reading.parts.map(\.part.summary))
        for ((source, part), extract) in zip(reading.parts, extracts) {
            let entries = extract.entries
            func item(_ reference: String, _ cells: [String]) -> SummaryItem {
                let entry = entries.first { $0.reference == reference }
                return SummaryItem(
                    name: cells[0],
                    detail: cells.dropFirst().filter { !$0.isEmpty }.joined(separator: " · "),
                    source: source, record: entry?.record,
                    proven: entry?.isPatient == true ? nil : part.proven.contains(reference))
            }
            let subject = entries.first?.reference ?? ""
            let patient = try extract.resources()[subject]
            let details = ["birthDate", "gender"].compactMap { patient?[$0]?.string }
            if let birth = patient?["birthDate"]?.string { births.insert(birth) }
            items["Patient", default: []]
                .append(item(subject, [patient?.displayName ?? "No name"] + details))
            let stops = entries.filter(\.isReportedStopped).map(\.reference)
            for table in try extract.tables(cultures) {
                items[table.title, default: []] += table.rows.map(item)
                stopped += table.rows.filter { stops.contains($0.reference) }.map { $0.cells[0] }
            }
            unproven += entries.count { !$0.isPatient && !part.proven.contains($0.reference) }
        }
        var gaps = reading.silent.map {
            "\($0) did not answer. Its allergies, medicines and other records are missing here. "
                + "Try again in a moment."
        }
        gaps += reading.restored.map {
            "\($0) has lost records. Entries may be missing or out of date."
        }
        gaps += stopped.map {
            "A clinician has stopped \($0), although its record is still current. Ask the patient."
        }
        if births.count > 1 {
            gaps.append("The birth dates differ. Some records may be another person's.")
        }
        if reading.admission.unconnected > 0 {
            gaps.append(
                "Records at \(reading.admission.unconnected) more of the patient's providers are "
                    + "missing. The patient can connect them under Sharing.")
        }
        if unproven > 0 { gaps.append("Not proven: \(unproven) of these records.") }
        self.home = home
        warnings = gaps + [PassService.caveat]
        notes = reading.admission.notes
        identified = reading.admission.identified
        let known = ["Patient"] + SummaryExtract.sectionTitles
        sections = (known + Set(items.keys).subtracting(known).sorted()).compactMap { title in
            items[title].map { SummaryPart(title: title, items: $0) }
        }
        let merged = try SummaryExtract.document(
            of: zip(reading.parts, extracts).map { ($0.name, $1) }, gaps: warnings,
            cultures: cultures)
        document = String(decoding: merged, as: UTF8.self)
    }
}
