import LedgerCore

/// Proof Key for Code Exchange (RFC 7636), by SHA-256 alone: whoever intercepts a code cannot use
/// it.
package enum PKCE {
    /// The code challenge for a verifier; `nil` if the verifier is invalid (section 4.1).
    package static func challenge(_ verifier: String) -> String? {
        guard (43...128).contains(verifier.utf8.count), verifier.utf8.allSatisfy(isUnreserved)
        else { return nil }
        return Base64.encodeURL(Digest.sha256(Array(verifier.utf8)).bytes)
    }

    private static func isUnreserved(_ byte: UInt8) -> Bool {
        switch byte {
        case 0x30...0x39, 0x41...0x5a, 0x61...0x7a, 0x2d, 0x2e, 0x5f, 0x7e: true
        default: false
        }
    }
}
