package import CairnKit
import Formulary
import PrescriptionsContract
import Terminology

/// A prescription that is reviewed and signed together with other orders.
package struct BasketPrescription {
    private let handler: PrescriptionHandler
    private var draft: PrescriptionHandler.Draft
    private let report: SafetyReport
    /// The MedicationRequest.
    package let resource: JSONView
    /// What its review adds to the form.
    package let signingFields: [Field]

    /// What the prescriber types.
    package static var fields: [Field] {
        Field("medication", localized("Medicine")).typeAhead(.medicine) + [
            Field(
                "dosage", localized("Directions"),
                hint: localized("Such as 500 mg po tid for 7 days; with food")),
            Field("quantity", localized("Quantity")), Field("unit", localized("Unit")),
            Field(
                "repeats", localized("Repeats"),
                .integer(0...Int(PrescriptionContract.repeatsMax))),
        ]
    }

    /// - Parameters:
    ///   - elements: more of the resource, such as its encounter.
    ///   - earlier: the diagnoses and prescriptions that will be saved before it.
    package init(
        _ values: FormValues, for patient: StoredVersion, adding elements: JSONObject,
        after earlier: [JSONView], _ context: RouteContext
    ) async throws {
        let handler = try PrescriptionHandler(context)
        try handler.ledger.requireActive()
        guard try !handler.issuer.isDeceased(patient.row.record) else {
            throw FormError("medication", Issuer.deceased.sentences)
        }
        for name in ["medication", "dosage"] + (values["quantity"] == nil ? [] : ["unit"])
        where values[name] == nil {
            throw FormError(name, localized("Fill in this field."))
        }
        let atMs =
            values["at"].flatMap { UInt64($0) }.map { min($0, handler.ledger.nowMs) }
            ?? handler.ledger.nowMs
        var all = values.values
        all["until"] = [FHIRTime.date(Int64(clamping: atMs) + PrescriptionHandler.validityMs)]
        var draft: PrescriptionHandler.Draft
        do {
            draft = try handler.draft(
                FormValues(all), Dosage(line: values["dosage"] ?? ""), patient, nil)
        } catch is FormError where values["quantity"] == nil {
            throw FormError(
                "quantity",
                localized("Enter it. It cannot be calculated from this name and these directions."))
        }
        draft.more = elements
        resource = try await JSONDocument(parsing: handler.content(draft)).root
        report = try await SafetyHandler(context).safetyCheck(
            ProposedMedicine(resource: resource), for: patient, unsaved: earlier)
        let isNamed = await handler.name(of: handler.caller.person, isOwn: false) != nil
        guard isNamed || values["prescriber"] != nil else {
            throw FormError(
                "medication",
                localized("Your account has no name, and a prescription must name its prescriber."))
        }
        signingFields = try await handler.signingFields(draft, report)
        self.handler = handler
        self.draft = draft
    }

    /// Whether it was reviewed lately, with a reason for exactly the severe alerts that it has now.
    package var isSignable: Bool {
        let open = OpenAlerts(report)
        return draft.isReviewed && (open.isEmpty || open.reason(in: draft.values.override) != nil)
    }

    /// Why an override was not accepted.
    package var errors: [FormError] { OpenAlerts(report).errors(in: draft.values) }

    /// How it was read, and what the check found.
    package func write(_ html: inout HTML) {
        html.element("h3", draft.values["medication"] ?? "")
        html.facts([
            (localized("Directions"), DosageText.shown(resource)),
            (localized("Each dose"), draft.eachDose),
            (localized("Quantity"), draft.quantity.shown(draft.unit)),
            (localized("Repeats"), draft.values["repeats"]),
            (
                localized("Ends"),
                draft.dosage.endMs(startMs: Int64(clamping: draft.atMs)).map(Local.day)
            ),
        ])
        if let needed = draft.needed, needed.thousandths != draft.quantity.thousandths {
            html.paragraph(
                localized("The course needs") + ": " + needed.shown(draft.usage?.unit),
                style: "alert")
        }
        if draft.dosage.endMs(startMs: 0) == nil {
            html.paragraph(
                localized(
                    "No duration was read: it stays current until it is stopped."), style: "quiet")
        }
        html.safetyReport(report)
        html.script("prescribe.js")
    }

    /// Checks again, so that overrides name the records that were unsaved at the review. An alert
    /// that has come since leaves the prescription waiting for an override.
    package func save() async throws {
        let open = OpenAlerts(
            try await SafetyHandler(handler.context).safetyCheck(
                ProposedMedicine(resource: resource), for: draft.patient))
        _ = try await handler.save(draft, overriding: open)
    }
}
