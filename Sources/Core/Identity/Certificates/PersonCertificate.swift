package import FoundationEssentials
package import LedgerCore
import SwiftASN1
import X509

/// Short-lived X.509 certificates that bind a key to a person at one moment. Proofs carry them for
/// signers; they are not used for connections.
extension CertificateAuthority {
    /// The validity period. It must not be zero, because OpenSSL treats `notAfter` as expired.
    static let momentSeconds = 60.0

    /// Says that `key` was the person's at `moment`, as the ledger has it.
    ///
    /// - Returns: `nil` for an ML-DSA-65 key, for which the library has no certificates.
    /// - Throws: ``MemberCertificateError/signing``.
    package func certify(
        _ key: PublicKey, of person: Identifier, at moment: Date
    ) throws(MemberCertificateError) -> MemberCertificate? {
        guard let certified = key.certified else { return nil }
        let end = moment.addingTimeInterval(CertificateAuthority.momentSeconds)
        return try sign(certified, of: person, from: moment, to: end) {
            try Certificate.Extensions { try ExtendedKeyUsage([.documentSigning]) }
        }
    }
}

extension MemberCertificate {
    /// Whether this certificate, issued by `authority`, binds `key` to the person at `moment`.
    package func certifies(
        _ key: PublicKey, of person: Identifier, at moment: Date, by authority: MemberCertificate
    ) -> Bool {
        guard let certified = key.certified, certificate.publicKey == certified,
            certificate.version == .v3, holder == person, notBefore <= moment, moment <= notAfter,
            case .notCertificateAuthority? = try? certificate.extensions.basicConstraints,
            let usage = try? certificate.extensions.keyUsage, usage.digitalSignature,
            !usage.keyCertSign, let purposes = try? certificate.extensions.extendedKeyUsage,
            Array(purposes) == [.documentSigning]
        else { return false }
        return isSigned(by: authority)
    }
}

extension PublicKey {
    /// The key in X.509 form; a passkey's is a P-256 key.
    fileprivate var certified: Certificate.PublicKey? {
        switch try? ParsedKey(self) {
        case .ed25519(let key): Certificate.PublicKey(key)
        case .p256(let key): Certificate.PublicKey(key)
        case .mldsa65, nil: nil
        }
    }
}

extension ExtendedKeyUsage.Usage {
    /// RFC 9336: signing of documents.
    fileprivate static var documentSigning: ExtendedKeyUsage.Usage {
        .init(oid: [1, 3, 6, 1, 5, 5, 7, 3, 36])
    }
}
