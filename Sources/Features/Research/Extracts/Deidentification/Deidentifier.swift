import CairnKit

/// Rewrites one patient's resources from an allow-list of FHIR types. An element of any other type
/// is left out: strings, URIs, names, identifiers, attachments, annotations, extensions and `meta`.
struct Deidentifier {
    /// In these, every `code` element but `language` has a required binding, and numbers are
    /// clinical. Other types have coordinates, serial numbers, sequences or other people.
    static let types = [
        "AllergyIntolerance", "CarePlan", "Condition", "DiagnosticReport", "Encounter",
        "EpisodeOfCare", "Goal", "ImagingStudy", "Immunization", "MedicationAdministration",
        "MedicationDispense", "MedicationRequest", "MedicationStatement", "Observation", "Patient",
        "Procedure", "RiskAssessment", "ServiceRequest", "Specimen",
    ]

    /// Datatypes whose elements are judged one by one, as those of backbone elements are.
    private static let containers: Set = [
        "CodeableConcept", "Dosage", "Period", "Range", "Ratio", "Timing",
    ]
    /// A vaccine's expiry date belongs to its lot, so it would give the shift away.
    private static let excluded: Set = ["language", "expirationDate"]

    let time: PatientTime
    private let key: PseudonymKey
    /// `Type/id` of the patient's records that the study may use.
    private let records: Set<String>
    /// By the reference of a merged duplicate, the id of the Patient that stands for it.
    var survivors: [String: String] = [:]

    init(patient: JSONView, records: Set<String>, key: PseudonymKey, nowMs: Int64) {
        let shiftDays = key.shiftDays(patient: patient["id"]?.string ?? "")
        time = PatientTime(patient, shiftDays: shiftDays, nowMs: nowMs)
        self.key = key
        self.records = records
    }

    /// The resource as it may leave the member; `nil` if none of it may.
    ///
    /// - Parameter medication: the Medication that it refers to, whose code takes the reference's
    ///   place.
    func resource(_ json: JSONView, medication: JSONView? = nil) -> JSONObject? {
        guard let type = json.resourceType, Self.types.contains(type),
            let layout = TypeLayout(resourceType: type), let id = json["id"]?.string,
            json["modifierExtension"] == nil
        else { return nil }
        var result = JSONObject(["resourceType": type, "id": key.pseudonym(type: type, id: id)])
        result.add(contentsOf: type == "Patient" ? patient(json, layout) : members(json, layout))
        let name = "medicationCodeableConcept"
        if let code = medication?["code"], json[name] == nil, let slot = layout.element(named: name)
        {
            result.add(name, members(code, slot.type))
        }
        return result
    }

    func members(_ json: JSONView, _ layout: TypeLayout, only names: Set<String>? = nil)
        -> JSONObject
    {
        var result = JSONObject()
        // Without its modifier, the rest could say the opposite of what was meant.
        guard json["modifierExtension"] == nil else { return result }
        let hidesValue = layout.name.hasPrefix("Observation") && !hasPublicCode(json["code"])
        for (key, member) in json.members {
            guard let name = key.string, names?.contains(name) ?? !Self.excluded.contains(name),
                let element = layout.element(named: name), !(hidesValue && name.hasPrefix("value")),
                !(name == "valueInteger" && mayBeOldAge(member))
            else { continue }
            let values = member.elementsOrSelf.compactMap { value($0, element.type) }
                .filter { !$0.isEmptyJSON }
            result.add(name, element.isList ? values.map(\.jsonValue) : values.first)
        }
        return result
    }

    private func value(_ json: JSONView, _ layout: TypeLayout) -> (any JSONWritable)? {
        switch layout.name {
        case "boolean": json.bool
        case "integer", "positiveInt", "unsignedInt", "decimal": json.kind == .number ? json : nil
        case "code": json.string
        case "time": json.string.map { String($0.prefix(5)) + ":00" }
        case "date", "dateTime", "instant": json.string.flatMap(time.shifted)
        case "Coding": Self.coding(json)
        case "Quantity", "Duration": quantity(json, isAge: false)
        case "Age": quantity(json, isAge: true)
        case "Reference": reference(json)
        case let name where name.contains(".") || Self.containers.contains(name):
            members(json, layout)
        default: nil
        }
    }

    static func coding(_ json: JSONView) -> JSONObject? {
        guard let coding = CodingView(json), let system = coding.system, let code = coding.code,
            Terminologies.admits(system: system, code: code)
        else { return nil }
        return .coding(system, code)
    }

    /// Without a public code, an observation's value could be anything, such as a phone number.
    private func hasPublicCode(_ concept: JSONView?) -> Bool {
        concept?.items("coding").contains { Self.coding($0) != nil } ?? false
    }

    /// Keeps only references to the patient's own usable records, so that none reveals a withheld
    /// record.
    private func reference(_ json: JSONView) -> JSONObject? {
        switch ReferenceTarget(json["reference"]?.string ?? "") {
        case .relative(let type, let id, _), .absolute(_, let type?, let id?):
            let id = survivors["\(type)/\(id)"] ?? id
            guard records.contains("\(type)/\(id)") else { return nil }
            return .reference("\(type)/\(key.pseudonym(type: type, id: id))")
        default: return nil
        }
    }

    private func quantity(_ json: JSONView, isAge: Bool) -> JSONObject? {
        guard let value = json["value"], let amount = value.numberText.flatMap({ ExactDecimal($0) })
        else { return nil }
        let isUCUM = json["system"]?.string == UCUM.system
        let unit = ((isUCUM ? json["code"] : nil) ?? json["unit"])?.string
            .flatMap(Terminologies.unit)
        let years = unit.flatMap { UCUM.convert(amount, from: $0, to: "a") }
        if isAge && years == nil || unit == nil && mayBeOldAge(value) { return nil }
        guard years ?? ExactDecimal(0) < ExactDecimal(PatientTime.oldAge) else {
            return JSONObject([
                "value": PatientTime.oldAge, "comparator": ">=", "unit": "a", "system": UCUM.system,
                "code": "a",
            ])
        }
        return JSONObject([
            "value": value, "comparator": json["comparator"]?.string, "unit": unit,
            "system": unit == nil ? nil : UCUM.system, "code": unit,
        ])
    }

    /// For a number without a unit.
    private func mayBeOldAge(_ number: JSONView) -> Bool {
        time.isOld && number.double.map((90...125).contains) == true
    }
}
