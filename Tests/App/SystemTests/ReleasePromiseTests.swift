import Foundation
import TestSupport
import Testing

/// Whatever a release stored or signed must keep working, and so must the commands and routes in
/// the last release's manual (`Tests/Fixtures/README.md`).
@Suite("A release's data and interface keep working", .serialized)
struct ReleasePromiseTests {
    static let releases = ["v0.4.0", "v0.5.0", "v0.6.0", "v0.7.0", last]
    private static let last = "v0.8.0"

    /// The first path segments of the routes for programs. The others are the console's.
    private static let programRoots: Set<Substring> = [
        ".well-known", "api", "cds-services", "dicomweb", "directory", "epcis", "fhir", "livez",
        "metrics", "oauth", "readyz", "xca", "xds",
    ]
    /// The console's routes that the manual offers to programs.
    private static let programForms: Set<Substring> = [
        "/prescribe/{id}", "/new-order/{id}", "/care/patients/{id}/note",
    ]
    /// What the last release had, but its manual did not show.
    private static let undocumentedFlags = [
        "genome variants": ["region"], "study extract": ["study"], "study propose": ["title"],
    ]
    private static let undocumentedRoutes = [
        "get /api/v1/hl7v2/channels", "post /api/v1/hl7v2/channels/{id}",
    ]

    /// `expected.json`: paths below `/fhir`, each with the digest of its resource.
    private struct Expected: Decodable {
        let hospital: [String: String]
        let clinic: [String: String]
        let erased: String
    }

    /// `surface.json`: long flags by command, and routes as "method path".
    private struct Surface: Decodable {
        let commands: [String: [String]]
        let routes: [String]
    }

    @Test(arguments: releases)
    func bothMembersReadTheirRecordsAndAcceptWrites(_ release: String) async throws {
        let fixture = try await ReleaseFixture(release)
        let expected = try fixture.decode(Expected.self, from: "expected.json")
        let network = try await Network(clinicData: fixture.path("clinic")) { data in
            try FileManager.default.moveItem(atPath: fixture.path("hospital"), toPath: data)
        }
        try await network.startClinic(
            arguments: ["--leader", "https://127.0.0.1:\(network.peerPort)"])
        try await network.agree()
        let members = [
            (network.hospital, expected.hospital), (try network.second(), expected.clinic),
        ]
        for (server, records) in members {
            let client = try await server.client()
            try await expectRecords(records, at: client)
            let isConverted = server.stderr.contains("converting the search index")
            #expect(isConverted == (release < "v0.8.0"), "\(server.stderr)")
            try await expectReindexing(of: records, at: client)
            #expect(try await client.get("/fhir/\(expected.erased)").status == 410)
            let body = Data(Sample.patient(family: "Later").utf8)
            let written = try await client.send("POST", "/fhir/Patient", body)
            try #require(written.status == 201, "\(written)")
            let id = try #require(written.object["id"] as? String)
            #expect(try await client.get("/fhir/Patient/\(id)").text.contains("Later"))
        }
        try await network.agree()
        let verified = try await network.stopAndVerify()
        #expect(verified.map(\.exit) == [0, 0], "\(verified)")
        withExtendedLifetime(fixture) {}
    }

    @Test(arguments: releases)
    func theProofAndTheErasureCertificateVerify(_ release: String) async throws {
        let fixture = try await ReleaseFixture(release)
        for command in [
            ["verify", "--proof", fixture.path("record.proof")],
            ["audit", "erasure", fixture.path("erasure.cert")],
        ] {
            let result = try await CairnBinary.run(
                command + ["--trust", fixture.path("members.keys")])
            #expect(result.exit == 0 && result.stdout.contains(" is valid"), "\(result)")
        }
        withExtendedLifetime(fixture) {}
    }

    @Test func everyDocumentedCommandAndFlagStillExists() async throws {
        let surface = try await ReleaseFixture(Self.last).decode(Surface.self, from: "surface.json")
        let current = try await HelpDump.root().flagsByCommand()
        #expect(!surface.commands.isEmpty)
        for (command, flags) in surface.commands {
            let found = current[command]
            #expect(found != nil, "`cairn \(command)` is gone")
            let promised = Set(flags).subtracting(Self.undocumentedFlags[command] ?? [])
            #expect(promised.subtracting(found ?? []) == [], "flags of `cairn \(command)`")
        }
    }

    @Test func everyRouteForProgramsStillExists() async throws {
        let fixture = try await ReleaseFixture(Self.last)
        let surface = try fixture.decode(Surface.self, from: "surface.json")
        let server = try await RunningServer.start(fixture.path("hospital"))
        let document = try await server.client().get("/api/v1/openapi.json").object
        let paths = try #require(document["paths"] as? [String: [String: Any]])
        let routes = paths.flatMap { path, methods in methods.keys.map { "\($0) \(path)" } }
        let promised = surface.routes.filter { route in
            let path = route.drop { $0 != "/" }
            let root = path.dropFirst().prefix { $0 != "/" }
            return Self.programRoots.contains(root) || Self.programForms.contains(path)
        }
        #expect(!promised.isEmpty)
        #expect(Set(promised).subtracting(Self.undocumentedRoutes).subtracting(routes) == [])
        _ = try await server.stop()
        withExtendedLifetime(fixture) {}
    }

    /// 0.4.0 did not index `status`. The clinic has copies beside its own records.
    private func expectReindexing(of records: [String: String], at client: HTTPClient) async throws
    {
        try await Network.eventually("reindexing ends") {
            let status = try await client.get("/fhir/$reindex").text
            return (status.contains("completed"), status)
        }
        let all = try await client.get("/fhir/Observation?_count=1000").object
        let entries = try #require(all["entry"] as? [[String: Any]])
        let final = entries.count {
            ($0["resource"] as? [String: Any])?["status"] as? String == "final"
        }
        #expect(final >= records.keys.count { $0.hasPrefix("Observation/") })
        #expect(try await client.count("Observation?status=final") == final)
    }

    /// Reads every record and compares its digest, which is defined by Python's JSON encoding.
    private func expectRecords(_ records: [String: String], at client: HTTPClient) async throws {
        try #require(!records.isEmpty)
        var members: [String] = []
        for path in records.keys {
            let answer = try await client.get("/fhir/\(path)")
            try #require(answer.status == 200, "\(path): \(answer)")
            members.append("\"\(path)\":\(answer.text)")
        }
        let script = CairnBinary.repository.appending(path: "Tests/Fixtures/digest.py").path
        let python = try ChildProcess(
            "/usr/bin/env", ["python3", script], input: "{\(members.joined(separator: ","))}")
        let result = try await python.result(timeoutSeconds: 60)
        try #require(result.exit == 0, "\(result)")
        let digests = try JSONDecoder().decode(
            [String: String].self, from: Data(result.stdout.utf8))
        #expect(records.filter { digests[$0.key] != $0.value }.keys.sorted() == [])
    }
}
