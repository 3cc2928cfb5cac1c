import CairnKit
import Formulary

/// The safety check on the prescriber's side.
extension PrescriptionHandler {
    /// For a patient whose prescription has an open alert.
    static let awaitsReview = NodeError(
        .conflict, "the prescriber must review a safety alert before this can be dispensed",
        hint: "contact the prescriber")

    /// Checks a stored prescription against what the caller may read.
    func review(_ source: Issuer.Source) async throws -> (report: SafetyReport, open: OpenAlerts) {
        var report = try await SafetyHandler(context).safetyCheck(
            source.order.proposed(try await issuer.concept(of: source)),
            for: try await issuer.patient(of: source), except: [source.found.row.record])
        var checks = RecordChecks()
        var hasHidden = try await issuer.hasWithheldAlert(source, &checks)
        if !hasHidden {
            hasHidden = try await issuer.waitsForAlert(source, hiddenFrom: reader, &checks)
        }
        if hasHidden { report.alerts.insert(.withheld, at: 0) }
        guard report.interrupts else { return (report, OpenAlerts(report)) }
        let rest = try await issuer.withoutCounterparts(report, of: source).rest
        return (report, OpenAlerts(rest, overridden: try await overrides(of: source)))
    }

    func overrides(of source: Issuer.Source) async throws -> [AlertOverride] {
        try await open(readable(await issuer.overrides(of: source))).map { AlertOverride($0.json) }
    }

    /// Completes the DetectedIssue of each alert, or stores one if none was raised.
    func override(_ open: OpenAlerts, of source: Issuer.Source, reason: String) async throws {
        let turn = await issuer.turns.take([source.overrideKey])
        defer { turn.end() }
        let known = try await overrides(of: source).map(\.alert)
        let raised = try await issuer.raisedAlertsByText(of: source)
        let author = try await author()
        let entries = try open.alerts.filter { !known.contains($0.text) }.map { alert in
            let issue = try issuer.issue(
                alert.overridden(reason: reason, by: author, atMs: ledger.nowMs), about: alert,
                of: source, system: AlertOverride.system)
            guard let row = raised[alert.text] else {
                return JSONObject.creating(AlertOverride.type, issue)
            }
            return .putting(AlertOverride.type, id: row.fhirID, issue, etag: row.etag)
        }
        try await write(entries)
    }

    /// Writes a transaction as the caller.
    func write(_ entries: [JSONObject]) async throws {
        guard !entries.isEmpty else { return }
        let request = WriteRequest(caller: caller, base: call.serverBase, reader: reader)
        try await BundleProcessor(records, request).write(entries)
    }

    func readable(_ found: [FoundRecord]) throws -> [FoundRecord] {
        try found.filter { try !$0.row.deleted && reader.judge($0, .read).decision.isPermitted }
    }
}
