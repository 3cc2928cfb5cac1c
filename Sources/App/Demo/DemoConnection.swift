import CairnKit

/// The main patient's connection to the clinic, made as docs/guides/patients.md describes it.
struct DemoConnection {
    let layout: DemoLayout
    let patient: DemoUser
    /// Her FHIR ids.
    let atHome, atClinic: String

    private static let protobuf = "application/x-protobuf"
    private var clinic: String { DemoMember.clinic.name }

    /// The clinic invites her, she accepts at home, and the clinic signs for her code. Its
    /// administrator is a clinician, and so needs no second signer.
    func connect() async throws {
        let staff = try layout.client(.clinic)
        let accounts = try await staff.with {
            try await $0.send(ClientRequest(.get, "/patients/\(atClinic)/accounts"))
        }
        // An interrupted run may have given her access already.
        if String(decoding: accounts.body, as: UTF8.self).contains("/accounts/patient") {
            let page = try await post("/patients/\(atClinic)/accounts/patient", "", by: staff)
            let link = try first(/invitations\/(\w+)#invitation=\w+/, in: page)
            let accepted = try await layout.run(
                ["portal", "connect", clinic, "--invitation", String(link.0)], as: patient)
            let code = "code=\(try first(/\d{6}/, in: accepted))"
            let signature = try await post("/accounts/\(link.1)", code, by: staff)
            let command = try first(/data-commands="people:(\d+):(\w+)"/, in: signature)
            try await staff.with {
                _ = try await $0.submit(
                    Hex.decode(String(command.2)) ?? [], to: "people",
                    version: UInt32(command.1) ?? 1, staff.wallet, channel: DemoClient.channel)
            }
            _ = try await post("/accounts/\(link.1)/finish", code, by: staff)
        }
        try await layout.run(["portal", "connect", clinic], as: patient)
    }

    /// Lets the hospital's staff read the clinic's records, as "Add a rule" under Sharing does.
    /// Does nothing if she has a rule there.
    func giveConsent(to hospital: String) async throws {
        let client = try layout.client(patient)
        let page = try await client.with {
            try await $0.send(ClientRequest(.get, "/patients/\(atHome)/sharing"))
        }
        let sharing = String(decoding: page.body, as: UTF8.self)
        let connection = try first(/data-member="(\w+)"[^>]*data-connection="(\w+)"/, in: sharing)
        guard !sharing.contains("data-end") else { return }
        let consent = """
            {"resourceType":"Consent","status":"proposed",
            "patient":{"reference":"Patient/\(atHome)"},
            "provision":{"type":"permit","purpose":[{"code":"TREAT"},{"code":"ETREAT"}],"actor":
            [{"reference":{"identifier":{"system":"urn:cairn:member","value":"\(hospital)"}}}]}}
            """
        let task = try await client.send(
            .post, "/api/v1/portal/\(atHome)/consents?connection=\(connection.2)", consent.utf8,
            as: "application/json")
        let basis = try Wire.command(
            WireOpenBasis.self, from: task["commands"]?.first?.string.flatMap(Hex.decode) ?? [])
        let author = try Wallet(
            network: client.wallet.network,
            person: try PeopleChange.person(task["signer"]?["person"]?.string ?? ""), member: nil,
            label: patient.name, server: nil, keys: [client.wallet.defaultKey])
        var act = CollectedAct(
            StampedIntent.intent(
                contract: "basis", command: ConsentContractCommand.open(basis).bytes,
                channel: DemoClient.channel, wallet: author, nowMs: WallClock.nowMs(),
                nonce: Fresh.identifier()))
        try act.stamp(with: author)
        _ = try await post(
            "/api/v1/portal/transactions?member=\(connection.1)", act.bytes, Self.protobuf, client)
    }

    private func post(_ path: String, _ form: String, by client: DemoClient) async throws -> String
    {
        try await post(path, Array(form.utf8), "application/x-www-form-urlencoded", client)
    }

    private func post(_ target: String, _ body: [UInt8], _ type: String, _ client: DemoClient)
        async throws -> String
    {
        let request = ClientRequest(
            .post, target, headers: [("content-type", type)], body: .bytes(body, digest: nil))
        return String(
            decoding: try await client.with { try await $0.send(request) }.body, as: UTF8.self)
    }

    private func first<Output>(_ pattern: Regex<Output>, in text: String) throws -> Output {
        guard let match = text.firstMatch(of: pattern) else {
            throw CommandFailure(
                .server, "internal", "a step of connecting the clinic gave an unexpected answer",
                hint: "report this error")
        }
        return match.output
    }
}
