import Foundation
@testable import NodeSupport
import Testing

@Suite("A node that others can reach is safe from its first start") struct ReachableNodeTests {
    private static let reachable = ["--public-url", "https://records.example.org"]
    private static let warning = "no backup yet"

    /// On a disk, so that memory can stand in for the backup's other disk.
    private let folder: TempFolder

    init() throws { folder = try TempFolder("reachable", in: "/var/tmp") }

    private var data: String { folder.path + "/data" }
    private var config: String { folder.path + "/config" }

    private func start(_ data: String) async throws -> RunningServer {
        try await RunningServer.start(
            data, arguments: Self.reachable, environment: ["XDG_CONFIG_HOME": config])
    }

    /// Without a terminal, so that nothing prompts.
    private func run(_ arguments: [String], _ environment: [String: String] = [:]) async throws
        -> CommandResult
    {
        try await ChildProcess(
            "/usr/bin/setsid", ["--wait", try CairnBinary.path()] + arguments,
            environment: environment
        ).result(timeoutSeconds: 120)
    }

    private func post(_ path: String, _ form: String, _ client: HTTPClient) async throws -> Int {
        try await client.send(
            "POST", path, Data(form.utf8), type: "application/x-www-form-urlencoded"
        ).status
    }

    /// No file holds a wallet's, the node's or the sheet's private key in the clear.
    private func expectNoOpenKey(in data: String) throws {
        let open = /(?m)^secret |BEGIN CAIRN OFFLINE KEY|BEGIN CAIRN NODE KEYS-----\nversion [12]/
        let top = try FileManager.default.contentsOfDirectory(atPath: data)
        let below = try ["keys", "wallets"].flatMap { name in
            try FileManager.default.contentsOfDirectory(atPath: "\(data)/\(name)")
                .map { "\(name)/\($0)" }
        }
        for name in top + below {
            let content = FileManager.default.contents(atPath: "\(data)/\(name)") ?? Data()
            #expect(!String(decoding: content, as: UTF8.self).contains(open), "\(name)")
        }
    }

    @Test func aCopyOpensNothingAndTheSheetRecoversEverything() async throws {
        var server = try await start(data)
        try expectNoOpenKey(in: data)
        let client = try await server.client()
        #expect(try await client.get("/home").text.contains(Self.warning))

        let away = try TempFolder("reachable", in: "/dev/shm")
        defer { withExtendedLifetime(away) {} }
        for refused in [folder.path, data + "/log", away.path + "/unmounted", "backup"] {
            #expect(try await post("/setup/backup", "folder=\(refused)", client) == 422)
        }
        #expect(try await post("/setup/backup", "folder=\(away.path)", client) != 422)
        #expect(try await client.get("/setup/backup").status == 409)
        #expect(try await !client.get("/home").text.contains(Self.warning))
        try await client.wait("/setup", for: "its only key would be lost")
        try expectNoOpenKey(in: data)
        let sheet = try await saveSheet(server)
        #expect(try await client.put(resource: "Location/ward").status == 201)

        // The passphrase is elsewhere, as for a thief of the folder, or after the home is lost.
        try FileManager.default.removeItem(atPath: config)
        for command in [
            ["token", "--server", server.url, "--wallet", server.wallet],
            ["backup", "verify", "--from", away.path, "--data", data, "--scratch", folder.path],
        ] {
            let result = try await run(command)
            #expect(result.exit != 0 && result.stderr.contains("keys are locked"), "\(result)")
        }
        #expect(try await server.stop().exit == 0)
        server = try await RunningServer.start(data, arguments: ["--secrets-from", sheet])
        #expect(try await server.client().get("/fhir/Location/ward").status == 200)
        try await server.client().wait("/setup", for: "days of history")
        #expect(try await server.stop().exit == 0)

        // The machine is lost. The restored node protects its keys again, under the same sheet.
        let restored = folder.path + "/restored"
        let result = try await run(
            ["restore", "--from", away.path, "--offline-key", sheet, "--data", restored])
        try #require(result.exit == 0, "\(result)")
        server = try await start(restored)
        try expectNoOpenKey(in: restored)
        try await server.client().wait("/fhir/Location/ward", for: #""id":"ward""#)
        #expect(try await server.client().get("/setup/recovery").status == 409)
        #expect(try await server.stop().exit == 0)
    }

    /// Takes the sheet from the console, which shows it to no other administrator, and only once.
    private func saveSheet(_ server: RunningServer) async throws -> String {
        let wallet = folder.path + "/second.wallet"
        _ = try await server.run(["wallet", "new", "--out", wallet, "--label", "Second"])
        _ = try await server.run(
            ["person", "enrol", "--wallet-public", wallet, "--role", "administrator"])
        let token = try await server.run(["token", "--wallet", wallet]).stdout
        let second = HTTPClient(url: server.url, token: token.trimmingCharacters(in: .newlines))
        #expect(try await second.get("/setup/recovery").status == 409)

        let client = try await server.client()
        let page = try await client.get("/setup/recovery").text
        let download = try #require(page.firstMatch(of: /base64,([^"]+)"/)).1
        try folder.write(try #require(Data(base64Encoded: String(download))), to: "sheet")
        chmod(folder.path + "/sheet", 0o600)
        let ending = try #require(folder.text("sheet").firstMatch(of: /(\w{6})\n-----END/)).1
        #expect(try await post("/setup/recovery", "ending=xxxxxx", client) == 422)
        #expect(try await post("/setup/recovery", "ending=\(ending)", client) != 422)
        #expect(try await client.get("/setup/recovery").status == 409)
        return folder.path + "/sheet"
    }

    @Test func aTrialIsProtectedOnceItIsReachableButNeverByASecretThatCouldBeLost() async throws {
        let backup = ["--backup-to", folder.path + "/backup"]
        let trial = try await RunningServer.start(
            data, arguments: backup, environment: ["XDG_CONFIG_HOME": config])
        #expect(try await trial.stop().exit == 0)
        #expect(FileSystem.isAbsent(config) && FileSystem.exists(data + "/recovery.key"))

        let memory = try TempFolder("reachable", in: "/dev/shm")
        defer { withExtendedLifetime(memory) {} }
        let serve = ["serve", "--data", data, "--listen", "127.0.0.1:0"] + Self.reachable
        for (environment, words) in [
            (["XDG_CONFIG_HOME": memory.path], "need a passphrase"),
            (["XDG_CONFIG_HOME": "", "HOME": data], "need a passphrase"),
            (["XDG_CONFIG_HOME": "", "HOME": folder.path + "/nobody"], "need a passphrase"),
            (["CAIRN_SECRETS_FROM": data + "/keys/../secret"], "is in the data directory"),
        ] {
            let result = try await run(serve, environment)
            #expect(result.exit == 2 && result.stderr.contains(words), "\(result)")
        }

        // A node of 0.8.0 lacks the marker, and starts as it always did.
        let directory = DataDirectory(data)
        try FileSystem.remove(directory.protectionDeferred)
        #expect(try await start(data).stop().exit == 0)
        #expect(FileSystem.isAbsent(config))

        try directory.deferProtection()
        let server = try await start(data)
        try expectNoOpenKey(in: data)
        #expect(try await server.client().get("/setup/recovery").status == 200)
        #expect(try await server.stop().exit == 0)
    }

    @Test func aContainersOwnFileSystemAndMemoryAreVolatile() {
        let mounts = """
            25 1 0:40 / / rw - overlay overlay rw
            61 25 8:1 /volumes/a /var/lib/cairn rw - ext4 /dev/sda1 rw
            62 25 0:5 / /tmp rw - tmpfs tmpfs rw
            """
        let volatile = ["0:40", "8:1", "0:5"].filter {
            Placement.isVolatile(device: $0, in: mounts)
        }
        #expect(volatile == ["0:40", "0:5"])
    }
}
