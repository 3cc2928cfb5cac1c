package import CairnKit
import DevicesParser

/// A SenML pack as the payload of a compact JWS (RFC 7515) under the device's key.
package struct SignedPack: Sendable {
    let pack: [UInt8]
    /// The header's `iat` in ms: the device's "now".
    let issuedMs: Int64?
    /// Whether the header tells this pack from a later one with the same content.
    let isUnique: Bool
    /// The digest of header and payload, so that a pack that is signed again keeps its identity.
    let digest: Digest
    private let parts: [String]

    /// The year 5138: a larger `iat` is in milliseconds.
    private static let secondsMax = 1e11

    /// The message that a device sends.
    package static func sign(_ pack: [UInt8], with key: WalletKey, atMs: UInt64) throws -> [UInt8] {
        let header = JSONObject([
            "alg": key.scheme.joseName, "iat": JSONValue.number((Double(atMs) / 1_000).decimalText),
        ])
        let signed = Array("\(Base64.encodeURL(header.bytes)).\(Base64.encodeURL(pack))".utf8)
        return signed + ".\(Base64.encodeURL(try key.sign(signed)))".utf8
    }

    /// `nil` unless the key signed the message. The algorithm is the key's, never the header's.
    init?(_ message: [UInt8], key: WalletPublicKey) {
        guard message.count <= DeviceLimits.messageBytesMax,
            let end = message.lastIndex(where: { $0 > 0x20 })
        else { return nil }
        let pieces = message[...end].split(separator: 0x2E, maxSplits: 2)
        parts = pieces.map { String(decoding: $0, as: UTF8.self) }
        guard parts.count == 3, let signature = Base64.decodeURL(parts[2]),
            signature.count == KeyScheme.signatureSize,
            case let signed = Array(message[..<pieces[1].endIndex]),
            key.isValid(signature, for: signed, lowSRequired: false),
            let header = Base64.decodeURL(parts[0]).flatMap({ try? JSONDocument(parsing: $0) }),
            let pack = Base64.decodeURL(parts[1])
        else { return nil }
        self.pack = pack
        digest = Digest.sha256(signed)
        issuedMs = header.root["iat"]?.double.flatMap {
            (0...Self.secondsMax).contains($0) ? Int64(($0 * 1_000).rounded()) : nil
        }
        isUnique = issuedMs != nil || header.root["jti"] != nil
    }

    /// The JWS, or without its payload (appendix F).
    func serialized(detached: Bool) -> [UInt8] {
        Array([parts[0], detached ? "" : parts[1], parts[2]].joined(separator: ".").utf8)
    }

    /// The readings, with relative times counted from `iat`, or else from now.
    func readings(nowMs: Int64) throws -> [SensorReading] {
        let parsed = try NodeError.reading { try SenMLPack(pack, nowMs: issuedMs ?? nowMs) }
        guard parsed.readings.allSatisfy({ $0.timeMs <= nowMs + DeviceLimits.aheadMsMax }) else {
            throw NodeError(.unprocessable, "the device's clock is over 5 minutes ahead")
        }
        guard isUnique || !parsed.hasRelativeTimes else {
            throw NodeError(
                .unprocessable, "a pack with relative times needs iat or jti in its JWS header",
                hint: "add iat in seconds, or without a clock a jti that is new for each pack")
        }
        return parsed.readings
    }
}

extension KeyScheme {
    fileprivate var joseName: String { self == .ed25519 ? "EdDSA" : "ES256" }
}

extension NodeError {
    /// Runs a parser and converts its errors to API errors.
    static func reading<Value>(_ parse: () throws -> Value) throws -> Value {
        do { return try parse() } catch let error as DeviceInputError {
            throw NodeError(.unprocessable, error.message, hint: "see docs/guides/devices.md")
        }
    }
}
