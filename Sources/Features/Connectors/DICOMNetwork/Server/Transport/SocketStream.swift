import CDCMTK
import CairnKit
import Glibc
import NIOCore
import NIOEmbedded
import NIOSSL

/// Why an association ended early. It quotes no attribute.
struct AssociationError: LoggableError, CustomStringConvertible {
    let description: String

    init(_ description: String) { self.description = description }
}

/// Blocking I/O on a socket, plain or with TLS, that ends at a deadline or when the task is
/// cancelled. It stays on one thread.
final class SocketStream {
    /// How soon a wait notices that its task is cancelled.
    static let sliceMs: Int32 = 100
    private static let readBytes = 128 << 10
    /// The first byte of a TLS handshake, which is no PDU type.
    private static let handshakeRecord: UInt8 = 0x16

    private(set) var socket: Int32 = -1
    /// The actual error, which DCMTK saw only as a closed connection.
    private(set) var failure: (any Error)?
    private var deadline = ContinuousClock.now
    /// The timeout for each write, if there is no single deadline for all of them.
    var writeTime: Duration?
    private var input = ByteBuffer()
    private var tls: EmbeddedChannel?

    /// The callbacks for DCMTK. They do not retain the stream.
    var callbacks: cairn_stream {
        cairn_stream(
            context: Unmanaged.passUnretained(self).toOpaque(),
            adopt: { context, socket in SocketStream.call(context) { try $0.adopt(socket) } },
            read: { context, bytes, capacity in
                SocketStream.call(context) { try $0.read(.init(start: bytes, count: capacity)) }
                    ?? 0
            },
            write: { context, bytes, count in
                SocketStream.call(context) { try $0.write(.init(start: bytes, count: count)) }
                    != nil
            })
    }

    private static func call<Value>(
        _ context: UnsafeMutableRawPointer, _ body: (SocketStream) throws -> Value
    ) -> Value? {
        let stream = Unmanaged<SocketStream>.fromOpaque(context).takeUnretainedValue()
        do { return try body(stream) } catch {
            stream.failure = stream.failure ?? error
            return nil
        }
    }

    func allow(_ time: Duration) { deadline = .now + time }

    /// Takes over a connected socket.
    func adopt(_ socket: Int32) throws {
        self.socket = socket
        _ = fcntl(socket, F_SETFD, FD_CLOEXEC)
        Self.enable(Int32(IPPROTO_TCP), TCP_NODELAY, on: socket)
        try startTLS()
    }

    /// Whether the peer begins with a TLS handshake.
    func beginsWithTLS() throws -> Bool {
        try wait(for: POLLIN)
        var first: UInt8 = 0
        return recv(socket, &first, 1, Int32(MSG_PEEK | MSG_DONTWAIT)) == 1
            && first == Self.handshakeRecord
    }

    /// Passes all bytes through a TLS handler, as soon as there is a socket.
    func secure(with handler: NIOSSLHandler) throws {
        tls = EmbeddedChannel(handler: handler)
        if socket >= 0 { try startTLS() }
    }

    /// Waits for the peer's first data, by when it has proved that it holds the certificate's key.
    func peerCertificate() throws -> NIOSSLCertificate? {
        while input.readableBytes == 0 { try fill() }
        return try tls?.pipeline.syncOperations.nioSSL_peerCertificate()
    }

    /// Whether the peer has sent something that is not read yet.
    func hasInput() throws -> Bool {
        var entry = pollfd(fd: socket, events: Int16(POLLIN), revents: 0)
        if input.readableBytes == 0, poll(&entry, 1, 0) > 0 { try fill() }
        return input.readableBytes > 0
    }

    func close() {
        if let tls {
            tls.close(promise: nil)
            // The peer may be gone, and its close_notify is not awaited.
            try? flush()
            tls.embeddedEventLoop.advanceTime(by: .hours(1))
        }
        if socket >= 0 { Glibc.close(socket) }
        tls = nil
        socket = -1
    }

    private func startTLS() throws {
        guard let tls else { return }
        guard let peer = SocketAddress(asking: { getpeername(socket, $0, $1) }) else {
            throw Self.closed
        }
        tls.connect(to: peer, promise: nil)
    }

    private func read(_ target: UnsafeMutableRawBufferPointer) throws -> Int {
        while input.readableBytes == 0 { try fill() }
        return input.readWithUnsafeReadableBytes {
            let piece = UnsafeRawBufferPointer(rebasing: $0.prefix(target.count))
            target.copyMemory(from: piece)
            return piece.count
        }
    }

    private func write(_ bytes: UnsafeRawBufferPointer) throws {
        if let writeTime { allow(writeTime) }
        guard let tls else { return try send(bytes) }
        tls.writeAndFlush(ByteBuffer(bytes: bytes), promise: nil)
        try flush()
    }

    /// Reads from the socket once, into an input that is empty.
    private func fill() throws {
        try flush()
        // Senders that use Nagle's algorithm would wait 40 ms for each delayed acknowledgement.
        Self.enable(Int32(IPPROTO_TCP), TCP_QUICKACK, on: socket)
        try wait(for: POLLIN)
        input.clear()
        try input.writeWithUnsafeMutableBytes(minimumWritableBytes: Self.readBytes) {
            try Self.count(recv(socket, $0.baseAddress, $0.count, Int32(MSG_DONTWAIT)))
        }
        guard let tls else { return }
        let encrypted = input
        input = ByteBuffer()
        do { try tls.writeInbound(encrypted) } catch {
            throw AssociationError("TLS failed: a certificate may be unknown or expired")
        }
        tls.embeddedEventLoop.run()
        while let plain = try tls.readInbound(as: ByteBuffer.self) {
            input.writeImmutableBuffer(plain)
        }
    }

    private func flush() throws {
        while let encrypted = try tls?.readOutbound(as: ByteBuffer.self) {
            try encrypted.withUnsafeReadableBytes(send)
        }
    }

    private func send(_ bytes: UnsafeRawBufferPointer) throws {
        var sent = 0
        while sent < bytes.count, let start = bytes.baseAddress {
            let flags = Int32(MSG_DONTWAIT | MSG_NOSIGNAL)
            sent += try Self.count(Glibc.send(socket, start + sent, bytes.count - sent, flags))
            if sent < bytes.count { try wait(for: POLLOUT) }
        }
    }

    private static let closed = AssociationError("the peer closed the connection")

    private static func count(_ result: Int) throws -> Int {
        guard result > 0 || result < 0 && (errno == EAGAIN || errno == EINTR) else { throw closed }
        return max(result, 0)
    }

    private func wait(for event: Int32) throws {
        guard !Self.wait(socket, for: event, until: deadline) else { return }
        try Task.checkCancellation()
        throw AssociationError("the peer was silent for too long")
    }

    /// Whether the socket became ready before the deadline and before cancellation.
    static func wait(_ socket: Int32, for event: Int32, until deadline: ContinuousClock.Instant?)
        -> Bool
    {
        var entry = pollfd(fd: socket, events: Int16(event), revents: 0)
        while !Task.isCancelled, deadline.map({ .now < $0 }) ?? true {
            if poll(&entry, 1, sliceMs) > 0 { return true }
        }
        return false
    }

    static func enable(_ level: Int32, _ option: Int32, on socket: Int32) {
        var one: Int32 = 1
        setsockopt(socket, level, option, &one, socklen_t(MemoryLayout<Int32>.size))
    }
}
