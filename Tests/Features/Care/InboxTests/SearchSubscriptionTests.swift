import ClientKit
import Contracts
import FHIR
import FeatureKit
import Foundation
import Identity
import LedgerCore
import Synchronization
import TestSupport
import Testing

@testable import Inbox
@testable import NodeTestSupport

/// Subscriptions by criteria and by a site's topics, from the request to a receiver's socket.
@Suite(.features, .timeLimit(.minutes(5))) struct SearchSubscriptionTests {
    @Test func matchesReachTheirReceiver() async throws {
        let receiver = try NoticeReceiver()
        defer { receiver.stop() }
        TestMember.noticeHosts.withLock { _ = $0.insert("127.0.0.1:\(receiver.port)") }
        try await TestNetwork.with(["Hospital", "Laboratory"]) { network in
            let stage = Stage(
                network: network, receiver: receiver,
                doctor: try await network[0].enrol(.practitioner, .privacyOfficer),
                ada: try await network[0].enrolPatient("ada", #","name":[{"family":"Reed"}]"#))
            try await network[0].put("Patient", "ben")
            try await stage.eachPayloadHasItsForm()
            try await stage.mistakesAreRefused()
            try await stage.aTopicFiresOnItsTransition()
            try await stage.copiesAreReportedOnce()
            try await stage.anOutageAndARestartLoseNothing()
            try await stage.aBacklogIsDeliveredWhole()
            try await stage.aChainBeyondTheIndexIsReported()
            try await stage.accessIsDecidedAtDelivery()
            try await stage.erasureAndRestoreCleanCriteria()
        }
    }

    @Test(
        arguments: [
            ("patient=Patient/7&code=7", nil), ("subject:Patient.identifier=urn:x%7CA1", nil),
            ("patient=7,77&code=a%26b", "patient=77&code=a%26b"),
            ("code=7&identifier=A1", "code=7&identifier=A1"),
            ("_filter=code eq 7 or patient re Patient/7", ""),
            ("_filter=code eq 7", "_filter=code eq 7"),
        ] as [(String, String?)])
    func erasureTakesThePatientOutOfCriteria(query: String, rest: String?) throws {
        let search = SubscriptionSearch(type: "Observation", query: query)
        let gone = ["7", "A1", "urn:x|A1"]
        #expect(try search.forgetting { gone.contains($0[0].value) }?.query == rest)
    }
}

private struct Stage {
    let network: TestNetwork
    let receiver: NoticeReceiver
    let doctor: TestPerson
    let ada: TestPerson

    let backport = "http://hl7.org/fhir/uv/subscriptions-backport/StructureDefinition/backport-"
    let json = #","payload":"application/fhir+json""#
    let headers = #","header":["Authorization: Bearer s3cret","X-Api-Key: s3cret:2"]"#

    func content(_ code: String) -> String {
        json + #","_payload":{"extension":[{"url":"\#(backport)payload-content","#
            + #""valueCode":"\#(code)"}]}"#
    }

    func resource(_ criteria: String, _ path: String, _ channel: String = "", filter: String? = nil)
        -> String
    {
        let filter = filter.map {
            #""_criteria":{"extension":[{"url":"\#(backport)filter-criteria","#
                + #""valueString":"\#($0)"}]},"#
        }
        return """
            {"resourceType":"Subscription","status":"requested","reason":"x",\(filter ?? "")
            "criteria":"\(criteria)","channel":{"type":"rest-hook",
            "endpoint":"http://127.0.0.1:\(receiver.port)/\(path)"\(channel)}}
            """
    }

    @discardableResult
    func subscribe(_ resource: String, as person: TestPerson? = nil) async throws -> String {
        let made = try await (person ?? doctor).post("/fhir/Subscription", json: resource)
        try #require(made.status == 201 && !made.shows("s3cret"), "\(made.text)")
        return "/fhir/Subscription/\(try made.json.at("id") ?? "")"
    }

    func write(
        _ id: String, _ code: String, of patient: String = "ada", _ status: String = "final",
        at member: Int = 0
    ) async throws {
        try await network[member].put(
            "Observation", id,
            #","status":"\#(status)","code":{"coding":[{"code":"\#(code)"}]},"#
                + #""valueString":"is-\#(id)","subject":{"reference":"Patient/\#(patient)"}"#)
    }

    /// The requests to a path, once one of them has a text.
    func requests(_ path: String, until text: String) async throws -> [String] {
        try await network.value("\(path) gets \(text)") {
            let all = receiver.requests.filter { $0.prefix(30).contains(" /\(path)") }
            return all.contains { $0.contains(text) } ? all : nil
        }
    }

    /// The Observations sent to a path, up to the last one.
    func values(_ path: String, until last: String) async throws -> [String] {
        try await requests(path, until: "is-\(last)").joined().components(separatedBy: #""is-"#)
            .dropFirst().map { String($0.prefix { $0 != "\"" }) }
    }

    func logged(_ id: String) async throws -> Int {
        try await ada.find("AuditEvent?patient=ada&_count=200").count {
            $0.at("agent.who.identifier.value") == "\(doctor.id)"
                && $0.items("entity").contains { $0.at("what.reference") == "Observation/\(id)" }
        }
    }

    func consent(of person: TestPerson, _ id: String, _ provision: String) async throws {
        let prepared = try await person.post(
            "/api/v1/consents",
            json: #"{"resourceType":"Consent","patient":{"reference":"Patient/\#(id)"},"#
                + #""provision":{\#(provision)}}"#)
        var command = WireBasisCommand()
        command.open = try Wire.decode(
            WireOpenBasis.self,
            from: try #require(try prepared.json.at("command").flatMap(Hex.decode)),
            what: "command", limitBytes: WireLimit.intentBytes)
        try await person.stamp("basis", Wire.encode(command))
    }

    func eachPayloadHasItsForm() async throws {
        try await write("before", "k")
        let search = "Observation?code=k&patient.family=reed"
        try await subscribe(resource(search, "ping"))
        let plain = try await subscribe(resource(search, "base/?a=b", json + headers))
        for code in ["empty", "id-only", "full-resource"] {
            try await subscribe(resource(search, code, content(code)))
        }
        try await subscribe(resource("Observation?code=k", "hers", json), as: ada)
        try await write("other", "na")
        try await write("bens", "k", of: "ben")
        try await write("k1", "k")
        for path in ["base", "full-resource", "hers"] {
            #expect(try await values(path, until: "k1") == ["k1"])
        }
        let put = try await requests("base", until: "k1")[0]
        #expect(put.hasPrefix("PUT /base/Observation/k1?a=b ") && !put.contains("Bundle"))
        #expect(
            put.contains("authorization: Bearer s3cret\r\n")
                && put.contains("x-api-key: s3cret:2\r\n"))
        #expect(
            try await requests("ping", until: "POST").map { $0.hasSuffix("\r\n\r\n") } == [true])
        #expect(try await !requests("empty", until: "event-number")[0].contains("Observation"))
        #expect(try await !requests("id-only", until: "/fhir/Observation/k1")[0].contains("is-k1"))
        let body = try await requests("full-resource", until: "k1")[0].components(
            separatedBy: "\r\n\r\n")[1]
        #expect(
            try ResourceValidator().validate(
                JSONDocument(parsing: Array(body.utf8)).root, expectedType: "Bundle"
            ).isEmpty)
        #expect(try await logged("k1") == 5)
        let sent = try await ada.find("AuditEvent?patient=ada&_count=200")
            .map { $0.items("entity")[0].items("detail").compactMap { $0.at("valueString") } }
            .filter { $0.contains("127.0.0.1 (by subscription)") }
        #expect(sent.count == 5 && sent.count { $0.contains("export") } == 2)
        #expect(try await doctor.get(plain).shows(search, #""status":"active""#))
        #expect(try await doctor.get(plain + "/$events").shows("Observation/k1"))
        #expect(try await !doctor.page("/fhir/Subscription").contains("s3cret"))
    }

    func mistakesAreRefused() async throws {
        for (criteria, channel, words) in [
            ("Observation?cod=k", "", "cod"), ("observation", "", "resource type"),
            ("Observation?code=", "", "code"),
            ("Observation?_include=Observation:subject", "", "result parameters"),
            ("AuditEvent", "", "AuditEvent"),
            ("Observation?code:in=urn:none", "", "ValueSet"), ("urn:none", "", "active topic"),
            ("Patient", content("all"), "id-only"),
            ("urn:cairn:topic:inbox", content("id-only"), "search"),
            ("Patient", #","header":["Bearer s3cret"]"#, "header[0]"),
            ("Patient", #","header":["A: s3cret\r\nB: c"]"#, "header[0]"),
            ("Patient", #","header":["A: s3cret","Content-Length: 1"]"#, "header[1]"),
        ] {
            let reply = try await doctor.post(
                "/fhir/Subscription", json: resource(criteria, "no", channel))
            #expect(
                reply.status == 422 && reply.shows(words) && !reply.shows("s3cret"), "\(reply.text)"
            )
        }
        let auditor = try await network[0].enrol(.auditor)
        #expect(
            try await auditor.post("/fhir/Subscription", json: resource("Patient", "no")).status
                == 403)
    }

    func aTopicFiresOnItsTransition() async throws {
        let element = "http://hl7.org/fhir/5.0/StructureDefinition/extension-SubscriptionTopic."
        try await network[0].put(
            "Basic", "topic",
            """
            ,"code":{"coding":[{"code":"SubscriptionTopic"}]},"extension":[
            {"url":"\(element)url","valueUri":"urn:site:final"},
            {"url":"\(element)resourceTrigger","extension":[
              {"url":"resource","valueUri":"Observation"},{"url":"queryCriteria","extension":[
              {"url":"previous","valueString":"status:not=final"},
              {"url":"current","valueString":"status=final"},
              {"url":"requireBoth","valueBoolean":true}]}]},
            {"url":"\(element)canFilterBy","extension":[
              {"url":"filterParameter","valueString":"code"}]}]
            """)
        let refused = try await doctor.post(
            "/fhir/Subscription", json: resource("urn:site:final", "no", filter: "patient=ada"))
        #expect(refused.status == 422 && refused.shows("filtered by code"))
        try await subscribe(
            resource(
                "urn:site:final", "topic", content("full-resource"), filter: "Observation?code=t"))
        // Faster than the sender looks, so the index has replaced the version that matches.
        for status in ["preliminary", "final", "final", "corrected"] {
            try await write("t1", "t", status)
        }
        try await write("unfiltered", "u")
        try await write("t2", "t")
        #expect(try await values("topic", until: "t2") == ["t1", "t2"])
        let all = try await requests("topic", until: #""versionId":"2""#)
        #expect(all[0].contains("handshake") && all[0].contains("urn:site:final"))
    }

    func copiesAreReportedOnce() async throws {
        let cy = try await network[1].enrolPatient("cy")
        try await write("old", "c", of: "cy", at: 1)
        try await subscribe(resource("Observation?code=c", "copies", content("full-resource")))
        let plain = try await subscribe(resource("Observation?code=c", "own", json))
        try await write("c1", "c", of: "cy", at: 1)
        try await consent(
            of: cy, "cy",
            #""type":"permit","purpose":[{"code":"TREAT"}],"actor":[{"reference":{"identifier":"#
                + #"{"system":"urn:cairn:member","value":"\#(network[0].id)"}}}]"#)
        _ = try await requests("copies", until: "/fhir/Observation/")
        try await write("c2", "c", of: "cy", at: 1)
        _ = try await requests("copies", until: #"event-number","valueString":"2""#)
        // The consent permits no export, so only this member's own record is sent in full.
        try await write("c3", "c")
        for path in ["copies", "own"] { #expect(try await values(path, until: "c3") == ["c3"]) }
        #expect(try await doctor.get(plain).shows("not export", #""status":"active""#))
        #expect(try await doctor.get(plain + "/$events").json.items("entry").count == 4)
        #expect(try await !doctor.put(plain, json: doctor.page(plain)).shows("not export"))
    }

    /// More than a subscription keeps waiting, so the last one is found only after a delivery.
    func aBacklogIsDeliveredWhole() async throws {
        let active = resource("Location", "backlog", content("full-resource"))
        let path = try await subscribe(active.replacing("requested", with: "off"))
        let names = (0..<1_020).map { "n\($0)" }
        for first in stride(from: 0, to: names.count, by: 340) {
            let entries = names[first...].prefix(340).map {
                #"{"request":{"method":"POST","url":"Location"},"#
                    + #""resource":{"resourceType":"Location","name":"is-\#($0)"}}"#
            }.joined(separator: ",")
            let bundle = #"{"resourceType":"Bundle","type":"transaction","entry":[\#(entries)]}"#
            try #require(try await doctor.post("/fhir", json: bundle).status == 200)
        }
        try await doctor.wait(path + "/$status", for: #"start","valueString":"1020""#)
        try await network[0].put("Location", "last", #","name":"is-last""#)
        #expect(try await doctor.put(path, json: active).status == 200)
        #expect(try await values("backlog", until: "last").sorted() == (names + ["last"]).sorted())
    }

    func aChainBeyondTheIndexIsReported() async throws {
        let nurse = try await network[0].enrol(.nurse, .privacyOfficer)
        let criteria = "Observation?has-member:Observation.has-member.code=c39"
        let path = try await subscribe(resource(criteria, "deep"), as: nurse)
        let members = (0..<40).map { ##"{"reference":"#c\##($0)"}"## }.joined(separator: ",")
        let panel = #","status":"final","code":{"text":"panel"},"hasMember":[\#(members)]"#
        let all = (0..<40).map { #"{"resourceType":"Observation","id":"c\#($0)"\#(panel)}"# }
        try await network[0].put(
            "Observation", "knot", panel + #","contained":[\#(all.joined(separator: ","))]"#)
        try await nurse.wait(path, for: "too many embedded resources")
    }

    func erasureAndRestoreCleanCriteria() async throws {
        let nurse = try await network[0].enrol(.nurse, .privacyOfficer)
        try await network[0].put(
            "Patient", "ben", #","name":[{"family":"Reed","given":["Benno"]}]"#)
        func flags(_ query: String) async throws -> String {
            try await subscribe(resource("Flag?" + query, "no"), as: nurse)
        }
        let his = try await flags("patient=ben")
        let family = try await flags("patient.family=reed")
        var stopped = [
            try await flags("patient.given=benno"),
            try await flags("_filter=patient re Patient/ben"),
        ]
        try await network[0].erase(patient: "ben")
        #expect(try await nurse.get(his).status == 404)
        #expect(try await !nurse.page("/fhir/Subscription").contains("ben"))
        // As a backup has them.
        stopped += [try await flags("patient=ben"), try await flags("patient.given=benno")]
        let both = try await flags("patient=ada,ben")
        try network[0].node.subscriptions.removeFromSearches(nil)
        for path in stopped {
            #expect(try await nurse.get(path).shows(#""criteria":"Flag""#, #""status":"error""#))
        }
        #expect(try await nurse.get(both).shows(#"patient=ada""#, "removed from the criteria"))
        #expect(try await nurse.get(family).shows("family=reed", #""status":"active""#))
    }

    func anOutageAndARestartLoseNothing() async throws {
        let path = try await subscribe(resource("Observation?code=d", "typo", json + headers))
        receiver.stop()
        try await write("d1", "d")
        try await write("misfiled", "d")
        try await write("d1", "d", "corrected")
        try await write("misfiled", "d", of: "ben")
        try await doctor.wait(path, for: #""status":"error""#, "cannot be reached")
        try await network.eventually("it retries") {
            network[0].node.subscriptions.retries.status.failedAttempts > 2
        }
        #expect(try await logged("d1") == 1)
        let moved = resource("Observation?code=d", "down", json)
        #expect(try await doctor.put(path, json: moved).shows("headers again"))
        #expect(try await doctor.put(path, json: resource("Patient", "typo")).status == 422)
        #expect(
            try await doctor.put(path, json: resource("Observation?code=d", "down", json + headers))
                .status == 200)
        try await network.restart(network[0])
        try receiver.start()
        try await write("d2", "d")
        #expect(try await values("down", until: "d2") == ["d1", "d1", "misfiled", "d2"])
        let all = try await requests("down", until: "d2")
        #expect(
            all[1].contains("corrected") && all[2].contains("Patient/ben")
                && all[3].contains("s3cret:2"))
        #expect(try await requests("copies", until: "is-c3").count == 3)
        try await doctor.wait(path, for: #""status":"active""#)
    }

    func accessIsDecidedAtDelivery() async throws {
        let paused = resource("Observation?code=o", "late", json + headers).replacing(
            "requested", with: "off")
        let path = try await subscribe(paused)
        try await write("o1", "o")
        try await write("o2", "o", of: "ben")
        try await doctor.wait(path + "/$status", for: #"start","valueString":"2""#)
        try await consent(of: ada, "ada", #""type":"deny""#)
        let resumed = try await doctor.page(path).replacing(#""off""#, with: #""requested""#)
        #expect(try await doctor.put(path, json: resumed).status == 200)
        #expect(try await values("late", until: "o2") == ["o2"])
        #expect(try await requests("late", until: "s3cret:2").count == 1)

        let key = try doctor.wallet.defaultKey.signingKey.publicKey().id
        try await network[0].administrator.stamp(
            "people", PeopleCommand.revokeKey(person: doctor.id, key: key).bytes)
        try await write("o3", "o", of: "ben")
        try await network.eventually("a revoked key stops it") {
            network[0].node.subscriptions.all(of: doctor.id).contains {
                $0.problem?.contains("revoked") == true
            }
        }
        #expect(try await values("late", until: "o2") == ["o2"])
    }
}
