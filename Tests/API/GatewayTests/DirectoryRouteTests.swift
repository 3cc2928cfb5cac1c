import FHIR
import Foundation
import Identity
import LedgerCore
import Testing

/// Whom records can be given to, over HTTP.
@Suite(.serialized, .sharedServer) struct DirectoryRouteTests {
    @Test func includesIterateAndElementsApplyToMatches() async throws {
        let server = try SharedServer.server
        let nurse = try await server.enrol(WalletKey.generate(), roles: [.nurse])
        let found = try await server.send(
            "GET",
            "/directory/Practitioner?_id=\(nurse)&_revinclude=PractitionerRole:practitioner"
                + "&_include:iterate=*&_elements=id&unknown=1",
            headers: [("prefer", "handling=lenient")])
        let resources = found.bundleEntries.compactMap { $0["resource"] as? [String: Any] }
        #expect(
            resources.map { $0["resourceType"] as? String } == [
                "Practitioner", "PractitionerRole", "Organization", "Endpoint",
            ], "\(found.text)")
        #expect(resources.map { $0["identifier"] != nil } == [false, true, true, true])
        #expect(!found.text.contains("unknown=1"))
        let text = try await server.send("GET", "/directory/Practitioner/\(nurse)?_summary=text")
        #expect(text.json.keys.sorted() == ["id", "meta", "resourceType"])
    }

    @Test func patientsFindWhoWorksHereAndNoPatients() async throws {
        let server = try SharedServer.server
        let own = WalletKey.generate()
        let nurse = WalletKey.generate()
        let patient = try await server.enrol(own, roles: [.patient])
        let colleague = try await server.enrol(nurse, roles: [.nurse])
        let found = try await server.send(
            "GET", "/directory/PractitionerRole?role=nurse&_count=1", as: .wallet(own))
        #expect(found.status == 200 && !found.text.contains("\(patient)"), "\(found.text)")
        let links = try #require(found.json["link"] as? [[String: String]])
        #expect(links.contains { $0["url"]?.contains("/directory/PractitionerRole?role=") == true })

        let both = try await server.send(
            "POST", "/directory/PractitionerRole/_search", as: .wallet(own),
            headers: [("content-type", "application/x-www-form-urlencoded")],
            body: Array("_id=\(colleague)&_include=PractitionerRole:organization".utf8))
        let parts = (both.json["entry"] as? [[String: Any]] ?? []).map { part in
            (part["search"] as? [String: String])?["mode"]
        }
        #expect(parts == ["match", "include"] && both.json["total"] as? Int == 1, "\(both.text)")

        let entry = try await server.send(
            "GET", "/directory/PractitionerRole/\(colleague)", as: .wallet(own))
        let place = try #require(entry.json["organization"] as? [String: Any], "\(entry.text)")
        let member = try await server.send(
            "GET", "/directory/\(try #require(place["reference"] as? String))", as: .wallet(own))
        #expect(member.json["name"] as? String == place["display"] as? String, "\(member.text)")
        let offered = try await server.send("GET", "/directory/metadata", as: .wallet(own))
        #expect(
            ResourceValidator().validate(
                bytes: offered.body, expectedType: "CapabilityStatement") == [], "\(offered.text)")
        #expect(offered.text.contains(#""type":"PractitionerRole""#))
        let places = try await server.send(
            "GET", "/directory/Organization?_sort=-_lastUpdated", as: .wallet(own))
        let time = try #require(
            (places.json["meta"] as? [String: String])?["lastUpdated"], "\(places.text)")
        let since = try await server.send(
            "GET", "/directory/Organization?_sort=_id&_lastUpdated=ge\(time)", as: .wallet(own))
        #expect(places.json["total"] as? Int != 0 && since.json["total"] as? Int == 0)
        for (path, status) in [
            ("Practitioner/\(patient)", 404), ("Patient", 404), ("Organization?_sort=none", 400),
            ("Organization?_lastUpdated=soon", 400), ("Organization?_sort=_id&_sort=_id", 400),
            ("Organization/x?name=y", 400),
            ("Practitioner?_include=Organization:endpoint", 400), ("Endpoint?a.name=x", 400),
        ] {
            let answer = try await server.send("GET", "/directory/\(path)", as: .wallet(own))
            #expect(answer.status == status, "\(path)")
            #expect(answer.json["resourceType"] as? String == "OperationOutcome", "\(path)")
        }
    }
}
