import Foundation
import TestSupport
import Testing

/// What a patient permits at one member, as another one's people see it.
@Suite("cairn consent", .serialized)
struct ConsentTests {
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

    /// Makes a care team of a member's administrator; gives it as `--for` takes it, which the
    /// member's directory says.
    private static func team(
        at clinic: RunningServer, of member: String
    ) async throws -> String {
        let doctor = try await clinic.client()
        let person = try #require(try await doctor.get("/api/v1/people/me").object["id"] as? String)
        for (path, more) in [
            (
                "Practitioner/d",
                #""identifier":[{"system":"urn:cairn:person","value":"\#(person)"}]"#
            ),
            (
                "CareTeam/t",
                #""name":"Stroke","participant":[{"member":{"reference":"Practitioner/d"}}]"#
            ),
        ] {
            let parts = path.split(separator: "/")
            let body = #"{"resourceType":"\#(parts[0])","id":"\#(parts[1])",\#(more)}"#
            let made = try await doctor.send("PUT", "/fhir/\(path)", Data(body.utf8))
            #expect(made.status == 201, "\(made)")
        }
        let found = try await clinic.run(["directory", "stroke", "--json"])
        let grantees = (try JSONText(Data(found.stdout.utf8))["grantees"]?.items ?? [])
            .filter { $0["for"]?.text?.hasSuffix("@\(member)") == true }
        #expect(grantees.count == 1, "\(found)")
        return try #require(grantees.first?["for"]?.text)
    }

    @Test(.soak) func consentControlsReadsAtAnotherMember() async throws {
        let receiver = try NoticeReceiver()
        defer { receiver.stop() }
        let folder = try TempFolder("roles")
        let founding =
            #"{"roles":{"midwife":"nurse"},"sharing":"opt-in","publicURL":"https://one.example"}"#
        try folder.write(Data(founding.utf8), to: "serve.json")
        let network = try await Network.pair(
            arguments: ["--config", folder.path + "/serve.json"],
            shared: ["--notice-host", "127.0.0.1:\(receiver.port)"])
        let hospital = network.hospital
        let clinic = try network.second()
        let (ada, wallet) = try await Self.enrol("patient", at: hospital, network)
        let (nurseID, nurse) = try await Self.enrol("nurse", at: clinic, network)
        let token = try await CairnBinary.run(
            ["token"], environment: ["CAIRN_SERVER": clinic.url, "CAIRN_WALLET": nurse])
        let nursing = HTTPClient(
            url: clinic.url, token: token.stdout.trimmingCharacters(in: .whitespacesAndNewlines))
        let staff = try await hospital.client()
        let made = try await staff.send("PUT", "/fhir/Patient/41", patient41(person: "\(ada)"))
        let record = try #require(made.headers["cairn-record"], "\(made)")

        let team = try await Self.team(at: clinic, of: "Clinic")
        let given = try await hospital.run([
            "consent", "give", "41", "--for", team, "--operation", "read,export", "--wallet",
            wallet, "--json",
        ])
        #expect(given.exit == 0, "\(given)")
        let id = try #require(try JSONText(Data(given.stdout.utf8))["consent"]?.text, "\(given)")
        let doctor = try await clinic.client()
        // Who is in the team, the clinic says; its nurse is not.
        try await Network.eventually("the doctor reads") {
            let answer = try await doctor.get("/fhir/Patient/\(record)")
            return (answer.status == 200, "\(answer)")
        }
        #expect(try await nursing.get("/fhir/Patient/\(record)").status == 404)
        #expect(try await nursing.count("Patient") == 0)
        let notices = try await Noticed(receiver, doctor, patient: record)
        try await notices.miss(1...3, by: staff)
        try receiver.start()
        try await notices.wait(for: "active", events: 3)
        #expect(receiver.events == [1, 2, 3], "\(receiver.requests)")
        try await notices.miss(4...4, by: staff)
        // At her own member a part of a name does.
        let own = try await Self.team(at: hospital, of: "Hospital")
        let refused = try await hospital.run([
            "consent", "refuse", "41", "--for", "team:stro", "--wallet", wallet,
        ])
        #expect(refused.exit == 0, "\(refused)")
        let listed = try await hospital.run(["consent", "list", "41", "--wallet", wallet])
        let words = [id, String(own.dropFirst("team:".count).prefix(32)), "disclose"]
        #expect(words.allSatisfy { listed.stdout.contains($0) }, "\(listed)")

        let ended = try await hospital.run(["consent", "end", id, "--wallet", wallet])
        #expect(ended.exit == 0, "\(ended)")
        try await Network.eventually("the doctor reads no more") {
            let answer = try await doctor.get("/fhir/Patient/\(record)")
            return (answer.status == 404, "\(answer)")
        }
        #expect(try await doctor.count("Patient") == 0)
        // What waited for the receiver is not for the doctor any more.
        try receiver.start()
        try await notices.wait(for: "active", events: 4)
        #expect(receiver.events == [1, 2, 3], "\(receiver.requests)")
        try await Self.open(aVisitOf: ada, wallet, at: hospital, to: doctor)
        try await Self.vouch(network, for: nurseID, nursing, patient: ada, wallet)
        for result in try await network.stopAndVerify() { #expect(result.exit == 0, "\(result)") }
    }

    /// The clinic gets what belongs to one visit, also later, and nothing of another one.
    private static func open(
        aVisitOf ada: String, _ wallet: String, at hospital: RunningServer, to doctor: HTTPClient
    ) async throws {
        let staff = try await hospital.client()
        func write(_ path: String, _ more: String) async throws -> String {
            let parts = path.split(separator: "/")
            let body = #"{"resourceType":"\#(parts[0])","id":"\#(parts[1])",\#(more)}"#
            let made = try await staff.send("PUT", "/fhir/\(path)", Data(body.utf8))
            return "/fhir/\(parts[0])/" + (try #require(made.headers["cairn-record"], "\(made)"))
        }
        func find(
            _ id: String, at visit: String,
            _ code: String = #"{"coding":[{"system":"http://loinc.org","code":"2345-7"}]}"#
        ) async throws -> String {
            try await write(
                "Observation/\(id)",
                #""status":"final","code":\#(code),"subject":{"reference":"Patient/43"},"#
                    + #""encounter":{"reference":"Encounter/\#(visit)"}"#)
        }
        func arrives(_ path: String) async throws {
            try await Network.eventually("\(path) arrives") {
                let answer = try await doctor.get(path)
                return (answer.status == 200, "\(answer)")
            }
        }
        _ = try await write(
            "Patient/43", #""identifier":[{"system":"urn:cairn:person","value":"\#(ada)"}]"#)
        for visit in ["open", "closed"] {
            _ = try await write(
                "Encounter/\(visit)",
                #""status":"finished","class":{"code":"AMB"},"subject":{"reference":"Patient/43"}"#)
        }
        // In this network staff cannot do without the patient's word.
        let shared = try await hospital.run(["share", "43", "--with", "Clinic"])
        #expect(shared.exit == 3 && shared.stderr.contains("requires the patient"), "\(shared)")
        let closed = try await find("closed", at: "closed")
        let first = try await find("first", at: "open")
        // A record that is named beside the visit opens nothing sensitive of that.
        let hidden = try await find(
            "hidden", at: "open", #"{"coding":[{"system":"http://loinc.org","code":"7917-8"}]}"#)
        let given = try await hospital.run([
            "consent", "give", "43", "--for", "Clinic", "--of", "Encounter/open", "--records",
            "Observation/first", "--wallet", wallet,
        ])
        #expect(given.exit == 0, "\(given)")
        try await arrives(first)
        try await arrives(try await find("later", at: "open"))
        for path in [closed, hidden] { #expect(try await doctor.get(path).status == 404) }
        // Then she gives that, too, and takes it out again.
        for (word, status) in [("give", 200), ("refuse", 404)] {
            let said = try await hospital.run([
                "consent", word, "43", "--for", "Clinic", "--sensitivity", "hiv", "--wallet",
                wallet,
            ])
            #expect(said.exit == 0, "\(said)")
            try await Network.eventually("what is sensitive is \(status)") {
                let answer = try await doctor.get(hidden)
                return (answer.status == status, "\(answer)")
            }
        }
        #expect(try await doctor.get(first).status == 200)
    }

    /// The clinic's nurse reads by an attribute for as long as the hospital, which is the authority
    /// for it, says that they have it.
    private static func vouch(
        _ network: Network, for nurse: String, _ nursing: HTTPClient, patient ada: String,
        _ wallet: String
    ) async throws {
        let hospital = network.hospital
        let clinic = try network.second()
        func appoint(_ member: String) async throws {
            let proposed = try await hospital.run(["network", "authorities", "training", member])
            try await network.approve(Network.proposal(proposed))
        }
        try await appoint("Hospital")
        let patient =
            #"{"resourceType":"Patient","id":"42","identifier":"#
            + #"[{"system":"urn:cairn:person","value":"\#(ada)"}]}"#
        let made = try await hospital.client().send("PUT", "/fhir/Patient/42", Data(patient.utf8))
        let record = try #require(made.headers["cairn-record"], "\(made)")
        let given = try await hospital.run([
            "consent", "give", "42", "--for", "attribute:training=stroke@Clinic", "--wallet",
            wallet,
        ])
        #expect(given.exit == 0, "\(given)")
        let grant = ["person", "grant", "training=stroke", nurse]
        let alone = try await clinic.run(grant)
        #expect(
            alone.exit == 3 && alone.stderr.contains("can attest training: Hospital"), "\(alone)")
        #expect(try await nursing.get("/fhir/Patient/\(record)").status == 404)
        let granted = try await hospital.run(grant)
        #expect(granted.exit == 0, "\(granted)")
        try await Network.eventually("the nurse reads") {
            let answer = try await nursing.get("/fhir/Patient/\(record)")
            return (answer.status == 200, "\(answer)")
        }
        let found = try await clinic.run(["directory", "training"])
        #expect(found.stdout.contains("training=stroke (Hospital)"), "\(found)")
        try await Network.eventually("the clinic knows the hospital's address") {
            let nodes = try await clinic.client().get("/directory/Endpoint")
            return (nodes.text.contains(#""https://one.example/fhir""#), "\(nodes)")
        }
        try await appoint("Clinic")
        try await Network.eventually("the nurse reads no more") {
            let answer = try await nursing.get("/fhir/Patient/\(record)")
            return (answer.status == 404, "\(answer)")
        }
        // A role that this network defines: by its name in the consent, else with a nurse's
        // permissions.
        for arguments in [
            ["consent", "give", "42", "--for", "role:midwife@Clinic", "--wallet", wallet],
            ["consent", "give", "42", "--for", "role:wizard@Clinic", "--wallet", wallet],
        ] {
            let given = try await hospital.run(arguments)
            #expect((given.exit == 0) == arguments[4].contains("midwife"), "\(given)")
        }
        for change in [["grant", "midwife"], ["revoke", "nurse"]] {
            let changed = try await clinic.run(["person"] + change + [nurse])
            #expect(changed.exit == 0, "\(changed)")
        }
        try await Network.eventually("the midwife reads") {
            let answer = try await nursing.get("/fhir/Patient/\(record)")
            return (answer.status == 200, "\(answer)")
        }
        try await retireMidwives(network, nurse, wallet)
        #expect(try await nursing.get("/fhir/Patient/\(record)").status == 200)
        try await research(network, on: record, by: nurse, nursing, wallet)
    }

    /// Nobody gets the role any more, nor anything by it.
    private static func retireMidwives(
        _ network: Network, _ person: String, _ wallet: String
    ) async throws {
        let retired = try await network.hospital.run(["network", "role", "midwife", "--retire"])
        try await network.approve(Network.proposal(retired))
        let late = try await network.second().run(["person", "grant", "midwife", person])
        #expect(late.exit == 3 && late.stderr.contains("unknown-role"), "\(late)")
        for word in ["give", "refuse"] {
            let said = try await network.hospital.run([
                "consent", word, "43", "--for", "role:midwife", "--wallet", wallet,
            ])
            #expect((said.exit == 0) == (word == "refuse"), "\(said)")
        }
    }

    /// Data for one project, as docs/guides/consent.md has it.
    private static func research(
        _ network: Network, on record: String, by person: String, _ client: HTTPClient,
        _ wallet: String
    ) async throws {
        let given = try await network.hospital.run([
            "consent", "give", "42", "--for", "attribute:project=lungs@Clinic", "--purpose",
            "hresch", "--wallet", wallet,
        ])
        #expect(given.exit == 0, "\(given)")
        for word in ["researcher", "project=lungs"] {
            let granted = try await network.second().run(["person", "grant", word, person])
            #expect(granted.exit == 0, "\(granted)")
        }
        try await Network.eventually("the researcher reads") {
            let answer = try await client.get(
                "/fhir/Patient/\(record)", headers: ["Cairn-Purpose": "HRESCH"])
            return (answer.status == 200, "\(answer)")
        }
    }
}

private func patient41(person: String) -> Data {
    let identifier = #"{"system":"urn:cairn:person","value":"\#(person)"}"#
    return Data(#"{"resourceType":"Patient","id":"41","identifier":[\#(identifier)]}"#.utf8)
}
