import Foundation
import Testing

/// A patient's records at two members, each with a process of its own.
@Suite("cairn share", .serialized)
struct SharingTests {
    private static func create(
        _ client: HTTPClient, _ type: String, _ more: String
    ) async throws -> String {
        let body = Data(#"{"resourceType":"\#(type)"\#(more)}"#.utf8)
        let made = try await client.send("POST", "/fhir/\(type)", body)
        return try #require(made.headers["cairn-record"], "\(made)")
    }

    private static func about(_ patient: String) -> String {
        #","status":"final","code":{"coding":[{"system":"http://loinc.org","code":"2345-7"}]},"#
            + #""subject":{"reference":"Patient/\#(patient)"}"#
    }

    private static func share(
        _ server: RunningServer, _ arguments: [String]
    ) async throws -> String {
        let shared = try await server.run(["share"] + arguments + ["--json"])
        #expect(shared.exit == 0, "\(shared)")
        let answer = try JSONSerialization.jsonObject(with: Data(shared.stdout.utf8))
        return try #require((answer as? [String: Any])?["share"] as? String)
    }

    private static func arrives(_ path: String, at client: HTTPClient) async throws -> HTTPAnswer {
        try await Network.eventually("\(path) arrives") {
            let answer = try await client.get(path)
            return (answer.status == 200, "\(answer)")
        }
        return try await client.get(path)
    }

    /// Waits until a proof of a share says `words`, to somebody who has the genesis alone.
    private static func proves(
        _ network: Network, _ share: String, _ words: String
    ) async throws {
        let file = network.folder.path + "/share.proof"
        try await Network.eventually("a proof says '\(words)'") {
            let made = try await network.second().run([
                "proof", "--state", "share", share, "--out", file,
            ])
            guard made.exit == 0 else { return (false, "\(made)") }
            let told = try await CairnBinary.run([
                "verify", "--proof", file, "--trust", network.clinicData + "/genesis.cairn",
            ])
            return (told.exit == 0 && told.stdout.contains(words), "\(told)")
        }
    }

    @Test(.soak) func theOtherMembersStaffReadUntilItEndsAlsoWithoutTheCustodian() async throws {
        let network = try await Network.pair()
        let hospital = try await network.hospital.client()
        let clinic = try await network.second().client()
        let patient = try await Self.create(
            hospital, "Patient", #","name":[{"family":"Quetzal"}]"#)
        let finding = try await Self.create(hospital, "Observation", Self.about(patient))
        let withheld = try await Self.create(hospital, "Patient", "")
        let id = try await Self.share(network.hospital, [patient, "--with", "Clinic"])
        let read = try await Self.arrives("/fhir/Observation/\(finding)", at: clinic)
        #expect(read.text.contains("urn:cairn:member:"), "\(read)")
        #expect(try await clinic.count("Patient?name=quetzal") == 1)
        #expect(try await clinic.get("/fhir/Patient/\(withheld)").status == 404)
        let written = try await clinic.send(
            "PUT", "/fhir/Patient/\(patient)",
            Data(#"{"resourceType":"Patient","id":"\#(patient)"}"#.utf8))
        #expect(written.status == 403, "\(written)")
        // Nobody is asked to accept what would be refused in the end.
        let handed = try await network.second().run([
            "hand-over", "Patient/\(patient)", "--to", String(repeating: "a", count: 64),
            "--out", network.folder.path + "/never",
        ])
        #expect(handed.exit == 3 && handed.stderr.contains("another member's record"), "\(handed)")
        try await Self.proves(network, id, ", in force, after block ")
        try await Self.proves(network, String(id.reversed()), ": none existed, after block ")

        // Whoever has a copy needs nobody to read it.
        try await network.hospital.kill()
        #expect(try await clinic.get("/fhir/Patient/\(patient)").status == 200)
        try await network.startHospital()

        let ended = try await network.hospital.run(["share", "end", id])
        #expect(ended.exit == 0, "\(ended)")
        try await Network.eventually("the copies are purged") {
            let listed = try await network.second().run(["share", "list"])
            return (listed.stdout.contains("standing: purged"), "\(listed)")
        }
        #expect(try await clinic.get("/fhir/Observation/\(finding)").status == 404)
        #expect(try await clinic.count("Patient?name=quetzal") == 0)
        try await Self.proves(network, id, ", purged, after block ")
        for result in try await network.stopAndVerify() { #expect(result.exit == 0, "\(result)") }
    }

    /// A member that is cut off does not learn that a share has ended: it reads on for as long as
    /// the network's founder has said, and no longer.
    @Test(.soak) func copiesRestWhileNobodyElseIsHeard() async throws {
        let folder = try TempFolder("silence")
        try folder.write(Data(#"{"silenceSeconds": 4}"#.utf8), to: "serve.json")
        let network = try await Network.pair(
            arguments: ["--config", folder.path + "/serve.json"])
        let clinic = try await network.second().client()
        let patient = try await Self.create(try await network.hospital.client(), "Patient", "")
        let own = try await Self.create(clinic, "Patient", "")
        _ = try await Self.share(network.hospital, [patient, "--with", "Clinic"])
        _ = try await Self.arrives("/fhir/Patient/\(patient)", at: clinic)

        try await network.hospital.kill()
        try await Network.eventually("the copy rests") {
            let answer = try await clinic.get("/fhir/Patient/\(patient)")
            return (answer.status == 503, "\(answer)")
        }
        let refused = try await clinic.get("/fhir/Patient/\(patient)")
        #expect(refused.text.contains("ask the custodian"), "\(refused)")
        #expect(try await clinic.get("/fhir/Patient/\(own)").status == 200)
        let found = try await clinic.get("/fhir/Patient")
        #expect(found.text.contains(own) && found.text.contains("are omitted"), "\(found)")
        #expect(!found.text.contains(patient), "\(found)")
        // It cannot, which is not the same as that it will not.
        let late = try await network.second().run(["share", own, "--with", "Hospital"])
        #expect(late.exit == 4 && late.stderr.contains("needs the network"), "\(late)")
        try await network.startHospital()
        _ = try await Self.arrives("/fhir/Patient/\(patient)", at: clinic)
        for result in try await network.stopAndVerify() { #expect(result.exit == 0, "\(result)") }
    }

    /// Somebody else who treats people at a member.
    private static func colleague(
        at server: RunningServer, _ network: Network
    ) async throws -> HTTPClient {
        let wallet = network.folder.path + "/colleague.wallet"
        for arguments in [
            ["wallet", "new", "--out", wallet],
            ["person", "enrol", "--wallet-public", wallet, "--role", "practitioner"],
        ] {
            let done = try await server.run(arguments)
            #expect(done.exit == 0, "\(done)")
        }
        let token = try await server.run(["token", "--wallet", wallet])
        return HTTPClient(
            url: server.url, token: token.stdout.trimmingCharacters(in: .whitespacesAndNewlines))
    }

    /// What one member orders of another one comes back to who ordered it and nobody else, and
    /// nobody has to permit it.
    private static func order(
        from clinic: HTTPClient, and colleague: HTTPClient, of hospital: HTTPClient
    ) async throws {
        let member = try #require(
            try await hospital.get("/.well-known/cairn").object["member"] as? String)
        let performer = try await create(
            clinic, "Organization",
            #","identifier":[{"system":"urn:cairn:member","value":"\#(member)"}]"#)
        let patient = try await create(clinic, "Patient", "")
        let order = try await create(
            clinic, "ServiceRequest",
            #","status":"active","intent":"order","subject":{"reference":"Patient/\#(patient)"},"#
                + #""performer":[{"reference":"Organization/\#(performer)"}]"#)
        _ = try await arrives("/fhir/ServiceRequest/\(order)", at: hospital)
        let result = try await create(
            hospital, "Observation",
            about(patient) + #","basedOn":[{"reference":"ServiceRequest/\#(order)"}]"#)
        _ = try await arrives("/fhir/Observation/\(result)", at: clinic)
        #expect(try await colleague.get("/fhir/ServiceRequest/\(order)").status == 200)
        #expect(try await colleague.get("/fhir/Observation/\(result)").status == 200)
    }

    /// What became sensitive is taken back, unless a law has it go there.
    private static func takeBack(
        from hospital: HTTPClient, by clinic: RunningServer, _ client: HTTPClient
    ) async throws {
        let person = try #require(
            try await client.get("/api/v1/people/me").object["id"] as? String)
        let patient = try await create(client, "Patient", "")
        let finding = "Observation/" + (try await create(client, "Observation", about(patient)))
        _ = try await share(clinic, [patient, "--with", "Hospital"])
        _ = try await arrives("/fhir/\(finding)", at: hospital)
        for arguments in [
            ["person", "grant", "privacy-officer", person], ["label", "set", finding, "psy"],
        ] {
            let done = try await clinic.run(arguments)
            #expect(done.exit == 0, "\(done)")
        }
        try await Network.eventually("it is taken back") {
            let answer = try await hospital.get("/fhir/\(finding)")
            return (answer.status == 404, "\(answer)")
        }
        let opened = try await clinic.run([
            "duty", "open", patient, "--statute", "ifsg-7", "--for", "Hospital", "--records",
            finding,
        ])
        #expect(opened.exit == 0, "\(opened)")
        _ = try await arrives("/fhir/\(finding)", at: hospital)
        // Who says what patients see says nothing of what staff see.
        for option in [["--restrict", "psy"], ["--readers", "role"]] {
            let said = try await clinic.run(["person", "policy"] + option)
            #expect(said.exit == 0, "\(said)")
        }
        #expect(try await client.get("/fhir/\(finding)").status == 404)
    }

    /// The clinic's node is one that nobody can reach.
    @Test(.soak) func aMemberThatOnlyFollowsSharesToo() async throws {
        let network = try await Network.pair(shared: ["--seal-by-x25519"])
        let hospital = try await network.hospital.client()
        let clinic = try await network.second().client()
        let patient = try await Self.create(clinic, "Patient", "")
        let findings = [
            try await Self.create(clinic, "Observation", Self.about(patient)),
            try await Self.create(clinic, "Observation", Self.about(patient)),
        ]
        _ = try await Self.share(
            network.second(),
            [
                patient, "--with", "Hospital", "--records", "Observation/\(findings[0])",
                "--until", "2099-12-31",
            ])
        _ = try await Self.arrives("/fhir/Observation/\(findings[0])", at: hospital)
        #expect(try await hospital.get("/fhir/Observation/\(findings[1])").status == 404)
        let stranger = try await network.second().run(["share", patient, "--with", "Nobody"])
        #expect(stranger.exit == 2 && stranger.stderr.contains("Hospital"), "\(stranger)")
        let colleague = try await Self.colleague(at: network.second(), network)
        try await Self.order(from: clinic, and: colleague, of: hospital)
        try await Self.takeBack(from: hospital, by: network.second(), clinic)
        for result in try await network.stopAndVerify() { #expect(result.exit == 0, "\(result)") }
    }
}
