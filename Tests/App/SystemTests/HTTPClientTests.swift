import Foundation
import TestSupport
import Testing

/// Other people's HTTP clients and proxies, with their defaults.
@Suite(.serialized) struct HTTPClientTests {
    private let bench: Bench
    private let token: String

    private var url: String { bench.server.url }

    init() async throws {
        let script = CairnBinary.repository.appending(path: "Scripts/install-packages.sh").path
        let installed = try await ChildProcess(script, ["--clients"]).result(timeoutSeconds: 900)
        try #require(installed.exit == 0, "\(installed)")
        bench = try await Bench.start("clients")
        token = try #require(bench.client.token)
    }

    private func output(_ command: String...) async throws -> String {
        let result = try await ChildProcess("/usr/bin/env", command).result(timeoutSeconds: 120)
        try #require(result.exit == 0, "\(result)")
        return result.stdout
    }

    @Test(.soak) func javaAndCurlOfferHTTP2AndGoOn() async throws {
        let source = CairnBinary.repository.appending(path: "Tests/Interop/DefaultClient.java").path
        #expect(try await output("java", source, url, token) == "201\n200\n201\n200\n")
        let connections = try await output(
            "curl", "--silent", "--http2", "--write-out", "%{num_connects} ", url + "/livez",
            url + "/livez")
        #expect(connections == "ok\n1 ok\n0 ")
    }

    @Test(.soak) func loadGeneratorsComplete() async throws {
        for option in ["-q", "-k"] {
            let report = try await output("ab", option, "-n", "200", "-c", "4", url + "/livez")
            #expect(report.contains(/Complete requests: +200\nFailed requests: +0/), "\(report)")
        }
        let report = try await output(
            "h2load", "--h1", "-n", "200", "-c", "4", "-m", "5", url + "/livez")
        #expect(report.contains("200 2xx"), "\(report)")
    }

    /// By default, nginx speaks HTTP/1.0 to its upstream.
    @Test(.soak) func nginxPassesLargeAndStreamedResponsesOn() async throws {
        let port = try Network.freePort()
        let configuration = """
            daemon off; master_process off; pid nginx.pid; events {}
            http {
                access_log off;
                client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .;
                scgi_temp_path .; uwsgi_temp_path .;
                server {
                    listen 127.0.0.1:\(port);
                    location / { proxy_pass \(url); proxy_buffering off; }
                }
            }
            """
        try bench.folder.write(Data(configuration.utf8), to: "nginx.conf")
        let nginx = try ChildProcess(
            "/usr/sbin/nginx", ["-p", bench.folder.path, "-c", "nginx.conf", "-e", "stderr"])
        defer { nginx.signal(SIGTERM) }
        let client = HTTPClient(url: "http://127.0.0.1:\(port)", token: token)
        try await Network.eventually("nginx answers") {
            ((try? await client.get("/livez").status) == 200, nginx.stderr)
        }
        #expect(try await client.put(resource: "Patient/a").status == 201)
        #expect(try await client.get("/fhir/metadata").object["fhirVersion"] as? String == "4.0.1")
        let events = try await ChildProcess(
            "/usr/bin/curl",
            [
                "--silent", "--max-time", "3", "--header", "Authorization: Bearer \(token)",
                client.url + "/api/v1/ledger/main/events",
            ]
        ).result(timeoutSeconds: 60).stdout
        #expect(events.contains("event: ") && !events.contains("\r\n"), "\(events)")
    }
}
