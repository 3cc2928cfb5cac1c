package import Crypto
import FoundationEssentials
import JWTKit
package import LedgerCore
import Synchronization

/// A token that was verified; only ``TokenVerifier`` makes one.
package struct VerifiedToken: Hashable, Sendable {
    package let claims: TokenClaims
    /// SHA-256 of the token's text, recorded in attachments and audit events.
    package let evidence: LedgerCore.Digest
}

/// Verifies tokens that nodes of this network issued.
///
/// Synchronous: JWTKit decodes the JSON, and the one signature algorithm allowed is called
/// directly. The algorithm is never chosen by the token (RFC 8725 section 3.1).
package final class TokenVerifier: Sendable {
    /// Ours have 600 bytes; the bound holds before anything is parsed.
    package static let sizeBytesMax = 4_096
    /// How far another node's clock may run ahead.
    package static let skewSeconds: Int64 = 5
    /// About 900 bytes each: 3.7 MB. A member's people at work at the same time.
    package static let cacheCapacityStandard = 4_096

    private let network: LedgerCore.Digest
    private let keys: Mutex<[String: WalletPublicKey]>
    private let cache: Mutex<TokenCache>

    /// - Parameter keys: of the nodes whose tokens are honoured.
    package init(
        network: LedgerCore.Digest, keys: [P256.Signing.PublicKey],
        cacheCapacity: Int = TokenVerifier.cacheCapacityStandard
    ) {
        self.network = network
        self.keys = Mutex(TokenVerifier.byID(keys))
        cache = Mutex(TokenCache(capacity: cacheCapacity))
    }

    /// Honours the tokens of these keys from now on, and of no others.
    package func honour(_ keys: [P256.Signing.PublicKey]) {
        self.keys.withLock { $0 = TokenVerifier.byID(keys) }
        // What was checked under a withdrawn key is forgotten.
        cache.withLock { $0 = TokenCache(capacity: $0.capacity) }
    }

    private static func byID(_ keys: [P256.Signing.PublicKey]) -> [String: WalletPublicKey] {
        Dictionary(
            keys.map(WalletPublicKey.init).map { ($0.id.description, $0) },
            uniquingKeysWith: { first, _ in first })
    }

    /// Verifies `token` for `audience`.
    ///
    /// - Parameter nowMs: milliseconds since 1970.
    /// - Throws: ``TokenError``, every case but `signing`.
    package func verify(
        _ token: String, nowMs: Int64, audience: String
    ) throws(TokenError) -> VerifiedToken {
        guard token.utf8.count <= TokenVerifier.sizeBytesMax else { throw .oversize }
        var text = token
        let (start, name) = text.withUTF8 { bytes in
            let cut = max(bytes.count - TokenCache.secretCharacters, 0)
            return (
                String(decoding: bytes[..<cut], as: UTF8.self),
                LedgerCore.Digest.sha256(Array(bytes[cut...]))
            )
        }
        let nowSeconds = nowMs / 1_000
        let verified: VerifiedToken
        if let known = cache.withLock({ $0.find(name, nowSeconds: nowSeconds) }),
            known.start.hasSameBytes(start)
        {
            verified = known.token
        } else {
            verified = VerifiedToken(claims: try check(token), evidence: .sha256(Array(token.utf8)))
            try checkTimes(verified.claims, nowSeconds: nowSeconds)
            cache.withLock { $0.insert(name, .init(start: start, token: verified)) }
        }
        try checkTimes(verified.claims, nowSeconds: nowSeconds)
        guard audience.hasSameBytes(verified.claims.audience) else { throw .wrongAudience }
        return verified
    }

    /// The checks that depend on neither the time nor the audience.
    private func check(_ token: String) throws(TokenError) -> TokenClaims {
        let parts = try CompactJWS(token)
        let decoder = DefaultJWTParser().jsonDecoder
        guard let header = try? decoder.decode(JWTHeader.self, from: Data(parts.header)) else {
            throw .malformed
        }
        guard Set(header.fields.keys) == TokenHeader.fields,
            header.alg == TokenHeader.algorithm, header.typ == TokenHeader.type,
            let kid = header.kid
        else { throw .header }
        guard let key = keys.withLock({ $0[kid] }) else { throw .unknownKey }
        guard key.isValid(parts.signature, for: parts.signed, lowSRequired: true) else {
            throw .badSignature
        }
        guard let payload = try? decoder.decode(TokenPayload.self, from: Data(parts.payload)),
            let claims = payload.claims
        else { throw .malformed }
        guard claims.network == network else { throw .wrongIssuer }
        return claims
    }

    private func checkTimes(
        _ claims: TokenClaims, nowSeconds: Int64
    ) throws(TokenError) {
        let (lifetime, overflow) = claims.expiresSeconds.subtractingReportingOverflow(
            claims.issuedSeconds)
        guard !overflow, (1...TokenIssuer.lifetimeSecondsMax).contains(lifetime) else {
            throw .lifetime
        }
        guard nowSeconds < claims.expiresSeconds else { throw .expired }
        guard claims.issuedSeconds <= nowSeconds + TokenVerifier.skewSeconds else {
            throw .notYetValid
        }
    }

    /// How many tokens are remembered, for metrics.
    package var cachedCount: Int { cache.withLock { $0.count } }
}
