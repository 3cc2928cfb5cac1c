import FoundationEssentials
import NIOSSL

/// The certificate authorities that a client accepts for a node's HTTPS.
package enum ServerTrust {
    /// A PEM file with a private authority or a self-signed certificate, beside the system's.
    private static let file = ProcessInfo.processInfo.environment["CAIRN_CA_FILE"] ?? ""

    /// `nil` for the system's authorities alone.
    static var tls: TLSConfiguration? {
        guard !file.isEmpty else { return nil }
        var tls = TLSConfiguration.makeClientConfiguration()
        tls.additionalTrustRoots = [.file(file)]
        return tls
    }

    /// Throws if the file is unusable, which would otherwise look like a failed connection.
    package static func check() throws(ClientError) {
        guard !file.isEmpty else { return }
        do { _ = try NIOSSLCertificate.fromPEMFile(file) } catch {
            throw .file(path: file, cause: "CAIRN_CA_FILE must name a PEM file with certificates")
        }
    }
}
