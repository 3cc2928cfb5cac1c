import LedgerCore
import FoundationEssentials

/// An application that may ask for tokens.
package struct OAuthClient: Codable, Hashable, Sendable {
    package let id: String
    /// The display name.
    package let name: String
    /// The redirect URIs; empty for a backend service.
    package let redirects: [String]
    /// The launch URL, opened from a patient's page.
    package let launch: String?
    /// The person that a backend service acts as.
    package let person: String?
    /// The public keys for client authentication.
    package let keys: [JWK]
    /// The JWKS URL, as an alternative to `keys`.
    package let keysURL: String?
    /// A random id, so that grants to an earlier client with the same `id` do not apply.
    package let registration: String?
    /// The SHA-256 of its secret, which is random and so needs no slow hash.
    package var secretDigest: String?
    /// Whether a backend service may send its secret over a network without TLS.
    package var allowsPlainHTTP: Bool?

    package init(
        id: String, name: String, redirects: [String], launch: String?, person: String?,
        keys: [JWK], keysURL: String? = nil, registration: String? = nil
    ) {
        self.id = id
        self.name = name
        self.redirects = redirects
        self.launch = launch
        self.person = person
        self.keys = keys
        self.keysURL = keysURL
        self.registration = registration
    }

    /// Whether the client authenticates; a public client is identified only by its redirect URIs.
    package var isConfidential: Bool { !keys.isEmpty || keysURL != nil || secretDigest != nil }

    /// Replaces the client's secret, and returns the new one.
    package mutating func makeSecret() -> String {
        var random = SystemRandomNumberGenerator()
        let secret = "\(Identifier(using: &random))\(Identifier(using: &random))"
        secretDigest = "\(Digest.sha256(Array(secret.utf8)))"
        return secret
    }

    /// Compares digests, so the time reveals nothing of the secret.
    package func has(secret: String) -> Bool {
        secretDigest == "\(Digest.sha256(Array(secret.utf8)))"
    }

    /// Whether a redirect URI is registered. Loopback URIs match with any port (RFC 8252 section
    /// 7.3).
    package func takes(redirect: String) -> Bool {
        if redirects.contains(redirect) { return true }
        guard let place = OAuthClient.placeOnThisMachine(redirect) else { return false }
        return redirects.contains { OAuthClient.placeOnThisMachine($0) == place }
    }

    /// A loopback URI without its port; `nil` for any other URI.
    fileprivate static func placeOnThisMachine(_ text: String) -> String? {
        guard let start = near.first(where: { text.hasPrefix($0) }) else { return nil }
        var rest = text.dropFirst(start.count)
        if rest.first == ":" {
            let port = rest.dropFirst().prefix { ("0"..."9").contains($0) }
            guard (1...5).contains(port.count) else { return nil }
            rest = rest.dropFirst(1 + port.count)
        }
        return rest.isEmpty || rest.first == "/" ? "\(start)\(rest)" : nil
    }

    /// The prefixes of loopback URIs.
    private static let near = ["http://localhost", "http://127.0.0.1", "http://[::1]"]

    /// Whether a URI is safe to redirect to: HTTPS, loopback or a private-use scheme (RFC 8252
    /// section 7).
    package static func isAddress(_ text: String) -> Bool {
        guard text.utf8.count <= 2_000, text.utf8.allSatisfy({ (0x21...0x7e).contains($0) }),
            !text.contains("#"), !text.contains("@"), let colon = text.firstIndex(of: ":")
        else { return false }
        if text.hasPrefix("https://") { return text.utf8.count > 8 }
        let isNear = near.contains { start in
            text == start || text.hasPrefix("\(start):") || text.hasPrefix("\(start)/")
        }
        return isNear || text[..<colon].contains(".")
    }
}

/// The applications that a node knows: `DIR/clients.json`, which `cairn client` keeps.
package struct ClientRegistry: Codable, Hashable, Sendable {
    /// Some hundred applications.
    package static let bytesMax = 1 << 20

    package var clients: [OAuthClient] = []

    /// No application.
    package init() {}

    /// Reads the file.
    ///
    /// - Throws: `DecodingError` if it is malformed.
    package init(json: [UInt8]) throws {
        self = try JSONDecoder().decode(ClientRegistry.self, from: Data(json))
    }

    /// The file.
    package func json() throws -> [UInt8] {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes]
        return [UInt8](try encoder.encode(self))
    }

    /// The application of this id.
    package func client(_ id: String) -> OAuthClient? { clients.first { $0.id == id } }

    /// Whether any client has a redirect URI at this `Origin`. Loopback matches with any port.
    package func hasSite(_ origin: String) -> Bool {
        let place = OAuthClient.placeOnThisMachine(origin)
        return clients.lazy.flatMap(\.redirects).contains { redirect in
            guard let site = HTTPURL(redirect)?.origin else { return false }
            return site == origin || place != nil && OAuthClient.placeOnThisMachine(site) == place
        }
    }
}

/// A set of keys as applications publish it (RFC 7517 section 5).
package struct JWKSet: Codable, Sendable {
    package let keys: [JWK]

    /// Reads a file of keys.
    package init(json: [UInt8]) throws {
        self = try JSONDecoder().decode(JWKSet.self, from: Data(json))
    }
}
