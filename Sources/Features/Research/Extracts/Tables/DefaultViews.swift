import CairnKit

/// The tables of an extract for which no views are given.
enum DefaultViews {
    private typealias Columns = KeyValuePairs<String, String>

    /// ViewDefinitions in JSON.
    static let all: [[UInt8]] = [
        view("patient", "Patient", [select(patient)]),
        clinical(
            "encounter", "Encounter", code: "type", isInEncounter: false,
            [
                "status": "status", "class": "class.code", "start_time": "period.start",
                "end_time": "period.end", "reason": "reasonCode.coding.code.first()",
            ]),
        clinical(
            "condition", "Condition",
            [
                "status": "clinicalStatus.coding.code.first()",
                "verification": "verificationStatus.coding.code.first()", "onset": start("onset"),
                "abatement": start("abatement"), "recorded": "recordedDate",
            ]), observation,
        clinical("procedure", "Procedure", ["status": "status", "performed": start("performed")]),
        clinical(
            "medication_request", "MedicationRequest", code: "medication.ofType(CodeableConcept)",
            ["status": "status", "intent": "intent", "authored": "authoredOn"]),
        clinical(
            "medication_statement", "MedicationStatement",
            code: "medication.ofType(CodeableConcept)", isInEncounter: false,
            ["status": "status", "effective": start("effective")]),
        clinical(
            "immunization", "Immunization", code: "vaccineCode", patient: "patient",
            ["status": "status", "occurred": "occurrence.ofType(dateTime)"]),
        clinical(
            "allergy", "AllergyIntolerance", patient: "patient",
            [
                "status": "clinicalStatus.coding.code.first()",
                "verification": "verificationStatus.coding.code.first()",
                "criticality": "criticality", "recorded": "recordedDate",
            ]),
    ]

    private static var patient: Columns {
        [
            "id": "getResourceKey()", "gender": "gender", "birth_year": "birthDate",
            "age_band": "extension('\(Deidentifier.ageBandURL)').value",
            "deceased": "deceased.exists() and deceased.ofType(boolean).allTrue()",
            "death_time": "deceased.ofType(dateTime)", "state": "address.state",
            "country": "address.country", "race": categories("race"),
            "ethnicity": categories("ethnicity"),
            "marital_status": "maritalStatus.coding.code.first()",
        ]
    }

    /// A row for each component, such as the two of a blood pressure, and for a value beside them.
    private static var observation: [UInt8] {
        let value: Columns = [
            "system": "code.coding.first().system", "code": "code.coding.first().code",
            "value": "value.ofType(Quantity).value | value.ofType(integer)",
            "comparator": "value.ofType(Quantity).comparator",
            "unit": "value.ofType(Quantity).code",
            "value_code": "value.ofType(CodeableConcept).coding.code.first()",
            "value_boolean": "value.ofType(boolean)",
        ]
        let branches = ["$this.where(value.exists() or component.empty())", "component"]
        let common: Columns = [
            "status": "status", "category": "category.coding.code.first()",
            "effective": start("effective") + " | effective.ofType(instant)",
            "panel": "iif(component.exists(), code.coding.code.first())",
        ]
        let union = JSONObject(["unionAll": branches.map { select(value, forEach: $0) }])
        return view("observation", "Observation", keys("subject", true) + [select(common), union])
    }

    private static func categories(_ name: String) -> String {
        let codes = "extension('\(Deidentifier.usCore)\(name)').extension.value.code"
        return "iif(\(codes).exists(), \(codes).join(' '))"
    }

    private static func start(_ choice: String) -> String {
        "\(choice).ofType(dateTime) | \(choice).ofType(Period).start"
    }

    private static func keys(_ patient: String, _ isInEncounter: Bool) -> [JSONObject] {
        [select(["id": "getResourceKey()", "patient_id": "\(patient).getReferenceKey(Patient)"])]
            + (isInEncounter ? [select(["encounter_id": "encounter.getReferenceKey()"])] : [])
    }

    private static func clinical(
        _ name: String, _ type: String, code: String = "code", patient: String = "subject",
        isInEncounter: Bool = true, _ columns: Columns
    ) -> [UInt8] {
        let coding = "\(code).coding.first()"
        let coded = select(["system": coding + ".system", "code": coding + ".code"])
        return view(name, type, keys(patient, isInEncounter) + [coded, select(columns)])
    }

    private static func select(_ columns: Columns, forEach: String? = nil) -> JSONObject {
        JSONObject([
            "forEach": forEach, "column": columns.map { JSONObject(["name": $0, "path": $1]) },
        ])
    }

    private static func view(_ name: String, _ type: String, _ selects: [JSONObject]) -> [UInt8] {
        JSONObject(["name": name, "resource": type, "select": selects]).bytes
    }
}
