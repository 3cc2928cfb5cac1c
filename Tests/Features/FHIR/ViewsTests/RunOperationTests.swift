import FHIR
import FHIRAPI
import Identity
import LedgerCore
import Testing

@testable import NodeTestSupport

@Suite(.features) struct RunOperationTests {
    private static let route = "/fhir/ViewDefinition/$run"
    private static let ids = view("Observation", "getResourceKey()")

    private func parameters(_ view: String, _ more: String = "") -> String {
        #"{"resourceType":"Parameters","parameter":[{"name":"viewResource","resource":\#(view)}"#
            + more + "]}"
    }

    private func run(
        _ person: TestPerson, _ query: String, _ view: String = ids, _ more: String = ""
    ) async throws -> TestReply {
        try await person.post("\(Self.route)?\(query)", json: parameters(view, more))
    }

    @Test func aTableHasWhatItsCallerMaySearch() async throws {
        try await TestNetwork.with(["Hospital"]) { network in
            let member = network[0]
            let ada = try await member.enrolPatient("ada")
            try await member.put("Patient", "bo")
            for (id, patient) in [("a1", "ada"), ("b1", "bo"), ("a2", "ada")] {
                try await member.put(
                    "Observation", id,
                    #","status":"final","code":{"text":"x"},"#
                        + #""subject":{"reference":"Patient/\#(patient)"}"#)
            }
            let nurse = try await member.enrol(.nurse)
            let researcher = try await member.enrol(.researcher)
            let csv = "_format=csv&header=false"
            #expect(try await run(researcher, csv).text == "")
            #expect(try await run(researcher, csv, view("Patient", "id")).text == "")
            #expect(try await run(ada, csv).text == "a1\na2\n")
            for path in ["", "/ViewDefinition"].map({ "/fhir\($0)/$viewdefinition-run?\(csv)" }) {
                #expect(try await ada.post(path, json: parameters(Self.ids)).text == "a1\na2\n")
            }
            for person in [ada, researcher] {
                let hidden = try await run(person, "patient=bo")
                let absent = try await run(person, "patient=cy")
                #expect(hidden.status == 400)
                #expect(hidden.text == absent.text.replacing("/cy", with: "/bo"))
            }

            #expect(try await !ada.page("/fhir/AuditEvent?patient=ada").contains("\(nurse.id)"))
            #expect(try await run(nurse, csv).text == "a1\nb1\na2\n")
            try await ada.wait("/fhir/AuditEvent?patient=ada", for: "\(nurse.id)")

            for (query, rows) in [
                ("patient=Patient/ada", "a1\na2\n"), ("patient=bo&patient=ada", "a1\na2\nb1\n"),
                ("_limit=2", "a1\nb1\n"), ("_limit=0", ""), ("_since=2999-01-01T00:00:00Z", ""),
                ("_since=2001-01-01T00:00:00+01:00", "a1\nb1\na2\n"),
            ] {
                #expect(try await run(nurse, "\(csv)&\(query)").text == rows, "\(query)")
            }
            for (type, rows) in [("Patient", "bo\n"), ("Organization", "")] {
                #expect(try await run(nurse, csv + "&patient=bo", view(type, "id")).text == rows)
            }
            try await checkFormats(nurse)
            try await checkSentResources(researcher)
            try await checkRefusals(nurse)
        }
    }

    private func checkFormats(_ person: TestPerson) async throws {
        let target = "\(Self.route)?_limit=1&viewResource=\(SearchLinks.encoded(Self.ids))"
        for (accept, type, text) in [
            ("*/*", "application/x-ndjson", "{\"v\":\"a1\"}\n"),
            ("text/csv", "text/csv", "v\na1\n"),
            ("application/fhir+json", "application/json", "[\n{\"v\":\"a1\"}\n]\n"),
        ] {
            let reply = try await person.get(target, headers: ["accept": accept])
            #expect(reply.text == text && reply.header("content-type")?.hasPrefix(type) == true)
        }
        #expect(try await person.get(target, headers: ["accept": "image/png"]).status == 406)
        let bare = try await person.post(Self.route + "?_format=csv&_limit=1", json: Self.ids)
        #expect(bare.text == "v\na1\n")
    }

    private func checkSentResources(_ person: TestPerson) async throws {
        let sent = """
            ,{"name":"_format","valueCode":"csv"},{"name":"header","valueBoolean":false},
            {"name":"resource","resource":{"resourceType":"Observation","id":"x",
              "meta":{"lastUpdated":"2020-01-01T00:00:00Z"}}},
            {"name":"resource","resource":{"resourceType":"Bundle","entry":[{"resource":
              {"resourceType":"Observation","id":"y","subject":{"reference":"Patient/p"}}}]}}
            """
        let patient = #",{"name":"patient","valueReference":{"reference":"Patient/p"}}"#
        #expect(try await run(person, "", Self.ids, sent).text == "x\ny\n")
        #expect(try await run(person, "_since=2021-01-01", Self.ids, sent).text == "y\n")
        #expect(try await run(person, "", Self.ids, sent + patient).text == "y\n")
    }

    private func checkRefusals(_ person: TestPerson) async throws {
        for (query, view, status, words) in [
            ("_format=parquet", Self.ids, 400, "csv, ndjson or json"),
            ("_limit=-1", Self.ids, 400, "_limit"), ("source=x", Self.ids, 400, "not-supported"),
            ("", "{}", 422, "viewResource.resource"),
            ("", view("Observation", "id | status"), 422, "Observation/a1"),
            ("", view("Observation", "id.matches('a')"), 422, "regular expressions"),
        ] {
            let reply = try await run(person, query, view)
            #expect(reply.status == status && reply.shows(words), "\(reply.text)")
        }
        #expect(try await person.get(Self.route).status == 400)
    }
}
