import CairnServer
import FeatureKit
import Foundation
import Gateway
import HTTPKit
import Identity
import LedgerCore
import LedgerRuntime
import Logging
import NodeSupport
import SearchIndex
import ServiceLifecycle
import Synchronization
import Testing

/// A real node in a folder of its own behind a live socket, with its administrator's wallet.
struct TestServer: Sendable {
    let port: Int
    let node: CairnNode
    let wallet: Wallet
    let clock: @Sendable () -> UInt64
    let logger: Logger
    let logPath: String
    let gateway: GatewayServer
    /// How far the gateway's clock is ahead of the node's.
    let ahead: Ahead

    final class Ahead: Sendable {
        let ms = Atomic<UInt64>(0)

        func turn(toMinutes minutes: UInt64) {
            ms.store(minutes * 60_000, ordering: .relaxed)
        }
    }

    /// Runs `body` against a server, then stops server and node in order and removes the folder.
    static func with(_ body: (TestServer) async throws -> Void) async throws {
        try await withStop { server, _ in try await body(server) }
    }

    /// The same; `body` may begin the graceful shutdown itself.
    ///
    /// - Parameters:
    ///   - kept: the node's folder, which stays; `nil`: one that is removed.
    ///   - planning: the thresholds by which the index chooses its query plans.
    ///   - skipped: time that passes for both node and gateway.
    ///   - prepare: fills the node's folder before it is opened.
    static func withStop<Result>(
        in kept: URL? = nil, planning: IndexPlanning = IndexPlanning(), skipped: Ahead = Ahead(),
        publicURL: String? = nil,
        prepare: (DataDirectory) async throws -> Void = { _ in },
        _ body: (TestServer, _ stop: @Sendable @escaping () -> Void) async throws -> Result
    ) async throws -> Result {
        let folder = FileManager.default.temporaryDirectory.appendingPathComponent(
            "gateway-\(UInt64.random(in: 0 ... .max))")
        defer { try? FileManager.default.removeItem(at: folder) }
        let clock: @Sendable () -> UInt64 = {
            UInt64(Date().timeIntervalSince1970 * 1_000) + skipped.ms.load(ordering: .relaxed)
        }
        let directory = DataDirectory((kept ?? folder).path)
        try await prepare(directory)
        var configuration = NodeConfiguration(directory: directory, reserveBytes: 1 << 20)
        // Reads make no blocks, so that tests see whether something was written.
        configuration.accessCommitMs = nil
        configuration.indexPlanning = planning
        configuration.erasureDelayDays = 0
        let node = try await CairnNode.open(configuration, clock: clock)
        let wallet = try WalletFile.read(directory.administratorWallet).unlock(passphrase: nil)
        let (ports, found) = AsyncStream<Int>.makeStream()
        let sink = LogSink(path: directory.log + "/cairn.log", echoesToStderr: false)
        let logger = JSONLogHandler.logger("gateway", sink: sink, clock: clock)
        let ahead = Ahead()
        let server = GatewayServer(
            node: node,
            configuration: GatewayConfiguration(
                port: 0, version: "0", publicURL: publicURL, outside: TestProvider.transport),
            logger: logger,
            clock: { clock() + ahead.ms.load(ordering: .relaxed) },
            onReady: { found.yield($0) })
        let group = ServiceGroup(
            configuration: .init(services: [server], logger: Logger(label: "test")))
        let (stops, stop) = AsyncStream<Void>.makeStream()
        let result = try await withThrowingTaskGroup(of: Void.self) { tasks in
            tasks.addTask { try await node.run() }
            tasks.addTask {
                try await group.run()
                node.stop()
            }
            tasks.addTask {
                for await _ in stops { break }
                await group.triggerGracefulShutdown()
            }
            defer { stop.yield() }
            var ready = ports.makeAsyncIterator()
            guard let port = await ready.next() else { throw SocketClosed() }
            let result = try await body(
                TestServer(
                    port: port, node: node, wallet: wallet, clock: clock, logger: logger,
                    logPath: directory.log + "/cairn.log", gateway: server, ahead: ahead),
                { stop.yield() })
            stop.yield()
            try await tasks.waitForAll()
            return result
        }
        try node.close()
        return result
    }

    /// How many blocks the channel has: whether something was written.
    var height: UInt64 {
        get throws { try node.head().header.height }
    }

    // MARK: Requests

    /// How a request is authenticated.
    enum Credential: Sendable {
        case none
        case token(String)
        case wallet(WalletKey)
    }

    var own: Credential { .wallet(wallet.defaultKey) }

    func send(
        _ method: String, _ target: String, as credential: Credential? = nil,
        headers: [(String, String)] = [], body: [UInt8]? = nil
    ) async throws -> TestResponse {
        let head = try head(
            method, target, credential ?? own, headers,
            length: body?.count, digest: body.map { Digest.sha256($0) })
        return try await exchange(head + (body ?? []), isHead: method == "HEAD")
    }

    /// Sends bytes as they are on a connection of their own.
    func exchange(_ bytes: [UInt8], isHead: Bool = false) async throws -> TestResponse {
        try await TestSocket.with(port: port) { socket in
            try socket.write(bytes)
            return try socket.readResponse(isHead: isHead)
        }
    }

    func send(
        _ method: String, _ target: String, as credential: Credential? = nil, json: String,
        headers: [(String, String)] = []
    ) async throws -> TestResponse {
        try await send(
            method, target, as: credential,
            headers: headers + [("content-type", "application/fhir+json")], body: Array(json.utf8))
    }

    /// The bytes of a request's head.
    func head(
        _ method: String, _ target: String, _ credential: Credential,
        _ headers: [(String, String)] = [], length: Int? = nil, digest: Digest? = nil,
        createdSeconds: Int64? = nil, authority: String? = nil
    ) throws -> [UInt8] {
        let authority = authority ?? "127.0.0.1:\(port)"
        let target = String(target.trimmingPrefix("http://\(authority)"))
        var fields = [("host", authority)] + headers
        if let length { fields.append(("content-length", String(length))) }
        switch credential {
        case .none: break
        case .token(let token): fields.append(("authorization", "Bearer \(token)"))
        case .wallet(let key):
            let mark = target.firstIndex(of: "?")
            let parts = SignedRequestParts(
                method: method, authority: authority,
                path: String(target[..<(mark ?? target.endIndex)]),
                query: mark.map { String(target[target.index(after: $0)...]) },
                headers: fields.map { (name: $0.0, value: $0.1) })
            var random = SystemRandomNumberGenerator()
            let added = try RequestSigner.sign(
                parts, contentDigest: (length ?? 0) > 0 ? digest : nil, key: key,
                createdSeconds: createdSeconds ?? Int64(clock() / 1_000),
                nonce: Identifier(using: &random))
            fields += added.map { ($0.name, $0.value) }
        }
        let lines = ["\(method) \(target) HTTP/1.1"] + fields.map { "\($0.0): \($0.1)" }
        return Array((lines.joined(separator: "\r\n") + "\r\n\r\n").utf8)
    }

    /// The heights of the blocks that a live stream tells, and ends after so many.
    func events(after last: String?, blocks: UInt64, more: String = "") async throws -> [UInt64] {
        try await stream(
            "/api/v1/ledger/main/events?blocks=\(blocks)\(more)", as: own, after: last
        ).compactMap { line in line.hasPrefix("id: ") ? UInt64(line.dropFirst(4)) : nil }
    }

    /// The lines of a live stream that ends by itself.
    func stream(
        _ target: String, as credential: Credential, after last: String?
    ) async throws -> [String] {
        let headers = last.map { [("last-event-id", $0)] } ?? []
        let head = try head("GET", target, credential, headers + [("connection", "close")])
        return try await TestSocket.with(port: port) { socket in
            try socket.write(head)
            return try socket.readToEnd()
        }.replacingOccurrences(of: "\r\n", with: "\n").components(separatedBy: "\n")
    }

    func token(as credential: Credential? = nil) async throws -> String {
        let response = try await send(
            "POST", "/api/v1/tokens", as: credential, body: Array("{}".utf8))
        guard let token = response.json["access_token"] as? String else { throw SocketClosed() }
        return token
    }
}

/// Gives a suite one server for all of its tests: starting a node costs more than they do.
struct SharedServer: SuiteTrait, TestScoping {
    @TaskLocal static var current: TestServer?

    func provideScope(
        for test: Test, testCase: Test.Case?, performing function: @Sendable () async throws -> Void
    ) async throws {
        try await TestServer.with { server in
            try await SharedServer.$current.withValue(server) { try await function() }
        }
    }

    static var server: TestServer {
        get throws { try #require(current) }
    }
}

extension Trait where Self == SharedServer {
    static var sharedServer: SharedServer { SharedServer() }
}

extension RouteTable {
    /// The routes of a server with all features.
    static let standard = RouteTable(GatewayServer.providers(StandardFeatures.all))

    /// The names of all its endpoints.
    var operations: Set<String> { Set(routes.map { $0.operation }) }
}
