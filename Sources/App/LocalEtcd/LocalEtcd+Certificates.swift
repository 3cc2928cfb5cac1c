import Crypto
import Foundation
import Identity
import LedgerCore

extension LocalEtcd {
    /// The PEM file of the authority that signs the servers' and the clients' certificates.
    package var authority: String { "\(folder)/ca.pem" }
    /// The PEM file of the client certificate.
    package var certificate: String { "\(folder)/client.pem" }
    /// The PEM file of the client's private key.
    package var key: String { "\(folder)/client.key" }

    var serverCertificate: String { "\(folder)/server.pem" }
    var serverKey: String { "\(folder)/server.key" }

    /// A third of a leaf's lifetime, so that a node whose clock runs far behind still connects.
    private static let backdateSeconds = CertificateAuthority.leafLifetimeSeconds / 3

    /// Writes a new authority and its leaves. The authority's key is not kept.
    ///
    /// Both leaves allow server and client authentication and name the loopback address: etcd's
    /// JSON gateway connects to its own gRPC port with the server's certificate.
    func issueCertificates() throws {
        let now = Date(timeIntervalSinceNow: -Self.backdateSeconds)
        let issuer = try CertificateAuthority.create(
            memberName: "Local etcd", key: P256.Signing.PrivateKey(), now: now)
        try write(issuer.certificate.pem, to: authority)
        let hosts = [try HostName("127.0.0.1"), try HostName("localhost")]
        var random = SystemRandomNumberGenerator()
        for (leafPath, keyPath) in [(serverCertificate, serverKey), (certificate, key)] {
            let secret = P256.Signing.PrivateKey()
            let leaf = try issuer.issue(
                publicKey: secret.publicKey, node: Identifier(using: &random), hostNames: hosts,
                now: now)
            try write(leaf.pem, to: leafPath)
            try write(secret.pemRepresentation, to: keyPath)
        }
    }
}
