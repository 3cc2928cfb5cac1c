import Foundation
import Testing

/// Matching and linking at two members, of which only the hospital listens.
@Suite("Patient/$match and cairn patient")
struct PatientMatchTests {
    private static func patient(_ id: String, _ given: String, number: String = "4711") -> String {
        #"""
        {"resourceType":"Patient","id":"\#(id)","birthDate":"1961-04-12",
        "name":[{"family":"Castellanos","given":["\#(given)"]}],
        "identifier":[{"system":"http://hl7.org/fhir/sid/us-ssn","value":"\#(number)"}]}
        """#
    }

    @discardableResult
    private static func put(_ id: String, _ json: String, _ client: HTTPClient) async throws
        -> String
    {
        let made = try await client.send("PUT", "/fhir/Patient/\(id)", Data(json.utf8))
        return try #require(made.headers["cairn-record"], "\(made)")
    }

    private static func match(_ json: String, _ query: String, _ client: HTTPClient) async throws
        -> HTTPAnswer
    {
        let body =
            #"{"resourceType":"Parameters","parameter":[{"name":"resource","resource":\#(json)}]}"#
        return try await client.send("POST", "/fhir/Patient/$match" + query, Data(body.utf8))
    }

    /// Each match as `id grade`, after checking that the scores descend.
    private static func found(_ answer: HTTPAnswer) -> [String] {
        let entries = answer.object["entry"] as? [[String: Any]] ?? []
        let searches = entries.map { $0["search"] as? [String: Any] ?? [:] }
        let scores = searches.compactMap { $0["score"] as? Double }
        #expect(scores == scores.sorted(by: >) && scores.count == answer.object["total"] as? Int)
        return zip(entries, searches).map { entry, search in
            let grade = (search["extension"] as? [[String: String]])?.first?["valueCode"]
            return "\((entry["resource"] as? [String: Any])?["id"] ?? "") \(grade ?? "")"
        }
    }

    /// A probable match names its member, and the one question is audited where it was sent.
    private static func checkProbableMatch(_ network: Network) async throws {
        let hospital = try await network.hospital.client()
        let raphael = { patient($0, "Raphael", number: "000-00-0000") }
        for id in ["r", "r2"] { try await put(id, raphael(id), hospital) }
        #expect(try await network.hospital.run(["patient", "merge", "r2", "r"]).exit == 0)
        let theirs = try await put(
            "r", patient("r", "Rafael", number: "5823"), network.second().client())
        try await network.agree()
        let answer = try await match(raphael("r"), "?network=true", hospital)
        #expect(found(answer).contains("\(theirs) probable"), "\(answer)")
        let search = try await hospital.get("/fhir/AllergyIntolerance?patient=r")
        #expect(search.text.contains("Clinic may hold records"), "\(search)")

        let person = try await hospital.get("/api/v1/people/me").object["id"] as? String
        let granted = try await network.hospital.run(["person", "grant", "auditor", person ?? ""])
        #expect(granted.exit == 0, "\(granted)")
        let log = try await hospital.get("/fhir/AuditEvent?patient=r")
        let events = log.object["entry"] as? [Any] ?? []
        #expect(events.count { "\($0)".contains("sent to Clinic") } == 1, "\(log)")
    }

    @Test(.soak) func staffFindReviewAndLinkAcrossMembers() async throws {
        let network = try await Network.pair()
        let hospital = try await network.hospital.client()
        let clinic = try await network.second().client()
        let maren = Self.patient("h", "Maren")
        let local = try await Self.put("h", maren, hospital)
        try await Self.put("dup", Self.patient("dup", "<b>Maren", number: "000-00-0000"), hospital)
        let remote = try await Self.put("c", Self.patient("c", "Maren"), clinic)
        try await network.agree()

        for (query, expected) in [
            ("", ["h certain", "dup probable"]), ("?count=1", ["h certain"]),
            ("?onlyCertainMatches=true", ["h certain"]),
        ] {
            #expect(
                Self.found(try await Self.match(maren, query, hospital)) == expected, "\(query)")
        }
        for (json, query, status) in [
            (maren, "?count=0", 400), (maren, "?other=1", 400),
            (#"{"resourceType":"Group"}"#, "", 400),
            (#"{"resourceType":"Patient","gender":"male"}"#, "", 400),
            (Self.patient("x", "Ingrid", number: "98"), "?network=true", 403),
        ] {
            let answer = try await Self.match(json, query, hospital)
            #expect(answer.status == status && answer.issue != nil, "\(answer)")
        }
        for (client, theirs) in [(hospital, remote), (clinic, local)] {
            try await Network.eventually("the other member answers") {
                let answer = try await Self.match(maren, "?network=true", client)
                let isFound = Self.found(answer).contains("\(theirs) certain")
                return (isFound && answer.text.contains("SUBSETTED"), "\(answer)")
            }
        }

        let page = try await hospital.get("/identity/h/dup")
        #expect(page.text.contains("&lt;b&gt;Maren") && !page.text.contains("<b>"), "\(page)")
        for (command, words) in [
            (["queue"], "dup  <b>Maren Castellanos"), (["merge", "dup", "Patient/h"], "Merged"),
            (["links", "h"], "staff"), (["unlink", "h", "dup"], "Unlinked"),
            (["links", "h"], "unlinked"), (["queue", "--json"], #""pairs":[]"#),
        ] {
            let result = try await network.hospital.run(["patient"] + command)
            #expect(result.exit == 0 && result.stdout.contains(words), "\(result)")
        }

        try await Self.checkProbableMatch(network)

        _ = try await network.second().stop()
        let alone = try await Self.match(maren, "?network=true", hospital)
        #expect(alone.text.contains("did not answer") && !alone.text.contains(remote), "\(alone)")
        _ = try await network.hospital.stop()
    }
}
