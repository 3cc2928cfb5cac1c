import FoundationEssentials

/// A JWT by which a client authenticates (RFC 7523), as in SMART Backend Services.
package struct ClientAssertion: Sendable {
    /// `client_assertion_type`.
    package static let type = "urn:ietf:params:oauth:client-assertion-type:jwt-bearer"
    /// How long one may be good for.
    private static let lifetimeSecondsMax: Int64 = 300
    /// The allowed clock skew, since most clients use the full five minutes. Skew plus lifetime is
    /// shorter than the replay guard remembers an assertion.
    private static let skewSeconds: Int64 = 60

    private let parts: CompactJWS
    private let header: Header
    private let claims: Claims

    private struct Header: Decodable {
        let alg: String
        let kid: String?
        let jku: String?
    }

    private struct Claims: Decodable {
        let iss: String
        let sub: String?
        let aud: JWTAudience
        let exp: Double
        let jti: String
    }

    /// Parses an assertion, which is untrusted until ``check(_:audience:nowSeconds:)``.
    package init(_ text: String) throws(OAuthError) {
        guard let parsed = ClientAssertion(cdsHooks: text), parsed.claims.sub == parsed.client
        else {
            throw OAuthError(
                .invalidClient, "client_assertion must be a JWT with iss, sub, aud, exp and jti")
        }
        self = parsed
    }

    /// Parses the JWT of a CDS Hooks client, which needs no `sub`.
    package init?(cdsHooks text: String) {
        guard text.utf8.count <= TokenVerifier.sizeBytesMax, let parts = try? CompactJWS(text),
            let header = try? JSONDecoder().decode(Header.self, from: Data(parts.header)),
            let claims = try? JSONDecoder().decode(Claims.self, from: Data(parts.payload)),
            (1...256).contains(claims.jti.utf8.count)
        else { return nil }
        self.parts = parts
        self.header = header
        self.claims = claims
    }

    /// The claimed client id (`iss`).
    package var client: String { claims.iss }
    /// The `jti`, for replay detection.
    package var id: String { claims.jti }
    /// The header's `kid`, if any.
    package var keyID: String? { header.kid }
    /// The header's `jku`, if any.
    package var keysURL: String? { header.jku }

    /// Checks the signature, audience and expiry, but not for replay.
    ///
    /// - Parameters:
    ///   - keys: the client's keys.
    ///   - audience: the URL of the token endpoint, or of the CDS service.
    package func check(
        _ keys: [JWK], audience: String, nowSeconds: Int64
    ) throws(OAuthError) {
        // The algorithm is the key's own, never the assertion's choice.
        let isSigned = keys.contains { key in
            key.algorithm == header.alg && (header.kid == nil || key.kid == header.kid)
                && key.isValid(parts.signature, for: parts.signed)
        }
        guard isSigned else {
            throw OAuthError(
                .invalidClient, "client_assertion is not signed by a registered key (ES384, RS384)")
        }
        guard claims.aud.names.contains(audience) else {
            throw OAuthError(.invalidClient, "the aud of client_assertion must be \(audience)")
        }
        let last = nowSeconds + ClientAssertion.lifetimeSecondsMax + ClientAssertion.skewSeconds
        guard claims.exp > Double(nowSeconds), claims.exp <= Double(last) else {
            throw OAuthError(
                .invalidClient, "client_assertion has expired, or exp is over 5 minutes ahead")
        }
    }
}
