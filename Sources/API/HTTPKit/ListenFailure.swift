import NIOCore
import NIOPosix

/// The address could not be listened on.
package struct ListenFailure: Error, CustomStringConvertible, Sendable {
    package let host: String
    package let port: Int
    package let errnoCode: CInt

    package init(host: String, port: Int, errnoCode: CInt) {
        self.host = host
        self.port = port
        self.errnoCode = errnoCode
    }

    package var description: String { "cannot listen on \(host):\(port) (errno \(errnoCode))" }

    /// Binds the address briefly, to fail early if it is unavailable. No connections are accepted.
    ///
    /// - Throws: `ListenFailure`, or `SocketAddressError.UnknownHost`.
    package static func requireFree(host: String, port: Int) async throws {
        do {
            let channel = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
                .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
                .serverChannelOption(.autoRead, value: false)
                .bind(host: host, port: port).get()
            try await channel.close()
        } catch let error as IOError {
            throw ListenFailure(host: host, port: port, errnoCode: error.errnoCode)
        }
    }
}
