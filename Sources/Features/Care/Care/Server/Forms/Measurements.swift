import ConsoleKit
import FHIR
import LedgerCore

/// One number of FHIR's vital-signs profile.
private struct VitalSign {
    let name: String
    let label: String
    let loinc: String
    let unit: String
    let ucum: String
    /// Wide enough for a newborn and a patient in shock; it catches slips and wrong units.
    let plausible: ClosedRange<Double>

    init(
        _ name: String, _ label: String, _ loinc: String, _ plausible: ClosedRange<Double>,
        _ unit: String, ucum: String? = nil
    ) {
        (self.name, self.label, self.loinc) = (name, label, loinc)
        (self.plausible, self.unit, self.ucum) = (plausible, unit, ucum ?? unit)
    }

    static let pressure = [
        VitalSign("systolic", "Systolic pressure", "8480-6", 30...300, "mmHg", ucum: "mm[Hg]"),
        VitalSign("diastolic", "Diastolic pressure", "8462-4", 10...200, "mmHg", ucum: "mm[Hg]"),
    ]
    static let single = [
        VitalSign("pulse", "Heart rate", "8867-4", 10...350, "/min"),
        VitalSign("breathing", "Respiratory rate", "9279-1", 1...120, "/min"),
        VitalSign("temperature", "Temperature", "8310-5", 20...46, "°C", ucum: "Cel"),
        VitalSign("saturation", "Oxygen saturation", "2708-6", 30...100, "%"),
        VitalSign("weight", "Weight", "29463-7", 0.2...650, "kg"),
        VitalSign("height", "Height", "8302-2", 20...275, "cm"),
    ]

    /// `code` and `valueQuantity`; `nil` if it was not measured.
    func members(_ values: FormValues) -> JSONObject? {
        values.number(name).map { number in
            JSONObject([
                "code": JSONObject.coded(Systems.loinc, loinc, text: label),
                "valueQuantity": JSONObject([
                    "value": number, "unit": unit, "system": Systems.ucum, "code": ucum,
                ]),
            ])
        }
    }
}

/// An ordinal scale, or one part of a scale that is a sum.
private struct Scale {
    let name: String
    let label: String
    let loinc: String
    /// The grade of the first description.
    let lowest: Int
    let grades: [String]
    /// SNOMED CT's concept for each grade, where the value is a class and not a number.
    var concepts: [String] = []

    static let single = [
        Scale(
            name: "pain", label: "Pain score", loinc: "72514-3", lowest: 0,
            grades: ["No pain"] + Array(repeating: "", count: 9) + ["Worst imaginable pain"]),
        Scale(
            name: "nyha", label: "NYHA class", loinc: "88020-3", lowest: 1,
            grades: [
                "I: no limitation", "II: symptoms with ordinary activity",
                "III: symptoms with light activity", "IV: symptoms at rest",
            ], concepts: ["420300004", "421704003", "420913000", "422293003"]),
        Scale(
            name: "ecog", label: "ECOG performance status", loinc: "89247-1", lowest: 0,
            grades: [
                "Fully active", "Light work only", "Self-care, but no work",
                "In bed or a chair for over half the day", "Needs full care",
            ]),
    ]
    static let glasgow = [
        Scale(
            name: "eyes", label: "Eye opening", loinc: "9267-6", lowest: 1,
            grades: ["None", "To pressure", "To sound", "Spontaneous"]),
        Scale(
            name: "verbal", label: "Verbal response", loinc: "9270-0", lowest: 1,
            grades: ["None", "Sounds", "Words", "Confused", "Oriented"]),
        Scale(
            name: "motor", label: "Motor response", loinc: "9268-4", lowest: 1,
            grades: [
                "None", "Extension", "Abnormal flexion", "Normal flexion", "Localising",
                "Obeys commands",
            ]),
    ]

    func field(prefix: String = "") -> Field {
        let options: [Field.Option] = zip(lowest..., grades).map { grade, words in
            (
                "\(grade)",
                words.isEmpty ? "\(grade)" : concepts.isEmpty ? "\(grade): \(words)" : words
            )
        }
        return Field(name, prefix + label, .select(options))
    }

    func grade(_ values: FormValues) -> Int? { values[name].flatMap { Int($0) } }

    /// `code` and `value[x]`; `nil` if it was not assessed.
    func members(_ values: FormValues) -> JSONObject? {
        guard let grade = grade(values) else { return nil }
        let code = JSONObject(["code": JSONObject.coded(Systems.loinc, loinc, text: label)])
        guard !concepts.isEmpty else { return code.adding(["valueInteger": grade]) }
        let value = JSONObject.coded(
            Systems.snomed, concepts[grade - lowest], text: grades[grade - lowest])
        return code.adding(["valueCodeableConcept": value])
    }
}

extension EntryForm {
    static let vitals = EntryForm(
        name: "vitals", label: "Vital signs", title: "Record vital signs",
        roles: CareRoles.clinicians,
        fields: { _ in
            (VitalSign.pressure + VitalSign.single).map {
                Field($0.name, $0.label, .number($0.plausible, unit: $0.unit))
            } + [.time("Measured")]
        },
        entries: { chart, values in
            let pressure = try panel(
                "Blood pressure", "85354-9",
                VitalSign.pressure.map { ($0.name, $0.members(values)) })
            if let high = values.number("systolic"), let low = values.number("diastolic"),
                low.value >= high.value
            {
                throw FormError("diastolic", "This must be below the systolic pressure.")
            }
            let meta = JSONObject([
                "profile": ["http://hl7.org/fhir/StructureDefinition/vitalsigns"]
            ])
            let signs = [pressure] + VitalSign.single.map { $0.members(values) }
            return try chart.observations(
                "vital-signs", signs.map { $0?.adding(["meta": meta]) }, values)
        })

    static let score = EntryForm(
        name: "score", label: "Scores", title: "Record scores", roles: CareRoles.clinicians,
        fields: { _ in
            Scale.single.map { $0.field() }
                + Scale.glasgow.map { $0.field(prefix: "Glasgow Coma Scale: ") } + [
                    .time("Assessed")
                ]
        },
        entries: { chart, values in
            let glasgow = try panel(
                "Glasgow Coma Scale", "9269-2", Scale.glasgow.map { ($0.name, $0.members(values)) }
            )?.adding(["valueInteger": Scale.glasgow.compactMap { $0.grade(values) }.reduce(0, +)])
            return try chart.observations(
                "survey", Scale.single.map { $0.members(values) } + [glasgow], values)
        })

    /// An observation of components, which are all given or all left out.
    private static func panel(
        _ label: String, _ loinc: String, _ parts: [(field: String, members: JSONObject?)]
    ) throws -> JSONObject? {
        let given = parts.compactMap(\.members)
        guard !given.isEmpty else { return nil }
        if let missing = parts.first(where: { $0.members == nil }) {
            throw FormError(missing.field, "\(label) needs this value too.")
        }
        return JSONObject([
            "code": JSONObject.coded(Systems.loinc, loinc, text: label), "component": given,
        ])
    }
}

extension Chart {
    fileprivate func observations(
        _ category: String, _ findings: [JSONObject?], _ values: FormValues
    ) throws -> [JSONObject] {
        let (given, time) = (findings.compactMap { $0 }, try handler.past("time", values))
        guard !given.isEmpty else { throw FormError(nil, "Enter at least one value.") }
        return given.map { finding in
            .creating(
                "Observation",
                finding.adding([
                    "status": "final",
                    "category": [JSONObject.hl7("observation-category", category)],
                    "subject": subject, "encounter": encounter, "effectiveDateTime": time,
                    "performer": [author],
                ]))
        }
    }
}
