import Glibc
import NIOCore

/// Accepts TCP connections. DCMTK needs their descriptors, which NIO keeps to itself, and its own
/// listener binds to all addresses.
actor ListeningSocket {
    let port: Int
    private let descriptor: Int32
    private let thread = BlockingThread()

    nonisolated var unownedExecutor: UnownedSerialExecutor { thread.asUnownedSerialExecutor() }

    init(host: String, port: Int) throws {
        // DCMTK's tools, like many scanners, reach localhost by IPv4 only.
        let address = try SocketAddress.makeAddressResolvingHost(
            host == "localhost" ? "127.0.0.1" : host, port: port)
        let type = SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue | SOCK_NONBLOCK.rawValue
        let descriptor = socket(address.protocol.rawValue, Int32(type), 0)
        SocketStream.enable(SOL_SOCKET, SO_REUSEADDR, on: descriptor)
        guard address.withSockAddr({ bind(descriptor, $0, socklen_t($1)) }) == 0,
            listen(descriptor, SOMAXCONN) == 0
        else {
            defer { Glibc.close(descriptor) }
            throw IOError(errnoCode: errno, reason: "listening for DICOM at \(host):\(port)")
        }
        self.descriptor = descriptor
        self.port = SocketAddress { getsockname(descriptor, $0, $1) }?.port ?? port
    }

    /// The next connection, which the caller closes; `nil` once the task is cancelled.
    func next() -> (socket: Int32, address: String)? {
        while SocketStream.wait(descriptor, for: POLLIN, until: nil) {
            var socket: Int32 = -1
            let peer = SocketAddress {
                socket = accept(descriptor, $0, $1)
                return socket
            }
            if socket >= 0 { return (socket, peer?.ipAddress ?? "") }
            // Descriptors may have run out.
            poll(nil, 0, SocketStream.sliceMs)
        }
        return nil
    }

    func close() { Glibc.close(descriptor) }
}

extension SocketAddress {
    /// What a call such as `getsockname` fills in; `nil` if it fails.
    init?(asking call: (UnsafeMutablePointer<sockaddr>, UnsafeMutablePointer<socklen_t>) -> Int32) {
        var size = socklen_t(MemoryLayout<sockaddr_storage>.size)
        let storage = UnsafeMutableRawPointer.allocate(byteCount: Int(size), alignment: 8)
        defer { storage.deallocate() }
        guard call(storage.bindMemory(to: sockaddr.self, capacity: 1), &size) >= 0 else {
            return nil
        }
        if storage.load(as: sa_family_t.self) == AF_INET6 {
            self.init(storage.load(as: sockaddr_in6.self))
        } else {
            self.init(storage.load(as: sockaddr_in.self))
        }
    }
}
