import Foundation
import Synchronization
import Testing

/// `cairn serve` on a free port of this machine. It is killed when nobody holds it any more.
final class RunningServer: Sendable {
    struct NotReady: Error, CustomStringConvertible {
        let description: String
    }

    let data: String
    let url: String
    private let child: ChildProcess
    /// The `--secrets-from` of its start, which also opens the wallet.
    private let secrets: String?
    /// A token is good for fifteen minutes, and each costs a process.
    private static let tokenSeconds = 300.0
    private let kept = Mutex<(client: HTTPClient, use: Deadline)?>(nil)

    /// Starts it on a data directory, made if absent, and waits for the line `ready URL`.
    ///
    /// - Parameters:
    ///   - listen: HOST:PORT; any free port by default.
    ///   - crashAt: NAME or NAME:COUNT, a place of the write path at which it kills itself.
    ///   - arguments: more options of `cairn serve`.
    ///   - environment: of its process.
    static func start(
        _ data: String, listen: String = "127.0.0.1:0", crashAt: String? = nil,
        arguments: [String] = [], environment: [String: String] = [:], timeoutSeconds: Double = 60
    ) async throws -> RunningServer {
        let child = try spawn(
            data, listen: listen, crashAt: crashAt, arguments: arguments, environment: environment)
        return try await ready(child, data: data, timeoutSeconds: timeoutSeconds)
    }

    /// Starts it with a pseudo-terminal as its stderr. Signals and `pid` are then those of
    /// `script`, with which the server dies.
    static func startInTerminal(_ data: String) async throws -> RunningServer {
        let serve = #"setpriv --pdeathsig KILL "$PROGRAM" serve --data "$DATA""#
        let child = try ChildProcess(
            "/bin/sh",
            ["-c", "exec script -qec 'exec \(serve) --listen 127.0.0.1:0 >&3' /dev/null 3>&1 >&2"],
            environment: ["PROGRAM": try CairnBinary.path(), "DATA": data, "SHELL": "/bin/sh"])
        return try await ready(child, data: data)
    }

    /// Waits for the line `ready URL` of a process that was started.
    static func ready(
        _ child: ChildProcess, data: String, timeoutSeconds: Double = 60
    ) async throws -> RunningServer {
        let end = Deadline(seconds: timeoutSeconds)
        while true {
            if let url = readyURL(child.stdout) {
                return RunningServer(data: data, url: url, child: child)
            }
            guard child.isRunning, !end.isOver else {
                throw NotReady(description: "the server is not ready: \(child.stderr)")
            }
            try await Task.sleep(for: .milliseconds(10))
        }
    }

    /// Starts the process and does not wait.
    static func spawn(
        _ data: String, listen: String = "127.0.0.1:0", crashAt: String? = nil,
        arguments: [String] = [], environment: [String: String] = [:], program: String? = nil
    ) throws -> ChildProcess {
        // Most tests erase only to see what follows. The last value of an option counts.
        let erasing = program == nil ? ["--erasure-delay", "0"] : []
        return try ChildProcess(
            try program ?? CairnBinary.path(),
            ["serve", "--data", data, "--listen", listen] + erasing + arguments,
            environment: environment.merging(crashAt.map { ["CAIRN_CRASH_AT": $0] } ?? [:]) { $1 })
    }

    private static func readyURL(_ output: String) -> String? {
        for line in output.split(separator: "\n", omittingEmptySubsequences: false).dropLast()
        where line.hasPrefix("ready ") {
            return String(line.dropFirst("ready ".count))
        }
        return nil
    }

    private init(data: String, url: String, child: ChildProcess) {
        self.data = data
        self.url = url
        self.child = child
        secrets = child.arguments.drop { $0 != "--secrets-from" }.dropFirst().first
    }

    /// HOST:PORT.
    var address: String { url.split(separator: "/").last.map(String.init) ?? url }
    var wallet: String { data + "/wallets/administrator.wallet" }
    var isRunning: Bool { child.isRunning }
    var pid: Int32 { child.pid }
    var stderr: String { child.stderr }

    /// What commands need to find it. A test of HTTPS leaves its authority in the data directory.
    var environment: [String: String] {
        var all = ["CAIRN_SERVER": url, "CAIRN_WALLET": wallet]
        all["CAIRN_SECRETS_FROM"] = secrets
        if url.hasPrefix("https:") { all["CAIRN_CA_FILE"] = data + "/ca.pem" }
        return all
    }

    /// The link to the checklist, which a new node prints to a terminal just after it is ready.
    func setupLink() async throws -> String {
        let end = Deadline(seconds: 60)
        while !end.isOver {
            if let line = stderr.firstMatch(of: /(http\S+#login=\S+)\s/) { return String(line.1) }
            try await Task.sleep(for: .milliseconds(10))
        }
        throw NotReady(description: "no link: \(stderr)")
    }

    /// Runs a command against this server as its administrator.
    func run(
        _ arguments: [String], input: String? = nil, timeoutSeconds: Double = 120
    ) async throws -> CommandResult {
        try await CairnBinary.run(
            arguments, environment: environment, input: input, timeoutSeconds: timeoutSeconds)
    }

    /// A bearer token of the administrator.
    func token() async throws -> String {
        let result = try await run(["token"])
        guard result.exit == 0 else { throw NotReady(description: "no token: \(result)") }
        return result.stdout.trimmingCharacters(in: .whitespacesAndNewlines)
    }

    /// An HTTP client with a token of the administrator.
    func client() async throws -> HTTPClient {
        if let kept = kept.withLock({ $0 }), !kept.use.isOver { return kept.client }
        let client = HTTPClient(url: url, token: try await token())
        kept.withLock { $0 = (client, Deadline(seconds: RunningServer.tokenSeconds)) }
        return client
    }

    /// Sends a signal and does not wait.
    func signal(_ number: Int32) { child.signal(number) }

    /// kill -9, and waits until it is gone.
    func kill() async throws {
        child.kill()
        _ = try await child.result(timeoutSeconds: 30)
    }

    /// SIGTERM, and waits for the end.
    func stop(timeoutSeconds: Double = 60) async throws -> CommandResult {
        child.signal(SIGTERM)
        return try await child.result(timeoutSeconds: timeoutSeconds)
    }

    /// Waits until it ends by itself.
    func ended(timeoutSeconds: Double = 60) async throws -> CommandResult {
        try await child.result(timeoutSeconds: timeoutSeconds)
    }
}

extension RunningServer {
    /// Lets every clinician read every chart. The administrator becomes a privacy officer for that.
    func openAllCharts() async throws {
        let own = try await client().get("/api/v1/people/me").object["id"] as? String
        for command in [
            ["grant", "privacy-officer", own ?? ""], ["policy", "--no-treating-only"],
        ] {
            let done = try await run(["person"] + command)
            try #require(done.exit == 0, "\(done)")
        }
    }
}
