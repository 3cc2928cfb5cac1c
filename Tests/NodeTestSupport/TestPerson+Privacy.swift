import CairnKit
import TestSupport
import Testing

extension TestPerson {
    /// Signs a rule about the own Patient; gives its id.
    @discardableResult func consent(about id: String, _ provision: String) async throws -> Digest {
        let prepared = try await post(
            "/api/v1/consents",
            json: #"{"resourceType":"Consent","patient":{"reference":"Patient/\#(id)"},"#
                + #""provision":{\#(provision)}}"#)
        let bytes = try #require(
            try prepared.json.at("command").flatMap(Hex.decode), "\(prepared.text)")
        var command = WireBasisCommand()
        command.open = try Wire.decode(
            WireOpenBasis.self, from: bytes, what: "command", limitBytes: bytes.count)
        return try await stamp("basis", Wire.encode(command))
    }

    /// Lets a member's staff read ordinary records and those with a label; `R` means all.
    func consent(about id: String, toAll member: TestMember, label: String = "R") async throws {
        try await consent(
            about: id,
            #""type":"permit","securityLabel":[{"code":"N"},{"code":"\#(label)"}],"#
                + #""actor":[{"reference":{"identifier":{"system":"urn:cairn:member","#
                + #""value":"\#(member.id)"}}}]"#)
    }

    func forbidExports(of id: String) async throws {
        try await consent(
            about: id,
            #""type":"deny","action":[{"coding":[{"code":"disclose","#
                + #""system":"http://terminology.hl7.org/CodeSystem/consentaction"}]}]"#)
    }

    /// As a privacy officer at `/receivers`.
    func set(receiver name: String, to status: String) async throws {
        let links = try await page("/receivers").matches(of: /"(\/receivers\/\w+)">([^<]+)/)
        try await save(
            String(try #require(links.first { $0.2.hasPrefix(name) }).1), ["status": status])
    }

    /// As a privacy officer.
    func approveWaitingReceivers() async throws {
        for receiver in try await get("/api/v1/receivers").json.items("receivers")
        where receiver.at("status") == "waiting" {
            let path = "/api/v1/receivers/\(receiver.at("id") ?? "")/approve"
            try #require(try await send("POST", path).status == 200)
        }
    }

    /// As a privacy officer; sets a retention schedule under which a patient's request can erase.
    func keepNothing() async throws {
        try await stamp("erasure", ErasureContractCommand.retention([.keepingNothing]).bytes)
    }

    /// As a privacy officer; changes the member's policy.
    func setPolicy(treatingOnly: Bool = false, restricting classes: Choice<Sensitivity> = .none)
        async throws
    {
        var policy = try member.node.engine.state.accessPolicy(of: member.id)
        policy.needsRelationship = treatingOnly
        policy.restricted = classes.bits
        _ = try await stamp("basis", ConsentContractCommand.policy(policy).bytes)
    }

    func label(_ type: String, _ id: String, as code: String) async throws {
        _ = try await member.node.access.relabel(
            type: type, id: id, as: Choice(names: [code]), by: caller)
    }

    /// As a privacy officer; gives the outcome.
    func erase(_ target: ErasureTarget) async throws -> TestReply {
        let records = try await member.node.records.erasure.scope(target).map(\.record)
        let id = try await stamp(
            "erasure",
            ErasureContractCommand.request(records: records, ground: "unlawful", reason: "checked")
                .bytes)
        _ = try await TestNetwork.value("it is erased") {
            try member.node.engine.state.erasure(id)?.standing == .done ? true : nil
        }
        return try await byOwnKey.get("/api/v1/erasures/\(id)/outcome")
    }
}
