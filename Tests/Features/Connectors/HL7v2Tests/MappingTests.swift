import FHIR
import HL7v2Parser
import Testing

@Suite struct HL7MappingTests {
    private func result(_ segments: String, site: String = "") throws -> MappedMessage {
        try Messages.map(
            Messages.text("ORU^R01", Messages.patient, "OBR|1||F1|P^Panel^L", segments), site: site)
    }

    @Test(arguments: [
        (
            "NM||+04.10|mmol/L^^UCUM",
            #""valueQuantity":{"code":"mmol/L","system":"http://unitsofmeasure.org","unit":"mmol/L","value":4.10}"#
        ),
        ("NM||.5|10^9/L", #""valueQuantity":{"unit":"10^9/L","value":0.5}"#),
        ("NM||24|kg/m^2", #""valueQuantity":{"unit":"kg/m^2","value":24}"#),
        ("NM||7|10^3/mm^3", #""valueQuantity":{"unit":"10^3/mm^3","value":7}"#),
        (
            "NM||7|10*3/uL^10^3/uL^UCUM",
            #"{"code":"10*3/uL","system":"http://unitsofmeasure.org","unit":"10^3/uL","value":7}"#
        ),
        ("SN||^<1^-^2", #""valueString":"<1-2""#),
        ("ST||5.2|mg/dL", #""valueString":"5.2 mg/dL""#),
        ("NM||4,06|mmol/L", #""valueString":"4,06 mmol/L""#),
        ("NM||1\rTCD|X\rNTE|1||Diluted", #""note":[{"text":"Diluted"}]"#),
        ("NM||4,06", #""valueString":"4,06""#),
        ("SN||<^5", #""valueQuantity":{"comparator":"<","value":5}"#),
        ("SN||^1^:^128", #""valueRatio":{"denominator":{"value":128},"numerator":{"value":1}}"#),
        ("SN||^2^+", #""valueString":"2+""#),
        ("NM||1||-2-3.5", #"[{"high":{"value":3.5},"low":{"value":-2},"text":"-2-3.5"}]"#),
        ("TS||202602281015", #""valueDateTime":"2026-02-28T10:15:00+01:00""#),
        ("TX||A & E\rOBX|2|TX|X^X^L\rOBX|3|TX|X^X^L||clear", #""valueString":"A & E\n\nclear""#),
    ])
    func valuesKeepTheirMeaning(_ fields: String, _ expected: String) throws {
        let segment = "OBX|1|" + fields.replacing("||", with: "|X^X^L||", maxReplacements: 1)
        let observations = try result(segment).resources("Observation")
        let json = try #require(observations.first).json
        #expect(observations.count == 1 && ResourceValidator().validate(bytes: json).isEmpty)
        #expect(String(decoding: json, as: UTF8.self).contains(expected))
    }

    @Test func emptySegmentsAreNoRecordsAndDocumentsAreNotLost() throws {
        let admission = Messages.text(
            "ADT^A28", "PID|1||1||A^B|||female", "AL1|1||\"\"", "DG1|1|||", "IN1|1|^^", "OBX|1")
        let mapped = try Messages.map(admission)
        #expect(mapped.drafts.isEmpty && mapped.resources("Patient")[0].text("gender") == "female")
        let report = try result("OBX|1|ED|X||^PDF^^Base64^QUJD").resources("DiagnosticReport")[0]
        #expect(report.text("presentedForm.contentType") == "application/pdf")
        #expect(throws: HL7Error.self) {
            try result("OBX|1|ED|X||^PDF^Base64^" + String(repeating: "QUJD", count: 50))
        }
    }

    @Test func resultsWithoutACodeAreToldApartByName() throws {
        let keys = try ["Sodium", "Urea"].map {
            try result("OBX|1|NM|^\($0)||5").resources("Observation")[0].text("identifier.value")
        }
        #expect(keys[0] != keys[1])
        let text = try result("OBX|1|TX|||Clear lungs").resources("Observation")[0]
        #expect(text.text("code.text") == "Panel")
    }

    @Test func anInvalidValueIsReportedAndNothingStandsInForIt() throws {
        let mapped = try Messages.map(
            Messages.text(
                "ORU^R01", Messages.patient, "OBR|1||F1|P|||20260101",
                Messages.segment("OBX", [2: "NM", 3: "X", 5: "1", 14: "20260231"])))
        #expect(mapped.warnings == ["OBX-14 is not a valid date (YYYYMMDD), and was left out"])
        #expect(mapped.resources("Observation").map { $0["effectiveDateTime"] } == [nil])
        #expect(throws: HL7Error.self) {
            try Messages.map(Messages.text("ADT^A01", "PID|1||1||A^B||03/02/1980"))
        }
    }

    @Test func aSiteOverridesRulesAndCodes() throws {
        let site = """
            [Patient]
            birthDate = -
            extension = ZPI-1 as ward
            [ward]
            url = 'https://example.org/ward'
            valueString = .
            [codes authority]
            HIS = https://example.org/mrn
            [codes local]
            L:GLU = http://loinc.org|2345-7|Glucose
            """
        let mapped = try result("OBX|1|NM|GLU^Sugar^L||5\rZPI|North", site: site)
        let patient = mapped.resources("Patient")[0]
        #expect(patient["birthDate"] == nil && patient.text("extension.valueString") == "North")
        #expect(patient.text("identifier.system") == "https://example.org/mrn")
        let codings = mapped.resources("Observation")[0].at("code.coding")?.items
        #expect(codings?.map { $0.text("code") } == ["2345-7", "GLU"])
    }

    @Test(arguments: [
        ("[Patient]\nborn = PID-7", "no such element"), ("[Patient]\nname = PID-5", "needs `as"),
        ("[Patient]\ngender = PID-8 by x", "[codes x]"), ("[Pateint]\na = PID-1", "[Pateint]"),
        ("[Patient]\n\ngender = PID.8", "line 3"),
        ("[XPN]\nextension = . as loop\n[loop]\nextension = . as loop", "itself"),
    ])
    func aFaultyTableIsRefused(_ site: String, _ cause: String) {
        let error = #expect(throws: HL7Error.self) { try MappingTables(overriding: site) }
        #expect(error?.description.contains(cause) == true)
    }
}
