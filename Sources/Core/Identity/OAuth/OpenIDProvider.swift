import FoundationEssentials
package import LedgerCore

/// Where a member's staff have their accounts (OpenID Connect Core 1.0), and whose account is
/// whose: `DIR/accounts.json`, which an operator writes.
package struct OpenIDProvider: Decodable, Sendable {
    /// Some ten thousand accounts.
    package static let bytesMax = 1 << 20

    /// `iss` of its tokens.
    package let issuer: String
    /// Where people sign in.
    package let authorize: String
    /// Where codes are exchanged.
    package let token: String
    /// This node's `client_id` there, and its secret, where it has one.
    package let client: String
    package let secret: String?
    /// Persons by the provider's `sub`.
    private let accounts: [String: String]

    private struct Claims: Decodable {
        let iss: String
        let sub: String
        let aud: JWTAudience
        let exp: Double
        let nonce: String
        let iat: Double?
        /// When the person signed in.
        let authTime: Double?

        private enum CodingKeys: String, CodingKey {
            case iss, sub, aud, exp, nonce, iat
            case authTime = "auth_time"
        }
    }

    /// Reads the file.
    ///
    /// - Returns: `nil` where it is not as it should be, or names an address without TLS.
    package init?(json: [UInt8]) {
        guard let read = try? JSONDecoder().decode(OpenIDProvider.self, from: Data(json)),
            [read.authorize, read.token].allSatisfy({
                $0.hasPrefix("http") && OAuthClient.isAddress($0)
            })
        else { return nil }
        self = read
    }

    /// Whose account an ID token speaks of; `nil` where it is for another sign-in.
    ///
    /// Its signature is not looked at: it must come from the provider's own address over TLS
    /// (section 3.1.3.7, point 6).
    ///
    /// - Parameter secondsMax: so long before the token was made they signed in at most, by the
    ///   provider's own clock; `nil`: at any time.
    package func account(
        _ idToken: String, nonce: String, nowMs: UInt64, signedInWithin secondsMax: Double? = nil
    ) -> String? {
        guard idToken.utf8.count <= 16 * 1_024, let parts = try? CompactJWS(idToken),
            let claims = try? JSONDecoder().decode(Claims.self, from: Data(parts.payload)),
            claims.iss == issuer, claims.aud.names == [client], claims.nonce == nonce,
            claims.exp > Double(nowMs / 1_000)
        else { return nil }
        if let secondsMax {
            guard let madeAt = claims.iat, let signedInAt = claims.authTime,
                madeAt - signedInAt <= secondsMax
            else { return nil }
        }
        return claims.sub
    }

    /// The person of an account; `nil` where it is nobody's here.
    package func person(of account: String) -> Identifier? {
        accounts[account].flatMap { Identifier(hex: $0) }
    }

    /// Whether a person has an account there.
    package func hasAccount(_ person: Identifier) -> Bool {
        accounts.values.contains { Identifier(hex: $0) == person }
    }
}

/// One sign-in at a provider. All that it is known by follows from a secret that only the person's
/// browser has, so that the node keeps nothing meanwhile.
package struct OpenIDAttempt: Sendable {
    package let secret: String

    /// A fresh one.
    package init() { secret = GrantSecret().text }

    /// The one that a browser brings back.
    package init(secret: String) { self.secret = secret }

    /// Comes back with the code: nobody can make another browser take theirs.
    package var state: String { part("state") }
    /// Comes back in the ID token.
    package var nonce: String { part("nonce") }
    /// Goes with the code (RFC 7636).
    package var verifier: String { part("verifier") }

    private func part(_ name: String) -> String {
        Base64.encodeURL(Digest.sha256(Array("\(name) \(secret)".utf8)).bytes)
    }
}
