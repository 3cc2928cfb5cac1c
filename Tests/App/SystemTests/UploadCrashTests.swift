import Foundation
import TestSupport
import Testing

/// A server that dies between a file's last byte and the answer.
@Suite("The end of an upload", .serialized)
struct UploadCrashTests {
    /// Sealed and not handed in; in the chain and not applied; everywhere and not answered.
    @Test(arguments: Soak.variants(["after-chain-sync"], more: ["after-vault", "after-index"]))
    func theFileIsThereOnceWhereverTheServerDies(_ place: String) async throws {
        let folder = try TempFolder("upload")
        let file = folder.url("note").path
        try folder.write(Sample.bytes(100_000), to: "note")
        let first = try await RunningServer.start(folder.path + "/data", crashAt: place)
        let put = try ChildProcess(
            try CairnBinary.path(), ["put", "--json", file], environment: first.environment)
        #expect(try await first.ended(timeoutSeconds: 30).exit == 128 + SIGKILL)
        let second = try await RunningServer.start(first.data, listen: first.address)
        let sent = try await put.result(timeoutSeconds: 60)
        #expect(sent.exit == 0, "\(sent)")
        let answer = try JSONSerialization.jsonObject(with: Data(sent.stdout.utf8))
        let resource = try #require((answer as? [String: Any])?["resource"] as? String)
        let client = try await second.client()
        #expect(try await client.count("Binary") == 1)
        let read = try await client.get("/fhir/\(resource)", headers: ["Accept": "*/*"])
        #expect(read.body == Sample.bytes(100_000))
        #expect(try await second.stop().exit == 0)
        let verified = try await CairnBinary.run(["verify", "--data", first.data])
        #expect(verified.exit == 0, "\(verified)")
    }
}
