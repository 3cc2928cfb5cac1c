import Foundation
import Testing

@Suite("A node that does not start says why", .serialized)
struct CommandServeTests {
    private func serve(
        _ data: String, listen: String = "127.0.0.1:0"
    ) async throws -> CommandResult {
        try await CairnBinary.run(
            ["serve", "--data", data, "--listen", listen, "--public-url", "https://a.example"],
            timeoutSeconds: 20)
    }

    private func expect(
        _ result: CommandResult, _ exit: Int32, _ words: String...,
        place: SourceLocation = #_sourceLocation
    ) {
        #expect(result.exit == exit, "\(result)", sourceLocation: place)
        for part in words {
            #expect(result.stderr.contains(part), "\(part)\n\(result)", sourceLocation: place)
        }
    }

    @Test func whatIsNoFolderIsWrongUsage() async throws {
        let folder = try TempFolder("serve")
        try folder.write(Data("x".utf8), to: "file")
        expect(try await serve(folder.url("file").path), 2, "is a file, not a folder", "hint: ")
        expect(try await serve("/proc/x"), 2, "error: cannot create directory /proc/x", "hint: ")
    }

    /// Nothing is founded among somebody's files.
    @Test func aFolderOfOtherThingsIsLeftAlone() async throws {
        let folder = try TempFolder("serve")
        try folder.write(Data("x".utf8), to: "thesis.txt")
        expect(
            try await serve(folder.path), 2, "not a data directory", "thesis.txt", "hint: specify")
        let names = try FileManager.default.contentsOfDirectory(atPath: folder.path)
        #expect(names == ["thesis.txt"])
    }

    @Test func anEmptyFolderAndAFileSystemsOwnWillDo() async throws {
        let folder = try TempFolder("serve")
        try FileManager.default.createDirectory(
            at: folder.url("lost+found"), withIntermediateDirectories: true)
        try folder.write(Data(), to: ".hidden")
        let server = try await RunningServer.start(folder.path)
        #expect(try await server.stop().exit == 0)
    }

    /// As people begin it over `ssh`: the log's lines went into whatever file came in the place of
    /// standard error.
    @Test func whatAShellClosedIsNoFileOfTheNode() async throws {
        let folder = try TempFolder("serve")
        let data = folder.url("data").path
        let command = #"exec "$0" serve --data "$1" --listen 127.0.0.1:0 <&- >&- 2>&-"#
        let child = try ChildProcess("/bin/sh", ["-c", command, try CairnBinary.path(), data])
        try await Network.eventually("the network is founded") {
            let log = FileManager.default.contents(atPath: data + "/log/cairn.log") ?? Data()
            return (log.range(of: Data("founded a network".utf8)) != nil, "\(log.count) bytes")
        }
        for place in 0...2 {
            let file = try FileManager.default.destinationOfSymbolicLink(
                atPath: "/proc/\(child.pid)/fd/\(place)")
            #expect(file == "/dev/null", "\(place)")
        }
    }

    @Test func missingPartsComeFromABackup() async throws {
        for part in ["keys", "keys/node.keys", "genesis.cairn"] {
            let folder = try TempFolder("serve")
            let data = folder.url("data").path
            #expect(try await RunningServer.start(data).stop().exit == 0)
            try FileManager.default.removeItem(atPath: "\(data)/\(part)")
            let result = try await serve(data)
            expect(result, 1, "error: \(data)/\(part)", "hint: restore the ", "backup")
            #expect(!result.stderr.contains("create it"), "\(result)")
        }
    }

    /// Even where the authority answers at once, each timestamp would come too late.
    @Test(arguments: [(60, 60), (60, 30), (nil, 1_800), (20_000, nil)] as [(Int?, Int?)])
    func aWindowThatNoTimestampKeepsIsWrongUsage(_ interval: Int?, _ window: Int?) async throws {
        let folder = try TempFolder("serve")
        var settings: [String: Any] = ["timestampAuthority": "http://127.0.0.1:1/"]
        settings["timestampIntervalSeconds"] = interval
        settings["timestampWindowSeconds"] = window
        try folder.write(
            try JSONSerialization.data(withJSONObject: settings), to: "config.json")
        let data = folder.url("data").path
        let result = try await CairnBinary.run(
            ["serve", "--data", data, "--config", folder.url("config.json").path],
            timeoutSeconds: 20)
        expect(result, 2, "all would be overdue", "hint: set timestampWindowSeconds well above")
        #expect(!FileManager.default.fileExists(atPath: data + "/genesis.cairn"))
    }

    /// Before anything is founded.
    @Test(arguments: [
        (#"{"reserveMiB": "100"}"#, "reserveMiB has the wrong type"),
        (#"{"timestampRequired": 1}"#, "timestampRequired has the wrong type"),
        (#"{"cacheGiB": 1.5}"#, "cacheGiB"),
        (#"{"logLevel": "verbose"}"#, "logLevel must be one of: trace, debug, info"),
        (#"{"reserveMB": 100}"#, "unknown setting reserveMB"),
        (#"{"reserveMiB": 100"#, "invalid JSON"),
    ])
    func aWrongSettingIsNamed(_ text: String, _ words: String) async throws {
        let folder = try TempFolder("serve")
        try folder.write(Data(text.utf8), to: "config.json")
        let data = folder.url("data").path
        let result = try await CairnBinary.run(
            ["serve", "--data", data, "--config", folder.url("config.json").path],
            timeoutSeconds: 20)
        expect(result, 2, words, "hint: expected a JSON object with any of: ")
        #expect(!FileManager.default.fileExists(atPath: data + "/genesis.cairn"))
    }

    @Test func everySettingIsExplained() async throws {
        let folder = try TempFolder("serve")
        try folder.write(Data(#"{"x": 1}"#.utf8), to: "config.json")
        let result = try await CairnBinary.run(
            ["serve", "--config", folder.url("config.json").path], timeoutSeconds: 20)
        let list = result.stderr.components(separatedBy: "any of: ").last ?? ""
        let names = list.split { ", \n".contains($0) }
        #expect(names.count > 30 && names.contains("reserveMiB"), "\(result)")
        let page = CairnBinary.repository.appending(path: "docs/reference/configuration.md")
        let text = try String(contentsOf: page, encoding: .utf8)
        #expect(names.filter { !text.contains("`\($0)`") } == [])
    }

    /// Somebody may rely on what they write there.
    @Test func settingsThatTheNetworkDoesNotTakeAnyMoreAreNamed() async throws {
        let folder = try TempFolder("serve")
        let data = folder.url("data").path
        func said(_ settings: String) async throws -> [Substring] {
            try folder.write(Data(settings.utf8), to: "config.json")
            let server = try await RunningServer.start(
                data, arguments: ["--config", folder.url("config.json").path])
            #expect(try await server.stop().exit == 0)
            return server.stderr.split(separator: "\n").filter { $0.contains("are ignored") }
        }
        #expect(try await said(#"{"sharing": "opt-in"}"#).isEmpty)
        #expect(try await said(#"{"sharing": "opt-in", "silenceSeconds": 3600}"#).isEmpty)
        let lines = try await said(#"{"sharing": "opt-out", "silenceSeconds": 60}"#)
        #expect(lines.count == 1 && lines[0].contains("sharing, silenceSeconds"), "\(lines)")
    }

    /// With fewer states a start after a crash would lack pages of the one that it goes on from.
    @Test func fewerStatesThanACrashNeedsAreWrongUsage() async throws {
        let folder = try TempFolder("serve")
        try folder.write(Data(#"{"stateHistoryBlocks": 100}"#.utf8), to: "config.json")
        let result = try await CairnBinary.run(
            [
                "serve", "--data", folder.url("data").path, "--config",
                folder.url("config.json").path,
            ], timeoutSeconds: 20)
        expect(result, 2, "stateHistoryBlocks must be a number from 1024 to 1000000", "hint: ")
    }

    @Test func addressesThatCannotBeTakenAreToldInWords() async throws {
        let folder = try TempFolder("serve")
        let first = try await RunningServer.start(folder.url("one").path)
        let taken = try await serve(folder.url("two").path, listen: first.address)
        expect(taken, 4, "\(first.address): another program uses the port", "hint: stop it, or")
        #expect(!taken.stderr.contains("errno"), "\(taken)")
        let unknown = try await serve(folder.url("two").path, listen: "nobody.invalid:0")
        expect(unknown, 4, "error: cannot listen on nobody.invalid:0: the name does not", "hint: ")
        let elsewhere = try await serve(folder.url("two").path, listen: "192.0.2.1:0")
        expect(elsewhere, 4, "error: cannot listen on 192.0.2.1:0: ", "hint: specify an address")
    }

    @Test func plainHTTPIsServedBeyondLoopbackOnlyToAProxy() async throws {
        let folder = try TempFolder("serve")
        let data = folder.url("all").path
        let open = try await CairnBinary.run(["serve", "--data", data, "--listen", "0.0.0.0:0"])
        #expect(open.exit == 2 && open.stderr.contains("plain HTTP"), "\(open)")
        #expect(!FileManager.default.fileExists(atPath: data))
        let proxied = try await RunningServer.start(
            data, listen: "0.0.0.0:0", arguments: ["--public-url", "https://records.example.org"])
        #expect(try await proxied.stop().exit == 0)
    }
}
