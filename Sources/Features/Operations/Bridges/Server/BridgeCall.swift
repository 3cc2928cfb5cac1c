import BridgesContract
package import CairnKit
import ChannelsContract
import FoundationEssentials

/// A request from a bridged network. Its signature proves the member, and no person there.
package struct BridgeCall: Sendable {
    /// Says which handler it is for.
    package let name: String
    package let network: Digest
    package let member: Identifier
    let json: Data

    /// Of a question or an answer. In base64 it still fits the member call that forwards it.
    private static let bytesMax = 2 << 20

    /// Decodes what was asked.
    ///
    /// - Throws: `NodeError.badRequest`.
    package func question<Question: Decodable>(as type: Question.Type = Question.self) throws
        -> Question
    {
        try Self.decode(json)
    }

    static func decode<Value: Decodable>(_ json: Data) throws -> Value {
        do { return try JSONDecoder().decode(Value.self, from: json) } catch {
            throw NodeError(.badRequest, "another network's message is not in the expected format")
        }
    }

    static func encode(_ value: some Encodable) throws -> Data {
        let json = try JSONEncoder().encode(value)
        guard json.count <= bytesMax else {
            throw NodeError(.tooLarge, "a message between networks exceeds \(bytesMax) bytes")
        }
        return json
    }
}

/// A service that answers bridged networks, at its member's primary. A call may arrive twice.
package protocol BridgeCallHandler: Sendable {
    /// The answer; `nil` if the call's name is not its own. A `NodeError` reaches the caller.
    func answer(_ call: BridgeCall) async throws -> (any Encodable)?
    /// Whether a call is still made and answered once the bridge is removed, as an erasure must be.
    func outlastsBridge(_ name: String) -> Bool
}

extension BridgeCallHandler {
    package func outlastsBridge(_ name: String) -> Bool { false }
}

extension WireBridgeEnvelope {
    /// The signature domain. A checkpoint contains no zero byte, so the checkpoint key can safely
    /// sign both checkpoints and calls.
    private static let domain = Array("cairn/v1/bridge-call\0".utf8)
    /// How far two networks' clocks may differ, and so how long a call can be replayed.
    private static let skewMaxMs = Duration.minutes(5).ms

    /// An envelope from this node's member.
    init(to member: Data, in network: Data, _ ledger: BridgeLedger) {
        self.init()
        source = ledger.main.engine.network.bytes.field
        sender = ledger.main.engine.keys.identity.member.bytes.field
        destination = network
        recipient = member
        timeMs = ledger.clock()
    }

    /// Reads an envelope that a present member of a bridged network has just signed for this one.
    init(verifying signed: SignedEnvelope, _ ledger: BridgeLedger) throws {
        guard let bytes = Data(base64Encoded: signed.envelope),
            var envelope = try? Wire.decode(
                Self.self, from: [UInt8](bytes), what: "call", limitBytes: bytes.count)
        else { throw NodeError(.badRequest, "envelope must be a BridgeEnvelope in base64") }
        let bridge = try ledger.bridge(Digest(envelope.source))
        let signature = envelope.signature
        let now = ledger.clock()
        envelope.signature = Data()
        guard Digest(envelope.destination) == ledger.main.engine.network,
            max(now, envelope.timeMs) - min(now, envelope.timeMs) <= Self.skewMaxMs,
            !bridge.doubted.contains(envelope.sender),
            let key = Identifier(envelope.sender).flatMap(bridge.key),
            try Curve25519.Signing.PublicKey(rawRepresentation: key)
                .isValidSignature(signature, for: Self.domain + Wire.encode(envelope))
        else { throw NodeError(.forbidden, "the call has no recent signature of a trusted member") }
        guard !bridge.isFrozen else { throw NodeError.bridgeFrozen }
        self = envelope
    }

    /// Binds a ciphertext to both members, so that no other can send it as its own.
    var info: Data { Data([Data(Self.domain), source, sender, destination, recipient].joined()) }
    var digest: Data { Digest.sha256(Wire.encode(self)).bytes.field }

    func signed(_ ledger: BridgeLedger) throws -> SignedEnvelope {
        var signed = self
        signed.signature = try ledger.main.engine.keys.identity.keys.checkpoint
            .signature(for: Self.domain + Wire.encode(self))
        return SignedEnvelope(envelope: Data(Wire.encode(signed)).base64EncodedString())
    }
}
