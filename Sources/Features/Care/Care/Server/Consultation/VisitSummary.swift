import CairnKit
import Formulary
import Orders
import Prescriptions

/// What a visit's summary and a discharge letter say, as far as the caller may read.
struct VisitSummary {
    /// The system of the identifier of a letter that a discharge wrote. Its value is the stay's id.
    static let letterSystem = "urn:cairn:discharge-letter"

    private let scope: VisitScope
    private(set) var sections: [SummarySection]
    /// Why there may be more, as sentences.
    let gaps: [String]
    private let hidesMedicines: Bool
    private let care: CareReader

    /// - Parameter stopping: the reasons for the stops that are about to be saved, by record.
    init(
        of visit: CareRecord, about patient: CareRecord, withNotes: Bool,
        stopping: [Identifier: String] = [:], _ care: CareReader
    ) async throws {
        let record = patient.stored.row.record
        let scope = try await VisitScope(visit.stored, of: record, care.reader)
        let list = try await MedicationList.withDoses(
            of: record, in: care.reader, sinceMs: scope.openedMs)
        let history = PatientHistory(of: record, care.reader)
        let allergies = try await history.allergies()
        let problems = scope.isStay ? try await history.problems() : nil
        let pending = try await care.reader.orders.pending(in: scope)
        let unknown = [localized("The writer knows of none. Ask the patient.")]
        func lines(_ type: String, besides told: [SummaryLine] = []) async throws -> [SummaryLine] {
            let found = try scope.find(type).filter { one in
                !told.contains { $0.stored.row == one.row }
            }
            return try await Self.lines(scope.open(found.reversed()), nowMs: care.nowMs)
        }
        var named = [StoredVersion]()
        for diagnosis in visit.json.items("diagnosis") {
            let known = try await care.resolve(diagnosis.reference("condition")?.literal)
            if let known, try care.reader.combined(record).ids.contains(known.patientID ?? "") {
                named.append(known.stored)
            }
        }
        var diagnoses = try Self.lines(named + (problems?.versions ?? []), nowMs: care.nowMs)
        diagnoses = try await lines("Condition", besides: diagnoses) + diagnoses
        let warnings =
            try allergies.versions.map { SummaryLine($0, Essentials.words(try CareRecord($0))) }
            + list.prohibited.map { SummaryLine($0.stored, $0.prohibition) }
        let notes = withNotes ? try await lines("DocumentReference") : []
        var sections = [
            SummarySection(localized("Notes"), notes),
            SummarySection(localized("Diagnoses"), diagnoses),
            SummarySection(
                localized("Allergies"), warnings, notes: warnings.isEmpty ? unknown : []),
        ]
        let hidesMedicines = try scope.hidesMedicines()
        if list.current.isEmpty || hidesMedicines {
            let why = hidesMedicines ? [localized("Some are withheld. Ask the patient.")] : unknown
            sections.append(SummarySection(localized("Current medicines"), [], notes: why))
        }
        sections += try await MedicineChanges(list, in: scope, stopping: stopping)
            .sections(Treatments(care.services))
        sections.append(SummarySection(localized("Pending or preliminary"), pending))
        sections += try await care.reader.orders.results(in: scope)
        let orders = try await lines("ServiceRequest", besides: pending)
        sections.append(SummarySection(localized("Orders and referrals"), orders))
        sections.append(SummarySection(localized("Procedures"), try await lines("Procedure")))
        let unread = list.unread + allergies.unread + (problems?.unread ?? [])
        gaps = try await Essentials.gaps(about: record, unread: unread, care)
        self.hidesMedicines = hidesMedicines
        self.scope = scope
        self.sections = sections
        self.care = care
    }

    /// Each record once, unless it does not count.
    private static func lines(_ versions: [StoredVersion], nowMs: Int64) throws -> [SummaryLine] {
        var seen = Set<Identifier>()
        return try versions.filter { seen.insert($0.row.record).inserted }.compactMap { stored in
            let record = try CareRecord(stored)
            let reading = record.reading
            let isProhibition =
                record.json.isNegated && RecordStatus.openOrder.contains(reading.state ?? "")
            guard record.json.counts || isProhibition else { return nil }
            let isDiagnosis = record.type == "Condition"
            return SummaryLine(
                stored, isDiagnosis ? reading.diagnosisTitle : reading.shownTitle,
                [
                    reading.ending(nowMs: nowMs).map(translated),
                    isDiagnosis ? nil : LocalTime.words(reading.time.start),
                    record.json.references("author").first?.display,
                ])
        }
    }

    /// Replaces what may not go on paper with a notice: what the patient objects to, and what is
    /// sensitive.
    ///
    /// - Parameters:
    ///   - allowed: the sensitivity classes that stay; `nil` for all.
    ///   - keepsOwn: whether the records that name the visit stay in any case.
    /// - Returns: each line that was removed, with the cause.
    mutating func withhold(allowing allowed: Set<String>?, keepsOwn: Bool) async throws -> [String]
    {
        var withheld: [String] =
            hidesMedicines ? [localized("medicines that you may not read")] : []
        for (place, section) in sections.enumerated() {
            var kept = [SummaryLine]()
            for line in section.lines {
                if keepsOwn, try line.sources.allSatisfy({ scope.isNamed(by: try $0.parsed()) }) {
                    kept.append(line)
                } else if let barred = try line.sources.first(where: { try !care.mayPassOn($0) }) {
                    withheld.append(try care.withheld(line.text, barred))
                } else if let allowed,
                    try await !line.classes(in: care.records).isSubset(of: allowed)
                {
                    withheld.append(localized("\(line.text) (sensitive)"))
                } else {
                    kept.append(line)
                }
            }
            guard kept.count < section.lines.count else { continue }
            sections[place].lines = kept
            sections[place].notes.append(localized("Some are withheld. Ask the patient."))
        }
        return withheld
    }
}
