import CairnKit
import Formulary

/// Where a doctor countersigns an order, or overrides the alerts of one that has no token.
extension PrescriptionHandler {
    /// `nil` if the order's own page will do, or nothing is left to decide.
    func reviewPage(_ stored: StoredVersion, _ values: FormValues?) async throws -> Response? {
        guard let source = try await issuer.source(stored.row.record),
            source.isActive || source.order.hasCopiedHold
        else { return nil }
        let request = try await signatureRequest(source)
        guard try request != nil || issuer.dispensableTerms(of: source) == nil else { return nil }
        let (report, open) = try await review(source)
        guard request != nil || !open.isEmpty else { return nil }
        let path = "/prescriptions/\(stored.row.fhirID)"
        if let reason = open.reason(in: values?.override) {
            try await override(open, of: source, reason: reason)
            return .saved(next: request == nil ? Self.medicinesPath(source) : path)
        }
        let overrides = try await overrides(of: source)
        let prescriber = try await issuer.prescriberName(of: source)
        return await about(try await issuer.patient(of: source).row).page(
            title: source.order.medicine ?? localized("Medicine")
        ) { html in
            html.paragraph(DosageText.shown(source.order.json) ?? "", style: "lead")
            html.facts([(localized("Prescriber"), translated(prescriber))])
            html.safetyReport(report, with: overrides)
            if let request, !open.isFinal {
                html.alert(request)
                let version = Field("version", "", .hidden, initial: "\(stored.row.version)")
                Form(
                    "", action: path + "/countersign", fields: [version],
                    button: localized("Countersign"), cancel: Self.medicinesPath(source)
                ).write(&html)
            } else if !open.isFinal {
                Form(
                    "", action: path + "/override", fields: open.fields,
                    button: localized("Override"), cancel: Self.medicinesPath(source)
                ).write(&html, errors: values.map(open.errors) ?? [])
            }
        }
    }

    /// Why a doctor should sign an order; `nil` if nobody needs to.
    private func signatureRequest(_ source: Issuer.Source) async throws -> String? {
        if source.order.hasCopiedHold {
            return localized(
                """
                Another program has saved this prescription with a hold that Cairn showed for an \
                alert. Countersign it to make it active again.
                """)
        }
        // A pharmacy needs a practitioner's signature on an imported order too.
        let isUnsigned = try !issuer.isPractitioner(source.stored.sidecar.author)
        let needsToken = isUnsigned && source.order.quantity != nil
        guard try await issuer.needsCountersignature(source) || needsToken else { return nil }
        return localized("Somebody who is not a prescriber wrote or changed this prescription.")
    }

    /// POST /prescriptions/{id}/countersign: the doctor saves the version that the page showed.
    func countersignSubmit() async throws -> Response {
        let values = try await FormValues(call)
        let stored = try await record(named: try call.resourceID(0))
        guard values["version"] == "\(stored.row.version)",
            let source = try await issuer.source(stored.row.record)
        else {
            throw NodeError(
                .conflict, translatable("this prescription has just been changed"),
                hint: translatable("open it again, and read it before you sign"))
        }
        if try await signatureRequest(source) != nil {
            let order = source.order.json
            let signed =
                source.order.hasCopiedHold
                ? order.setting(["status": "active", "statusReason": nil])
                : JSONObject(copying: order)
            try await write([.updating(stored.row.reference, with: signed, etag: stored.row.etag)])
        }
        let isDone = try await review(source).open.isEmpty && source.order.quantity == nil
        return .saved(
            next: isDone ? Self.medicinesPath(source) : "/prescriptions/\(stored.row.fhirID)")
    }

    private static func medicinesPath(_ source: Issuer.Source) -> String {
        "/care/patients/\(source.patient?.fhirID ?? "")/medicines"
    }
}
