import Foundation
import TestSupport
import Testing

/// Where a node keeps fragments, as an operator sets it up: docs/operations/storage.md.
@Suite("Providers of a node", .serialized)
struct ProviderSetTests {
    /// A data folder with a file of providers and the account of the test service.
    private func folder(_ providers: String) throws -> TempFolder {
        let folder = try TempFolder("providers")
        try FileManager.default.createDirectory(
            at: folder.url("data"), withIntermediateDirectories: true)
        try folder.write(Data(providers.utf8), to: "data/providers.json")
        let account = folder.url("account").path
        let isThere = FileManager.default.createFile(
            atPath: account, contents: Data(S3Service.credentials.utf8),
            attributes: [.posixPermissions: 0o600])
        #expect(isThere)
        return folder
    }

    /// Three folders and three buckets: one of each is lost or lies, and records open; who lies is
    /// named in log and metrics.
    @Test(.soak, .enabled(if: S3Service.isThere, Comment(rawValue: S3Service.absence)))
    func aNodeLivesOnFoldersAndBuckets() async throws {
        let service = try S3Service.shared.get()
        let start = "node-\(UUID().uuidString)"
        let entries = (1...6).map { number in
            number <= 3
                ? #"{"name": "disk\#(number)", "directory": "providers/disk\#(number)"}"#
                : """
                {"name": "cloud\(number)", "bucket": "\(S3Service.bucket)", "region": "us-east-1",
                 "endpoint": "http://localhost:\(service.port)", "prefix": "\(start)-\(number)",
                 "credentials": "../account"}
                """
        }
        let folder = try folder("{\"providers\": [\(entries.joined(separator: ", "))]}")
        let data = folder.path + "/data"
        let first = try await RunningServer.start(data)
        // Each in a pack of its own, so that every provider is asked for some.
        let ids = (1...12).map { "p\($0)" }
        for id in ids {
            let body = Data(Sample.patient(family: "Cloudy", id: id).utf8)
            #expect(try await first.client().send("PUT", "/fhir/Patient/\(id)", body).status == 201)
        }
        #expect(try await first.stop().exit == 0)
        #expect(try await CairnBinary.run(["verify", "--data", data]).exit == 0)

        try FileManager.default.removeItem(atPath: data + "/cache")
        try FileManager.default.removeItem(atPath: data + "/providers/disk1")
        let liar = "\(start)-4"
        try service.set("lie", below: liar)
        defer { try? service.set(nil, below: liar) }
        let second = try await RunningServer.start(data)
        let client = try await second.client()
        for id in ids {
            #expect(try await client.get("/fhir/Patient/\(id)").text.contains("Cloudy"))
        }
        let metric = #"cairn_provider_wrong_fragments{provider="cloud4"} "#
        let figures = try await client.get("/metrics").text
        #expect(figures.contains(metric) && !figures.contains(metric + "0"), "\(figures)")
        #expect(try await second.stop().exit == 0)
        let log = try String(contentsOfFile: data + "/log/cairn.log", encoding: .utf8)
        #expect(log.contains("returned corrupt data") && log.contains("cloud4"), "\(log)")
        #expect(!log.contains("testing"))
    }

    /// What is wrong with the file is said before anything is founded.
    @Test(arguments: [
        (#"{"providers": []}"#, "6 fragments need as many backends"),
        (#"{"providers": [], "margin": 2}"#, "unknown setting margin"),
        (#"{"providers": [{"name": "a", "directory": "x", "bucket": "y"}]}"#, "not both"),
        (#"{"providers": [{"name": "a b", "directory": "x"}]}"#, "must have 1 to 64 letters"),
        (#"{"providers": [{"name": "a"}]}"#, "a needs a directory, a peer, ipfs, or a bucket"),
        (#"{"providers": [{"name": "a", "ipfs": "x", "bucket": "y"}]}"#, "only one of ipfs"),
        (#"{"providers": [{"name": "a", "peer": "https://x"}]}"#, "its member's id in member"),
        (#"{"providers": [{"directory": "a"}]}"#, "name is missing"),
        (#"{"providers": [], "residency": ["Germany"]}"#, "must be an ISO 3166-1 code"),
        (#"{"providers": [{"name": "a", "directory": "x", "tier": "warm"}]}"#, "hot or cold"),
        (#"{"providers": [{"name": "a", "directory": "x", "tier": "cold"}]}"#, "coldAfterDays"),
        ("providers", "the file is not valid JSON"),
    ])
    func aWrongFileIsToldInWords(_ text: String, _ problem: String) async throws {
        let folder = try folder(text)
        let result = try await CairnBinary.run(
            ["serve", "--data", folder.path + "/data", "--listen", "127.0.0.1:0"])
        #expect(result.exit == 2, "\(result)")
        #expect(result.stderr.contains("providers.json: ") && result.stderr.contains(problem))
        let names = try FileManager.default.contentsOfDirectory(atPath: folder.path + "/data")
        #expect(names == ["providers.json"])
    }
}
