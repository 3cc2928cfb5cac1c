import AsyncHTTPClient
import Glibc
import NIOCore
import NIOPosix
import NIOSSL
import Ordering

extension EtcdError {
    /// Longest message of etcd's that is repeated.
    private static let messageMax = 200

    /// From an error that etcd answered with.
    init(_ failure: Gateway.Failure?, at endpoint: String) {
        guard let text = failure?.message else {
            self = .unreachable("\(endpoint) does not answer like etcd's JSON gateway")
            return
        }
        let message = String(text.prefix(EtcdError.messageMax))
        if message.hasSuffix("has been compacted") {
            self = .compacted
        } else if message.hasSuffix("no leader") {
            self = .unreachable("\(endpoint) has no leader: most of etcd's members are away")
        } else {
            self = .uncertain("\(endpoint) answered: \(message)")
        }
    }

    /// From an error of the connection.
    init(transport error: any Error, at endpoint: String) {
        switch error {
        case is NIOConnectionError: self = .unreachable("cannot connect to \(endpoint)")
        case let error as IOError where error.errnoCode == ECONNREFUSED:
            self = .unreachable("cannot connect to \(endpoint)")
        case let error as HTTPClientError
        where error == .connectTimeout || error == .tlsHandshakeTimeout
            || error == .getConnectionFromPoolTimeout:
            self = .unreachable("connecting to \(endpoint) timed out")
        case is TimeoutError: self = .uncertain("\(endpoint) did not answer in time")
        case is DecodingError:
            self = .uncertain("\(endpoint) does not answer like etcd's JSON gateway")
        case is NIOSSLExtraError:
            self = .unreachable("the certificate of \(endpoint) does not name that host")
        // BoringSSL's reasons are only there as text.
        case _ where "\(error)".contains("CERTIFICATE_VERIFY_FAILED"):
            self = .unreachable("the certificate of \(endpoint) is not from a trusted authority")
        case _ where "\(error)".contains("_ALERT_"):
            self = .unreachable("\(endpoint) requires a client certificate that it trusts")
        case NIOSSLError.handshakeFailed:
            self = .unreachable("the TLS handshake with \(endpoint) failed")
        default: self = .uncertain("the connection to \(endpoint) was lost")
        }
    }
}
