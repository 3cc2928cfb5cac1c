import CairnKit

extension EntryForm {
    static let vaccination = EntryForm(
        name: "vaccination", label: translatable("Vaccination"),
        title: translatable("Record a vaccination"),
        hint: translatable(
            "For a dose that was given. Vaccines are not checked against allergies or medicines."),
        roles: CareRoles.clinicians, returnsToMedicines: true,
        fields: { chart in
            let schedule = try await VaccineSchedule(chart.handler)
            if schedule.courses.isEmpty || chart.handler.birthday(of: chart.patient) == nil {
                let gap = localized(
                    "Ages and intervals are checked only with a schedule and a full date of birth.")
                chart.introduce { $0.paragraph(gap, style: "quiet") }
            }
            let options: [Field.Option] =
                Vaccine.offered.map { ($0.value, localized(key: $0.label)) }
                + schedule.addedNames.map { ($0, $0) }
            return [
                Field(
                    "vaccine", localized("Vaccine"),
                    .select(options.sorted { $0.label.lowercased() < $1.label.lowercased() })),
                Field(
                    "product", localized("Product"),
                    hint: localized("The brand, or a vaccine that is not listed.")),
                Field(
                    "given", localized("Given on"), .date, isRequired: chart.visitTime.past == nil),
                Field("number", localized("Dose number in the series"), .integer(1...99)),
                Field("lot", localized("Lot number")),
                Field("reported", localized("Given elsewhere"), .checkbox),
            ]
        },
        entries: { chart, values in
            let known = Vaccine.offered.first { $0.value == values["vaccine"] }
            let name = line(known?.label ?? values["vaccine"], values["product"])
            guard !name.isEmpty else {
                throw FormError("vaccine", localized("Choose a vaccine, or name the product."))
            }
            let code: JSONObject =
                known.map { .coded(Vaccine.cvx, $0.value, text: name) } ?? .text(name)
            let isOwn = values["reported"] == nil
            guard let day = try chart.day("given", values) ?? (isOwn ? chart.time.day : nil) else {
                throw FormError("given", localized("Fill in this field."))
            }
            try await chart.checkDose(name, code: known?.value, on: day)
            let immunization = JSONObject([
                "status": "completed", "vaccineCode": code, "patient": chart.subject,
                "encounter": isOwn ? chart.encounter : nil,
                "occurrenceDateTime": day, "recorded": chart.time.text,
                "primarySource": isOwn, "lotNumber": values["lot"],
                "performer": isOwn ? [JSONObject(["actor": chart.author])] : nil,
                "protocolApplied": values["number"].map {
                    [JSONObject(["doseNumberPositiveInt": Int($0)])]
                },
            ])
            return [.creating("Immunization", immunization)]
        })
}

extension Chart {
    /// Asks before a dose is stored that the site's schedule would not count.
    fileprivate func checkDose(_ title: String, code: String?, on day: String?) async throws {
        let schedule = try await VaccineSchedule(handler)
        guard !schedule.courses.isEmpty, let born = handler.birthday(of: patient) else { return }
        let dose = VaccinationCard.Dose(
            title: title, day: handler.dayNumber(day),
            keys: schedule.keys(codes: code.map { [$0] } ?? [], title: title))
        let card = try await VaccinationCard(of: patient, born: born, schedule, handler)
        confirm(card.warnings(adding: dose))
    }
}
