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
        let report = try await SafetyHandler(context).safetyCheck(
            source.order.proposed(try await issuer.concept(of: source)),
            for: try await issuer.patient(of: source), except: [source.found.row.record])
        guard report.interrupts else { return (report, OpenAlerts(report)) }
        return (report, OpenAlerts(report, overridden: try await overrides(of: source)))
    }

    /// The alerts of a held order that gets no token, such as one without a quantity from HL7.
    func holdPage(_ stored: StoredVersion, _ values: FormValues?) async throws -> Response? {
        guard let source = try await issuer.source(stored.row.record),
            try issuer.dispensableTerms(of: source) == nil,
            try ledger.entry(source.id) == nil, try await issuer.isHeld(source)
        else { return nil }
        let (report, open) = try await review(source)
        let list = "/care/patients/\(source.patient?.fhirID ?? "")/medicines"
        if let reason = open.reason(in: values?.override) {
            try await override(open, of: source, reason: reason)
            return .saved(next: list)
        }
        return await about(try await issuer.patient(of: source).row).page(
            title: source.order.medicine ?? localized("Medicine")
        ) { html in
            html.paragraph(DosageText.shown(source.order.json) ?? "", style: "lead")
            html.safetyReport(report)
            Form(
                "", action: "/prescriptions/\(stored.row.fhirID)/override", fields: open.fields,
                button: localized("Override"), cancel: list
            )
            .write(&html, errors: values.map(open.errors) ?? [])
        }
    }

    func overrides(of source: Issuer.Source) async throws -> [AlertOverride] {
        try await open(readable(await issuer.overrides(of: source))).map { AlertOverride($0.json) }
    }

    /// Stores a DetectedIssue for each alert, once.
    func override(_ open: OpenAlerts, of source: Issuer.Source, reason: String) async throws {
        let known = try await overrides(of: source).map(\.alert)
        let author = try await author()
        let patient = try await issuer.patient(of: source)
        let entries = try open.alerts.filter { !known.contains($0.text) }.map { alert in
            let about = try [source.found] + alert.sources(in: records.index)
            let issue = alert.overridden(
                reason: reason, by: author, atMs: ledger.nowMs
            ).adding([
                "meta": AlertOverride.meta(about.flatMap(\.data.sensitivity.codes)),
                "identifier": [JSONObject.identifier(AlertOverride.system, source.overrideKey)],
                "patient": JSONObject.reference(patient.row.reference),
                "implicated": about.map { JSONObject.reference($0.row.reference) },
            ])
            return JSONObject.creating(AlertOverride.type, issue)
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
