import HTTPKit
import HTTPTypes
import NodeSupport
import FeatureKit
import Identity
import LedgerCore
import LedgerRuntime
import Testing

@testable import SampleLogin

/// Where one-click login is refused. `DemoTests` covers where it works.
@Suite struct SampleLoginTests {
    @Test func aListOfPeopleOpensNothingOutsideASampleNetwork() async throws {
        try await TestServer.with { server in
            let login = LoginChoice(
                label: "doctor", name: "Ada Byron", title: "Doctor", suggestion: "",
                account: .local(person: "\(server.wallet.person)", keys: []))
            let directory = server.node.configuration.directory.path
            try LoginChoice.write([login], toDirectory: directory)
            #expect(try LoginChoice.read(fromDirectory: directory).count == 1)
            let nobody = TestServer.Credential.none
            let start = try await server.send(
                "GET", "/", as: nobody, headers: [("accept", "text/html")])
            #expect(start.status == 200 && !start.text.contains("Ada Byron"))
            #expect(try await server.send("GET", "/console/sample", as: nobody).status == 404)
            let answer = try await server.send(
                "POST", "/console/sample", as: nobody, body: Array(#"{"label":"doctor"}"#.utf8))
            #expect(answer.status == 404 && answer.headers["set-cookie"] == nil)
            let intent =
                #"{"id":"\#(Digest.zero)","purpose":1}"#
            let signed = try await server.send(
                "POST", "/console/sample/stamps", headers: [("content-type", "application/json")],
                body: Array(intent.utf8))
            #expect(signed.status == 404)
        }
    }

    @Test(
        arguments: [
            ("localhost", nil, "localhost:8080", nil, true),
            ("::1", nil, "[::1]:8080", nil, true),
            ("0.0.0.0", nil, "localhost:8080", nil, false),
            ("localhost", "https://demo.example", "localhost:8080", nil, false),
            ("localhost", nil, "localhost.example:8080", nil, false),
            ("localhost", nil, "localhost:8080", "Forwarded", false),
        ] as [(String, String?, String, String?, Bool)])
    func onlyARequestFromThisMachineIsLocal(
        listen: String, publicURL: String?, authority: String, field: String?, isLocal: Bool
    ) {
        var head = HTTPRequest(method: .get, scheme: "http", authority: authority, path: "/")
        if let name = field.flatMap({ HTTPField.Name($0) }) { head.headerFields[name] = "for=x" }
        let configuration = GatewayConfiguration(host: listen, version: "0", publicURL: publicURL)
        #expect(configuration.isLocal(head) == isLocal)
    }
}
