import FHIR
import Testing

/// References to contained resources, to the entries of a Bundle, and to single versions.
@Suite(.serialized, .sharedServer) struct ReferenceTargetTests {
    @Test func chainsLookIntoContainedResources() async throws {
        let server = try SharedServer.server
        func order(_ id: String, _ target: String, _ contained: String) -> String {
            #"{"resourceType":"MedicationRequest","id":"\#(id)","status":"active","#
                + #""intent":"order","subject":{"reference":"Patient/p"},\#(contained)"#
                + #""medicationReference":{"reference":"\#(target)"}}"#
        }
        func drug(_ code: String, by maker: String) -> String {
            #"{"resourceType":"Medication","id":"m","code":{"coding":[{"code":"\#(code)"}]},"#
                + #""manufacturer":{"reference":"\#(maker)"}}"#
        }
        let branch =
            #"{"resourceType":"Organization","id":"o","name":"Branch","#
            + #""partOf":{"reference":"Organization/o"}}"#
        try await server.store([
            #"{"resourceType":"Patient","id":"p"}"#, drug("z", by: "Organization/none"),
            #"{"resourceType":"Organization","id":"o","name":"Acme"}"#,
            order("stored", "Medication/m", ""),
            order("inner", "#m", #""contained":[\#(drug("z", by: "Organization/o"))],"#),
            order("nested", "#m", #""contained":[\#(drug("y", by: "#o")),\#(branch)],"#),
        ])
        try await server.expectResults([
            "MedicationRequest?medication.code=z": "inner stored",
            "MedicationRequest?medication:Medication.code:not=z": "nested",
            "MedicationRequest?medication._id=m": "stored", "Medication?code=y": "",
            "MedicationRequest?medication:missing=true": "",
            "MedicationRequest?medication.manufacturer=o": "inner",
            "MedicationRequest?medication.manufacturer.name=acme": "inner",
            "MedicationRequest?medication.manufacturer.name=branch": "nested",
            "MedicationRequest?medication.manufacturer.partof.name=acme": "nested",
            "MedicationRequest?_filter=medication.code eq y": "nested",
            "Patient?_has:MedicationRequest:patient:medication.code=y": "p",
        ])
        #expect(try await server.total("MedicationRequest?medication.code=z&_summary=count") == 2)
        try await server.store([order("inner", "Medication/other", "")])
        try await server.expectResults(["MedicationRequest?medication.code=z": "stored"])
    }

    @Test func containedResourcesThatAllReferToEachOtherAreIndexed() async throws {
        let members = (0..<40).map { ##"{"reference":"#c\##($0)"}"## }.joined(separator: ",")
        func panel(_ id: String, _ more: String = "") -> String {
            #"{"resourceType":"Observation","id":"\#(id)","status":"final",\#(more)"#
                + #""code":{"coding":[{"code":"\#(id)"}]},"hasMember":[\#(members)]}"#
        }
        let contained = (0..<40).map { panel("c\($0)") }.joined(separator: ",")
        try await SharedServer.server.store([panel("knot", #""contained":[\#(contained)],"#)])
        try await SharedServer.server.expectResults(["Observation?has-member.code=c39": "knot"])
        let deep = "Observation?has-member:Observation.has-member.code=c39"
        for method in ["GET", "DELETE"] {
            let answer = try await SharedServer.server.send(method, "/fhir/" + deep)
            #expect(answer.status == 400 && answer.text.contains("too-costly"), "\(answer.text)")
        }
        try await SharedServer.server.expectResults([deep + "&code:not=knot": ""])
    }

    @Test func chainsFollowTheEntriesOfADocumentOrMessage() async throws {
        let server = try SharedServer.server
        try await server.store(
            paragraphs: """
                {"resourceType":"Practitioner","id":"dr","name":[{"family":"Stored"}]}

                {"resourceType":"Patient","id":"q","name":[{"family":"Stored"}]}

                {"resourceType":"Bundle","id":"letter","type":"document","entry":[
                {"resource":{"resourceType":"Composition","status":"final","title":"Letter",
                "type":{"coding":[{"code":"l"}]},"date":"2020","subject":{"reference":"urn:uuid:1"},
                "author":[{"reference":"Practitioner/dr"}]}},
                {"fullUrl":"urn:uuid:1","resource":{"resourceType":"Patient",
                "identifier":[{"system":"urn:mrn","value":"7"}]}}]}

                {"resourceType":"Bundle","id":"note","type":"message","entry":[
                {"resource":{"resourceType":"MessageHeader","eventCoding":{"code":"admit"},
                "source":{"endpoint":"urn:a"},"focus":[{"reference":"Patient/q"}]}},
                {"resource":{"resourceType":"Patient","id":"q","name":[{"family":"Sent"}]}}]}
                """)
        try await server.expectResults([
            "Bundle?composition.type=l&composition.date=2020": "letter",
            "Bundle?composition.patient.identifier=urn:mrn|7": "letter",
            "Bundle?composition.subject.identifier=7": "letter",
            "Bundle?composition.subject.identifier=8": "",
            "Bundle?composition.author.family=stored": "letter",
            "Bundle?message.event=admit": "note",
            "Bundle?message.focus:Patient.family=sent": "note",
            "Bundle?message.focus:Patient.family=stored": "",
        ])
    }

    @Test func anIncludeGivesTheVersionThatIsNamed() async throws {
        let server = try SharedServer.server
        func observe(_ id: String, of patient: String, from sources: String...) async throws {
            let list = sources.map { #"{"reference":"Observation/\#($0)"}"# }.joined(separator: ",")
            try await server.put(
                "Observation/" + id,
                #","status":"final","code":{"text":"v"},"derivedFrom":[\#(list)],"#
                    + #""subject":{"reference":"Patient/\#(patient)"}"#)
        }
        func included(_ query: String, as who: TestServer.Credential? = nil) async throws
            -> [String]
        {
            try await server.invoke("Observation?\(query)=Observation:derived-from", as: who)
                .items("entry").filter { $0["search"]?["mode"]?.string == "include" }
                .compactMap { $0["resource"] }
                .map { ($0["id"]?.string ?? "") + ($0["meta"]?["versionId"]?.string ?? "") }
                .sorted()
        }
        for id in ["wrong", "right"] { try await server.put("Patient/" + id) }
        try await observe("root", of: "right", from: "none")
        try await observe("x", of: "wrong", from: "root")
        try await observe("x", of: "right", from: "none")
        try await observe("old", of: "right", from: "x/_history/1", "x/_history/9")
        try await observe("both", of: "right", from: "x/_history/1", "x")
        #expect(try await included("_id=old&_include") == ["x1"])
        #expect(try await included("_id=old,x&_include") == ["x1"])
        #expect(try await included("_id=both&_include") == ["x1", "x2"])
        #expect(try await included("_id=old&_include:iterate") == ["root1", "x1"])
        #expect(try await included("_id=x&_revinclude") == ["both1", "old1"])
        let nurse = try await server.nurse(refusedBy: "wrong")
        #expect(try await included("_id=both&_include:iterate", as: nurse) == ["x2"])
        _ = try await server.send("DELETE", "/fhir/Observation/x")
        #expect(try await included("_id=both&_include") == ["x1"])
    }
}
