import FHIR
import FHIRPath
import Testing

@Suite struct InvariantTests {
    private func check(_ json: String) throws -> [FHIR.Issue] {
        Invariants.check(try JSONDocument(parsing: json).root)
    }

    /// The key and the place of each error.
    private func errors(_ json: String) throws -> [String] {
        try check(json).filter(\.isError).map {
            "\($0.diagnostics.split(separator: " ").last ?? "") \($0.expression ?? "")"
        }
    }

    @Test func violationsAreFoundAtEveryLevel() throws {
        let found = try errors(
            """
            {"resourceType":"Bundle","type":"collection","total":1,"entry":[{"resource":
            {"resourceType":"Observation","dataAbsentReason":{"text":"x"},"_status":{"id":"s"},
             "contained":[{"resourceType":"Organization","id":"o","name":"x",
                           "telecom":[{"use":"home"}]}],
             "subject":{"reference":"#none"},"effectivePeriod":{"start":"2021","end":"2020"},
             "valueRange":{"low":{"value":1,"system":"http://unitsofmeasure.org","code":"kg"},
              "high":{"value":2,"comparator":"<","system":"http://unitsofmeasure.org","code":"g"}},
             "text":{"div":"<div xmlns='http://www.w3.org/1999/xhtml'> </div>"}}}]}
            """)
        let place = "Bundle.entry[0].resource"
        #expect(
            found == [
                "(bdl-1) Bundle", "(dom-3) \(place)", "(obs-6) \(place)", "(ele-1) \(place).status",
                "(org-3) \(place).contained[0].telecom[0]", "(ref-1) \(place).subject",
                "(per-1) \(place).effective.ofType(Period)", "(rng-2) \(place).value.ofType(Range)",
                "(sqty-1) \(place).value.ofType(Range).high", "(txt-2) \(place).text.div",
            ])
    }

    @Test func warningsCarryTheirDescription() throws {
        let issues = try check(#"{"resourceType":"Library","name":"not an identifier"}"#)
        #expect(issues.map(\.severity) == [.warning, .warning])
        #expect(issues.last?.diagnostics.hasPrefix("Name should be usable") == true)
    }

    @Test(arguments: [
        #"{"resourceType":"Appointment","status":"noshow","cancelationReason":{"text":"x"},"#
            + #""start":"2020-01-01T10:00:00Z","end":"2020-01-01T11:00:00Z"}"#,
        #"{"resourceType":"ServiceRequest","occurrenceTiming":"#
            + #"{"repeat":{"offset":5,"when":["ACM","ACV"]}}}"#,
        #"{"resourceType":"Questionnaire","item":[{"linkId":"a","type":"string","#
            + #""enableWhen":[{"operator":"exists","answerBoolean":true}]}]}"#,
    ])
    func errataOfR4RefuseNothingValid(_ json: String) throws {
        #expect(try errors(json) == [])
    }

    @Test func containedResourcesNeedAReferenceInEitherDirection() throws {
        let patient = """
            {"resourceType":"Patient","managingOrganization":{"reference":"#a"},
             "text":{"div":"<div xmlns='http://www.w3.org/1999/xhtml'><img src='#b'/></div>"},
             "contained":[{"resourceType":"Organization","id":"a","name":"x"},
              {"resourceType":"Binary","id":"b"},
              {"resourceType":"Basic","id":"c","subject":{"reference":"#"}}]}
            """
        #expect(try errors(patient) == [])
        for (old, new) in [("#a", "Organization/a"), ("#b", "b"), (##""#""##, ##""#a""##)] {
            #expect(try errors(patient.replacing(old, with: new)) == ["(dom-3) Patient"])
        }
    }

    @Test func findingsAreBounded() throws {
        let contacts = Array(repeating: #"{"gender":"male"}"#, count: 500).joined(separator: ",")
        let found = try errors(#"{"resourceType":"Patient","contact":[\#(contacts)]}"#)
        #expect(found.count == Invariants.issuesMax)
    }
}
