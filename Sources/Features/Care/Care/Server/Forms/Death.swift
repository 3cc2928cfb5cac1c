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
            if chart.isDeceased, values["alive"] != nil {
                chart.confirm([
                    localized("Prescriptions that the death ended must be written again.")
                ])
                return [chart.settingDeath(nil)]
            }
            guard let day = try chart.day("died", values) else {
                throw FormError("died", localized("Enter the date, or tick the box below."))
            }
            return [chart.recordingDeath(day)]
        })
}

extension Chart {
    /// The form changes only this Patient, whatever a linked one says.
    fileprivate var isDeceased: Bool { Death(of: patient.json) != nil }

    /// The entry that records her death, once it is confirmed.
    ///
    /// - Parameter time: a FHIR date or dateTime.
    func recordingDeath(_ time: String) -> JSONObject {
        confirm([
            localized(
                """
                This records that \(patient.name) died on \(Local.date(time)), and ends \
                their open prescriptions here for good.
                """
            )
        ])
        return settingDeath(time)
    }

    fileprivate func settingDeath(_ time: String?) -> JSONObject {
        let changed = patient.json.setting(["deceasedBoolean": nil, "deceasedDateTime": time])
        return .updating(patient.reference, with: changed, etag: patient.stored.row.etag)
    }
}
