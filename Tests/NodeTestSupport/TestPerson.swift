import AsyncHTTPClient
import FHIR
import FHIRAPI
import FeatureKit
import Foundation
import HTTPKit
import Identity
import LedgerCore
import LedgerRuntime
import NIOCore
import NIOHTTP1
import NodeSupport
import Testing
import struct LedgerCore.Digest

/// Somebody who works at a member of a `TestNetwork`, over HTTP.
struct TestPerson: Sendable {
    let member: TestMember
    let wallet: Wallet
    /// Whether requests are signed with the wallet's key, and carry no bearer token.
    var signsRequests = false
    /// An application's token, which is sent in place of the person's own.
    var accessToken: String?

    /// No page may contain this: tests type it into fields, followed by whatever they like.
    static let markup = "<img src=x"
    private static let replyBytesMax = 64 << 20

    var id: Identifier { wallet.person }

    /// The same person, signing each request as the command line does.
    var byOwnKey: TestPerson { TestPerson(member: member, wallet: wallet, signsRequests: true) }

    /// The element, after a comma, by which a resource says that it is this person.
    var identifier: String { #","identifier":[{"system":"urn:cairn:person","value":"\#(id)"}]"# }

    /// As their signed requests come in.
    var caller: Caller {
        get throws {
            Caller(
                person: id, member: member.id,
                roles: try required(member.node.people.person(id)).knownRoles, tier: .ownKey,
                key: nil, evidence: .zero)
        }
    }

    /// A bearer token that is valid now.
    var token: String {
        get throws {
            try member.node.secrets.issuer.issue(
                person: id, member: member.id,
                audience: "cairn/node/\(member.node.identity.firstNode)",
                nowMs: Int64(member.clock.now()))
        }
    }

    // MARK: Requests

    /// - Parameter target: a path with its query, or a URL of the member's own.
    func send(
        _ method: String, _ target: String, body: [UInt8]? = nil, type: String? = nil,
        headers: [String: String] = [:]
    ) async throws -> TestReply {
        let target = String(target.trimmingPrefix(member.url))
        var fields = headers.map { (name: $0.key.lowercased(), value: $0.value) }
        if body != nil {
            let standard = target.hasPrefix("/fhir") ? "application/fhir+json" : "application/json"
            fields.append(("content-type", type ?? standard))
        }
        fields += try credentials(method, target, body, fields)
        var request = HTTPClientRequest(url: member.url + target)
        request.method = HTTPMethod(rawValue: method)
        request.headers = HTTPHeaders(fields.map { ($0.name, $0.value) })
        request.headers.add(name: "connection", value: "close")
        // The shared client refuses what gzip has shrunk over 25 times, such as a long access log.
        if !request.headers.contains(name: "accept-encoding") {
            request.headers.add(name: "accept-encoding", value: "identity")
        }
        request.body = body.map { .bytes(ByteBuffer(bytes: $0)) }
        let response = try await HTTPClient.shared.execute(request, timeout: .seconds(120))
        let reply = TestReply(
            status: Int(response.status.code), headers: response.headers,
            bytes: [UInt8](buffer: try await response.body.collect(upTo: Self.replyBytesMax)))
        if reply.header("content-type")?.hasPrefix("text/html") == true {
            #expect(!reply.text.contains(TestPerson.markup), "\(target)")
            #expect(reply.status >= 400 || reply.formsSayWhatTheySaw, "\(target)")
        }
        return reply
    }

    private func credentials(
        _ method: String, _ target: String, _ body: [UInt8]?,
        _ fields: [(name: String, value: String)]
    ) throws -> [(name: String, value: String)] {
        guard signsRequests else {
            return [("authorization", "Bearer \(try accessToken ?? token)")]
        }
        var random = SystemRandomNumberGenerator()
        let parts = target.split(separator: "?", maxSplits: 1).map(String.init)
        return try RequestSigner.sign(
            SignedRequestParts(
                method: method, authority: member.authority, path: parts[0],
                query: parts.dropFirst().first, headers: fields),
            contentDigest: body.map { Digest.sha256($0) }, key: wallet.defaultKey,
            createdSeconds: Int64(member.clock.now() / 1_000), nonce: Identifier(using: &random))
    }

    func get(_ target: String, headers: [String: String] = [:]) async throws -> TestReply {
        try await send("GET", target, headers: headers)
    }

    func post(_ target: String, json: String, headers: [String: String] = [:]) async throws
        -> TestReply
    {
        try await send("POST", target, body: Array(json.utf8), headers: headers)
    }

    func put(_ target: String, json: String, headers: [String: String] = [:]) async throws
        -> TestReply
    {
        try await send("PUT", target, body: Array(json.utf8), headers: headers)
    }

    /// What a FHIR search matches on its first page.
    func find(_ query: String) async throws -> [JSONView] {
        let reply = try await get("/fhir/\(query)")
        try #require(reply.status == 200, "\(query): \(reply.text)")
        return try reply.json.items("entry")
            .filter { $0.at("search.mode") == "match" }.compactMap { $0["resource"] }
    }

    // MARK: The console

    func post(_ target: String, form: [String: String] = [:]) async throws -> TestReply {
        try await post(target, fields: form.map { ($0.key, $0.value) })
    }

    /// Posts a form in which names may repeat.
    func post(_ target: String, fields: [(String, String)]) async throws -> TestReply {
        let plain = CharacterSet.urlQueryAllowed.subtracting(CharacterSet(charactersIn: "&=+;"))
        let pairs = fields.map { name, value in
            [name, value].map { $0.addingPercentEncoding(withAllowedCharacters: plain) ?? "" }
                .joined(separator: "=")
        }
        return try await send(
            "POST", target, body: Array(pairs.joined(separator: "&").utf8),
            type: "application/x-www-form-urlencoded")
    }

    /// The text of what must be there.
    func page(_ target: String) async throws -> String {
        let reply = try await get(target)
        try #require(reply.status == 200, "\(target): \(reply.text)")
        return reply.text
    }

    /// Posts a form that must be accepted; gives the path that follows.
    @discardableResult
    func save(_ target: String, _ form: [String: String] = [:]) async throws -> String {
        try await save(target, fields: form.map { ($0.key, $0.value) })
    }

    @discardableResult
    func save(_ target: String, fields: [(String, String)]) async throws -> String {
        let reply = try await post(target, fields: fields)
        return try #require(reply.location, "\(target): \(reply.status) \(reply.text)")
    }

    /// Waits until an answer has all of some texts.
    @discardableResult
    func wait(_ target: String, for parts: String...) async throws -> TestReply {
        var last = ""
        return try await TestNetwork.value("\(target) shows \(parts), not: \(last)") {
            let reply = try await get(target)
            last = reply.text
            return parts.allSatisfy { reply.shows($0) } ? reply : nil
        }
    }

    // MARK: Signing

    /// Signs and submits a command; gives the transaction's id.
    ///
    /// - Throws: `SharingParty.Refused` if the node or the ledger refuses it.
    @discardableResult
    func stamp(
        _ contract: String, _ command: [UInt8], version: UInt32 = 1,
        approvedBy others: [TestPerson] = []
    ) async throws -> Digest {
        try await stamp(
            contract, command, on: CairnNode.channel, version: version, approvedBy: others)
    }

    /// The same on any channel.
    @discardableResult
    func stamp(
        _ contract: String, _ command: [UInt8], on channel: String, version: UInt32 = 1,
        approvedBy others: [TestPerson] = []
    ) async throws -> Digest {
        var random = SystemRandomNumberGenerator()
        let now = member.clock.now()
        let intent = Intent(
            network: wallet.network, channel: channel, author: id,
            notBeforeMs: now - 30_000, notAfterMs: now + 120_000, nonce: Identifier(using: &random),
            contract: contract, contractVersion: version, command: command
        ).bytes
        let transaction = Intent.id(of: intent)
        var item = WireSubmitItem()
        item.intent = intent.field
        item.stamps = try ([self] + others).map { signer in
            try EStamp(
                intent: transaction, purpose: signer.id == id ? .author : .approve,
                signingWith: signer.wallet.defaultKey.signingKey
            ).wire
        }
        var request = WireSubmitRequest()
        request.items = [item]
        let reply = try await send(
            "POST", "/api/v1/ledger/\(channel)/transactions", body: Wire.encode(request),
            type: "application/x-protobuf")
        guard reply.status == 200 else { throw SharingParty.Refused(reason: reply.text) }
        let result = try required(
            try Wire.decode(
                WireSubmitResponse.self, from: reply.bytes, what: "response",
                limitBytes: Self.replyBytesMax
            ).results.first)
        let reason = result.error + result.receipt.refused
        guard reason.isEmpty else { throw SharingParty.Refused(reason: reason) }
        return transaction
    }

    /// Does what the button of a signature page does; gives the transactions' ids.
    @discardableResult
    func sign(_ page: TestReply) async throws -> [Digest] {
        let form = try #require(
            page.text.components(separatedBy: "<form").first { $0.contains(#"id="signature""#) },
            "nothing to sign: \(page.status) \(page.text)")
        var transactions: [Digest] = []
        for command in TestReply.attribute("data-commands", in: form)?.split(separator: " ") ?? [] {
            let parts = command.components(separatedBy: ":")
            transactions.append(
                try await stamp(
                    parts[0], try required(Hex.decode(parts[2])),
                    version: try required(UInt32(parts[1]))))
        }
        guard let path = TestReply.attribute("data-follow-up", in: form), !path.isEmpty else {
            return transactions
        }
        let fields =
            TestReply.inputs(in: form.components(separatedBy: "</form>")[0])
            + transactions.suffix(1).map { ("transaction", "\($0)") }
        let reply = try await post(path, fields: fields)
        try #require(reply.status == 204, "\(path): \(reply.status) \(reply.text)")
        return transactions
    }
}
