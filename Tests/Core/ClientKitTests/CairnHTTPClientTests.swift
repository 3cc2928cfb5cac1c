import ClientKit
import Foundation
import Identity
import LedgerCore
import TestSupport
import Testing

@Suite("Whether a request did what it asks for") struct CairnHTTPClientTests {
    private func with(
        _ server: NoticeReceiver, _ body: (CairnHTTPClient) async throws -> Void
    ) async throws {
        defer { server.stop() }
        let address = try #require(HTTPURL(base: "http://127.0.0.1:\(server.port)"))
        try await CairnHTTPClient.with(server: address, body: body)
    }

    /// A proxy's redirect from http to https is neither a successful delete nor a download.
    @Test func redirectIsReportedAsAFailure() async throws {
        let proxy = try NoticeReceiver(
            answer: "301 Moved Permanently\r\nlocation: https://records.example/fhir/Binary/1")
        try await with(proxy) { client in
            let error = await #expect(throws: ClientError.self) {
                try await client.send(ClientRequest(.delete, "/fhir/Binary/1"))
            }
            #expect(error?.code == "moved")
            #expect(error?.message.contains("https://records.example/") == true)
            await #expect(throws: ClientError.self) {
                try await FileReceiver(client: client).receive("/fhir/Binary/1") { _ in }
            }
        }
    }

    /// A user who repeated the command instead would create two shares.
    @Test func submissionIsRetriedOnceAfterAGatewayTimeout() async throws {
        let proxy = try NoticeReceiver(answer: "504 Gateway Timeout")
        let wallet = try Wallet(
            network: Digest.sha256([1]), person: Fresh.identifier(), member: nil, label: "x",
            server: nil, keys: [WalletKey.generate(.ed25519)])
        try await with(proxy) { client in
            await #expect(throws: ClientError.self) {
                try await client.submit([1], to: "sharing", wallet, channel: "main", nowMs: 1)
            }
        }
        #expect(proxy.requests.count { $0.hasPrefix("POST /api/v1/ledger/main/") } == 2)
    }

    /// Of a folder in which somebody writes, all other files can still be loaded.
    @Test func aFileThatGrowsIsNotTheServersFault() async throws {
        let path = FileManager.default.temporaryDirectory
            .appending(path: "cairn-growing-\(UUID().uuidString)").path
        try Data("abcdef".utf8).write(to: URL(filePath: path))
        defer { try? FileManager.default.removeItem(atPath: path) }
        try await with(try NoticeReceiver()) { client in
            let error = await #expect(throws: ClientError.self) {
                try await client.send(
                    ClientRequest(
                        .put, "/fhir/Binary/1",
                        body: .file(path: path, sizeBytes: 3, digest: Digest.sha256([1]))))
            }
            #expect(error?.message == "\(path): changed during the upload")
        }
    }
}
