import FoundationEssentials
package import LedgerCore

/// The proof that whoever sends a token has the key it is bound to (RFC 9449).
package struct DPoPProof: Sendable {
    /// The thumbprint of the key that signed (RFC 7638).
    package let key: Digest
    /// `jti`: the same proof does not count twice.
    package let id: String
    /// `iat`, seconds since 1970.
    package let createdSeconds: Int64

    private struct Header: Decodable {
        let typ: String
        let alg: String
        let jwk: JWK
    }

    private struct Claims: Decodable {
        let jti: String
        let htm: String
        let htu: String
        let iat: Double
        let ath: String?
    }

    /// Checks a proof, except for its age and replay.
    ///
    /// - Parameters:
    ///   - url: the request's URL, without query.
    ///   - token: the accompanying access token; `nil` in a token request.
    package init(
        _ text: String, method: String, url: String, token: String?
    ) throws(OAuthError) {
        guard text.utf8.count <= TokenVerifier.sizeBytesMax, let parts = try? CompactJWS(text),
            let header = try? JSONDecoder().decode(Header.self, from: Data(parts.header)),
            let claims = try? JSONDecoder().decode(Claims.self, from: Data(parts.payload)),
            (1...256).contains(claims.jti.utf8.count),
            let created = Int64(exactly: claims.iat.rounded(.down))
        else {
            throw OAuthError(
                .invalidProof, "the DPoP proof must be a JWT with jti, htm, htu and iat")
        }
        guard header.typ == "dpop+jwt", header.alg == "ES256", let signer = header.jwk.p256,
            signer.key.isValid(parts.signature, for: parts.signed, lowSRequired: false)
        else {
            throw OAuthError(.invalidProof, "the DPoP proof is not signed by its own ES256 key")
        }
        let target = claims.htu.prefix { $0 != "?" && $0 != "#" }
        guard claims.htm == method, target == url else {
            throw OAuthError(
                .invalidProof, "the DPoP proof's htm or htu does not match the request")
        }
        let hash = token.map { Base64.encodeURL(Digest.sha256(Array($0.utf8)).bytes) }
        guard hash == nil || claims.ath == hash else {
            throw OAuthError(.invalidProof, "the DPoP proof's ath does not match the access token")
        }
        key = signer.thumbprint
        id = claims.jti
        createdSeconds = created
    }

    /// Refuses one that is too old, or from a clock that runs ahead.
    package func requireFresh(nowSeconds: Int64) throws(OAuthError) {
        let window = ReplayGuard.windowSeconds
        guard (nowSeconds - window...nowSeconds + window).contains(createdSeconds) else {
            throw OAuthError(
                .invalidProof, "the DPoP proof's iat is too old or in the future")
        }
    }
}
