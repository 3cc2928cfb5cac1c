import FHIR
import FeatureKit
import Identity
import LedgerCore
import NodeSupport
import Testing

@testable import EPCIS
@testable import NodeTestSupport

@Suite(.features) struct CaptureTests {
    private static let valid = event("a", observing(1))

    @Test(arguments: [
        (#""eventTime":"2026-03-01T12:00:00Z","#, "", "eventTime is missing"),
        ("12:00:00Z", "12:00:00", "eventTime: expected a time with its zone"),
        ("+00:00", "+14:30", "eventTimeZoneOffset: expected an offset"),
        ("ObjectEvent", "objectEvent", "type: expected one of AggregationEvent"),
        ("OBSERVE", "observe", "action: expected ADD"),
        ("107346.1", "107346.1 2", "epcList[0]: expected a URI"),
        (#"["urn"#, #"["a:b","a:b","urn"#, "epcList[1]: repeats"),
        ("epcList", "epcs", #"unknown field "epcs""#),
        ("epcList", "ex:list", "expected an epcList"),
        (#""action""#, #""ilmd":{},"action""#, "ilmd is allowed only"),
        (#""action""#, #""bizStep":"posting","action""#, "bizStep: expected a term"),
        (#""action""#, #""@context":7,"action""#, "@context: expected a URI"),
        (
            #""action""#,
            #""sensorElementList":[{"sensorReport":[{"type":"Mass","value":"1"}]}],"action""#,
            "sensorElementList[0].sensorReport[0].value: expected a number"
        ),
    ])
    func anInvalidEventIsNamed(part: String, replacement: String, reason: String) throws {
        let sent = document([Self.valid, Self.valid.replacing(part, with: replacement)])
        let invalid = try CaptureDocument(Array(sent.utf8)).invalid.map(\.text)
        #expect(invalid.count == 1 && invalid[0].hasPrefix("eventList[1]: " + reason), "\(invalid)")
    }

    @Test func theLastOfRepeatedKeysCounts() throws {
        let sent = #"{"a":{"b":1,"b":"}"}, "c":["a","a"], "a":"\",", "a":{"b":2,"d":3,"b":4}}"#
        var writer = JSONWriter()
        Shape.compact(try CaptureDocument.parse(Array(sent.utf8)), to: &writer)
        #expect(writer.bytes == Array(#"{"c":["a","a"],"a":{"d":3,"b":4}}"#.utf8))
        #expect(throws: NodeError.self) {
            try CaptureDocument.parse(Array(#"[{"a":1,"a":2},"\"#.utf8))
        }
    }

    /// Refuses what is destroyed.
    private struct Guard: CaptureParticipant {
        func admit(_ events: [EPCISEvent], behaviour: CaptureErrorBehaviour, by caller: Caller)
            -> [Int: EventEffect]
        {
            events.firstIndex { $0.bizStep == "destroying" }.map {
                [$0: EventEffect(.refused, "it is not yours")]
            } ?? [:]
        }
    }

    @Test func rollbackStoresNothingAndProceedTheRest() async throws {
        try await TestNetwork.with(["Maker"]) { net in
            net[0].node.services.add(Guard(), as: (any CaptureParticipant).self)
            let person = net[0].administrator
            let invalid = event("b", #""action":"ADD""#)
            let refused = event("c", observing(1) + #","bizStep":"destroying""#)
            for body in [
                document([Self.valid, invalid]), "{}", "[]", "{", #"{"type":"EPCISDocument"}"#,
            ] {
                let reply = try await person.capture(body)
                #expect(reply.status == 400 && reply.shows("epcisException:ValidationException"))
                #expect(reply.header("content-type") == "application/problem+json")
            }
            let failed = try await person.capture(document([Self.valid, refused]))
            let job = try await person.get(try #require(failed.location))
            #expect(job.shows(#""success":false"#, "eventList[1]: it is not yours"))
            #expect(try await person.eventNames("events") == [])

            let partly = try await person.capture(
                document([invalid, Self.valid, refused]), "proceed")
            #expect(
                partly.shows(#""success":false"#, "eventList[0]: expected", "eventList[2]: it is"))
            #expect(try await person.eventNames("events") == ["a"])
            let newest = try await person.get("/epcis/capture?perPage=1")
            #expect(newest.text == "[\(partly.text)]")
            let next = try #require(newest.header("link")).cut(at: ">").first.dropFirst()
            #expect(try await person.get(String(next)).text == "[\(job.text)]")
        }
    }

    @Test func eventsAreStoredOnceAndSurviveARestart() async throws {
        try await TestNetwork.with(["Maker"]) { net in
            let person = try await net[0].enrol(.supplyChainOfficer)
            let extended = event("a", observing(1) + #","ex:mass":1.50e0"#)
            let sent = document([extended, extended, event("a", observing(2))])
            async let first = person.capture(sent)
            async let second = person.capture(sent)
            #expect(try await [first, second].count { $0.shows(#""storedEvents":2"#) } == 1)
            try await net.restart(net[0])
            #expect(
                try await person.capture(sent.replacing("\"ex", with: "\"my")).shows(
                    #""storedEvents":0"#))

            // The same prefix for another namespace is another event, with its own context.
            try await person.capture(document([extended], namespace: "https://example.org/"))
            let reply = try await person.get("/epcis/events/urn:test:a")
            #expect(reply.shows(#""ex:mass":1.50e0"#))
            #expect(
                try reply.json.values(at: ["@context", "ex"]).map(\.string) == [
                    "https://example.com/ns/"
                ])
            #expect(
                try reply.events.map { $0.values(at: ["@context", "ex"]).first?.string }
                    == [nil, nil, "https://example.org/"])

            let bare = Self.valid.replacing(#""eventID":"urn:test:a","#, with: "")
            let created = try await person.post("/epcis/events", json: bare)
            #expect(created.status == 201 && created.shows("recordTime", "@context", "urn:uuid:"))
            #expect(try await person.post("/epcis/events", json: bare).text == created.text)
            #expect(try await person.get(try #require(created.location)).events.count == 1)
        }
    }

    @Test func eventsStayWithTheirMemberAndItsSupplyChainRoles() async throws {
        try await TestNetwork.with(["Maker", "Pharmacy"]) { net in
            let pharmacist = try await net[1].enrol(.pharmacist)
            #expect(try await pharmacist.capture(document([Self.valid])).status == 202)
            #expect(try await pharmacist.eventNames("events") == ["a"])
            try await net.agree()
            #expect(try await net[0].administrator.eventNames("events") == [])
            let doctor = try await net[1].enrol(.practitioner)
            for reply in [
                try await doctor.get("/epcis/events"), try await doctor.capture(Self.valid),
            ] {
                #expect(reply.status == 403 && reply.shows("epcisException:SecurityException"))
            }
            let administrator = try await net[1].enrol(.administrator)
            #expect(try await administrator.capture(Self.valid).shows(#""success":true"#))
            let patient = #"{"resourceType":"Patient"}"#
            #expect(try await administrator.post("/fhir/Patient", json: patient).status == 403)
            for path in ["/fhir?_count=100", "/fhir/_history"] {
                let reply = try await doctor.get(path)
                #expect(reply.status == 200 && !reply.shows("EPCIS"), "\(path)")
            }
            #expect(try await doctor.get("/fhir/EPCISEvents").status == 404)
        }
    }
}
