import ClientKit
import Foundation
@testable import HTTPKit
import Identity
import LedgerCore
import Testing

/// Being told of what concerns one, over HTTP.
extension AccessRouteTests {
    @Test func inboxStreamResumesFromLastEventID() async throws {
        let server = try SharedServer.server
        let own = WalletKey.generate()
        let nurse = WalletKey.generate()
        let person = try await server.enrol(own, roles: [.patient])
        _ = try await server.enrol(nurse, roles: [.nurse])
        func look(after last: String?) async throws -> (notices: [String], id: String) {
            let lines = try await server.stream(
                "/api/v1/inbox/events?seconds=0", as: .wallet(own), after: last)
            // Or nobody behind a proxy would see any of it.
            #expect(lines.contains { $0.lowercased() == "x-accel-buffering: no" }, "\(lines)")
            let id = try #require(lines.last { $0.hasPrefix("id: ") }, "\(lines)")
            return (lines.filter { $0.hasPrefix("data: ") }, String(id.dropFirst(4)))
        }
        let made = try await server.send(
            "POST", "/fhir/Patient",
            json: #"{"resourceType":"Patient","identifier":[{"system":"urn:cairn:person","#
                + #""value":"\#(person)"}]}"#)
        let id = try #require(made.json["id"] as? String, "\(made.text)")
        let start = try await look(after: nil)
        #expect(start.notices.isEmpty)
        _ = try await server.send("GET", "/fhir/Patient/\(id)", as: .wallet(nurse))
        let told = try await look(after: start.id)
        #expect(told.notices.count == 1 && told.notices[0].contains(#""kind":"read""#))
        #expect(try await look(after: told.id).notices.isEmpty)
        #expect(try await look(after: start.id).notices == told.notices)
        // A place that the ledger never reached.
        #expect(try await look(after: "\(UInt64.max).\(UInt64.max).0").notices.isEmpty)
        let strange = try await server.send(
            "GET", "/api/v1/inbox/events", headers: [("last-event-id", "41")])
        #expect(strange.status == 400)
    }

    /// More blocks have arrived than one scan covers.
    @Test func inboxStreamCatchesUpOverManyBlocks() async throws {
        let server = try SharedServer.server
        let own = WalletKey.generate()
        let person = try await server.enrol(own, roles: [.patient])
        let path = "/api/v1/inbox/events?seconds=0"
        let start = try await server.stream(path, as: .wallet(own), after: nil)
        let id = try #require(start.last { $0.hasPrefix("id: ") }, "\(start)").dropFirst(4)
        let others = #"{"resourceType":"Patient"}"#
        for _ in 0...64 { _ = try await server.send("POST", "/fhir/Patient", json: others) }
        let made = try await server.send(
            "POST", "/fhir/Patient",
            json: #"{"resourceType":"Patient","identifier":[{"system":"urn:cairn:person","#
                + #""value":"\#(person)"}]}"#)
        #expect(made.status == 201, "\(made.text)")
        let told = try await server.stream(path, as: .wallet(own), after: String(id))
        #expect(told.contains { $0.contains(#""kind":"written""#) }, "\(told)")
    }

    @Test func liveStreamsAreLimitedPerPerson() {
        let live = LiveStreams()
        let one = Fresh.identifier()
        var places = (0...LiveStreams.onesMax).compactMap { _ in live.enter(one) }
        #expect(places.count == LiveStreams.onesMax && live.enter(Fresh.identifier()) != nil)
        places.removeLast()
        #expect(live.enter(one) != nil)
    }

    /// The officer is notified of the request, and the patient of the erasure.
    @Test func erasureNotifiesTheOfficerAndThePatient() async throws {
        let server = try SharedServer.server
        let own = WalletKey.generate()
        let officer = WalletKey.generate()
        let person = try await server.enrol(own, roles: [.patient])
        let decider = try await server.enrol(officer, roles: [.privacyOfficer])
        func create(_ json: String, _ type: String) async throws -> String {
            let made = try await server.send("POST", "/fhir/\(type)", json: json)
            return try #require(made.json["id"] as? String, "\(made.text)")
        }
        func give(
            _ act: ErasureContractCommand, _ author: Identifier, _ key: WalletKey,
            isTaken: Bool = true
        ) async throws -> Digest {
            let item = try server.stamped(act.bytes, of: "erasure", by: author, key)
            let id = Intent.id(of: [UInt8](item.intent))
            let result = try await server.submit(item, as: .wallet(key))
            #expect((result.error + result.receipt.refused == "") == isTaken, "\(result)")
            return id
        }
        func inbox(_ key: WalletKey) async throws -> [String] {
            let answer = try await server.send("GET", "/api/v1/inbox", as: .wallet(key))
            let notices = try #require(answer.json["notices"] as? [[String: Any]], "\(answer.text)")
            return notices.compactMap { $0["kind"] as? String }
        }
        let patient = try await create(
            #"{"resourceType":"Patient","identifier":[{"system":"urn:cairn:person","#
                + #""value":"\#(person)"}]}"#, "Patient")
        let record = try await create(
            #"{"resourceType":"Observation","status":"final","code":{"text":"x"},"#
                + #""subject":{"reference":"Patient/\#(patient)"}}"#, "Observation")
        let id = try await give(
            .request(
                records: [try #require(Identifier(hex: record))], ground: "unlawful",
                reason: nil), person, own)
        #expect(try await inbox(officer).contains("erasure-awaits"))
        // Nothing is gone where somebody decides who may not.
        let decision = ErasureContractCommand.decide(id, approved: true, reason: "checked")
        _ = try await give(decision, person, own, isTaken: false)
        #expect(try await !inbox(own).contains("erased"))
        _ = try await give(decision, decider, officer)
        let told = try await inbox(own)
        #expect(told.contains("erased") && told.contains("erasure-decided"), "\(told)")
    }

    @Test func subscriptionsAreAccessibleOnlyToTheirOwner() async throws {
        let server = try SharedServer.server
        let key = WalletKey.generate()
        _ = try await server.enrol(key, roles: [.patient])
        func resource(_ topic: String, _ channel: String) -> String {
            #"{"resourceType":"Subscription","status":"requested","reason":"x","#
                + #""criteria":"urn:cairn:topic:\#(topic)","channel":{\#(channel)}}"#
        }
        let hook = #""type":"rest-hook","endpoint":"https://a.example/","#
        let good = resource("inbox", hook + #""header":["Authorization: Bearer secret"]"#)
        for bad in [
            resource("weather", hook + #""payload":"application/fhir+json""#),
            resource("records", hook + #""payload":"application/fhir+json""#),
            resource("inbox", hook + #""payload":"application/fhir+xml""#),
            resource("inbox", hook + #""header":["Host: b.example"]"#),
            resource("inbox", #""type":"sms","endpoint":"tel:1""#),
            resource("inbox", #""type":"email","endpoint":"https://a.example/""#),
        ] {
            let answer = try await server.send(
                "POST", "/fhir/Subscription", as: .wallet(key), json: bad)
            #expect(answer.status == 422 && answer.isOutcome, "\(bad): \(answer.text)")
        }
        let made = try await server.send(
            "POST", "/fhir/Subscription", as: .wallet(key), json: good)
        #expect(made.status == 201 && !made.text.contains("secret"), "\(made.text)")
        let path = "/fhir/Subscription/\(try #require(made.json["id"] as? String))"
        for end in ["", "/$status", "/$events", "/$events?content=id-only"] {
            #expect(try await server.send("GET", path + end, as: .wallet(key)).status == 200)
            #expect(try await server.send("GET", path + end).status == 404)
        }
        #expect(try await server.send("DELETE", path).status == 404)
        #expect(try await server.send("PUT", path, json: good).status == 404)
        #expect(try await server.send("DELETE", path, as: .wallet(key)).status == 204)
        let left = try await server.send("GET", "/fhir/Subscription", as: .wallet(key))
        #expect(left.json["total"] as? Int == 0, "\(left.text)")
    }
}
