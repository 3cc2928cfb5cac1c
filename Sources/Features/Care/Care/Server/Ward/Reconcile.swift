import CairnKit
import Prescriptions

extension EntryForm {
    static let reconcile = EntryForm(
        name: "reconcile", label: translatable("Reconcile medicines"),
        title: translatable("Reconcile medicines"),
        hint: translatable(
            """
            First record all that the patient takes at home. The round gives only what is \
            prescribed here, so also prescribe what continues.
            """),
        roles: CareRoles.clinicians, returnsToMedicines: true,
        fields: { chart in
            try await chart.reconciliationFields(
                MedicationList.withDoses(
                    of: chart.patient.stored.row.record, in: chart.handler.reader))
        },
        entries: { chart, values in
            let care = chart.handler
            let list = try await MedicationList.withDoses(
                of: chart.patient.stored.row.record, in: care.reader)
            guard list.unread.isEmpty else { throw CareReader.unreadable }
            try await care.requireSeen(list.current.map(\.stored.row), values)
            if care.may(CareRoles.doctors) { return try await chart.reconciling(list, values) }
            guard MedicineReconciliation(list).medicines.isEmpty else {
                throw FormError(nil, localized("A doctor decides which medicines continue."))
            }
            return [chart.reconciliationRecord]
        })
}

/// The reconciliation of medicines, at admission and at discharge. Only a doctor decides.
extension Chart {
    /// A doctor's decisions. Anybody else is shown the medicines above the form.
    func reconciliationFields(_ list: MedicationList) throws -> [Field] {
        let reconciliation = MedicineReconciliation(list)
        let isDoctor = handler.may(CareRoles.doctors)
        let listed = isDoctor ? [] : reconciliation.medicines.map { line($0.title, $0.detail) }
        let path = MedicationPage.medicinesPath(patient.id)
        introduce { html in
            html.section(localized("Current medicines"), id: "medicines") { html in
                for text in listed { html.element("p", text) }
                let who =
                    listed.isEmpty ? nil : localized("A doctor decides which medicines continue.")
                html.paragraph(line(who, Essentials.scope), style: "quiet")
                html.buttonRow(localized("Medication list"), path)
            }
        }
        return isDoctor
            ? try reconciliation.fields(source: MedicationPage(care: handler).source) : []
    }

    func stops(among list: MedicationList, _ values: FormValues) throws
        -> [MedicineReconciliation.Stop]
    {
        handler.may(CareRoles.doctors) ? try MedicineReconciliation(list).stops(in: values) : []
    }

    /// The entries that carry out the decisions. Call it after all other calls of `confirm`.
    func reconciling(_ list: MedicationList, _ values: FormValues) async throws -> [JSONObject] {
        let isDoctor = handler.may(CareRoles.doctors)
        let chosen = try stops(among: list, values)
        let review = try await MedicineReconciliation(list).review(
            after: chosen, sinceMs: visit?.json.period("period")?.startMs,
            decisions: isDoctor ? values : nil, for: patient.stored, handler.context)
        var entries = isDoctor ? [reconciliationRecord] + review.overrides : []
        for (entry, reason) in chosen { entries += try await stop([entry], reason: reason) }
        guard !review.warnings.isEmpty else { return entries }
        let others = doubts.warnings
        confirm(review.warnings) { html in
            for warning in others { html.paragraph(warning, style: "alert") }
            review.section(&html)
        }
        return entries
    }

    /// The round looks for this Procedure.
    fileprivate var reconciliationRecord: JSONObject {
        let code = JSONObject.coded(Systems.snomed, "430193006", text: "Medication reconciliation")
        return creating(
            "Procedure",
            [
                "status": "completed", "code": code, "performedDateTime": handler.now,
                "performer": [JSONObject(["actor": author])],
            ])
    }
}
