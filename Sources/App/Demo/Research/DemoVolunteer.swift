import CairnKit
import Glibc

/// An invented person in the institute's registry. Counts over only sixty patients would be lost in
/// the differential privacy noise.
///
/// About half have diabetes. Its log odds rise by 0.05 with each year and by 0.2 with each unit of
/// body mass index, and HbA1c is one point lower on metformin than on glipizide.
struct DemoVolunteer {
    static let count = 1_000
    static func id(_ number: Int) -> String { "volunteer-\(number)" }

    private static let regions = ["North", "East", "South", "West"]
    private static let races = ["2106-3", "2106-3", "2106-3", "2054-5", "2054-5", "2028-9"]
    private static let snomed = "http://snomed.info/sct"
    private static let usCore = "http://hl7.org/fhir/us/core/StructureDefinition/us-core-"

    private let id: String
    private let setup: DemoResearch

    init(_ number: Int, _ setup: DemoResearch) {
        id = Self.id(number)
        self.setup = setup
    }

    /// Entries of a transaction.
    var entries: [JSONObject] {
        let age = 25 + Int(60 * draw("age"))
        let index = 19 + 10 * (draw("weight") + draw("build"))
        let logOdds = 0.05 * Double(age - 55) + 0.2 * (index - 29)
        let hasDiabetes = draw("diabetes") < 1 / (1 + exp(-logOdds))
        var entries = [
            patient(age: age), observation("39156-5", "Body mass index", index, "kg/m2"),
        ]
        if hasDiabetes {
            let takesMetformin = draw("drug") < 0.6
            let level = (takesMetformin ? 6 : 7) + 2.4 * draw("a1c")
            entries.append(observation("4548-4", "Haemoglobin A1c", level, "%"))
            entries.append(condition("44054006", "Type 2 diabetes mellitus"))
            entries.append(
                takesMetformin ? drug("860975", "Metformin") : drug("310490", "Glipizide"))
        }
        if draw("food") < (hasDiabetes ? 0.25 : 0.1) {
            entries.append(condition("733423003", "Food insecurity"))
        }
        return entries
    }

    /// Uniform in [0, 1), and the same in every run.
    private func draw(_ topic: String) -> Double {
        let bytes = Digest.sha256(Array("\(id) \(topic)".utf8)).bytes
        return Double(Int(bytes[0]) << 8 | Int(bytes[1])) / 65_536
    }

    private func pick(_ topic: String, _ values: [String]) -> String {
        values[Int(draw(topic) * Double(values.count))]
    }

    private func patient(age: Int) -> JSONObject {
        func category(_ name: String, _ code: String) -> JSONObject {
            let coding = JSONObject(["system": "urn:oid:2.16.840.1.113883.6.238", "code": code])
            return JSONObject([
                "url": Self.usCore + name,
                "extension": [JSONObject(["url": "ombCategory", "valueCoding": coding])],
            ])
        }
        return entry(
            "Patient", id,
            [
                "extension": [
                    category("race", pick("race", Self.races)),
                    category("ethnicity", draw("ethnicity") < 0.2 ? "2135-2" : "2186-5"),
                ],
                "name": [JSONObject(["text": id.replacing("v", with: "V", maxReplacements: 1)])],
                "gender": pick("gender", ["female", "male"]),
                "birthDate": setup.day(-366 * age - Int(300 * draw("birthday"))),
                "address": [JSONObject(["state": pick("region", Self.regions)])],
            ])
    }

    private var subject: JSONObject { JSONObject.reference("Patient/\(id)") }

    private func observation(_ code: String, _ name: String, _ value: Double, _ unit: String)
        -> JSONObject
    {
        let tenths = Int(10 * value)
        return entry(
            "Observation", "\(id)-\(code)",
            [
                "status": "final", "code": DemoResearch.concept("http://loinc.org", code, name),
                "subject": subject, "effectiveDateTime": setup.day(-30),
                "valueQuantity": JSONObject([
                    "value": ExactDecimal(typed: "\(tenths / 10).\(tenths % 10)"), "unit": unit,
                    "system": "http://unitsofmeasure.org", "code": unit,
                ]),
            ])
    }

    private func condition(_ code: String, _ name: String) -> JSONObject {
        entry(
            "Condition", "\(id)-\(code)",
            [
                "code": DemoResearch.concept(Self.snomed, code, name), "subject": subject,
                "recordedDate": setup.day(-400),
            ])
    }

    private func drug(_ code: String, _ name: String) -> JSONObject {
        let rxNorm = "http://www.nlm.nih.gov/research/umls/rxnorm"
        return entry(
            "MedicationStatement", "\(id)-\(code)",
            [
                "status": "active", "subject": subject, "effectiveDateTime": setup.day(-365),
                "medicationCodeableConcept": DemoResearch.concept(rxNorm, code, name),
            ])
    }

    private func entry(
        _ type: String, _ id: String, _ members: KeyValuePairs<String, (any JSONWritable)?>
    ) -> JSONObject {
        .putting(type, id: id, JSONObject(members))
    }
}
