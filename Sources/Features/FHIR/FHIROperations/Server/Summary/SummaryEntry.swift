import CairnKit

/// Adds to a summary's copy of a record the elements that IPS requires and R4 does not.
enum SummaryEntry {
    /// The value of an element that was not recorded.
    static let unknown: JSONValue = [
        "extension": [
            [
                "url": "http://hl7.org/fhir/StructureDefinition/data-absent-reason",
                "valueCode": "unknown",
            ]
        ]
    ]

    /// By type: each element, and the JSON member that marks it as unknown.
    private static let required: [String: [String: String]] = [
        "Patient": ["birthDate": "_birthDate"], "Organization": ["name": "_name"],
        "Condition": ["code": "code"], "Medication": ["code": "code"],
        "MedicationStatement": ["effective": "_effectiveDateTime"],
        "Procedure": ["code": "code", "performed": "_performedDateTime"],
        "DeviceUseStatement": ["timing": "_timingDateTime"],
        "Observation": ["effective": "_effectiveDateTime"],
        "DiagnosticReport": ["effective": "_effectiveDateTime"],
    ]

    /// - Parameter patient: the reference to the summary's subject.
    static func completing(_ resource: JSONView, patient: JSONObject) -> JSONObject {
        func lacks(_ name: String) -> Bool {
            [name, "_" + name].allSatisfy { resource[$0] == nil && resource.choice($0) == nil }
        }
        let type = resource.resourceType ?? ""
        var entry = JSONObject(copying: resource)
        // The document vouches for IPS alone, not for what a record's author has claimed.
        entry["meta"] = resource["meta"]?.setting(["profile": nil]).jsonValue
        for (name, member) in required[type, default: [:]].sorted(by: <) where lacks(name) {
            entry.add(member, unknown)
        }
        switch type {
        case "Patient", "Practitioner":
            if lacks("name") { entry.add("name", [JSONObject(["_text": unknown])]) }
        case "Device":
            if lacks("patient") { entry.add("patient", patient) }
        case "Condition", "AllergyIntolerance":
            guard lacks("clinicalStatus"), !SummarySection.isVoid(resource) else { break }
            // The binding is required, and has no code for an unknown status.
            let code = lacks("abatement") ? "active" : "inactive"
            let system = "http://terminology.hl7.org/CodeSystem/\(type.lowercased())-clinical"
            let status = JSONObject([
                "coding": [JSONObject.coding(system, code, nil)],
                "text": "Not recorded; presumed \(code)",
            ])
            entry.add("clinicalStatus", status)
        default: break
        }
        return entry
    }
}
