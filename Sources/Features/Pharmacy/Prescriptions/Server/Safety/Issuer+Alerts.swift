import CairnKit
import Formulary
import Sharing

/// Severe alerts as DetectedIssues: raised when a prescription is written, until they are
/// overridden.
extension Issuer {
    private static let unchecked = WriteWarning(
        "The record is stored, but its safety check failed. Check it yourself.")
    private static let forTheDead = WriteWarning(
        "The patient is recorded as having died. This prescription is not dispensed or given.")

    func check(written orders: [VersionRow], _ writer: RecordReader) async -> [Identifier:
        [WriteWarning]]
    {
        var warnings = [Identifier: [WriteWarning]]()
        var checks = RecordChecks()
        for row in orders {
            do {
                if row.type == "MedicationAdministration" {
                    warnings[row.record] = try await check(dose: row, writer, &checks).map { [$0] }
                    continue
                }
                guard try isActive(row), let source = try await source(row.record),
                    source.isActive || source.isDeceased,
                    MedicationState(source.order.json, nowMs: Int64(clamping: ledger.nowMs))
                        .isCurrent
                else { continue }
                let found =
                    try await source.isDeceased ? [Self.forTheDead] : check(source, writer, &checks)
                if !found.isEmpty { warnings[row.record] = found }
            } catch {
                FailureLog.note("checking a prescription", error)
                warnings[row.record] = [Self.unchecked]
            }
        }
        return warnings
    }

    /// A warning if a dose was given of a prescription that waits, and that the writer may read.
    private func check(dose row: VersionRow, _ writer: RecordReader, _ checks: inout RecordChecks)
        async throws -> WriteWarning?
    {
        let dose = try await records.open(row, for: .rule).parsed()
        guard dose.counts,
            let id = dose.reference("request")?.id(ofType: "MedicationRequest"),
            let order = try records.index.current(type: "MedicationRequest", fhirID: id),
            !order.deleted, try isActive(order), let source = try await source(order.record),
            try writer.forRound().mayRead(source.found)
        else { return nil }
        if try await needsCountersignature(source) {
            return WriteWarning(
                "The dose is stored, but no prescriber has signed its prescription. Tell a doctor "
                    + "now.")
        }
        guard try await awaitsOverride(source, &checks) else { return nil }
        return WriteWarning(
            "The dose is stored, but its prescription has a severe safety alert and must not be "
                + "given. Tell a doctor now.")
    }

    private func check(_ source: Source, _ writer: RecordReader, _ checks: inout RecordChecks)
        async throws -> [WriteWarning]
    {
        let report = try await reports(on: source, &checks)[0]
        let open = try await openAlerts(in: report, of: source)
        var warnings = [WriteWarning]()
        if !open.isEmpty {
            let issues = await FailureLog.attempt("recording an alert") {
                try await raise(open.alerts, of: source, as: writer.request.caller)
            }
            let waits = try await awaitsOverride(source, &checks)
            for (place, alert) in open.alerts.enumerated() {
                let consequence =
                    alert.isFatal
                    ? "This prescription is never dispensed or given."
                    : waits
                        ? "It is not dispensed or given until a prescriber overrides the alert."
                        : alert.kind == .unreadable
                            ? "A doctor is asked to review it."
                            : "The treatment goes on, and a doctor is asked to review it."
                let name = issues.map { " (\($0[place]))" } ?? ""
                warnings.append(
                    WriteWarning(
                        "Severe safety alert\(name). \(consequence)",
                        detail: try mayQuote(alert, to: writer) ? alert.text : nil))
            }
        }
        if try await needsCountersignature(source) {
            warnings.append(
                WriteWarning(
                    "It is not dispensed or given until a practitioner countersigns it."))
        }
        if !report.recognised {
            warnings.append(
                WriteWarning("The medicine is not in the formulary. Check it yourself."))
        }
        if report.hasUnreadRecords {
            warnings.append(
                WriteWarning(
                    "An allergy, problem or medicine of the patient has only a code that cannot be "
                        + "read. Check it yourself."))
        }
        return warnings
    }

    private func mayQuote(_ alert: SafetyAlert, to writer: RecordReader) throws -> Bool {
        let sources = try alert.sources(in: records.index)
        return try sources.allSatisfy { try writer.judge($0, .read).decision.isPermitted }
            && sources.allSatisfy { try writer.authorize(.opening, $0) }
    }

    /// Stores a preliminary DetectedIssue for each alert that has none.
    ///
    /// - Returns: the reference of each alert's issue.
    private func raise(_ alerts: [SafetyAlert], of source: Source, as caller: Caller) async throws
        -> [String]
    {
        let turn = await turns.take([source.overrideKey])
        defer { turn.end() }
        var known = try await raisedAlertsByText(of: source)
        let new = alerts.filter { known[$0.text] == nil }
        if !new.isEmpty {
            let entries = try new.map { alert in
                JSONObject.creating(
                    AlertOverride.type,
                    try issue(
                        alert.raised(atMs: ledger.nowMs), about: alert, of: source,
                        system: AlertOverride.raisedSystem))
            }
            let written = try await BundleProcessor(
                records, WriteRequest(caller: caller, reader: nil)
            )
            .write(entries)
            for (alert, outcome) in zip(new, written) { known[alert.text] = outcome.row }
        }
        return alerts.map { known[$0.text]?.reference ?? AlertOverride.type }
    }

    /// A DetectedIssue's elements, with those that tie it to its prescription. It is as sensitive
    /// as all that it quotes.
    func issue(_ elements: JSONObject, about alert: SafetyAlert, of source: Source, system: String)
        throws -> JSONObject
    {
        let about = try [source.found] + alert.sources(in: records.index)
        return elements.adding([
            "meta": AlertOverride.meta(about.flatMap(\.data.sensitivity.codes)),
            "identifier": [JSONObject.identifier(system, source.overrideKey)],
            "patient": source.patient.map { JSONObject.reference($0.reference) },
            "implicated": about.map { JSONObject.reference($0.row.reference) },
        ])
    }

    /// The DetectedIssues of a prescription that nobody has overridden.
    func raisedAlerts(of source: Source) throws -> [FoundRecord] {
        let key = TokenMatch.exact(system: AlertOverride.raisedSystem, code: source.overrideKey)
        let clauses: [IndexClause] = [
            .token(parameter: "identifier", anyOf: [key]), CopyMark.absent,
        ]
        return try records.index.rows(
            IndexQuery(type: AlertOverride.type, clauses: clauses, limit: .max), in: .whole)
    }

    func raisedAlertsByText(of source: Source) async throws -> [String: VersionRow] {
        var rows = [String: VersionRow]()
        for stored in try await records.open(raisedAlerts(of: source).map(\.row), for: .rule) {
            rows[AlertOverride(try stored.parsed()).alert] = stored.row
        }
        return rows
    }

    /// A report's severe alerts, without those that a practitioner has overridden.
    func openAlerts(in report: SafetyReport, of source: Source) async throws -> OpenAlerts {
        guard report.interrupts else { return OpenAlerts(report) }
        let known = try await records.open(overrides(of: source).map(\.row), for: .rule).map {
            AlertOverride(try $0.parsed())
        }
        return OpenAlerts(
            try await withoutCounterparts(report, of: source).rest, overridden: known)
    }

    /// An alert about two medicines is overridden once, at either of them.
    ///
    /// - Returns: the report without the alerts that were overridden at the other medicine, and
    ///   those overrides.
    func withoutCounterparts(_ report: SafetyReport, of source: Source) async throws -> (
        rest: SafetyReport, overrides: [FoundRecord]
    ) {
        let marked = IndexClause.token(
            parameter: "identifier", anyOf: [.system(AlertOverride.system)])
        let changedMs = try await lastChange(of: source).row.lastUpdatedMs
        var rest = report
        var overrides = [FoundRecord]()
        for found in try find(
            AlertOverride.type, naming: source.found.row, as: "implicated",
            [marked, CopyMark.absent]) where found.row.lastUpdatedMs >= changedMs
        {
            let stored = try await records.open(found.row, for: .rule)
            let issue = try stored.parsed()
            guard try isPractitioner(stored.sidecar.author), issue["status"]?.string == "final",
                let other = try await found.row.implicated(in: records).first??.row.record
            else { continue }
            let count = rest.alerts.count
            rest.alerts.removeAll {
                $0.issueCode == issue["code"]?.code && $0.records.contains(other)
            }
            if rest.alerts.count < count { overrides.append(found) }
        }
        return (rest, overrides)
    }
}
