package import FeatureKit

/// The certificate of the client listener: a service of each node that serves HTTPS itself.
package protocol TLSStatusSource: HealthSource {
    /// When the certificate in use expires, in milliseconds since 1970.
    var expiresMs: UInt64 { get }
}
