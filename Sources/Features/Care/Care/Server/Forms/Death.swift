import CairnKit

extension EntryForm {
    /// Records a death, corrects its date, or withdraws it.
    static let death = EntryForm(
        name: "death", label: translatable("Death"), title: translatable("Record a death"),
        roles: CareRoles.doctors,
        fields: { chart in
            let known = Death(of: chart.patient.json)?.day ?? ""
            let date = Field(
                "died", localized("Date of death"), .date, isRequired: !chart.isDeceased,
                initial: known)
            let mistake = Field(
                "alive", localized("Recorded in error: the patient is alive"), .checkbox)
            return chart.isDeceased ? [date, mistake] : [date]
        },
        entries: { chart, values in
            let patient = chart.patient
            var died: String?
            if chart.isDeceased, values["alive"] != nil {
                chart.confirm([
                    localized("Prescriptions that the death ended must be written again.")
                ])
            } else if let day = try chart.day("died", values) {
                died = day
                chart.confirm([
                    localized(
                        """
                        This records that \(patient.name) died on \(Local.date(day)), and ends \
                        their open prescriptions here for good.
                        """
                    )
                ])
            } else {
                throw FormError("died", localized("Enter the date, or tick the box below."))
            }
            let changed = patient.json.setting(["deceasedBoolean": nil, "deceasedDateTime": died])
            return [.updating(patient.reference, with: changed, etag: patient.stored.row.etag)]
        })
}

extension Chart {
    /// The form changes only this Patient, whatever a linked one says.
    fileprivate var isDeceased: Bool { Death(of: patient.json) != nil }
}
