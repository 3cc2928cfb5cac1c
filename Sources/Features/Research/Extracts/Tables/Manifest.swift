import CairnKit
import FoundationEssentials

/// What an extract consists of, and how it was made. `manifest.sig` holds the signature of the
/// researcher's node over `signaturePrefix` and the bytes of `manifest.json`.
struct Manifest: Codable, Sendable {
    struct File: Codable, Sendable {
        let name, resource: String
        let columns: [String]
        let rows, bytes: Int
        let sha256: String
        /// Of the ViewDefinition's JSON.
        let viewSha256: String
    }

    struct Study: Codable, Sendable { let id, title, researcher: String }

    struct Member: Codable, Sendable {
        let name: String
        let patients: Int
    }

    struct Missing: Codable, Sendable { let name, reason: String }

    struct Signer: Codable, Sendable {
        let member: String
        /// `PublicKey.id`, by which the ledger knows the key.
        let keyId: String
        let scheme: String
        let publicKey: Data
    }

    static let fileName = "manifest.json"
    static let signatureName = "manifest.sig"
    static let signaturePrefix = Array("cairn/v1/extract-manifest\0".utf8)

    private(set) var version = 1
    let id, created, format: String
    let study: Study
    private(set) var method = [
        "ids": "HMAC-SHA256 pseudonyms under a key for each member and study",
        "dates": "moved back by 1 to 365 days for each patient; times in UTC, to the minute",
        "ages": "year of birth and ten-year band; from 90 on, only 90+",
        "places": "state and country of the current address",
        "codes": "public code systems and UCUM units, without displays",
        "removed": "text, names, identifiers, attachments, URLs, meta and other extensions",
        "differentialPrivacy": "none",
    ]
    /// In the order of their rows.
    let members: [Member]
    let missing: [Missing]
    let files: [File]
    let signer: Signer

    var bytes: [UInt8] {
        get throws {
            let encoder = JSONEncoder()
            encoder.outputFormatting = [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes]
            return try encoder.encode(self) + [0x0a]
        }
    }

    /// Whether the key that it names made this signature over these bytes.
    func isSigned(_ bytes: [UInt8], with signature: [UInt8]) -> Bool {
        guard let scheme = StampScheme.allCases.first(where: { "\($0)" == signer.scheme }),
            let key = try? PublicKey(scheme: scheme, bytes: [UInt8](signer.publicKey)),
            "\(key.id)" == signer.keyId, let parsed = try? ParsedKey(key)
        else { return false }
        return parsed.verifies(signature, over: Self.signaturePrefix + bytes)
    }
}
