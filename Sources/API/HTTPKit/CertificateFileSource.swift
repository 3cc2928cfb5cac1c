/// A service that uses certificates from PEM files, whose expiry the node is to watch.
package protocol CertificateFileSource: Sendable {
    /// Their paths. A file without a certificate, such as a key, is passed over.
    var certificateFiles: [String] { get }
}
