import CairnKit
import Orders

/// One number of FHIR's vital-signs profile.
private struct VitalSign {
    let name: String
    let label: String
    let loinc: String
    let unit: String
    let ucum: String

    init(
        _ name: String, _ label: String, _ loinc: String, _ unit: String, ucum: String? = nil
    ) {
        self.name = name
        self.label = label
        self.loinc = loinc
        self.unit = unit
        self.ucum = ucum ?? unit
    }

    static let pressure = [
        VitalSign("systolic", "Systolic pressure", "8480-6", "mmHg", ucum: "mm[Hg]"),
        VitalSign("diastolic", "Diastolic pressure", "8462-4", "mmHg", ucum: "mm[Hg]"),
    ]
    static let single = [
        VitalSign("pulse", "Heart rate", "8867-4", "/min"),
        VitalSign("breathing", "Respiratory rate", "9279-1", "/min"),
        VitalSign("temperature", "Temperature", "8310-5", "°C", ucum: "Cel"),
        VitalSign("saturation", "Oxygen saturation", "2708-6", "%"),
        VitalSign("oxygen", "Oxygen flow", "3151-8", "L/min"),
        VitalSign("weight", "Weight", "29463-7", "kg"),
        VitalSign("height", "Height", "8302-2", "cm"),
    ]

    static let head = VitalSign("head", "Head circumference", "9843-4", "cm")

    static let all = pressure + single + [head]
    /// The range that any field accepts. The test catalogue has the limits for each vital sign.
    static let numbers = 0.0...9_999

    /// The BMI is not stored. It only serves to detect a weight and a height that do not fit
    /// together.
    static func bodyMassIndex(_ values: FormValues) -> JSONObject? {
        guard let kg = values.number("weight")?.double, let cm = values.number("height")?.double,
            cm >= 1
        else { return nil }
        return JSONObject([
            "code": JSONObject.concept(Systems.loinc, "39156-5"),
            "valueQuantity": JSONObject(["value": Int(kg / cm / cm * 10_000), "unit": "kg/m²"]),
        ])
    }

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
    /// ACVPU, as NEWS2 uses it.
    static let consciousness = Scale(
        name: "consciousness", label: "Consciousness", loinc: "67775-7", lowest: 0,
        grades: [
            "Awake and alert", "New confusion", "Responds to voice", "Responds to pain",
            "Unresponsive",
        ],
        concepts: ["248234008", "130987000", "300202002", "450847001", "422768004"])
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
        let options: [Field.Option] = zip(lowest..., grades).map { grade, english in
            let words = translatedTerm(english)
            return (
                "\(grade)",
                words.isEmpty ? "\(grade)" : concepts.isEmpty ? "\(grade): \(words)" : words
            )
        }
        return Field(name, prefix + translatedTerm(label), .select(options))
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
        name: "vitals", label: translatable("Vital signs"),
        title: translatable("Record vital signs"),
        roles: CareRoles.clinicians,
        fields: { chart in
            let plausibility = try Plausibility(
                chart.handler.reader.access, patient: chart.patient.json)
            func field(_ sign: VitalSign) -> Field {
                Field(
                    sign.name, translatedTerm(sign.label),
                    .number(VitalSign.numbers, unit: sign.unit),
                    hint: plausibility.gap(sign.loinc, unit: sign.ucum, at: chart.handler.now) ?? ""
                )
            }
            return (VitalSign.pressure + VitalSign.single).map(field)
                + [Scale.consciousness.field()] + chart.childSigns.map(field)
                + [.time(localized("Measured"))]
        },
        entries: { chart, values in
            let pressure = try panel(
                "Blood pressure", "85354-9",
                VitalSign.pressure.map { ($0.name, $0.members(values)) })
            let meta = JSONObject([
                "profile": ["http://hl7.org/fhir/StructureDefinition/vitalsigns"]
            ])
            let signs =
                [pressure] + (VitalSign.single + chart.childSigns).map { $0.members(values) } + [
                    Scale.consciousness.members(values)
                ]
            try await chart.compareWeight(values)
            return try chart.observations(
                "vital-signs", signs.map { $0?.adding(["meta": meta]) }, values)
        })

    static let score = EntryForm(
        name: "score", label: translatable("Scores"), title: translatable("Record scores"),
        roles: CareRoles.clinicians,
        fields: { _ in
            Scale.single.map { $0.field() }
                + Scale.glasgow.map {
                    $0.field(prefix: translatedTerm("Glasgow Coma Scale") + ": ")
                } + [
                    .time(localized("Assessed"))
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
            throw FormError(
                missing.field, localized("\(translatedTerm(label)) needs this value too."))
        }
        return JSONObject([
            "code": JSONObject.coded(Systems.loinc, loinc, text: label), "component": given,
        ])
    }
}

extension Chart {
    /// What is not measured in adults.
    fileprivate var childSigns: [VitalSign] {
        handler.hasReached(CareRecord.adultAge, patient) ? [] : [.head]
    }

    fileprivate func compareWeight(_ values: FormValues) async throws {
        guard let kg = values.number("weight")?.double, let time = values["time"] else { return }
        let earlier = try await handler.ownRecords(
            "Observation", of: patient,
            [
                ("code", BodySize.weightCodes.joined(separator: ",")),
                ("status:not", RecordStatus.void("Observation").joined(separator: ",")),
                ("date", "le\(time)"), ("_sort", "-date"),
            ], atMost: 5)
        guard let last = earlier.first,
            let warning = try Plausibility(handler.reader.access, patient: patient.json)
                .weightChange(toKg: kg, at: time, from: last.json)
        else { return }
        confirm([warning])
    }

    fileprivate func observations(
        _ category: String, _ findings: [JSONObject?], _ values: FormValues
    ) throws -> [JSONObject] {
        let given = findings.compactMap { $0 }
        let time = try handler.past("time", values)
        guard !given.isEmpty else { throw FormError(nil, localized("Enter at least one value.")) }
        let dated = try (findings + [VitalSign.bodyMassIndex(values)]).compactMap {
            try $0?.adding(["effectiveDateTime": time]).parsed()
        }
        confirm(
            try Plausibility(handler.reader.access, patient: patient.json).warnings(dated) { code in
                VitalSign.all.first { $0.loinc == code }?.name
            })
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
