import AccessPolicy
import ClinicalModel
import ConsoleKit
import FHIR
import FHIRAPI
import LedgerCore
import Localization
import NodeSupport
import RecordStore

/// What somebody who opens a record needs first: allergies, problems and medication.
struct Summary {
    struct Line {
        let reference: String
        let what: String
        let more: String
        /// The members that hold this record or an equivalent one.
        var sources: [Identifier] = []
        /// Whether it is highlighted as dangerous.
        var isGrave = false
        /// Whether it is a problem or an allergy in free text.
        var isUncoded = false
        /// Whether it is a copy from which its custodian has left text out.
        var isExcerpt = false
        /// Whether it is an order not to give a medicine.
        var isProhibition = false
    }

    private struct Opened {
        let sidecar: Sidecar
        let reference: String
        let reading: Reading
        let custodian: Identifier

        init(_ stored: StoredVersion, _ reader: RecordReader) throws {
            sidecar = stored.sidecar
            reference = stored.row.reference
            reading = Reading(resource: try stored.parsed())
            custodian = stored.sidecar.origin?.custodian ?? reader.access.member
        }

        var resource: JSONView { reading.resource }

        func line(_ more: String, isGrave: Bool = false) -> Line {
            let needsCode = ["Condition", "AllergyIntolerance"].contains(resource.resourceType)
            return Line(
                reference: reference, what: translatedTerm(reading.namedTitle), more: more,
                sources: [custodian],
                isGrave: isGrave, isUncoded: needsCode && resource.codes("code").isEmpty,
                isExcerpt: sidecar.has(.incomplete))
        }
    }

    private(set) var allergies: [Line] = []
    /// Allergy statements that disagree. They are not among `allergies`.
    private(set) var conflicts: [[Line]] = []
    private(set) var problems: [Line] = []
    private(set) var medication: [Line] = []

    /// Types of which the reader's roles show none.
    let hiddenTypes: [String]
    /// Types of which some could be hidden from the reader.
    let doubtfulTypes: [String]
    /// When loading began, which limits the time spent on unreadable records.
    private let start = ContinuousClock.now

    static let types = ["AllergyIntolerance", "Condition", "MedicationRequest"]

    init(of patient: Identifier, in reader: RecordReader) async throws {
        hiddenTypes = Summary.types.filter(reader.rolesHide)
        doubtfulTypes = Summary.types.filter(reader.mayLack)
        try await readAllergies(patient, reader)
        try await readProblems(patient, reader)
        try await readMedication(patient, reader)
    }

    /// The members that its lines come from.
    var sources: Set<Identifier> {
        Set((allergies + conflicts.joined() + problems + medication).flatMap(\.sources))
    }

    /// - Returns: a warning line if some records cannot be read.
    private func each(
        _ type: String, _ patient: Identifier, _ reader: RecordReader,
        _ body: (Opened) -> Void
    ) async throws -> [Line] {
        let rows = try reader.compartment(patient).versions(type: type)
        await reader.bring(rows)
        var unread = [VersionRow]()
        for row in rows.reversed() {
            if let record = try await open(row, reader) { body(record) } else { unread.append(row) }
        }
        return Summary.unread(unread)
    }

    /// `nil` for a record that cannot be read now, so that the others are still shown.
    private func open(_ row: VersionRow, _ reader: RecordReader) async throws -> Opened? {
        do {
            return try Opened(await reader.opened(row), reader)
        } catch let error as NodeError where error.isOfOne(since: start) {
            return nil
        }
    }

    /// A warning line, because a clinician must know that a list is incomplete.
    private static func unread(_ rows: [VersionRow]) -> [Line] {
        guard let first = rows.first else { return [] }
        let what = localized(
            "\(rows.count) record cannot be read at the moment",
            plural: "\(rows.count) records cannot be read at the moment", count: rows.count)
        return [
            Line(
                reference: first.reference, what: what, more: "",
                isGrave: true)
        ]
    }

    private mutating func readAllergies(_ patient: Identifier, _ reader: RecordReader) async throws
    {
        var comparison = AllergyComparison<Line>()
        var current = [Line]()
        let unread = try await each("AllergyIntolerance", patient, reader) { record in
            let resource = record.resource
            let reading = record.reading
            let isOver = !ClinicalState.isCurrent(allergy: resource)
            let ended = reading.mistake ?? (isOver ? reading.state : nil)
            let risk = resource["criticality"]?.string
            let isGrave = risk == "high" && ended == nil
            var more = [
                ended.map(translatedTerm),
                ["high": localized("high risk"), "low": localized("low risk")][risk ?? ""],
            ]
            more += resource.items("reaction").map { reading.name(of: $0["manifestation"]) }
            let line = record.line(
                more.compactMap(\.self).joined(separator: ", "), isGrave: isGrave)
            comparison.add(line, resource, from: record.sidecar)
            if ended == nil { current.append(line) }
        }
        conflicts = comparison.conflicts
        let disputed = Set(conflicts.joined().map(\.reference))
        let lines = Summary.agreeing(current.filter { !disputed.contains($0.reference) })
        allergies = unread + lines.filter(\.isGrave) + lines.filter { !$0.isGrave }
    }

    /// Lines of different members that read the same, as one with all its sources.
    private static func agreeing(_ lines: [Line]) -> [Line] {
        var merged = [Line]()
        var places = [[String]: Int]()
        for line in lines {
            let key = [line.what, line.more]
            if let place = places[key],
                !line.sources.contains(where: merged[place].sources.contains)
            {
                merged[place].sources += line.sources
                if line.isExcerpt { merged[place].isExcerpt = true }
            } else {
                places[key] = merged.count
                merged.append(line)
            }
        }
        return merged
    }

    private mutating func readProblems(_ patient: Identifier, _ reader: RecordReader) async throws {
        var lines = [(key: String, line: Line)]()
        let current = try await PatientHistory(of: patient, reader).problems()
        for record in try current.versions.map({ try Opened($0, reader) }) {
            let resource = record.resource
            let reading = record.reading

            let hasOnset = resource["onsetDateTime"] != nil || resource["onsetPeriod"] != nil
            let since = reading.time.start.map {
                let month = Local.date(String($0.prefix(7)))
                return hasOnset ? localized("since \(month)") : localized("recorded \(month)")
            }
            let doubt = resource.codes("verificationStatus")
                .first(where: ["provisional", "differential", "unconfirmed"].contains)
            let more = Local.joined([doubt.map(translatedTerm), since].compactMap(\.self))
            lines.append((reading.time.start ?? "", record.line(more)))
        }
        problems =
            Summary.unread(current.unread)
            + Summary.agreeing(lines.sorted { $0.key > $1.key }.map(\.line))
    }

    private mutating func readMedication(_ patient: Identifier, _ reader: RecordReader) async throws
    {
        let list = try await MedicationList(of: patient, in: reader)
        medication = Summary.unread(list.unread)
        medication += list.prohibited.map { entry in
            Line(
                reference: entry.stored.row.reference, what: entry.prohibition, more: "",
                sources: [entry.stored.sidecar.origin?.custodian ?? reader.access.member],
                isGrave: true, isProhibition: true)
        }
        var places = [[String]: Int]()
        for entry in list.current {
            let reference = entry.stored.row.reference
            let custodian = entry.stored.sidecar.origin?.custodian ?? reader.access.member
            // Merge renewals: the same named medication with the same dosage.
            let key = [entry.name == nil ? reference : entry.title, entry.detail ?? ""]
            if let place = places[key] {
                medication[place].sources.append(custodian)
                continue
            }
            places[key] = medication.count
            let since = Reading(resource: entry.json).time.start.map {
                localized("since \(Local.date(String($0.prefix(7))))")
            }
            medication.append(
                Line(
                    reference: reference, what: entry.title, more: entry.detail ?? since ?? "",
                    sources: [custodian]))
        }
    }
}
