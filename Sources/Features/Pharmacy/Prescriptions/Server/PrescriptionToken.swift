import CairnKit
import PrescriptionsContract

/// What the patient shows at a pharmacy: the id of the MedicationRequest's record, and a secret.
struct PrescriptionToken: Equatable, Sendable {
    let record: Identifier
    private let secret: Identifier

    private static let prefix = "RX1"
    /// Room for blanks and hyphens between all of its characters.
    private static let textBytesMax = 256

    /// The token of a record, which is stored nowhere.
    ///
    /// - Parameters:
    ///   - commitmentSecret: of the record's first version. Members with a copy know it.
    ///   - subject: the custodian's random name for the patient, which no copy carries.
    init(record: Identifier, commitmentSecret: Digest, subject: Identifier) {
        self.record = record
        let code = HMAC<SHA256>.authenticationCode(
            for: Array("cairn/v1/prescription-token\0".utf8) + subject.bytes,
            using: SymmetricKey(data: commitmentSecret.bytes))
        secret = Identifier(Array(code).prefix(Identifier.size)) ?? record
    }

    init?(bytes: [UInt8]) {
        guard bytes.count == 2 * Identifier.size,
            let record = Identifier(bytes.prefix(Identifier.size)),
            let secret = Identifier(bytes.suffix(Identifier.size))
        else { return nil }
        self.record = record
        self.secret = secret
    }

    /// Reads it in either case, with or without blanks and hyphens.
    init(text: String) throws {
        let compact =
            text.utf8.count > Self.textBytesMax
            ? ""
            : text.lowercased().filter {
                !$0.isWhitespace && $0 != "-" && $0 != "\u{feff}"
            }
        guard compact.hasPrefix(Self.prefix.lowercased()),
            let token = Hex.decode(String(compact.dropFirst(Self.prefix.count))).flatMap(Self.init)
        else {
            throw NodeError(
                .badRequest, "this is not a prescription token",
                hint: "a token is \(Self.prefix) and 64 hexadecimal digits; scan the code again")
        }
        self = token
    }

    var bytes: [UInt8] { record.bytes + secret.bytes }

    /// In capitals, which a QR code holds most compactly.
    var text: String { Self.prefix + Hex.encode(bytes).uppercased() }

    /// The key that signs fills.
    func key() throws -> Curve25519.Signing.PrivateKey {
        try Curve25519.Signing.PrivateKey(
            rawRepresentation: Digest.sha256(Array("cairn/v1/prescription-key\0".utf8) + bytes)
                .bytes)
    }

    /// The id of its entry on the ledger.
    func id(issuer: Identifier) throws -> Digest {
        PrescriptionContract.id(key: [UInt8](try key().publicKey.rawRepresentation), of: issuer)
    }

    /// The id of a dispense: the same whenever a member repeats a request under one key.
    func fill(by member: Identifier, key: String) -> Identifier {
        let digest = Digest.sha256(
            Array("cairn/v1/prescription-attempt\0".utf8) + bytes + member.bytes + Array(key.utf8))
        return Identifier(digest.bytes.prefix(Identifier.size)) ?? record
    }

    static let unknown = NodeError(
        .notFound, "no prescription has this token",
        hint: "scan the code again, or ask the prescriber for the current token")
}
