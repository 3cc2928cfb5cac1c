import Foundation
import Identity
import Synchronization
import Testing

/// What protects a node's keys, and keys that change, with the program as it is installed.
@Suite("cairn secrets", .serialized)
struct SecretsTests {
    private final class End: Sendable {
        let isThere = Atomic(false)
    }

    /// A file that others cannot read.
    private func secret(_ text: String, _ name: String, in folder: TempFolder) throws -> String {
        try folder.write(Data("\(text)\n".utf8), to: name)
        let path = folder.url(name).path
        try FileManager.default.setAttributes([.posixPermissions: 0o600], ofItemAtPath: path)
        return path
    }

    private func expect(
        _ result: CommandResult, _ exit: Int32, _ words: String...,
        place: SourceLocation = #_sourceLocation
    ) {
        #expect(result.exit == exit, "\(result)", sourceLocation: place)
        for part in words {
            #expect(
                (result.stdout + result.stderr).contains(part), "\(part)\n\(result)",
                sourceLocation: place)
        }
    }

    /// In an unattended script, the error names the missing option.
    @Test func passphrasePromptWithoutATerminalNamesTheOption() async throws {
        let bench = try await Bench.start("secrets")
        let data = ["--data", bench.server.data]
        let copy = ["--to", bench.folder.path + "/copy", "--keys", bench.folder.path + "/keys"]
        for (arguments, hint) in [
            (["secrets", "protect", "--passphrase"] + data, "--new-from"),
            (["backup"] + data + copy, "CAIRN_PASSPHRASE"),
        ] {
            let child = try ChildProcess(
                "/usr/bin/setsid", ["--wait", try CairnBinary.path()] + arguments)
            expect(
                try await child.result(timeoutSeconds: 60), 2,
                "a new passphrase", "no terminal to prompt on", hint)
        }
    }

    /// Writes and reads all the while; each kind of key changes, and what protects them.
    @Test(.soak) func requestsGoOnWhileKeysChange() async throws {
        let folder = try TempFolder("secrets")
        let server = try await RunningServer.start(folder.path + "/data")
        let client = try await server.client()
        let first = try secret("spring tide", "first", in: folder)
        let second = try secret("neap tide", "second", in: folder)
        let end = End()
        let writers = [Writer("one", seed: 91), Writer("two", seed: 92)]
        try await withThrowingTaskGroup(of: Void.self) { group in
            for writer in writers {
                group.addTask {
                    while !end.isThere.load(ordering: .relaxed) {
                        try await writer.write(client, limit: 5)
                        #expect(try await !writer.repeatUnanswered(client), "no answer")
                        // All is read again below.
                        try await Task.sleep(for: .milliseconds(200))
                    }
                }
            }
            let data = ["--data", server.data]
            // It takes the longest: what the old key stamped is decided before that one ends.
            async let stamp = server.run(["secrets", "rotate", "stamp"] + data)
            defer { end.isThere.store(true, ordering: .relaxed) }
            for kind in ["token", "claim", "storage"] {
                expect(
                    try await CairnBinary.run(["secrets", "rotate", kind] + data), 0,
                    "the new \(kind) key is active")
            }
            let protect = ["secrets", "protect", "--passphrase"] + data
            expect(try await CairnBinary.run(protect + ["--new-from", first]), 0, "encrypted")
            expect(
                try await CairnBinary.run(
                    protect + ["--new-from", second, "--secrets-from", first]), 0)
            expect(try await CairnBinary.run(["secrets", "rotate", "storage"] + data), 0)
            expect(try await stamp, 0, "the new stamp key is active")
        }
        for writer in writers {
            #expect(try await writer.acknowledged.problems(client) == [])
            #expect(try await writer.duplicates(client) == [])
        }
        let status = try await CairnBinary.run(["secrets", "status", "--data", server.data])
        expect(status, 0, "a passphrase (scrypt, N = 2^17", "storage: rotated 20")
        #expect(try await server.stop().exit == 0)

        let keys = try String(contentsOfFile: server.data + "/keys/node.keys", encoding: .utf8)
        #expect(!keys.contains("ed25519") && !keys.contains("handover"))
        let wrong = try await CairnBinary.run([
            "serve", "--data", server.data, "--listen", "127.0.0.1:0", "--secrets-from", first,
        ])
        expect(wrong, 2, "cannot be decrypted with this passphrase", "hint: ")
        let again = try await RunningServer.start(
            server.data, arguments: ["--secrets-from", second])
        for writer in writers {
            #expect(try await writer.acknowledged.problems(try await again.client()) == [])
        }
        #expect(try await again.stop().exit == 0)
        let verified = try await CairnBinary.run(
            ["verify", "--data", server.data], environment: ["CAIRN_SECRETS_FROM": second])
        expect(verified, 0, "all checks passed")
    }

    /// Whenever it ends, the keys are under the old passphrase or the new one.
    @Test func aChangeThatIsKilledLosesNothing() async throws {
        let folder = try TempFolder("secrets")
        let data = folder.path + "/data"
        #expect(try await RunningServer.start(data).stop().exit == 0)
        let file = NodeKeysFile(path: data + "/keys/node.keys")
        let keys = try NodeKeys.read(file.path).rendered
        var now = SecretSource.none
        var from = [String]()
        for (number, delayMs) in [2_000, 250, 450, 650, 850].enumerated() {
            let next = try secret("passphrase \(number)", "\(number)", in: folder)
            let change = try ChildProcess(
                try CairnBinary.path(),
                ["secrets", "protect", "--data", data, "--passphrase", "--new-from", next] + from)
            let end = Deadline(seconds: Double(delayMs) / 1_000)
            while change.isRunning, !end.isOver { try await Task.sleep(for: .milliseconds(5)) }
            change.kill()
            _ = try await change.result(timeoutSeconds: 30)
            if let found = try? file.open(.file(next)) {
                #expect(found.keys.rendered == keys)
                now = .file(next)
                from = ["--secrets-from", next]
            } else {
                #expect(try file.open(now).keys.rendered == keys)
            }
        }
    }

    /// The node is killed while it goes over to another storage key; its next start goes on.
    @Test(.soak) func aStorageKeyIsReplacedThoughTheNodeIsKilled() async throws {
        let folder = try TempFolder("secrets")
        let data = folder.path + "/data"
        var server = try await RunningServer.start(data)
        let writer = Writer("cutoff", seed: 94)
        try await writer.write(try await server.client(), limit: 5)
        let wish = data + "/keys/renew.storage"
        for delayMs in [0, 10] {
            let asking = try ChildProcess(
                try CairnBinary.path(), ["secrets", "rotate", "storage", "--data", data])
            let end = Deadline(seconds: 30)
            // It says something once the new key is drawn, and is gone when all is done.
            while asking.isRunning, !end.isOver,
                FileManager.default.contents(atPath: wish)?.isEmpty ?? true
            { try await Task.sleep(for: .milliseconds(1)) }
            try await Task.sleep(for: .milliseconds(delayMs))
            try await server.kill()
            asking.kill()
            server = try await RunningServer.start(data)
            #expect(try await writer.acknowledged.problems(try await server.client()) == [])
        }
        try await Network.eventually("the change has ended") {
            let status = try await CairnBinary.run(["secrets", "status", "--data", data])
            let isOver = !FileManager.default.fileExists(atPath: wish)
            return (isOver && status.stdout.contains("storage: rotated 20"), "\(status)")
        }
        #expect(try await writer.acknowledged.problems(try await server.client()) == [])
        #expect(try await server.stop().exit == 0)
        expect(try await CairnBinary.run(["verify", "--data", data]), 0, "all checks passed")
    }

    /// SoftHSM2 in the place of hardware.
    @Test(.enabled(if: SoftToken.isWanted, "softhsm2 is not installed"))
    func pkcs11TokenProtectsTheNodesKeys() async throws {
        let folder = try TempFolder("secrets")
        let token = try await SoftToken(folder, label: "cairn", pin: "271828")
        let data = folder.path + "/data"
        #expect(try await RunningServer.start(data).stop().exit == 0)
        let pin = try secret("271828", "pin", in: folder)
        expect(
            try await token.run([
                "secrets", "protect", "--data", data, "--pkcs11", SoftToken.module, "--label",
                "cairn", "--new-from", pin,
            ]), 0, "the next start needs the passphrase or PIN")
        expect(
            try await token.run(["secrets", "status", "--data", data]), 0, "PKCS #11 token cairn")

        func serve() async throws -> CommandResult {
            try await token.run([
                "serve", "--data", data, "--listen", "127.0.0.1:0", "--secrets-from", pin,
            ])
        }
        _ = try secret("314159", "pin", in: folder)
        expect(try await serve(), 2, "the token cairn rejected the PIN", "hint: ")
        // Started over and over, as by systemd, it does not use up the token's patience.
        expect(try await serve(), 2, "file has not changed since", "hint: ")
        _ = try secret("271828", "pin", in: folder)
        let server = try await RunningServer.ready(
            try ChildProcess(
                try CairnBinary.path(),
                ["serve", "--data", data, "--listen", "127.0.0.1:0", "--secrets-from", pin],
                environment: token.environment), data: data)
        let writer = Writer("token", seed: 93)
        // The wallet needs the token too.
        let bearer = try await token.run(["token"], environment: server.environment).stdout
        let client = HTTPClient(url: server.url, token: bearer.trimmingCharacters(in: .newlines))
        try await writer.write(client, limit: 5)
        expect(
            try await CairnBinary.run(["secrets", "rotate", "storage", "--data", data]), 0)
        #expect(try await writer.acknowledged.problems(client) == [])
        #expect(try await server.stop().exit == 0)
        try token.remove()
        expect(try await serve(), 2, "the token cairn was not found", "hint: ")
    }
}

/// A PKCS #11 token in a folder.
private struct SoftToken {
    static let module = "/usr/lib/softhsm/libsofthsm2.so"
    /// Where it is installed; in CI it must be.
    static var isWanted: Bool {
        FileManager.default.fileExists(atPath: module)
            || ProcessInfo.processInfo.environment["CI"] != nil
    }

    let environment: [String: String]
    private let tokens: String

    init(_ folder: TempFolder, label: String, pin: String) async throws {
        tokens = folder.path + "/tokens"
        environment = ["SOFTHSM2_CONF": folder.path + "/softhsm2.conf"]
        try FileManager.default.createDirectory(
            atPath: tokens, withIntermediateDirectories: false)
        try folder.write(Data("directories.tokendir = \(tokens)\n".utf8), to: "softhsm2.conf")
        let made = try await ChildProcess(
            "/usr/bin/env",
            [
                "softhsm2-util", "--init-token", "--free", "--label", label, "--pin", pin,
                "--so-pin", "1618033",
            ], environment: environment
        ).result(timeoutSeconds: 20)
        try #require(made.exit == 0, "\(made)")
    }

    func run(_ arguments: [String], environment more: [String: String] = [:]) async throws
        -> CommandResult
    {
        try await CairnBinary.run(
            arguments, environment: environment.merging(more) { $1 }, timeoutSeconds: 30)
    }

    /// Pulls it out.
    func remove() throws {
        for name in try FileManager.default.contentsOfDirectory(atPath: tokens) {
            try FileManager.default.removeItem(atPath: tokens + "/" + name)
        }
    }
}
