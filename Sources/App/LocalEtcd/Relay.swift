import Foundation
import Glibc
import Synchronization

/// A TCP relay on 127.0.0.1 that stands for a network link. It can be cut, or keep bytes back and
/// deliver them late, also after the client is gone.
package final class Relay: Sendable {
    /// Where it listens.
    package let port: Int
    private let listener: Int32
    private let shared: Shared

    private static let stream = Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue)

    /// Relays from `port`, or a free one, to a port of this machine.
    package init(to target: Int, port: Int? = nil) throws {
        let port = try port ?? LoopbackPorts.reserve(in: 20_000..<32_000)
        self.port = port
        let listener = Glibc.socket(AF_INET, Relay.stream, 0)
        var yes: Int32 = 1
        setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &yes, socklen_t(MemoryLayout<Int32>.size))
        let bound = LoopbackPorts.withAddress(port) { bind(listener, $0, $1) }
        guard bound == 0, listen(listener, 64) == 0 else {
            close(listener)
            throw LocalProcessError(
                "the relay cannot listen on port \(port)", hint: "stop the program that uses it")
        }
        let shared = Shared()
        self.shared = shared
        self.listener = listener
        Thread.detachNewThread {
            while true {
                let client = accept(listener, nil, nil)
                if client < 0, errno == EINTR || errno == ECONNABORTED { continue }
                guard client >= 0 else { return }
                _ = fcntl(client, F_SETFD, FD_CLOEXEC)
                let server = Relay.connect(to: target)
                guard server >= 0 else {
                    close(client)
                    continue
                }
                shared.add(Connection(client: client, server: server))
            }
        }
    }

    deinit {
        shutdown(listener, Int32(SHUT_RDWR))
        close(listener)
        shared.end()
    }

    /// Keeps back what clients send from now on.
    package func hold() { shared.hold(true) }

    /// Keeps back what either side sends, until ``release()``: a network partition.
    package func partition() { shared.partition() }

    /// Lets connections pass that come from now on; those that are held stay so.
    package func pass() { shared.hold(false) }

    /// Lets all pass, and hands over what was kept back.
    package func release() { shared.release() }

    /// The most that is kept back on one connection, in bytes.
    package var heldBytes: Int { shared.heldBytes }

    /// Closes all connections, and each new one until ``release()``, once so many more bytes have
    /// passed in either direction.
    package func cut(afterBytes bytes: Int = 0) {
        shared.traffic.withLock { $0.left = bytes }
        if bytes == 0 { shared.end() }
    }

    /// Whether a cut has taken effect.
    package var isCut: Bool { shared.isCut }

    /// The bytes taken from clients, and from the server.
    package var carriedBytes: (up: Int, down: Int) { shared.traffic.withLock { ($0.up, $0.down) } }

    private static func connect(to port: Int) -> Int32 {
        let descriptor = Glibc.socket(AF_INET, stream, 0)
        let status = LoopbackPorts.withAddress(port) { Glibc.connect(descriptor, $0, $1) }
        if status == 0 { return descriptor }
        close(descriptor)
        return -1
    }

    private final class Shared: Sendable {
        private let state = Mutex((connections: [Connection](), holds: false, stalls: false))
        /// `left` is what may pass before a cut.
        let traffic = Mutex((up: 0, down: 0, left: Int.max))

        var isCut: Bool { traffic.withLock { $0.left == 0 } }

        /// Hands on as many of the bytes as pass before a cut.
        func carry(_ bytes: [UInt8], isUp: Bool, _ deliver: ([UInt8]) -> Void) {
            let (count, isLast) = traffic.withLock { traffic in
                let count = min(bytes.count, traffic.left)
                traffic.left -= count
                if isUp { traffic.up += count } else { traffic.down += count }
                return (count, traffic.left == 0)
            }
            deliver(Array(bytes.prefix(count)))
            if isLast { end() }
        }

        func add(_ connection: Connection) {
            state.withLock {
                connection.hold($0.holds)
                connection.stall($0.stalls)
                $0.connections.removeAll(where: \.isOver)
                $0.connections.append(connection)
            }
            if isCut { connection.end() }
            connection.start(self)
        }

        func hold(_ holds: Bool) {
            state.withLock {
                $0.holds = holds
                if holds { for connection in $0.connections { connection.hold(true) } }
            }
        }

        func partition() {
            hold(true)
            state.withLock {
                $0.stalls = true
                for connection in $0.connections { connection.stall(true) }
            }
        }

        func release() {
            traffic.withLock { $0.left = .max }
            state.withLock {
                $0.holds = false
                $0.stalls = false
                for connection in $0.connections { connection.stall(false) }
                for connection in $0.connections { connection.hold(false) }
            }
        }

        var heldBytes: Int { state.withLock { $0.connections.map(\.heldBytes).max() ?? 0 } }

        func end() { state.withLock { for connection in $0.connections { connection.end() } } }
    }

    /// One client and its connection to the server. The server hears of the client's end only when
    /// nothing is held.
    private final class Connection: Sendable {
        private struct State {
            var holds = false
            var held: [UInt8] = []
            var isClientGone = false
        }

        private let client: Int32
        private let server: Int32
        private let state = Mutex(State())
        /// Whether the server's bytes are kept back too.
        private let isStalled = Atomic(false)

        init(client: Int32, server: Int32) {
            self.client = client
            self.server = server
            var yes: Int32 = 1
            for socket in [client, server] {
                let size = socklen_t(MemoryLayout<Int32>.size)
                setsockopt(socket, Int32(IPPROTO_TCP), TCP_NODELAY, &yes, size)
            }
        }

        deinit {
            close(client)
            close(server)
        }

        var heldBytes: Int { state.withLock { $0.held.count } }
        var isOver: Bool { state.withLock { $0.isClientGone && !$0.holds } }

        func start(_ link: Shared) {
            Thread.detachNewThread { [self] in
                while let bytes = Connection.read(client) {
                    link.carry(bytes, isUp: true) { bytes in
                        state.withLock { state in
                            state.held += bytes
                            pass(&state)
                        }
                    }
                }
                state.withLock { state in
                    state.isClientGone = true
                    pass(&state)
                }
            }
            Thread.detachNewThread { [self] in
                while true {
                    let bytes = Connection.read(server)
                    while isStalled.load(ordering: .relaxed) { usleep(10_000) }
                    guard let bytes else { break }
                    link.carry(bytes, isUp: false) { Connection.write(client, $0) }
                }
                shutdown(client, Int32(SHUT_RDWR))
            }
        }

        func hold(_ holds: Bool) {
            state.withLock { state in
                state.holds = holds
                pass(&state)
            }
        }

        func stall(_ stalls: Bool) { isStalled.store(stalls, ordering: .relaxed) }

        func end() {
            stall(false)
            shutdown(client, Int32(SHUT_RDWR))
            shutdown(server, Int32(SHUT_RDWR))
        }

        private func pass(_ state: inout State) {
            guard !state.holds else { return }
            Connection.write(server, state.held)
            state.held = []
            if state.isClientGone { shutdown(server, Int32(SHUT_WR)) }
        }

        /// `nil` at the end.
        private static func read(_ descriptor: Int32) -> [UInt8]? {
            var buffer = [UInt8](repeating: 0, count: 65_536)
            let count = recv(descriptor, &buffer, buffer.count, 0)
            return count > 0 ? Array(buffer[..<count]) : nil
        }

        private static func write(_ descriptor: Int32, _ bytes: [UInt8]) {
            var rest = bytes[...]
            while !rest.isEmpty {
                let count = rest.withUnsafeBytes {
                    send(descriptor, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL))
                }
                guard count > 0 else { return }
                rest = rest.dropFirst(count)
            }
        }
    }
}
