// Callers catch its errors, and start their nodes with it.
@_exported import ChildProcess
import Foundation
import Identity
import Synchronization

/// A cluster of real etcd processes on loopback, for the demo, the benchmark and tests.
///
/// Clients and peers use TLS and must show a certificate. The folder keeps the ports and the data,
/// so a later cluster in the same folder continues this one. Servers are numbered from 0, and none
/// outlives this process.
package final class LocalEtcd: Sendable {
    /// Holds the certificates and each server's data and log.
    package let folder: String
    /// The client URL of each server.
    package let endpoints: [String]

    private let executable: String
    private let peerURLs: [String]
    private let processes = Mutex<[Int: LocalProcess]>([:])

    /// An election takes a second or two; the rest is for a busy machine.
    private static let readySeconds = 60

    /// Whether `etcd` is on the `PATH`.
    package static var isInstalled: Bool { LocalProcess.find("etcd") != nil }

    /// The error for a machine without etcd, which says how to install it.
    package static let notInstalled = LocalProcessError(
        "etcd is not on the PATH",
        hint: "install etcd 3.4 or later: `sudo apt-get install etcd-server` on Debian and Ubuntu, "
            + "or a release from https://github.com/etcd-io/etcd/releases")

    /// Prepares the folder and issues new certificates; ``start()`` starts the servers.
    ///
    /// - Throws: ``LocalProcessError`` if etcd is missing or a port of an earlier run is in use.
    package init(folder: String, count: Int = 3) throws {
        guard let executable = LocalProcess.find("etcd") else { throw Self.notInstalled }
        self.executable = executable
        self.folder = folder
        try FileManager.default.createDirectory(
            atPath: folder, withIntermediateDirectories: true,
            attributes: [.posixPermissions: 0o700])
        let ports = try Self.ports(2 * count, keptIn: "\(folder)/ports")
        let urls = ports.map { "https://127.0.0.1:\($0)" }
        endpoints = Array(urls[..<count])
        peerURLs = Array(urls[count...])
        try write(ports.map(String.init).joined(separator: " "), to: "\(folder)/ports")
        try issueCertificates()
    }

    deinit { stop() }

    /// etcd's data names its peers' ports, and a ledger names the client ports, so both must stay.
    private static func ports(_ count: Int, keptIn path: String) throws -> [Int] {
        guard let text = try? String(contentsOfFile: path, encoding: .utf8) else {
            return try LoopbackPorts.free(count)
        }
        let ports = text.split(whereSeparator: \.isWhitespace).compactMap { UInt16($0) }
        guard ports.count == count else {
            throw LocalProcessError(
                "\(path) does not list \(count) ports", hint: "restore it, or use a new folder")
        }
        if let taken = ports.first(where: { !LoopbackPorts.isFree(Int($0)) }) {
            throw LocalProcessError(
                "etcd's port \(taken), listed in \(path), is in use",
                hint: "stop the program that uses this folder or that port, or use a new folder")
        }
        return ports.map(Int.init)
    }

    /// Writes a line of text that only its owner can read.
    func write(_ text: String, to path: String) throws {
        try SecretFile.write(Array((text + "\n").utf8), to: path, overwrite: true)
    }

    /// The options that give `cairn serve` the client certificate, without endpoints.
    package var certificateArguments: [String] {
        ["--etcd-ca", authority, "--etcd-cert", certificate, "--etcd-key", key]
    }

    /// The options that connect `cairn serve` to this cluster.
    package var serveArguments: [String] {
        ["--etcd", endpoints.joined(separator: ",")] + certificateArguments
    }

    /// A server's data directory.
    package func data(_ server: Int) -> String { "\(folder)/\(name(server))" }

    /// The file with a server's output since its last start.
    package func log(_ server: Int) -> String { "\(data(server)).out" }

    /// A server's process id; `nil` unless it is running or paused.
    package func processID(_ server: Int) -> Int? {
        process(server).flatMap { $0.isRunning ? $0.id : nil }
    }

    private func name(_ server: Int) -> String { "etcd\(server + 1)" }
    private func process(_ server: Int) -> LocalProcess? { processes.withLock { $0[server] } }

    /// Starts every server that is not running, and returns when all of them serve clients.
    package func start() async throws {
        for server in endpoints.indices { try launch(server) }
        for server in endpoints.indices { try await waitUntilReady(server) }
    }

    /// Starts a server again with its data, and returns when it serves clients.
    ///
    /// That takes a majority. To restore one from several stopped servers, use ``start()``.
    package func restart(_ server: Int) async throws {
        stop(server)
        try launch(server)
        try await waitUntilReady(server)
    }

    /// Starts a server unless it is running, and does not wait for it.
    package func launch(_ server: Int) throws {
        guard processID(server) == nil else { return }
        // etcd refuses to start if an ETCD_ variable repeats a flag, so it inherits only these.
        let environment = ProcessInfo.processInfo.environment.filter {
            ["ETCD_UNSUPPORTED_ARCH", "GOGC"].contains($0.key)
        }
        let child = try LocalProcess(
            [executable] + arguments(server), environment: environment, log: log(server))
        processes.withLock { $0[server] = child }
    }

    private func arguments(_ server: Int) -> [String] {
        let cluster = peerURLs.indices.map { "\(name($0))=\(peerURLs[$0])" }
        return [
            "--name", name(server), "--data-dir", data(server),
            "--listen-client-urls", endpoints[server], "--advertise-client-urls", endpoints[server],
            "--listen-peer-urls", peerURLs[server],
            "--initial-advertise-peer-urls", peerURLs[server],
            "--initial-cluster", cluster.joined(separator: ","),
            "--client-cert-auth", "--trusted-ca-file", authority,
            "--cert-file", serverCertificate, "--key-file", serverKey,
            "--peer-client-cert-auth", "--peer-trusted-ca-file", authority,
            "--peer-cert-file", serverCertificate, "--peer-key-file", serverKey,
            // A server that returns from a pause does not force an election. The default from 3.5.
            "--pre-vote",
            "--logger", "zap",
        ]
    }

    private func waitUntilReady(_ server: Int) async throws {
        guard let child = process(server) else { return }
        let line = try await child.line(within: .seconds(Self.readySeconds)) {
            $0.contains("serving client traffic securely")
        }
        guard line == nil else { return }
        let what = child.isRunning ? "found no majority in \(Self.readySeconds) seconds" : "exited"
        throw LocalProcessError("\(name(server)) \(what)", hint: "see \(log(server))")
    }

    /// Shuts a server down in good order, and blocks until it is gone.
    package func stop(_ server: Int) { process(server)?.stop() }

    /// Kills a server with SIGKILL, and blocks until it is gone.
    package func kill(_ server: Int) { process(server)?.kill() }

    /// Freezes a server with SIGSTOP: its connections stay open and nothing answers.
    package func pause(_ server: Int) { process(server)?.signal(SIGSTOP) }

    /// Lets a paused server continue.
    package func resume(_ server: Int) { process(server)?.signal(SIGCONT) }

    /// Ends all servers, and blocks until they are gone.
    ///
    /// Kills them: etcd syncs what it acknowledges, and a leader that shuts down in good order
    /// waits for seconds to hand over to servers that are stopping too.
    package func stop() {
        for server in endpoints.indices { kill(server) }
    }
}
