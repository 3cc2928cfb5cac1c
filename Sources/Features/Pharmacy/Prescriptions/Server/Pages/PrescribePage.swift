import CairnKit
import Formulary
import PrescriptionsContract
import Terminology

/// /prescribe/{id}: one prescription from a program, which the console writes in its panel.
///
/// The second step posts the same values again, with the seed and time from which client and node
/// derive one intent. A client without a key leaves the signature to the node, as for other forms.
extension PrescriptionHandler {
    /// The fields of a dosage, of which the duration may be that of one supply.
    static func dosageFields(from order: JSONView? = nil, days: Int? = nil) -> [Field] {
        Dosage.fields(from: order).map { field in
            guard field.name == "days" else { return field }
            var duration = field
            duration.hint = localized(
                "Of the course, or of one supply if there are repeats. Empty means long-term.")
            duration.initial = days.map { "\($0)" } ?? ""
            return duration
        }
    }

    /// Filled in from the prescription that is renewed or changed.
    func fields(_ former: FormerPrescription?) async -> [Field] {
        let order = former?.order
        let unit = order.map { $0.unit ?? "" } ?? Self.usualUnit
        let nowMs = Int64(clamping: ledger.nowMs)
        let days = former?.days(nowMs: nowMs)
        // Each repeat would prolong what is left of a course.
        let repeats: Int = former?.rest(from: nowMs) == nil ? former?.repeats ?? 0 : 0
        var fields =
            Field(
                "medication", localized("Medicine"), isRequired: true,
                hint: localized(
                    "Active substance, strength and form, such as Amoxicillin 500 mg capsules.")
            ).typeAhead(.medicine, initial: former?.medicine.map { Term(display: $0) })
            + Self.dosageFields(from: order?.json, days: days)
        fields += [
            Field(
                "quantity", localized("Quantity of one supply"),
                hint: localized("Leave it empty to calculate it from dose, strength and duration."),
                initial: DecimalText.editable(order?.quantity?.digits ?? "")),
            Field(
                "unit", localized("Unit"),
                initial: unit == Self.usualUnit ? translatedTerm(unit) : unit),
            Field(
                "repeats", localized("Repeats"), .integer(0...Int(PrescriptionContract.repeatsMax)),
                hint: localized("Supplies after the first."),
                initial: "\(repeats)"),
        ]
        fields += TreatmentPlan.fields
        fields.append(
            Field(
                "reason", localized("Diagnosis"),
                hint: localized("The pharmacy does not see this."),
                initial: order?.json["reasonCode"]?.first?.concept ?? ""))
        if former?.isChange == true {
            fields.append(
                Field("changeReason", localized("Reason for the change"), isRequired: true))
        }
        if await name(of: caller.person, isOwn: false) == nil {
            let hint = localized(
                "Your account has no name, and a prescription must name its prescriber.")
            fields.append(Field("prescriber", localized("Your name"), isRequired: true, hint: hint))
        }
        return fields
    }

    func prescribePage() async throws -> Response {
        let patient = try await reader.read(type: "Patient", id: try call.resourceID(0))
        guard patient.sidecar.origin == nil else {
            throw NodeError(
                .conflict, "this patient record belongs to another member",
                hint: "open the patient's page and register them here first")
        }
        let former = try await former(for: patient)
        let chart = "/patients/\(patient.row.fhirID)"
        guard call.head.method == .post else {
            return .redirect(chart + (former?.query ?? "?write=medicine"))
        }
        try ledger.requireActive()
        guard try !issuer.access.isDeceased(patient.row.record) else {
            return await page(title: localized("Prescribe"), status: .conflict) {
                $0.paragraph(translated(Issuer.deceased.sentences), style: "alert")
            }
        }
        let visit = try await reader.visitTime(
            of: patient.row, nowMs: Int64(clamping: ledger.nowMs))
        let form = Form(
            localized("Prescribe"),
            action: "/prescribe/\(patient.row.fhirID)" + (former?.query ?? ""),
            fields: visit.asking(before: await fields(former)), button: localized("Review"),
            cancel: chart)
        return try await answer(form: form) { values in
            guard values["back"] == nil else { return await page(form: form, draft: values) }
            let time = try visit.entryTime(values)
            let item = try await BasketPrescription(
                draft(values, Dosage(values), patient, former, at: time), after: [], self)
            guard item.isSignable else { return try await review(item, values, form) }
            return .saved(next: try await item.save())
        }
    }

    private func review(_ item: BasketPrescription, _ values: FormValues, _ first: Form)
        async throws -> Response
    {
        let typed = first.fields.map { Field($0.name, "", .hidden, initial: values[$0.name] ?? "") }
        let form = Form(
            localized("Review and sign"), action: first.action, fields: typed + item.signingFields,
            button: localized("Sign and save"), cancel: first.cancel
        ) { html in
            item.write(&html)
            html.facts([(localized("Prescriber"), item.resource.reference("requester")?.display)])
        }
        return await page(form: form, errors: item.errors)
    }
}
