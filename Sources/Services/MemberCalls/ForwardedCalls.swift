import Contracts
import Crypto
import FoundationEssentials
import Identity
package import LedgerCore
import LedgerRuntime
import NodeSupport

/// Member calls that go through the founder's node where two members have no connection.
///
/// That node can neither read nor alter a call, but it can repeat one. So this is for reads only.
package struct ForwardedCalls: MemberCallHandler {
    let calls: MemberCalls
    let engine: LedgerEngine

    /// A request, encrypted to one node by HPKE and signed by the member that asks.
    struct Envelope: Codable {
        var sender, node: String
        var key = Data(), ciphertext = Data(), signature = Data()

        /// A checkpoint has no zero byte, so its key can sign both.
        var info: Data { Data("cairn/v1/forwarded-call\0\(sender) \(node)".utf8) }
        var signed: Data { info + key + ciphertext }
    }

    static let name = "forwarded"
    private static let suite = HPKE.Ciphersuite.XWingMLKEM768X25519_SHA256_AES_GCM_256
    /// The sizes of an X-Wing ciphertext and of an AES-GCM tag.
    private static let keyBytes = 1_120, tagBytes = 16
    /// Replies are padded to a multiple of this, which hides the length of all but long lists.
    private static let paddingBytes = 64 << 10

    /// Asks as `MemberCalls.ask` does.
    package func ask<Answer: Decodable>(
        _ member: Identifier, _ name: String, _ question: some Encodable
    ) async throws -> Answer {
        guard !calls.isReachable(member),
            let founder = try engine.keys.identity.leader.flatMap(calls.otherMember),
            founder != member,
            let node = try PeerDirectory(state: engine.state).nodes()
                .first(where: { $0.member == member && !$0.isRetired })
        else { return try await calls.ask(member, name, question) }
        let (envelope, secret) = try encrypt(name, question, to: node.id)
        guard let box: Data = try? await calls.ask(founder, Self.name, envelope),
            let plain = try? AES.GCM.open(.init(combined: box), using: secret)
        else { return try await calls.ask(member, name, question) }
        let reply: CallMessage.Reply = try CallMessage.decode(plain)
        if let failure = reply.failure { throw failure.error }
        return try CallMessage.decode(reply.body ?? Data())
    }

    func encrypt(_ name: String, _ question: some Encodable, to node: Identifier) throws
        -> (Envelope, replyKey: SymmetricKey)
    {
        let identity = engine.keys.identity
        var envelope = Envelope(sender: "\(identity.member)", node: "\(node)")
        let key = try engine.state.node(node)?.description_p.sealingKey ?? Data()
        var sender = try HPKE.Sender(
            recipientKey: XWingMLKEM768X25519.PublicKey(rawRepresentation: key),
            ciphersuite: Self.suite, info: envelope.info)
        let request = CallMessage.Request(id: "", name: name, body: try CallMessage.body(question))
        envelope.key = sender.encapsulatedKey
        envelope.ciphertext = try sender.seal(CallMessage.encode(request))
        envelope.signature = try identity.keys.checkpoint.signature(for: envelope.signed)
        return (envelope, try sender.exportSecret(context: envelope.info, outputByteCount: 32))
    }

    package func answer(_ call: MemberCall) async throws -> (any Encodable)? {
        guard call.name == Self.name else { return nil }
        let envelope: Envelope = try call.question()
        guard let sender = Identifier(hex: envelope.sender),
            let node = Identifier(hex: envelope.node),
            envelope.key.count == Self.keyBytes, envelope.ciphertext.count >= Self.tagBytes,
            let known = try engine.state.member(sender), !known.isStruck,
            try Curve25519.Signing.PublicKey(rawRepresentation: known.description_p.checkpointKey)
                .isValidSignature(envelope.signature, for: envelope.signed)
        else { throw NodeError(.forbidden, "the forwarded call has no member's signature") }
        if sender == call.member, let recipient = try calls.otherMember(of: node) {
            return try await calls.ask(recipient, Self.name, envelope) as Data
        }
        for key in engine.keys.identity.keys.sealingKeys {
            var recipient = try HPKE.Recipient(
                privateKey: key, ciphersuite: Self.suite, info: envelope.info,
                encapsulatedKey: envelope.key)
            guard let plain = try? recipient.open(envelope.ciphertext) else { continue }
            var reply = try await CallMessage.encode(
                calls.reply(to: CallMessage.decode(plain), from: sender))
            reply += repeatElement(
                UInt8(ascii: " "), count: Self.paddingBytes - reply.count % Self.paddingBytes)
            let secret = try recipient.exportSecret(context: envelope.info, outputByteCount: 32)
            return try AES.GCM.seal(reply, using: secret).combined
        }
        throw NodeError(.badRequest, "the forwarded call is not encrypted to this node")
    }
}
