import CairnKit
@testable import NodeTestSupport
import TestSupport
import Testing

@Suite(.features) struct SubscriptionApprovalTests {
    @Test func aSubscriptionToEverybodyWaitsAndHearsOfErasure() async throws {
        let receiver = try NoticeReceiver()
        defer { receiver.stop() }
        TestMember.noticeHosts.withLock { _ = $0.insert("127.0.0.1:\(receiver.port)") }
        try await TestNetwork.with(["Hospital"]) { net in
            let nurse = try await net[0].enrol(.nurse)
            // The administrator stands in until there is an officer.
            let administrator = net[0].administrator
            let unknown = "/api/v1/receivers/\(Identifier.random())/approve"
            #expect(try await administrator.send("POST", unknown).status == 404)
            let officer = try await net[0].enrol(.privacyOfficer)
            #expect(try await administrator.send("POST", unknown).status == 403)
            let subscription = """
                {"resourceType":"Subscription","status":"requested","reason":"x",
                "criteria":"Condition","channel":{"type":"rest-hook",
                "payload":"application/fhir+json","endpoint":"http://127.0.0.1:\(receiver.port)/a"}}
                """
            let made = try await nurse.post("/fhir/Subscription", json: subscription)
            #expect(made.status == 201 && made.shows("approval"), "\(made.text)")
            try await net[0].put("Patient", "p")
            let ofOne = subscription.replacing(#""Condition""#, with: #""Flag?patient=p""#)
            let ping = ofOne.replacing(#""payload":"application/fhir+json","#, with: "")
            #expect(try await !nurse.post("/fhir/Subscription", json: ping).shows("approval"))
            let chart = try await nurse.post("/fhir/Subscription", json: ofOne)
            #expect(chart.shows("approval"), "\(chart.text)")
            try #require(try await nurse.send("DELETE", #require(chart.location)).status < 300)
            try await net[0].put("Condition", "c", #","subject":{"reference":"Patient/p"}"#)
            try await nurse.wait(try #require(made.location) + "/$events", for: "Condition/c")
            #expect(try await officer.get("/receivers").shows("Condition of any patient", "Awaits"))
            #expect(receiver.requests.isEmpty)
            #expect(try await officer.get("/inbox").shows("A subscription needs"))
            #expect(try await !nurse.get("/inbox").shows("A subscription needs"))
            let listed = try JSONDocument(parsing: try await officer.get("/api/v1/receivers").bytes)
            let waiting = listed.root.items("receivers").first { $0.at("status") == "waiting" }
            let path = "/api/v1/receivers/\(try #require(waiting?.at("id")))"
            #expect(try await nurse.send("POST", path + "/approve").status == 403)
            #expect(try await officer.send("POST", path + "/stop").shows("stopped"))
            #expect(receiver.requests.isEmpty)
            #expect(try await officer.send("POST", path + "/approve").shows("active"))
            #expect(try await !officer.get("/inbox").shows("A subscription needs"))
            try await net.eventually("it is sent") { !receiver.requests.isEmpty }
            try await officer.set(receiver: "127.0.0.1", to: "stopped")
            #expect(
                try await nurse.post("/fhir/Subscription", json: subscription).shows("has stopped"))
            // As 0.6.0 logged what it sent.
            for place in ["MLLP lab", "DICOM CT 127.0.0.1 to PACS"] {
                let access = net[0].node.access
                let request = AccessRequest(try nurse.caller, purpose: .treat, workstation: place)
                let reader = try access.reader(request, access.trail(), access.records)
                _ = try await reader.read(type: "Condition", id: "c")
                try await reader.trail.settle(request)
            }
            let outcome = try await officer.erase(.record("Condition/c"))
            #expect(outcome.shows("lab (by HL7)", "PACS (by DICOM)"), "\(outcome.text)")
            #expect(
                outcome.shows("1 record sent to 127.0.0.1", "has acknowledged"), "\(outcome.text)")
            #expect(receiver.requests.last?.hasPrefix("DELETE /a/Condition/c ") == true)
        }
    }
}
