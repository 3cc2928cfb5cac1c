import FHIR
import FHIRAPI
import Foundation
import TestSupport
import Testing

/// The forms in which a search can be asked, its limits, and what is refused.
@Suite(.serialized, .sharedServer) struct SearchRequestTests {
    private static let strict = [("prefer", "handling=strict")]
    private static let lenient = [("prefer", "return=minimal, handling=lenient")]

    /// The server, with the same few resources for each test.
    private func loaded() async throws -> TestServer {
        let server = try SharedServer.server
        try await server.store(
            paragraphs: """
                {"resourceType":"Organization","id":"group","name":"Group",
                "partOf":{"reference":"Organization/group"}}

                {"resourceType":"Patient","id":"ada","name":[{"family":"Leaf"}],
                "managingOrganization":{"reference":"Organization/group"}}

                {"resourceType":"Patient","id":"bo","name":[{"family":"Stone"}]}

                {"resourceType":"Device","id":"scale"}

                {"resourceType":"RelatedPerson","id":"aunt","patient":{"reference":"Patient/ada"}}

                {"resourceType":"Observation","id":"weight","status":"final","code":{"text":"x"},
                "subject":{"reference":"Patient/ada"},"device":{"reference":"Device/scale"},
                "performer":[{"reference":"RelatedPerson/aunt"}],"valueQuantity":{"value":70}}

                {"resourceType":"Observation","id":"pulse","status":"amended","code":{"text":"x"},
                "subject":{"reference":"Patient/bo"}}
                """)
        return server
    }

    @Test func unknownParametersAreRefusedUnlessHandlingIsLenient() async throws {
        let server = try await loaded()
        let search = "Patient?family=leaf&shoe-size=9"
        for headers in [[], Self.strict] {
            let answer = try await server.send("GET", "/fhir/\(search)", headers: headers)
            #expect(answer.status == 400 && answer.isOutcome && answer.text.contains("shoe-size"))
        }
        let page = try #require(try await server.pages(of: search, headers: Self.lenient).first)
        #expect(page.matches == ["Patient/ada"])
        #expect(page.link("self") == "/fhir/Patient?family=leaf")
        // Leniency does not cover a bad value, or a condition that would then match more.
        for (method, target) in [("GET", "Patient?birthdate=soon"), ("DELETE", search)] {
            let answer = try await server.send(method, "/fhir/\(target)", headers: Self.lenient)
            #expect(answer.status == 400, "\(method) \(target): \(answer.text)")
        }
    }

    @Test(arguments: [
        "Patient?_filter=name is leaf", "Patient?_query=everyone", "Patient?_contained=true",
        "Patient?birthdate=2023-02-30", "Patient?birthdate:exact=2023", "Patient?name:not=leaf",
        "Patient?gender:missing=perhaps", "Patient?identifier:of-type=a|b",
        "Patient?gender:in=http://example.org/unknown", "Patient?name.family=leaf",
        "Patient?organization.shoe-size=9", "Patient?organization:Device.name=x",
        "Patient?_has:Observation:patient=x", "Patient?_has:Observation:code:status=final",
        "Patient?_has:Nothing:patient:code=x", "Patient?_include=Patient:name",
        "Patient?_include=Patient", "Patient?_revinclude=Observation:shoe-size",
        "Patient?_sort=shoe-size", "Patient?_sort=family,given,birthdate,gender,_id",
        "Patient?_text=(leaf", "Observation?value-quantity=heavy",
        "Observation?value-quantity=1e999999999", "Observation?value-quantity=NaN",
        "Observation?code-value-quantity=x", "Observation?code-value-quantity=x$1$2",
        "Location?near=91|0|1|km", "Location?near=0|0|1|kg", "?_type=Nothing",
        "?_type=Patient,Observation&family=leaf",
        "Patient?organization.partof.partof.partof.partof.name=group",
        "Organization?" + String(repeating: "_has:Organization:partof:", count: 5) + "name=group",
        "Observation?_include=Observation:patient&_include=Patient:organization",
        "Patient?_revinclude=*" + String(repeating: ",*", count: 1_000),
        "Patient?_content=" + String(repeating: "(", count: 1_000) + "leaf",
    ])
    func whatCannotBeAnsweredIsRefused(_ search: String) async throws {
        let answer = try await SharedServer.server.send("GET", TestServer.target(ofSearch: search))
        #expect(answer.status == 400 && answer.isOutcome, "\(answer.text)")
    }

    @Test func chainsCompartmentsAndTheSystemAreSearched() async throws {
        try await loaded().expectResults([
            "Observation?status=final": "weight", "Observation?subject.name=leaf": "weight",
            "Observation?patient.family=stone": "pulse",
            "Observation?subject.organization.name:exact=Group": "weight",
            "Patient?organization.partof.partof.partof.name=group": "ada",
            "Patient?_has:Observation:patient:value-quantity=gt60": "ada",
            "Organization?_has:Patient:organization:_has:Observation:subject:status=final": "group",
            "Patient?_id=ada,bo&_sort=-family,given,birthdate,gender": "bo ada",
            "Patient/ada/Observation": "weight", "Patient/ada/Observation?status=amended": "",
            "Patient/ada/*": "ada aunt weight", "Patient/ada/*?_type=Observation": "weight",
            "Patient/nobody/Observation": "", "Device/scale/Observation": "weight",
            "RelatedPerson/aunt/Observation": "weight", "?_id=ada,pulse": "ada pulse",
            "?_type=Observation,RelatedPerson&patient=ada": "aunt weight",
            "Observation?_id=weight&_include=*": "weight +ada +aunt +scale",
            "Observation?_id=weight&_include=Observation:subject:Device": "weight",
        ])
    }

    @Test func searchesWorkByPostAndInBatches() async throws {
        let server = try await loaded()
        for (path, form) in [
            ("_search", "_type=Observation&status=final"),
            ("Observation/_search?status=final", "patient.name=leaf,stone"),
            ("Patient/ada/Observation/_search", "status=final"),
        ] {
            let answer = try await server.send(
                "POST", "/fhir/\(path)",
                headers: [("content-type", "application/x-www-form-urlencoded")],
                body: Array(form.utf8))
            let found = SearchSet(bundle: try JSONDocument(parsing: answer.body).root)
            #expect(found.matches == ["Observation/weight"], "\(path): \(answer.text)")
        }
        let searches = [
            "Observation?patient.family=leaf&_include=Observation:device", "Patient/bo/Observation",
            "?_type=Patient&family=stone", "Patient?shoe-size=9",
        ]
        let batch = try await server.bundle("batch", searches.map { ("GET \($0)", nil) })
        #expect(batch.entryStatuses == [200, 200, 200, 400], "\(batch.text)")
        let found = try JSONDocument(parsing: batch.body).root.entryResources.map(\.entryIDs)
        #expect(found.prefix(3) == [["weight", "scale"], ["pulse"], ["bo"]])
    }

    @Test func conditionsTakeEveryParameter() async throws {
        let server = try await loaded()
        let json = #"{"resourceType":"Patient","name":[{"family":"Leaf"}]}"#
        for (condition, status) in [
            ("family=leaf", 200), ("organization=group&gender:missing=true", 200),
            ("family=leaf,stone", 412),
            ("organization.name=group", 200), ("gender:not-in=urn:set", 400),
            // Without a criterion it would match everything.
            ("_elements=id", 400), ("_include=Patient:link", 400), ("_contained=false", 400),
        ] {
            let answer = try await server.send(
                "POST", "/fhir/Patient", json: json, headers: [("if-none-exist", condition)])
            #expect(answer.status == status, "\(condition): \(answer.text)")
        }
        let patched = try await server.patch(
            "Observation?value-quantity=70&status=final",
            #"{"op":"replace","path":"/status","value":"corrected"}"#)
        #expect(patched.json["id"] as? String == "weight", "\(patched.text)")
        // A conditional reference finds what the same transaction creates.
        let flag = #"""
            {"resourceType":"Flag","id":"new","status":"active","code":{"text":"x"},
            "subject":{"reference":"Patient?family=brisanta&address-city=evry"}}
            """#
        let patient = #"""
            {"resourceType":"Patient","id":"cy","name":[{"family":"Olmedo Brisanta"}],
            "address":[{"city":"Évry"}]}
            """#
        try await server.store([flag, patient])
        try await server.expectResults(["Flag?patient=cy": "new"])
    }

    @Test func pagesStayInStepWhileResourcesAreWritten() async throws {
        let server = try SharedServer.server
        func practitioner(_ name: String) -> String {
            #"{"resourceType":"Practitioner","id":"\#(name)","name":[{"family":"\#(name)"}]}"#
        }
        try await server.store(["d", "b", "e", "c"].map(practitioner))
        let first = try #require(
            try await server.pages(of: "Practitioner?_sort=family&_count=2").first)
        try await server.store([practitioner("a")])
        #expect(try await server.send("DELETE", "/fhir/Practitioner/c").status == 204)
        let next = try #require(first.link("next"))
        let second = try await server.send("GET", next)
        #expect(try JSONDocument(parsing: second.body).root.entryIDs == ["d", "e"])
        let other = try await server.send("GET", next.replacing("=family", with: "=_lastUpdated"))
        #expect(other.status == 400, "\(other.text)")
    }

    @Test func tooManyIncludesAreRefused() async throws {
        try await TestServer.with { server in
            func note(_ number: Int) -> String {
                #"{"resourceType":"Basic","id":"n\#(number)","code":{"text":"x"},"#
                    + #""author":{"reference":"Organization/busy"}}"#
            }
            try await server.put("Organization/busy", #","name":"Busy""#)
            for first in stride(from: 0, through: 5_000, by: 1_000) {
                try await server.store((first..<min(first + 1_000, 5_001)).map(note))
            }
            let search = "Organization?_revinclude=Basic:author"
            try await server.expectRefusals([(search, 400, "5000")])
            #expect(try await server.send("DELETE", "/fhir/Basic/n0").status == 204)
            #expect(try await server.pages(of: search).flatMap(\.included).count == 5_000)
        }
    }
}
