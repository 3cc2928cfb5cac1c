package import Crypto
import LedgerCore
import struct LedgerCore.Digest

/// Signed statements as applications make them (RFC 7515).
package enum SignedJWT {
    /// Header and claims are JSON texts; the signature is what `sign` gives for both parts.
    package static func make(
        _ header: String, _ claims: String, sign: ([UInt8]) throws -> [UInt8]
    ) rethrows -> String {
        let signed = [header, claims].map { Base64.encodeURL(Array($0.utf8)) }
            .joined(separator: ".")
        return "\(signed).\(Base64.encodeURL(try sign(Array(signed.utf8))))"
    }

    /// A client's assertion under a P-384 key (RFC 7523).
    package static func assertion(
        of client: String, for audience: String, id: String, expiresSeconds: Int64,
        key: P384.Signing.PrivateKey
    ) throws -> String {
        try make(
            #"{"alg":"ES384","typ":"JWT"}"#,
            #"{"iss":"\#(client)","sub":"\#(client)","aud":"\#(audience)","jti":"\#(id)","#
                + #""exp":\#(expiresSeconds)}"#
        ) { [UInt8](try key.signature(for: $0).rawRepresentation) }
    }

    /// A proof of possession (RFC 9449).
    package static func proof(
        _ method: String, _ url: String, token: String?, id: String, createdSeconds: Int64,
        key: P256.Signing.PrivateKey
    ) throws -> String {
        let hash = token.map { Base64.encodeURL(Digest.sha256(Array($0.utf8)).bytes) }
        let own = jwk(key.publicKey.x963Representation, "P-256")
        return try make(
            #"{"typ":"dpop+jwt","alg":"ES256","jwk":\#(own)}"#,
            #"{"jti":"\#(id)","htm":"\#(method)","htu":"\#(url)","iat":\#(createdSeconds)"#
                + (hash.map { #","ath":"\#($0)"}"# } ?? "}")
        ) { [UInt8](try key.signature(for: $0).rawRepresentation) }
    }

    /// A public key by its uncompressed point (RFC 7517).
    package static func jwk(_ point: some Sequence<UInt8>, _ curve: String) -> String {
        let point = Array(point.dropFirst())
        let x = point[..<(point.count / 2)]
        let y = point[(point.count / 2)...]
        return #"{"kty":"EC","crv":"\#(curve)","x":"\#(Base64.encodeURL(Array(x)))","#
            + #""y":"\#(Base64.encodeURL(Array(y)))"}"#
    }
}
