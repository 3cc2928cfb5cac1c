import ClientKit
import Contracts
import FHIR
import FeatureKit
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import Portal
import TestSupport
import Testing

@testable import NodeTestSupport

/// A patient or guardian who talks only to their home member, and signs as `sharing.js` does.
struct PasskeyHolder {
    let person: TestPerson
    let provider: TestMember
    /// The Patient at home.
    var patient: String
    var device: SoftAuthenticator

    var sharing: String { "/patients/\(patient)/sharing" }
    private var portal: String { "/api/v1/portal/\(patient)" }

    init(_ person: TestPerson, of patient: String, with provider: TestMember) async throws {
        self.person = person
        self.patient = patient
        self.provider = provider
        device = try await Self.newPasskey(for: person)
    }

    static func newPasskey(for person: TestPerson) async throws -> SoftAuthenticator {
        let device = try SoftAuthenticator()
        let command = PeopleCommand.addKey(person: person.id, key: try device.publicKey())
        try await person.member.administrator.stamp(
            "people", command.bytes, version: command.version, approvedBy: [person])
        try await awaitKey(device, at: person.member, isRevoked: false)
        return device
    }

    func revoke(_ device: SoftAuthenticator) async throws {
        let command = PeopleCommand.revokeKey(person: person.id, key: try device.publicKey().id)
        try await person.member.administrator.stamp("people", command.bytes)
        try await Self.awaitKey(device, at: provider, isRevoked: true)
    }

    static func awaitKey(_ device: SoftAuthenticator, at member: TestMember, isRevoked: Bool)
        async throws
    {
        _ = try await TestNetwork.value("\(member.name) knows the key") {
            try member.node.engine.state.keyState(device.publicKey().id)?.revoked == isRevoked
                ? true : nil
        }
    }

    func accept(_ invitation: FrontDeskInvitation) async throws -> TestReply {
        try await Self.awaitKey(device, at: provider, isRevoked: false)
        let code = try #require(Acceptance.code(in: invitation.code))
        let digest = Acceptance.digest(of: code, at: provider.id)
        let stamp = Hex.encode(Wire.encode(try device.stamp(intent: digest, purpose: .author).wire))
        return try await person.post(
            portal + "/invitations",
            json: #"{"member":"\#(provider.id)","invitation":"\#(digest)","stamp":"\#(stamp)"}"#)
    }

    /// Accepts an invitation, tells its code to the staff, and waits for the records.
    func connect(by invitation: FrontDeskInvitation, confirmedBy staff: TestPerson...) async throws
    {
        let reply = try await accept(invitation)
        let code = try #require(reply.json["code"]?.string, "\(reply.text)")
        for signer in staff {
            try await signer.sign(signer.post(invitation.path, form: ["code": code]))
        }
        try await person.wait(sharing, for: "Disconnect \(provider.name)")
    }

    /// The id of the connection that the home member lists.
    func connection() async throws -> String? {
        try await person.get("/api/v1/portal").json.items("patients")
            .first { $0.at("id") == patient }?.at("connections.id")
    }

    /// Connects without an invitation.
    func reconnect() async throws -> TestReply {
        let task = try await person.send("POST", portal + "/connections?member=\(provider.id)")
        return task.status == 201 ? try await sign(task).reply : task
    }

    /// Signs a consent or an objection that concerns the provider's nurses.
    func addRule(_ type: String) async throws -> (id: Digest, reply: TestReply) {
        let task = try await person.post(
            portal + "/consents?connection=\(try await connection() ?? "")",
            json: """
                {"resourceType":"Consent","status":"proposed","patient":{"reference":"Patient/x"},
                "provision":{"type":"\(type)","actor":[{"reference":{"identifier":
                {"system":"urn:cairn:role","value":"nurse"}}}]}}
                """)
        return task.status == 201 ? try await sign(task) : (.zero, task)
    }

    private func sign(_ task: TestReply) async throws -> (id: Digest, reply: TestReply) {
        let command = try #require(task.json.at("commands").flatMap(Hex.decode), "\(task.text)")
        return try await sign(
            .open(try Wire.command(WireOpenBasis.self, from: command)),
            as: try #require(task.json.at("signer.person").flatMap { Identifier(hex: $0) }))
    }

    func sign(_ command: ConsentContractCommand, as author: Identifier) async throws
        -> (id: Digest, reply: TestReply)
    {
        let now = provider.clock.now()
        let intent = Intent(
            network: person.wallet.network, channel: CairnNode.channel, author: author,
            notBeforeMs: now - 30_000, notAfterMs: now + 120_000, nonce: Fresh.identifier(),
            contract: "basis", contractVersion: 1, command: command.bytes
        ).bytes
        let id = Intent.id(of: intent)
        var item = WireSubmitItem()
        item.intent = intent.field
        item.stamps = [try device.stamp(intent: id, purpose: .author).wire]
        let reply = try await person.send(
            "POST", "/api/v1/portal/transactions?member=\(provider.id)", body: Wire.encode(item),
            type: "application/x-protobuf")
        return (id, reply)
    }
}

/// What the front desk's screen shows.
struct FrontDeskInvitation {
    let person: Identifier
    let secret, code: String

    var path: String { "/accounts/\(person)" }

    init(by staff: TestPerson, _ form: String, _ fields: [String: String] = [:]) async throws {
        let page = try await staff.post(form, form: fields).text
        let link = try #require(
            page.firstMatch(of: /invitations\/(\w+)#invitation=(\w+)/), "\(page)")
        person = try #require(Identifier(hex: String(link.1)))
        secret = String(link.2)
        code = String(try #require(page.firstMatch(of: /id="home-code"[^>]*>([\w-]+)/)).1)
    }
}
