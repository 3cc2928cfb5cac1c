import AccessPolicy
import ConsoleKit
import FHIR
import LedgerCore
import NodeSupport
import RecordStore

/// What somebody who opens a record needs first: allergies, problems, medication, what is new.
struct Summary {
    struct Line {
        let reference: String
        let what: String
        let more: String
        /// Said to be dangerous: shown so, in words and form.
        var isGrave = false
    }

    private(set) var allergies: [Line] = []
    private(set) var problems: [Line] = []
    private(set) var medication: [Line] = []
    private(set) var news: [Line] = []
    /// Since when somebody waits for it.
    private let start = ContinuousClock.now

    /// Lines that stand open; the others are one click away.
    static let shownMax = 6
    /// Records of a type that are looked through: what lasts may be the first of them or the last.
    private static let readMax = Timeline.recordsPerTypeMax
    private static let newsMax = 6
    /// Of each type, to choose them from.
    private static let newsReadMax = 24
    /// What counts as news: results, documents and what was done, not its paperwork.
    private static let newsTypes = [
        "Observation", "DiagnosticReport", "DocumentReference", "Encounter", "Procedure",
        "Immunization", "Condition", "AllergyIntolerance", "MedicationRequest", "ServiceRequest",
        "ImagingStudy",
    ]

    init(of patient: Identifier, in reader: RecordReader) async throws {
        try await readAllergies(patient, reader)
        try await readProblems(patient, reader)
        try await readMedication(patient, reader)
        try await readNews(patient, reader)
    }

    /// - Returns: what cannot be read at the moment, in a line.
    private func each(
        _ type: String, _ patient: Identifier, _ reader: RecordReader, onlyActive: Bool = false,
        _ body: (VersionRow, JSONView) -> Void
    ) async throws -> [Line] {
        let rows = try reader.versions(
            ofPatient: patient, type: type, atMost: Summary.readMax, onlyActive: onlyActive)
        await reader.bring(rows)
        var unread = [VersionRow]()
        for row in rows.reversed() {
            guard let document = try await document(row, reader) else {
                unread.append(row)
                continue
            }
            if Reading(resource: document.root).mistake != nil { continue }
            body(row, document.root)
        }
        return Summary.unread(unread)
    }

    /// `nil` for what cannot be read at the moment: nobody misses the rest for it.
    private func document(_ row: VersionRow, _ reader: RecordReader) async throws -> JSONDocument? {
        do {
            return try JSONDocument(parsing: try await reader.opened(row).served())
        } catch let error as NodeError where error.isOfOne(since: start) {
            return nil
        }
    }

    /// Whoever decides by a list has to know that something is missing from it.
    private static func unread(_ rows: [VersionRow]) -> [Line] {
        guard let first = rows.first else { return [] }
        let what = rows.count == 1 ? "1 record" : "\(rows.count) records"
        return [
            Line(
                reference: first.reference, what: "\(what) cannot be read at the moment", more: "",
                isGrave: true)
        ]
    }

    private mutating func readAllergies(_ patient: Identifier, _ reader: RecordReader) async throws
    {
        var lines = [Line]()
        let unread = try await each("AllergyIntolerance", patient, reader) { row, resource in
            if resource["clinicalStatus"]?.hasCode(["inactive", "resolved"]) == true { return }
            let isGrave = resource["criticality"]?.string == "high"
            var more = [String]()
            if isGrave { more.append("high risk") }
            if let reactions = resource["reaction"] {
                more += reactions.elements.compactMap { $0["manifestation"]?.concept }
            }
            lines.append(
                Line(
                    reference: row.reference, what: Reading(resource: resource).title,
                    more: more.joined(separator: ", "), isGrave: isGrave))
        }
        allergies = unread + lines.filter(\.isGrave) + lines.filter { !$0.isGrave }
    }

    private mutating func readProblems(_ patient: Identifier, _ reader: RecordReader) async throws {
        var lines = [(key: String, line: Line)]()
        let unread = try await each("Condition", patient, reader) { row, resource in
            guard resource["abatementDateTime"] == nil,
                resource["clinicalStatus"]?.hasCode(["inactive", "remission", "resolved"]) != true
            else { return }
            let reading = Reading(resource: resource)
            let since = reading.time.start.map { "since \(FHIRTime.words(String($0.prefix(7))))" }
            lines.append(
                (
                    reading.time.start ?? "",
                    Line(reference: row.reference, what: reading.title, more: since ?? "")
                ))
        }
        problems = unread + lines.sorted { $0.key > $1.key }.map(\.line)
    }

    private mutating func readMedication(_ patient: Identifier, _ reader: RecordReader) async throws
    {
        var lines = [(key: String, line: Line)]()
        var seen = Set<[String]>()
        var unread = [Line]()
        for type in ["MedicationRequest", "MedicationStatement"] {
            // Of many years there are thousands, and each takes its time to open.
            unread += try await each(type, patient, reader, onlyActive: true) { row, resource in
                guard resource["status"]?.string == "active" else { return }
                let reading = Reading(resource: resource)
                let dosage = resource["dosageInstruction"] ?? resource["dosage"]
                let how = dosage?.first?["text"]?.filled
                // The same again is a renewal. Another dose is none, nor is what has no name.
                let isSaid = reading.title != Reading.words(type) && (how != nil || dosage == nil)
                let same = isSaid ? how ?? "" : row.reference
                guard seen.insert([reading.title, same]).inserted else { return }
                let since = reading.time.start.map {
                    "since \(FHIRTime.words(String($0.prefix(7))))"
                }
                lines.append(
                    (
                        reading.time.start ?? "",
                        Line(
                            reference: row.reference, what: reading.title,
                            more: how ?? since ?? "")
                    ))
            }
        }
        medication = unread + lines.sorted { $0.key > $1.key }.map(\.line)
    }

    private mutating func readNews(_ patient: Identifier, _ reader: RecordReader) async throws {
        var rows = [VersionRow]()
        for type in Summary.newsTypes {
            rows += try reader.newest(ofPatient: patient, type: type, atMost: Summary.newsReadMax)
        }
        // Of what was stored last, what happened last: many years may be stored in one day.
        var lines = [(key: String, line: Line)]()
        await reader.bring(rows)
        var unread = [VersionRow]()
        for row in rows {
            guard let document = try await document(row, reader) else {
                unread.append(row)
                continue
            }
            let reading = Reading(resource: document.root)
            if reading.mistake != nil { continue }
            let when = reading.time.start.map { FHIRTime.words(String($0.prefix(10))) }
            // A sentence goes on with the date.
            let finding = reading.finding.map { $0.hasSuffix(".") ? String($0.dropLast()) : $0 }
            let more = [finding, when].compactMap { $0 }.joined(separator: ", ")
            lines.append(
                (
                    reading.time.start ?? "",
                    Line(reference: row.reference, what: reading.title, more: more)
                ))
        }
        let sorted = lines.sorted { ($0.key, $1.line.what) > ($1.key, $0.line.what) }
        news = Summary.unread(unread) + sorted.prefix(Summary.newsMax).map(\.line)
    }
}
