import CLIKit
import Foundation
import TestSupport
import Testing

/// Every route of a real node against the API's own description, by schemathesis.
@Suite("The API as described")
struct OpenAPITests {
    private static let operationsInPart = 80

    @Test(
        .soak,
        .enabled("schemathesis needs python3 with venv, pip and a network", Schemathesis.isWanted))
    func answersAreAsTheDocumentSays() async throws {
        var random = SeededGenerator(announcing: "schemathesis")
        let seed = UInt32.random(in: 1...UInt32.max, using: &random)
        let bench = try await Bench.start("openapi")
        let body = Data(Sample.patient(family: "Described").utf8)
        for _ in 0..<3 {
            #expect(try await bench.client.send("POST", "/fhir/Patient", body).status == 201)
        }
        // The long run outlasts a token, so each part gets its own.
        let names = try await operationNames(bench)
        let parts = stride(from: 0, to: names.count, by: Self.operationsInPart).map {
            names[$0...].prefix(Self.operationsInPart).flatMap { ["--include-name", $0] }
        }
        for filter in Soak.isOn ? parts : [[]] {
            let token = try await bench.server.token()
            let result = try await Schemathesis.check(
                [bench.server.url, token, String(seed), Soak.isOn ? "20" : "1"] + filter)
            #expect(result.exit == 0, "\(result)")
            let wanted = filter.count { $0.contains(" /") && !$0.hasSuffix("/events") }
            #expect(filter.isEmpty || result.stdout.contains(" \(wanted) selected"), "\(result)")
        }
        #expect(try await bench.server.client().get("/livez").status == 200)
        #expect(bench.server.isRunning)
    }

    /// Each operation of the document as schemathesis names it, such as `GET /livez`.
    private func operationNames(_ bench: Bench) async throws -> [String] {
        let document = try await bench.client.get("/api/v1/openapi.json").object
        let paths = try #require(document["paths"] as? [String: [String: Any]])
        return paths.sorted { $0.key < $1.key }.flatMap { path, operations in
            operations.keys.sorted().map { "\($0.uppercased()) \(path)" }
        }
    }
}

/// What a program says of its version.
@Suite("One version")
struct VersionTests {
    /// The program, the API's description, discovery and FHIR's statement say the same.
    @Test func allSayTheSame() async throws {
        let said = try await CairnBinary.run(["--version"])
        let version = String(said.stdout.prefix { !$0.isWhitespace })
        #expect(said.stdout == version + (Installation.isQuickBuild ? " (quick build)\n" : "\n"))
        #expect(said.exit == 0 && version.split(separator: ".").count == 3, "\(said)")
        let bench = try await Bench.start("version")
        let document = try await bench.client.get("/api/v1/openapi.json").object
        #expect((document["info"] as? [String: Any])?["version"] as? String == version)
        let discovery = try await bench.client.get("/.well-known/cairn").object
        #expect(discovery["version"] as? String == version)
        let statement = try await bench.client.get("/fhir/metadata").object
        let software = try #require(statement["software"] as? [String: Any])
        #expect(software["version"] as? String == version)
    }
}

/// The script that installs schemathesis and runs it.
private enum Schemathesis {
    /// The token's lifetime. After it every route would answer 401, and so pass untested.
    private static let secondsMax = 900.0

    static func check(_ arguments: [String]) async throws -> CommandResult {
        let script = CairnBinary.repository.appending(path: "Scripts/check-openapi.sh").path
        return try await ChildProcess(script, arguments).result(timeoutSeconds: secondsMax)
    }

    /// That it cannot be installed is no failure, but in CI, where its tests are not skipped.
    static func isWanted() async throws -> Bool {
        if ProcessInfo.processInfo.environment["CI"]?.isEmpty == false { return true }
        return try await check(["--prepare"]).exit != 3
    }
}
