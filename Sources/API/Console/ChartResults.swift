import AccessPolicy
import ClinicalModel
import ConsoleKit
import FHIR
import LedgerCore
import Localization
import NodeSupport
import RecordStore

/// A patient's unacknowledged critical results, latest vital signs and recent results.
struct ChartResults {
    private struct Critical {
        let reference: String
        let title: String
        let text: String
        let when: String
        /// The path of the page on which the result is acknowledged.
        let path: String
    }

    private let patient: Identifier
    private let reader: RecordReader
    private let interpret: (JSONView) -> Interpretation
    private var critical: [Critical] = []
    private var vitals: [Measurement] = []
    private(set) var table = ResultTable(values: [], hasOlder: false)
    private var reports: [WorkItem] = []
    private var hasOlderReports = false
    private var isIncomplete = false

    /// LOINC codes of blood pressure, pulse, respiration, temperature and oxygen saturation. Each
    /// sign is read by itself, so that a monitor's pulses cannot crowd out a blood pressure.
    private static let signs = [
        Measurement.panels + [Measurement.systolic, Measurement.diastolic],
        ["8867-4"], ["9279-1"], ["8310-5", "8331-1"], ["2708-6", "59408-5"],
    ]
    /// Records read of one sign, of all other vital signs, and for the table.
    private static let signMax = 6
    private static let otherSignsMax = 24
    private static let resultsMax = 150
    private static let reportsMax = 50
    /// More are collapsed, so that the vital signs stay on the first screen.
    private static let criticalShownMax = 4

    /// - Parameter source: `nil` for a caller who does not follow up critical results.
    init(
        of patient: Identifier, _ reader: RecordReader, source: (any ResultSource)?,
        interpret: @escaping (JSONView) -> Interpretation
    ) async throws {
        self.patient = patient
        self.reader = reader
        self.interpret = interpret
        async let unacknowledged = source?.unacknowledgedCritical(ofPatient: patient, reader)
        try await readVitals()
        let others = ["vital-signs", "survey", "social-history", "activity"]
        let (values, hasOlder) = try await read(
            Self.resultsMax, .codes("category", others, negated: true),
            .codes("code", Self.signs.flatMap(\.self), negated: true),
            .notEnteredInError)
        table = ResultTable(values: values, hasOlder: hasOlder)
        try await readReports()
        do {
            let found = try await unacknowledged
            for (stored, path) in found?.results ?? [] {
                let next = try await line(stored, path: path)
                critical.append(next)
            }
            if found?.isComplete == false { isIncomplete = true }
        } catch let error as NodeError where [.damaged, .unavailable].contains(error.code) {
            isIncomplete = true
        }
    }

    private func line(_ stored: StoredVersion, path: String) async throws -> Critical {
        let reading = Reading(resource: try stored.parsed())
        let values = try await Measurement.all(in: [stored], reader, interpret).values
            .filter { $0.interpretation.level == .critical }
            .map { value in
                [
                    "\(translatedTerm(value.title)) \(value.valueWithUnit)",
                    translated(value.interpretation.word), value.remark,
                ]
                .compactMap(\.self).joined(separator: " · ")
            }
        let report = [reading.shownTitle, reading.finding, localized("Critical"), stored.gap]
            .compactMap(\.self)
        return Critical(
            reference: stored.row.reference, title: reading.shownTitle,
            text: values.isEmpty ? report.joined(separator: " · ") : values.joined(separator: "; "),
            when: reading.time.start.map(Local.date) ?? localized("undated"), path: path)
    }

    private mutating func readReports() async throws {
        let found = try await PatientHistory(of: patient, reader).reports(atMost: Self.reportsMax)
        if !found.unread.isEmpty { isIncomplete = true }
        hasOlderReports = found.hasOlder
        reports = try found.versions.map { stored in
            let reading = Reading(resource: try stored.parsed())
            let when = reading.time.start.map(Local.date) ?? localized("undated")
            return WorkItem(
                reading.shownTitle, path: "#\(stored.row.reference)",
                detail: Local.joined(
                    [reading.finding, when, stored.gap].compactMap(\.self), separator: " · "),
                badge: reading.state == "final" ? nil : reading.state.map(translatedTerm))
        }
    }

    var isEmpty: Bool { table.values.isEmpty && reports.isEmpty && !hasOlderReports }

    func writeResults(to html: inout HTML) {
        table.write(to: &html)
        guard !reports.isEmpty || hasOlderReports else { return }
        html.section(localized("Reports"), id: "reports") { html in
            if !reports.isEmpty { html.worklist(reports, empty: "") }
            if hasOlderReports {
                html.paragraph(localized("Older results are in the timeline."), style: "quiet")
            }
        }
    }

    private mutating func readVitals() async throws {
        let valid = CodeFilter.counted("Observation")
        var values = [Measurement]()
        for codes in Self.signs {
            values += try await read(Self.signMax, .codes("code", codes), valid).values
        }
        let main = Set(values.map(\.test) + Self.signs.joined())
        values += try await read(
            Self.otherSignsMax, .codes("category", ["vital-signs"]),
            .codes("code", Self.signs.flatMap(\.self), negated: true), valid
        ).values
        let nowMs = Int64(clamping: reader.records.clock())
        // Drop a BMI that is older than the newest weight: the banner shows the current BMI.
        let weighedMs = values.filter { BodySize.weightCodes.contains($0.test) }.map(\.timeMs)
            .max()
        values.removeAll { $0.test == "39156-5" && $0.timeMs < weighedMs ?? .min }
        var seen = Set<String>()
        for test in values.map(\.test) where seen.insert(test).inserted {
            let series = values.filter { $0.test == test }.sorted { $0.timeMs > $1.timeMs }
            // A value without a date, or dated in the future, supersedes no other.
            let last = series.firstIndex { $0.time != nil && $0.timeMs <= nowMs } ?? 0
            let shown = series[...last].max { $0.interpretation.level < $1.interpretation.level }
            guard let shown, main.contains(test) || shown.interpretation.level > .normal else {
                continue
            }
            vitals.append(shown)
        }
        vitals.sort {
            max($0.interpretation.level, .normal) > max($1.interpretation.level, .normal)
        }
    }

    private mutating func read(_ limit: Int, _ filters: CodeFilter...) async throws
        -> (values: [Measurement], hasOlder: Bool)
    {
        let (rows, hasOlder) = try reader.compartment(patient).latest(
            types: ["Observation"], where: filters, atMost: limit)
        let (versions, unread) = try await reader.readable(rows)
        let measured = try await Measurement.all(in: versions, reader, interpret)
        if unread + measured.unread > 0 { isIncomplete = true }
        return (measured.values, hasOlder)
    }

    /// Whether any range shown is the catalogue's.
    var usesCatalogue: Bool {
        (vitals + table.values).contains(where: \.interpretation.isFromCatalogue)
    }

    func writeCritical(to html: inout HTML, patient name: String) {
        if isIncomplete {
            html.paragraph(
                localized(
                    """
                    Some results or vital signs of \(name) cannot be read at the moment. They may \
                    be critical.
                    """
                ), style: "alert")
        }
        guard !critical.isEmpty else { return }
        html.element("section", [("id", "critical")]) { html in
            let count = critical.count
            html.element(
                "h2",
                localized(
                    "\(name) has \(count) unacknowledged critical result",
                    plural: "\(name) has \(count) unacknowledged critical results", count: count))
            // A monitor's many readings must not push another test's result out of sight.
            var seen = Set<String>()
            let shown = critical.filter {
                count <= Self.criticalShownMax || seen.insert($0.title).inserted
            }.prefix(Self.criticalShownMax)
            list(shown, &html)
            let rest = critical.filter { !shown.map(\.reference).contains($0.reference) }[...]
            guard !rest.isEmpty else { return }
            html.element("details") { html in
                let titles = Set(rest.map(\.title)).sorted().joined(separator: ", ")
                html.element("summary", localized("\(rest.count) more: \(titles)"))
                list(rest, &html)
            }
        }
    }

    private func list(_ lines: ArraySlice<Critical>, _ html: inout HTML) {
        html.element("ul") { html in
            for line in lines {
                html.element("li") { html in
                    html.recordLink(line.reference, level: .critical) { html in
                        html.element("b", line.text)
                        html.element("small", line.when)
                    }
                    html.linkButton(localized("Review"), line.path)
                }
            }
        }
    }

    func writeVitals(to html: inout HTML) {
        guard !vitals.isEmpty else { return }
        html.element(
            "section", [("id", "vitals"), ("aria-label", localized("Latest vital signs"))]
        ) { html in
            for sign in vitals {
                html.recordLink(sign.reference, level: sign.interpretation.level) { html in
                    html.element("small", translatedTerm(sign.title))
                    html.element("b", Local.isolated(sign.valueWithUnit))
                    html.text(" ")
                    html.element("span", translated(sign.interpretation.word))
                    html.element(
                        "small",
                        [sign.when, sign.remark].compactMap(\.self).joined(separator: ", "))
                }
            }
        }
    }
}
