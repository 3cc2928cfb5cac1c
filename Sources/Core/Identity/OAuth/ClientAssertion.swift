import FoundationEssentials

/// How an application proves who it is: a statement under its own key (RFC 7523), as SMART's
/// backend services make it.
package struct ClientAssertion: Sendable {
    /// `client_assertion_type`.
    package static let type = "urn:ietf:params:oauth:client-assertion-type:jwt-bearer"
    /// How long one may be good for.
    private static let lifetimeSecondsMax: Int64 = 300
    /// How far the application's clock may run ahead: most ask for the full five minutes. Both
    /// together are less than an assertion is remembered for.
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
        let sub: String
        let aud: JWTAudience
        let exp: Double
        let jti: String
    }

    /// Takes one apart. Nothing in it counts before ``check(_:audience:nowSeconds:)``.
    package init(_ text: String) throws(OAuthError) {
        guard text.utf8.count <= TokenVerifier.sizeBytesMax, let parts = try? CompactJWS(text),
            let header = try? JSONDecoder().decode(Header.self, from: Data(parts.header)),
            let claims = try? JSONDecoder().decode(Claims.self, from: Data(parts.payload)),
            claims.iss == claims.sub, (1...256).contains(claims.jti.utf8.count)
        else {
            throw OAuthError(
                .invalidClient, "client_assertion must be a JWT with iss, sub, aud, exp and jti")
        }
        self.parts = parts
        self.header = header
        self.claims = claims
    }

    /// Whose it claims to be.
    package var client: String { claims.iss }
    /// Its own name: the same one does not count twice.
    package var id: String { claims.jti }
    /// Which key signed it, where it says so.
    package var keyID: String? { header.kid }
    /// Where that is published, where it says so.
    package var keysURL: String? { header.jku }

    /// Checks it, but for whether it was there before.
    ///
    /// - Parameters:
    ///   - keys: of the client.
    ///   - audience: the address of the token endpoint.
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
