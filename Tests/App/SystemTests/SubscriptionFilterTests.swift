import Foundation
import TestSupport
import Testing

/// The backport's filter with a resource type, from the request to the receiver.
@Suite("Subscription filters") struct SubscriptionFilterTests {
    private static func subscription(_ filter: String, port: Int) -> Data {
        let body = """
            {"resourceType":"Subscription","status":"requested","reason":"news",
            "criteria":"urn:cairn:topic:records","_criteria":{"extension":[{"url":
            "http://hl7.org/fhir/uv/subscriptions-backport/StructureDefinition/\
            backport-filter-criteria","valueString":"\(filter)"}]},
            "channel":{"type":"rest-hook","endpoint":"http://127.0.0.1:\(port)/"}}
            """
        return Data(body.utf8)
    }

    @Test func onlyTheNamedTypeIsReported() async throws {
        let folder = try TempFolder("filter")
        let receiver = try NoticeReceiver()
        defer { receiver.stop() }
        let node = try await RunningServer.start(
            folder.path + "/node", arguments: ["--notice-host", "127.0.0.1:\(receiver.port)"])
        let client = try await node.client()
        func put(_ type: String, _ id: String, _ rest: String = "") async throws {
            let body = #"{"resourceType":"\#(type)","id":"\#(id)"\#(rest)}"#
            let made = try await client.send("PUT", "/fhir/\(type)/\(id)", Data(body.utf8))
            #expect(made.status == 201, "\(made)")
        }
        func subscribe(_ filter: String) async throws -> HTTPAnswer {
            try await client.send(
                "POST", "/fhir/Subscription", Self.subscription(filter, port: receiver.port))
        }
        try await put("Patient", "123")
        for bad in ["Visit?patient=123", "?patient=123", "Encounter?patient=123&status=planned"] {
            #expect(try await subscribe(bad).status == 422, "\(bad)")
        }
        let made = try await subscribe("Encounter?patient=Patient/123")
        let id = try #require(made.object["id"] as? String, "\(made)")
        #expect(made.text.contains(#""Encounter?patient=Patient/123""#), "\(made)")

        let subject = #","subject":{"reference":"Patient/123"}"#
        try await put("Observation", "o", #","status":"final","code":{"text":"x"}"# + subject)
        try await put("Encounter", "e", #","status":"planned","class":{"code":"AMB"}"# + subject)
        try await Network.eventually("the receiver is notified") {
            (!receiver.events.isEmpty, "\(receiver.requests)")
        }
        let events = try await client.get("/fhir/Subscription/\(id)/$events").text
        #expect(events.contains("Encounter/e") && !events.contains("Observation/"), "\(events)")
        #expect(receiver.events == [1])
        #expect(try await node.stop().exit == 0)
    }
}
