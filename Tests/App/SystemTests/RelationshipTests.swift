import Foundation
import Testing

/// A referral from one member to another, each with a process of its own, in a network where
/// whoever treats a patient reads their records.
@Suite("Referrals", .serialized)
struct RelationshipTests {
    /// Makes a wallet at a server's member, and enrols its person with a role.
    private static func enrol(
        _ role: String, at server: RunningServer, _ network: Network
    ) async throws -> (person: String, wallet: String) {
        let wallet = "\(network.folder.path)/\(role).wallet"
        let made = try await server.run(["wallet", "new", "--out", wallet, "--json"])
        let person = try #require(try JSONText(Data(made.stdout.utf8))["person"]?.text, "\(made)")
        let enrolled = try await server.run(
            ["person", "enrol", "--wallet-public", wallet, "--role", role])
        #expect(enrolled.exit == 0, "\(enrolled)")
        return (person, wallet)
    }

    /// Writes a record; gives where others read it.
    private static func write(
        _ path: String, _ more: String, by client: HTTPClient
    ) async throws -> String {
        let parts = path.split(separator: "/")
        let body = #"{"resourceType":"\#(parts[0])","id":"\#(parts[1])",\#(more)}"#
        let made = try await client.send("PUT", "/fhir/\(path)", Data(body.utf8))
        return "/fhir/\(parts[0])/" + (try #require(made.headers["cairn-record"], "\(made)"))
    }

    private static func identifier(_ person: String) -> String {
        #""identifier":[{"system":"urn:cairn:person","value":"\#(person)"}]"#
    }

    private static func waits(
        for status: Int, of path: String, at client: HTTPClient
    ) async throws {
        try await Network.eventually("\(path) is \(status)") {
            let answer = try await client.get(path)
            return (answer.status == status, "\(answer)")
        }
    }

    @Test(.soak) func referralGrantsAccessUntilThePatientObjects() async throws {
        let folder = try TempFolder("referral")
        try folder.write(Data(#"{"sharing": "relationship"}"#.utf8), to: "serve.json")
        let network = try await Network.pair(
            arguments: ["--config", folder.path + "/serve.json"])
        let hospital = network.hospital
        let clinic = try network.second()
        let (ada, wallet) = try await Self.enrol("patient", at: hospital, network)
        let (_, other) = try await Self.enrol("practitioner", at: clinic, network)
        let token = try await CairnBinary.run(
            ["token"], environment: ["CAIRN_SERVER": clinic.url, "CAIRN_WALLET": other])
        let colleague = HTTPClient(
            url: clinic.url, token: token.stdout.trimmingCharacters(in: .whitespacesAndNewlines))
        let staff = try await hospital.client()
        let doctor = try await clinic.client()
        let person = try #require(
            try await doctor.get("/api/v1/people/me").object["id"] as? String)

        _ = try await Self.write("Patient/41", Self.identifier(ada), by: staff)
        let finding = try await Self.write(
            "Observation/old",
            #""status":"final","code":{"coding":[{"system":"http://loinc.org","code":"2345-7"}]},"#
                + #""subject":{"reference":"Patient/41"}"#,
            by: staff)
        _ = try await Self.write("Practitioner/d", Self.identifier(person), by: staff)
        #expect(try await doctor.get(finding).status == 404)
        _ = try await Self.write(
            "ServiceRequest/referral",
            #""status":"active","intent":"order","subject":{"reference":"Patient/41"},"#
                + #""performer":[{"reference":"Practitioner/d"}]"#, by: staff)
        try await Self.waits(for: 200, of: finding, at: doctor)
        #expect(try await colleague.get(finding).status == 404)
        #expect(try await colleague.count("Patient") == 0)
        try await Network.eventually("the doctor hears of it") {
            let inbox = try await doctor.get("/api/v1/inbox")
            return (inbox.text.contains(#""arrived""#), "\(inbox)")
        }
        let silent = try await colleague.get("/api/v1/inbox")
        #expect(silent.status == 200 && !silent.text.contains(#""arrived""#), "\(silent)")

        let refused = try await hospital.run([
            "consent", "refuse", "41", "--for", "Clinic", "--wallet", wallet,
        ])
        #expect(refused.exit == 0, "\(refused)")
        try await Self.waits(for: 404, of: finding, at: doctor)
        try await Network.eventually("the copies are purged") {
            let listed = try await clinic.run(["share", "list"])
            return (listed.stdout.contains("standing: purged"), "\(listed)")
        }
        for result in try await network.stopAndVerify() { #expect(result.exit == 0, "\(result)") }
    }
}
