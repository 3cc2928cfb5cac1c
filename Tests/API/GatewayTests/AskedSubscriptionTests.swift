import Foundation
import Identity
import LedgerCore
import TestSupport
import Testing

@testable import Inbox
@testable import Notifications

/// What other servers' clients say to a subscription.
extension AccessRouteTests {
    private static let backport =
        "http://hl7.org/fhir/uv/subscriptions-backport/StructureDefinition/backport-"

    private static func subscribe(
        _ key: WalletKey, at server: TestServer, _ extensions: String
    ) async throws -> TestResponse {
        try await server.send(
            "POST", "/fhir/Subscription", as: .wallet(key),
            json: #"{"resourceType":"Subscription","status":"requested","reason":"x","#
                + #""criteria":"urn:cairn:topic:inbox","channel":{"type":"rest-hook","#
                + #""endpoint":"https://a.example/"\#(extensions)}}"#)
    }

    /// Many ask for operations by POST unless they are told otherwise.
    @Test func aSubscriptionIsAskedByPostToo() async throws {
        let server = try SharedServer.server
        let key = WalletKey.generate()
        let person = try await server.enrol(key, roles: [.patient])
        let made = try await Self.subscribe(key, at: server, "")
        let id = try #require(made.json["id"] as? String, "\(made.text)")
        let path = "/fhir/Subscription/\(id)"
        let patient = try await server.send(
            "POST", "/fhir/Patient",
            json: #"{"resourceType":"Patient","identifier":[{"system":"urn:cairn:person","#
                + #""value":"\#(person)"}]}"#)
        let own = try #require(patient.json["id"] as? String, "\(patient.text)")
        let written = try await server.send(
            "POST", "/fhir/Observation",
            json: #"{"resourceType":"Observation","status":"final","code":{"text":"x"},"#
                + #""subject":{"reference":"Patient/\#(own)"}}"#)
        #expect(written.status == 201, "\(written.text)")
        await server.node.subscriptions.look()
        func ask(_ operation: String, _ parameters: String) async throws -> TestResponse {
            try await server.send(
                "POST", path + operation, as: .wallet(key),
                json: #"{"resourceType":"Parameters"\#(parameters)}"#)
        }
        let bare = try await server.send("POST", path + "/$events", as: .wallet(key))
        let all = NoticeReceiver.events(in: [bare.text])
        #expect(bare.status == 200 && all.count > 1, "\(bare.text)")
        let same = try await ask("/$events", "")
        #expect(NoticeReceiver.events(in: [same.text]) == all, "\(same.text)")
        let since = try await ask(
            "/$events",
            #","parameter":[{"name":"eventsSinceNumber","valueString":"2"},"#
                + #"{"name":"content","valueCode":"id-only"}]"#)
        #expect(NoticeReceiver.events(in: [since.text]) == Array(all.dropFirst()), "\(since.text)")
        let status = try await ask("/$status", "")
        #expect(status.status == 200 && status.text.contains("query-status"), "\(status.text)")
        for operation in ["/$status", "/$events"] {
            let unknown = #","parameter":[{"name":"weather","valueString":"2"}]"#
            #expect(try await ask(operation, unknown).status == 400)
            #expect(try await server.send("POST", path + operation).status == 404)
            let other = try await server.send(
                "POST", path + operation, as: .wallet(key), json: #"{"resourceType":"Basic"}"#)
            #expect(other.status == 400, "\(other.text)")
        }
    }

    /// The node waits no longer than it does for others, and tells no more at once: it says so.
    @Test func aReceiverSaysHowMuchItTakes() async throws {
        let server = try SharedServer.server
        let key = WalletKey.generate()
        _ = try await server.enrol(key, roles: [.patient])
        func asked(_ seconds: Int, _ events: Int) -> String {
            #","extension":[{"url":"\#(Self.backport)timeout","valueUnsignedInt":\#(seconds)},"#
                + #"{"url":"\#(Self.backport)max-count","valuePositiveInt":\#(events)}]"#
        }
        for (seconds, events, shown) in [(60, 20, asked(10, 20)), (3, 500, asked(3, 100))] {
            let made = try await Self.subscribe(key, at: server, asked(seconds, events))
            #expect(made.status == 201, "\(made.text)")
            #expect(made.text.contains(shown.dropFirst()), "\(made.text)")
        }
        let never = try await Self.subscribe(key, at: server, asked(0, 1))
        #expect(never.status == 422, "\(never.text)")
    }
}
