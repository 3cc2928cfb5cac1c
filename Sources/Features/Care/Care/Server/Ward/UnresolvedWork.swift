import CairnKit
import Formulary
import Orders
import Prescriptions

/// What is still open when a patient is to leave, as far as the caller may read.
struct UnresolvedWork {
    private var items: [(text: String, path: String?)] = []
    /// Whether she has prescriptions or doses that the caller may not read.
    let hasHidden: Bool

    init(of stay: CareRecord, _ list: MedicationList, _ chart: Chart) async throws {
        let care = chart.handler
        let reader = care.reader
        let patient = chart.patient
        let record = patient.stored.row.record
        let round = try await PatientRound(of: record, stay: stay.stored, reader.forRound())
        hasHidden = round.hasHidden
        if hasHidden { add(PatientRound.hiddenNotice, nil) }
        let missed: [String] =
            round.lines.compactMap { $0.omission?.text }
            + round.unprescribed.map { line($0.title, PatientRound.unprescribedNotice) }
        for text in missed { add(text, EntryForm.round.path(patient.id)) }
        var isWhole = list.unread.isEmpty
        for source in care.services.all((any ResultSource).self) {
            let critical = try await source.unacknowledgedCritical(ofPatient: record, reader)
            isWhole = isWhole && critical.isComplete
            for (stored, path) in critical.results {
                let reading = try CareRecord(stored).reading
                let result = line(
                    reading.shownTitle, reading.finding, LocalTime.words(reading.time.start))
                add(localized("Critical result, not yet acknowledged.") + " " + result, path)
            }
        }
        if let score = try await PatientQueue(care: care).triage(stay), score.isUrgent {
            let when = Local.minute(score.takenMs)
            add(line(localized("Early warning"), translated(score.text), when), stay.chartPath)
        }
        let scope = try await VisitScope(stay.stored, of: record, reader)
        for pending in try await reader.orders.pending(in: scope) {
            add(pending.text, "/patients/\(patient.id)#\(pending.stored.row.reference)")
        }
        let subjects = try reader.combined(record).subjects
        let orders = list.current.filter { $0.isPrescription && !$0.isCopy }.map(\.stored.row)
        let alerts = try await OrderAlerts(of: orders, about: subjects, reader.access)
        let medicines = MedicationPage.medicinesPath(patient.id)
        let alerted = try orders.map(\.record).filter { try alerts.hasAlert($0, for: reader) }
        let severe = alerted.isEmpty ? [] : try await Self.severeAlerts(list, chart)
        for entry in list.current {
            let own = entry.stored.row.record
            if alerted.contains(own) {
                let texts = severe.filter { $0.records.contains(own) }.map { translated($0.text) }
                let what: String? = texts.isEmpty ? nil : texts.joined(separator: " ")
                add(line(entry.title, localized("Open safety alert"), what), medicines)
            }
            if entry.isOnHold || entry.awaitsReview || !entry.isCopy && entry.reportedStop != nil {
                let reason = entry.json["statusReason"]?.concept
                add(line(entry.title, entry.caveat.map(translated), reason), medicines)
            }
        }
        for subject in subjects {
            for draft in try await care.service.drafts.all(ofSubject: subject) {
                let author = await care.name(of: draft.value.author, isOwn: false)
                add(line(localized("Unsigned draft"), author), stay.chartPath)
            }
        }
        if !isWhole { add(localized("Some records cannot be read at the moment."), nil) }
    }

    /// As the caller's own check words them.
    private static func severeAlerts(_ list: MedicationList, _ chart: Chart) async throws
        -> [SafetyAlert]
    {
        let report = try await SafetyHandler(chart.handler.context).safetyCheck(
            together: Set(list.current.map(\.stored.row.record)), for: chart.patient.stored)
        return report.alerts.filter { $0.severity == .severe }
    }

    private mutating func add(_ text: String, _ path: String?) { items.append((text, path)) }

    /// For a confirmation, which is asked again if something is added.
    var warnings: [String] { items.map { localized("Unresolved: \($0.text)") } }

    func write(_ html: inout HTML) {
        html.section(localized("Unresolved"), id: "unresolved") { html in
            html.worklist(
                items.map { WorkItem($0.text, path: $0.path) },
                empty: localized("None in the records that you can read."))
        }
    }
}
