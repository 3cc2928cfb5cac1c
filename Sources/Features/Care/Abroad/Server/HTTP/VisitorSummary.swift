import FHIR
import FHIROperations
import HTTPKit
import LedgerCore

/// A visitor's summary from all their providers.
struct VisitorSummary: Codable, Sendable {
    struct SummaryPart: Codable, Sendable {
        let title: String
        let items: [SummaryItem]
    }

    struct SummaryItem: Codable, Sendable {
        let name, detail: String
        /// The member that keeps it.
        let source: String
        let record: Identifier?
        /// Absent for a Patient, for which its member vouches.
        let proven: Bool?
    }

    static let empty = "No information. That does not mean that there are none."

    let home: String
    /// The last one is in every summary.
    let warnings: [String]
    /// The first is the patient, as each member has them.
    let sections: [SummaryPart]
    let notes: [SentNote]
    /// The International Patient Summary, as FHIR JSON.
    let document: String

    init(_ reading: VisitorService.Reading, home: String) throws {
        var items: [String: [SummaryItem]] = [:]
        var (births, unproven) = (Set<String>(), 0)
        for (source, part) in reading.parts {
            let entries = part.summary.entries
            func item(_ reference: String, _ cells: [String]) -> SummaryItem {
                let entry = entries.first { $0.reference == reference }
                return SummaryItem(
                    name: cells[0],
                    detail: cells.dropFirst().filter { !$0.isEmpty }.joined(separator: " · "),
                    source: source, record: entry?.record,
                    proven: entry?.isPatient == true ? nil : part.proven.contains(reference))
            }
            let subject = entries.first?.reference ?? ""
            let patient = try part.summary.resources()[subject]
            let details = ["birthDate", "gender"].compactMap { patient?[$0]?.string }
            if let birth = patient?["birthDate"]?.string { births.insert(birth) }
            items["Patient", default: []]
                .append(item(subject, [patient?.displayName ?? "No name"] + details))
            for table in try part.summary.tables() {
                items[table.title, default: []] += table.rows.map(item)
            }
            unproven += entries.count { !$0.isPatient && !part.proven.contains($0.reference) }
        }
        var gaps = reading.silent.map {
            "\($0) did not answer. Its allergies, medicines and other records are missing here. "
                + "Try again in a moment."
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
        (self.home, warnings, notes) = (home, gaps + [PassService.caveat], reading.admission.notes)
        let known = ["Patient"] + SummaryExtract.sectionTitles
        sections = (known + Set(items.keys).subtracting(known).sorted()).compactMap { title in
            items[title].map { SummaryPart(title: title, items: $0) }
        }
        let merged = try SummaryExtract.document(
            of: reading.parts.map { ($0.name, $0.part.summary) }, gaps: warnings)
        document = String(decoding: merged, as: UTF8.self)
    }
}
