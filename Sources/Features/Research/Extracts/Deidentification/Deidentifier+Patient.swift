import CairnKit

extension Deidentifier {
    /// The extension that stands for the age, also where no year of birth is given.
    static let ageBandURL = "urn:cairn:age-band"
    static let usCore = "http://hl7.org/fhir/us/core/StructureDefinition/us-core-"

    private static let patientElements: Set = [
        "active", "gender", "deceasedBoolean", "deceasedDateTime", "maritalStatus",
    ]
    private static let placeLettersMax = 40

    /// Without contacts, links and providers; with the year of birth and the state.
    func patient(_ json: JSONView, _ layout: TypeLayout) -> JSONObject {
        var result = members(json, layout, only: Self.patientElements)
        let birth = time.isOld ? nil : json["birthDate"]?.string.flatMap(time.shifted)
        result.add("birthDate", birth.map { String($0.prefix(4)) })
        result.add("address", Self.region(of: json).map { [$0] })
        let band = time.ageBand.map { JSONObject(["url": Self.ageBandURL, "valueCode": $0]) }
        let extensions = [band, Self.categories("race", json), Self.categories("ethnicity", json)]
        result.add("extension", extensions.compactMap { $0 })
        return result
    }

    /// Of the current address alone: a history of moves is nearly unique.
    private static func region(of patient: JSONView) -> JSONObject? {
        let current = patient.items("address").filter { $0["use"]?.string != "old" }
        let address = current.first { $0["use"]?.string == "home" } ?? current.first
        // Digits and commas mean that more than a name was typed into the field.
        func name(_ element: String) -> String? {
            guard let text = address?[element]?.string, text.count <= placeLettersMax,
                text.allSatisfy({ $0.isLetter || " -.'".contains($0) })
            else { return nil }
            return text
        }
        let region = JSONObject(["state": name("state"), "country": name("country")])
        return region.isEmptyJSON ? nil : region
    }

    /// A US Core extension with its broad categories, without the detailed ones and the text.
    private static func categories(_ name: String, _ patient: JSONView) -> JSONObject? {
        let parts = patient.extensions(usCore + name).flatMap { $0.extensions("ombCategory") }
            .compactMap { $0["valueCoding"].flatMap(coding) }
            .map { JSONObject(["url": "ombCategory", "valueCoding": $0]) }
        return parts.isEmpty ? nil : JSONObject(["url": usCore + name, "extension": parts])
    }
}
