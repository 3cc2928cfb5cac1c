package import LedgerCore
import NIOSSL

/// Where a node takes HL7 v2 messages, from whom, and where it sends results.
package struct MLLPSettings: Sendable {
    /// A host and a port.
    package typealias Address = (host: String, port: Int)

    /// Where to listen. With senders it takes TLS, and without them plain connections.
    package var listen: Address?
    /// The receiver of results. With authorities it is reached by TLS.
    package var receiver: Address?
    /// The author of messages on plain connections, and the reader of results that are sent.
    package var user: Identifier?

    private var chain: [NIOSSLCertificateSource] = []
    private var key: NIOSSLPrivateKeySource?
    private var authorities: [NIOSSLCertificate] = []
    /// As whom the holder of each certificate writes.
    private(set) var senders: [NIOSSLCertificate: Identifier] = [:]

    /// A file is not what its option needs.
    package struct Unusable: Error {
        package let reason: String
    }

    /// Nothing is received or sent.
    package init() {}

    /// Sets the node's certificate chain and its key, both in PEM.
    package mutating func setIdentity(chain pem: [UInt8], key keyPEM: [UInt8]) throws {
        chain = try Self.certificates(pem).map { .certificate($0) }
        guard let parsed = try? NIOSSLPrivateKey(bytes: keyPEM, format: .pem) else {
            throw Unusable(reason: "expected an unencrypted private key in PEM")
        }
        key = .privateKey(parsed)
        guard (try? serverContext(isForced: true)) != nil else {
            throw Unusable(reason: "the key does not belong to the certificate")
        }
    }

    /// Admits whoever holds the key of the first certificate in a PEM file.
    package mutating func addSender(_ pem: [UInt8], as person: Identifier) throws {
        guard senders.updateValue(person, forKey: try Self.certificates(pem)[0]) == nil else {
            throw Unusable(reason: "another sender has the same certificate")
        }
    }

    /// Sets who may issue the receiver's certificate.
    package mutating func setAuthorities(_ pem: [UInt8]) throws {
        authorities = try Self.certificates(pem)
    }

    private static func certificates(_ pem: [UInt8]) throws -> [NIOSSLCertificate] {
        guard let all = try? NIOSSLCertificate.fromPEMBytes(pem), !all.isEmpty else {
            throw Unusable(reason: "expected a certificate in PEM")
        }
        return all
    }

    /// `nil` for plain connections.
    func serverContext(isForced: Bool = false) throws -> NIOSSLContext? {
        guard let key, isForced || !senders.isEmpty else { return nil }
        var tls = TLSConfiguration.makeServerConfiguration(certificateChain: chain, privateKey: key)
        tls.minimumTLSVersion = .tlsv12
        // A certificate is required. The listener compares it with those of the senders.
        tls.certificateVerification = .noHostnameVerification
        tls.trustRoots = .certificates([])
        return try NIOSSLContext(configuration: tls)
    }

    /// `nil` for plain connections.
    func clientContext() throws -> NIOSSLContext? {
        guard !authorities.isEmpty else { return nil }
        var tls = TLSConfiguration.makeClientConfiguration()
        tls.minimumTLSVersion = .tlsv12
        tls.trustRoots = .certificates(authorities)
        (tls.certificateChain, tls.privateKey) = (chain, key)
        return try NIOSSLContext(configuration: tls)
    }
}
