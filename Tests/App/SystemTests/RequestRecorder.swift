import Foundation
import Synchronization

#if canImport(Glibc)
    import Glibc
#endif

/// Stands between a command and its server, and keeps the signed request instead of passing it on,
/// so that tests have one that is valid and was never used. What a command asks before it acts is
/// let through: discovery, and which rules the ledger runs.
///
/// To the command it is the server itself: it listens on the same port of another address of this
/// machine.
final class RequestRecorder: Sendable {
    private let listener: Int32
    private let server: String
    private let recorded = Mutex<[RawMessage]>([])
    let url: String

    private init(_ server: String, isOther: Bool) throws {
        self.server = server
        listener = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
        let port = server.split(separator: ":").last.flatMap { UInt16($0) } ?? 0
        var address = Socket.loopback(port: isOther ? 0 : port)
        address.sin_addr.s_addr = UInt32(0x7f00_0002).bigEndian
        var size = socklen_t(MemoryLayout<sockaddr_in>.size)
        let listener = listener
        var yes: Int32 = 1
        setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &yes, socklen_t(MemoryLayout<Int32>.size))
        let status = withUnsafeMutablePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                bind(listener, $0, size) | listen(listener, 8) | getsockname(listener, $0, &size)
            }
        }
        guard listener >= 0, status == 0 else {
            throw Socket.Failed(description: "cannot listen: \(errno)")
        }
        url = "http://127.0.0.2:\(UInt16(bigEndian: address.sin_port))"
    }

    deinit { close(listener) }

    /// Runs a command as the bench's administrator and gives the signed request it would have sent.
    ///
    /// - Parameter isOther: whether the command takes it for another server.
    static func record(
        _ arguments: [String], _ bench: Bench, isOther: Bool = false
    ) async throws -> RawMessage {
        let recorder = try RequestRecorder(bench.server.url, isOther: isOther)
        Thread.detachNewThread { recorder.serve() }
        let result = try await CairnBinary.run(
            arguments,
            environment: ["CAIRN_SERVER": recorder.url, "CAIRN_WALLET": bench.server.wallet])
        shutdown(recorder.listener, Int32(SHUT_RDWR))
        guard let message = recorder.recorded.withLock({ $0.first }) else {
            throw Socket.Failed(description: "\(arguments) sent no signed request: \(result)")
        }
        return message
    }

    /// Takes connections until the listener is shut down.
    private func serve() {
        while true {
            let descriptor = accept(listener, nil, nil)
            guard descriptor >= 0 else { return }
            let client = Socket(adopting: descriptor)
            while var message = client.readMessage() {
                let isQuestion =
                    message.target == "/.well-known/cairn"
                    || ["/contracts", "/head"].contains { message.target.hasSuffix($0) }
                guard isQuestion else {
                    recorded.withLock { $0.append(message) }
                    _ = client.write(
                        "HTTP/1.1 400 Bad Request\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"
                    )
                    break
                }
                message.fields.append(("Connection", "close"))
                guard let upstream = try? Socket(to: server), upstream.write(message.bytes) else {
                    break
                }
                // Otherwise the command may send its next request on this closing connection.
                _ = client.write(
                    upstream.readAll()
                        .replacing("\r\n", with: "\r\nConnection: close\r\n", maxReplacements: 1))
                break
            }
        }
    }
}
