import Foundation
import Testing

@Suite struct CertificateRenewalTests {
    private let folder: TempFolder

    init() throws { folder = try TempFolder("renewal") }

    @discardableResult private func shell(_ command: String) async throws -> String {
        let result = try await ChildProcess("/bin/sh", ["-c", "cd \(folder.path) && \(command)"])
            .result(timeoutSeconds: 60)
        return result.stdout + result.stderr
    }

    private func issue(_ name: String, days: Int) async throws {
        for file in ["node", "peer"] {
            try await shell(
                "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes "
                    + "-days \(days) -subj /CN=\(name) -keyout \(file).key -out \(file).pem")
        }
    }

    @Test func listenersTakeNewCertificatesAndKeepGoodOnes() async throws {
        try await issue("first", days: 25)
        let mllp = try Network.freePort()
        let dicom = try Network.freePort()
        let data = folder.path + "/data"
        let identity = #""cert":"\#(folder.path)/node.pem","key":"\#(folder.path)/node.key""#
        let peer =
            #""user":"\#(String(repeating: "a", count: 32))","#
            + #""clientCert":"\#(folder.path)/peer.pem""#
        let json =
            #"{"interfaces":{"lab":{"listen":"127.0.0.1:\#(mllp)",\#(identity),\#(peer)}},"#
            + #""dicom":{"listen":"127.0.0.1:\#(dicom)",\#(identity),"peers":{"CT":{\#(peer)}}}}"#
        try folder.write(Data(json.utf8), to: "cairn.json")
        let server = try await RunningServer.start(
            data, arguments: ["--config", folder.path + "/cairn.json"])
        let client = try await server.client()
        #expect(try await client.get("/readyz").text.contains("a certificate needs replacing"))
        try await issue("second", days: 90)
        try await client.wait("/api/v1/checks", for: "None expires sooner")
        try await shell("echo torn > node.key")
        try await client.wait("/api/v1/checks", for: "keeps the old files")
        // Before TLS 1.3, a client learns in the handshake whether its certificate is admitted.
        let said = try await shell(
            "openssl s_client -brief -tls1_2 -connect 127.0.0.1:\(mllp) "
                + "-cert peer.pem -key peer.key </dev/null")
        #expect(said.contains("second") && said.contains("ESTABLISHED"), "\(said)")
        let echo = try await shell(
            "echoscu -v -aet CT -aec CAIRN +tls peer.key peer.pem +cf node.pem 127.0.0.1 \(dicom)")
        #expect(echo.contains("Association Accepted"), "\(echo)")
        #expect(try await server.stop().exit == 0)
    }
}
