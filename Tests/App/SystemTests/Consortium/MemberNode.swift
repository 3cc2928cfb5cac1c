import Foundation
import Synchronization
import TestSupport

/// A member's node that keeps its ports over restarts, so its clients keep working.
final class MemberNode: Sendable {
    /// What every start uses.
    struct Settings: Sendable {
        var data: String
        var port: Int
        var peerPort: Int
        /// More options of `cairn serve`.
        var arguments: [String] = []
        var environment: [String: String] = [:]
        /// Another release's program.
        var program: String?
    }

    /// The newest block, and how much of the log is final.
    struct Head: Sendable, Equatable {
        let height: Int
        let hash: String
        let logSize: Int
        let finalSize: Int
    }

    let name: String
    let settings: Settings
    private let newest = Mutex<RunningServer?>(nil)
    private let token = Mutex<(text: String, use: Deadline)?>(nil)

    /// A token is valid for fifteen minutes, and each costs a process.
    private static let tokenSeconds = 300.0

    init(name: String, _ settings: Settings) {
        self.name = name
        self.settings = settings
    }

    var url: String { "http://127.0.0.1:\(settings.port)" }
    var peerURL: String { "https://127.0.0.1:\(settings.peerPort)" }
    var isRunning: Bool { newest.withLock { $0 }?.isRunning ?? false }
    /// Standard error since the last start.
    var log: String { newest.withLock { $0 }?.stderr ?? "" }

    /// The process that was started last.
    func server() throws -> RunningServer {
        guard let server = newest.withLock({ $0 }) else {
            throw Network.Problem(description: "\(name) was never started")
        }
        return server
    }

    /// Starts `cairn serve` and waits until it is ready.
    ///
    /// - Parameter arguments: More options, for this start only.
    func start(_ arguments: [String] = []) async throws { try await adopt(try spawn(arguments)) }

    /// Starts `cairn serve` and does not wait; ``adopt(_:)`` does.
    func spawn(_ arguments: [String] = []) throws -> ChildProcess {
        try RunningServer.spawn(
            settings.data, listen: "127.0.0.1:\(settings.port)",
            arguments: ["--peer-listen", "127.0.0.1:\(settings.peerPort)"] + settings.arguments
                + arguments, environment: settings.environment, program: settings.program)
    }

    /// Waits until a spawned process is ready, and keeps it.
    func adopt(_ child: ChildProcess) async throws {
        // In the soak a killed node recovers hundreds of blocks, while the others are under load.
        let server = try await RunningServer.ready(
            child, data: settings.data, timeoutSeconds: Soak.isOn ? 300 : 60)
        newest.withLock { $0 = server }
    }

    func kill() async throws { try await server().kill() }

    /// Shuts it down in good order; throws if that fails.
    func stop() async throws {
        let result = try await server().stop()
        guard result.exit == 0 else { throw Network.Problem(description: "\(name): \(result)") }
    }

    /// Runs a command as the member's administrator.
    func run(_ arguments: [String]) async throws -> CommandResult {
        try await server().run(arguments)
    }

    /// The trimmed output of a command; throws if it fails.
    func output(_ arguments: [String]) async throws -> String {
        let result = try await run(arguments)
        guard result.exit == 0 else {
            throw Network.Problem(description: "\(name): \(arguments): \(result)")
        }
        return result.stdout.trimmingCharacters(in: .whitespacesAndNewlines)
    }

    /// An HTTP client with a token of the administrator.
    func client() async throws -> HTTPClient {
        if let kept = token.withLock({ $0 }), !kept.use.isOver {
            return HTTPClient(url: url, token: kept.text)
        }
        let text = try await server().token()
        token.withLock { $0 = (text, Deadline(seconds: Self.tokenSeconds)) }
        return HTTPClient(url: url, token: text)
    }

    func head() async throws -> Head {
        let answer = try await client().get("/api/v1/ledger/main/head")
        let object = answer.object
        guard let height = object["height"] as? Int, let hash = object["hash"] as? String,
            let logSize = object["logSize"] as? Int
        else { throw Network.Problem(description: "\(name) has no head: \(answer)") }
        return Head(
            height: height, hash: hash, logSize: logSize,
            finalSize: object["finalSize"] as? Int ?? 0)
    }

    /// The answer of `/readyz`.
    func readiness() async throws -> HTTPAnswer { try await HTTPClient(url: url).get("/readyz") }
}
