import CairnKit

extension EntryForm {
    /// CVX codes that name no particular product.
    static let vaccines: [Field.Option] = [
        ("19", "BCG"), ("213", "COVID-19"), ("107", "DTaP"), ("85", "Hepatitis A"),
        ("45", "Hepatitis B"), ("17", "Hib"), ("137", "HPV"), ("88", "Influenza"),
        ("108", "Meningococcal ACWY"), ("164", "Meningococcal B"), ("03", "MMR"),
        ("109", "Pneumococcal"), ("89", "Polio"), ("122", "Rotavirus"), ("139", "Td"),
        ("115", "Tdap"), ("21", "Varicella"), ("188", "Zoster"),
    ]

    static let vaccination = EntryForm(
        name: "vaccination", label: translatable("Vaccination"),
        title: translatable("Record a vaccination"),
        hint: translatable(
            "For a dose that was given. Vaccines are not checked against allergies or medicines."),
        roles: CareRoles.clinicians, returnsToMedicines: true,
        fields: { _ in
            [
                Field("vaccine", localized("Vaccine"), .select(vaccines.shown)),
                Field(
                    "product", localized("Product"),
                    hint: localized("The brand, or a vaccine that is not listed.")),
                Field("given", localized("Given on"), .date, isRequired: true),
                Field("number", localized("Dose number in the series"), .integer(1...99)),
                Field("lot", localized("Lot number")),
                Field("reported", localized("Given elsewhere"), .checkbox),
            ]
        },
        entries: { chart, values in
            let name = line(vaccines.label(of: values["vaccine"]), values["product"])
            guard !name.isEmpty else {
                throw FormError("vaccine", localized("Choose a vaccine, or name the product."))
            }
            let code: JSONObject =
                values["vaccine"].map { .coded("http://hl7.org/fhir/sid/cvx", $0, text: name) }
                ?? .text(name)
            let isOwn = values["reported"] == nil
            let immunization = JSONObject([
                "status": "completed", "vaccineCode": code, "patient": chart.subject,
                "encounter": isOwn ? chart.encounter : nil,
                "occurrenceDateTime": try chart.day("given", values), "recorded": chart.handler.now,
                "primarySource": isOwn, "lotNumber": values["lot"],
                "performer": isOwn ? [JSONObject(["actor": chart.author])] : nil,
                "protocolApplied": values["number"].map {
                    [JSONObject(["doseNumberPositiveInt": Int($0)])]
                },
            ])
            return [.creating("Immunization", immunization)]
        })
}
