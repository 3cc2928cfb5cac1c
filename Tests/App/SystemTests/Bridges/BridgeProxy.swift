import Foundation
import Synchronization
import TestSupport

#if canImport(Glibc)
    import Glibc
#endif

/// Stands before a node, and mistreats the proofs that another network exchanges with it.
final class BridgeProxy: Sendable {
    enum Fault: CaseIterable {
        /// The request is held back, and delivered after a later one.
        case reorder
        case loseResponse, repeatRequests, repeatResponse, alterRequest, alterResponse, wrongSize
    }

    enum Link { case up, down, hanging }

    struct State {
        var link = Link.up
        /// One for each of the next requests; `nil` spares it.
        var faults = [Fault?]()
        var random = SeededGenerator(seed: 0)
        var held = [RawMessage]()
        var passed = [(request: RawMessage, response: RawMessage)]()
    }

    static let route = "/api/v1/bridges/relay"

    let url: String
    let state = Mutex(State())
    private let listener: Int32
    private let server: String

    init(before server: String) throws {
        let port = try Network.freePort()
        let listener = socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        self.server = server
        self.listener = listener
        url = "http://127.0.0.1:\(port)"
        var yes: Int32 = 1
        setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &yes, socklen_t(MemoryLayout<Int32>.size))
        let status = withUnsafePointer(to: Socket.loopback(port: UInt16(port))) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                bind(listener, $0, socklen_t(MemoryLayout<sockaddr_in>.size)) | listen(listener, 64)
            }
        }
        guard status == 0 else { throw Socket.Failed(description: "cannot listen: \(errno)") }
        Thread.detachNewThread { [weak self] in
            while true {
                let descriptor = accept(listener, nil, nil)
                if descriptor < 0, errno != EINVAL { continue }
                guard descriptor >= 0 else { break }
                let client = Socket(adopting: descriptor, timeoutSeconds: 60)
                Thread.detachNewThread { [self] in self?.serve(client) }
            }
            close(listener)
        }
    }

    deinit { shutdown(listener, Int32(SHUT_RDWR)) }

    /// Affects proofs only; calls always pass.
    func set(_ link: Link) { state.withLock { $0.link = link } }

    /// Commits each fault once.
    func misbehave(seed: UInt64) {
        state.withLock {
            $0.link = .up
            $0.random = SeededGenerator(seed: seed)
            $0.faults = (Fault.allCases + [nil, nil, nil]).shuffled(using: &$0.random)
        }
    }

    private func serve(_ client: Socket) {
        guard let request = client.readMessage() else { return }
        var response: RawMessage?
        switch request.target == Self.route ? state.withLock({ $0.link }) : nil {
        case nil: response = forward(request)
        case .up: response = relay(request)
        case .hanging: _ = client.readAll()
        case .down: break
        }
        let lost = "HTTP/1.1 502 Bad Gateway\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"
        _ = client.write(response.map(Self.framed) ?? Array(lost.utf8))
    }

    private func relay(_ request: RawMessage) -> RawMessage? {
        let (fault, passed, number) = state.withLock {
            ($0.faults.popLast() ?? nil, $0.passed, Int($0.random.next() >> 40))
        }
        switch fault {
        case .reorder:
            state.withLock { $0.held.append(request) }
            return nil
        case .repeatResponse: return passed.isEmpty ? nil : passed[number % passed.count].response
        case .alterRequest: return forward(Self.flipped(request, number))
        default: break
        }
        guard let response = forward(request) else { return nil }
        state.withLock { $0.passed.append((request, response)) }
        if let late = state.withLock({ $0.held.popLast() }) { _ = forward(late) }
        switch fault {
        case .loseResponse: return nil
        case .alterResponse: return Self.flipped(response, number)
        case .wrongSize: return Self.edited(response) { $0["acceptedSize"] = number % 200 }
        case .repeatRequests:
            for again in [request] + passed.suffix(4).reversed().map(\.request) {
                _ = forward(again)
            }
            return response
        default: return response
        }
    }

    private func forward(_ request: RawMessage) -> RawMessage? {
        guard let node = try? Socket(to: server), node.write(Self.framed(request)) else {
            return nil
        }
        return node.readMessage()
    }

    private static func framed(_ message: RawMessage) -> [UInt8] {
        var message = message
        message.fields.removeAll {
            ["connection", "content-length", "accept-encoding"].contains($0.name.lowercased())
        }
        message.fields += [("Connection", "close"), ("Content-Length", "\(message.body.count)")]
        return message.bytes
    }

    private static func flipped(_ message: RawMessage, _ number: Int) -> RawMessage {
        edited(message) {
            guard var proof = ($0["proof"] as? String).flatMap({ Data(base64Encoded: $0) }) else {
                return
            }
            proof[number % proof.count] ^= 1
            $0["proof"] = proof.base64EncodedString()
        }
    }

    private static func edited(_ message: RawMessage, _ edit: (inout [String: Any]) -> Void)
        -> RawMessage
    {
        var message = message
        var json = message.object
        edit(&json)
        message.body = [UInt8]((try? JSONSerialization.data(withJSONObject: json)) ?? Data())
        return message
    }
}

extension RawMessage {
    /// The body as a JSON object; empty if it is none.
    var object: [String: Any] { HTTPAnswer(status: 0, headers: [:], body: Data(body)).object }
}
