import Foundation
import LocalEtcd
import Testing

/// The program between senders and receivers that are made with the Python package `hl7`.
@Suite struct HL7InterfaceTests {
    private static let canRun =
        FileManager.default.fileExists(atPath: "/usr/bin/mllp_send")
        || ProcessInfo.processInfo.environment["CI"] != nil

    @Test(.enabled(if: canRun, "the Python package hl7 is missing (Debian: python3-hl7)"))
    func interfacesReceiveSendAndPark() async throws {
        let folder = try TempFolder("interfaces")
        let script = CairnBinary.repository.appending(path: "Tests/Interop/interfaces.py").path
        let ports = try (0..<2).map { _ in "\(try LoopbackPorts.reserve())" }
        let result = try await ChildProcess(
            "/usr/bin/python3", [script, try CairnBinary.path(), folder.path] + ports
        ).result(timeoutSeconds: 600)
        #expect(result.exit == 0, "\(result)\n\(folder.text("node.log"))")
    }

    @Test(arguments: ["interfaces", "channels"])
    func theSettingWorksUnderBothNames(setting: String) async throws {
        let folder = try TempFolder("interfaces")
        let json = #"{"\#(setting)": {"lab": {"listen": "127.0.0.1:0"}}}"#
        try folder.write(Data(json.utf8), to: "cairn.json")
        let server = try await RunningServer.start(
            folder.path + "/data", arguments: ["--config", folder.url("cairn.json").path])
        let client = try await server.client()
        let dismissal = Data(#"{"action": "dismiss", "message": "all"}"#.utf8)
        let list = try await client.get("/api/v1/hl7v2/interfaces")
        let entries = try #require(list.object["interfaces"] as? [[String: Any]], "\(list)")
        #expect(entries.compactMap { $0["name"] as? String } == ["lab"])
        let acted = try await client.send(
            "POST", "/api/v1/hl7v2/interfaces/lab", dismissal, type: "application/json")
        #expect(acted.status == 200 && acted.text.contains("parked_count"), "\(acted)")
        #expect(try await client.get("/interfaces").text.contains("Nothing is parked"))
        #expect(try await server.stop().exit == 0)
        withExtendedLifetime(folder) {}
    }

    @Test(arguments: [
        (#""lisen": "127.0.0.1:0""#, "interfaces.lab.lisen is an unknown setting"),
        (#""listen": 2575"#, "listen must be \"HOST:PORT\""),
        (#""listen": "0.0.0.0:0""#, "add clientCert for TLS, or plainFrom"),
        (#"LISTEN, "plainFrom": ["127.0.0.300"]"#, "is not an IP address"),
        (#"LISTEN, "plainFrom": ["0.0.0.0/0"]"#, "every address"),
        (#"LISTEN, "timezone": "Europe/Warsow""#, "Europe/Warsow"),
        (#"LISTEN, "charset": "8859/99""#, "8859/99"),
        (#"LISTEN, "snapshot": "yes""#, "true or false"),
        (#"LISTEN, "send": ["adt"]"#, "send requires sendTo"),
        (#"LISTEN}, "his": {LISTEN"#, "plainFrom does not tell them apart"),
        (#"LISTEN}, "lab": {LISTEN"#, "line 1: lab is given twice"),
        (#""sendTo": "127.0.0.1:PORT", "send": ["order"]"#, "expected any of: adt, orders"),
        (#""sendTo": "127.0.0.1:PORT", "send": ["adt"], "orderFormat": "x""#, "auto, orm or"),
        (#""sendTo": "127.0.0.1:PORT", "plain": false"#, "needs ca for TLS"),
        (#"LISTEN}}, "channels": {"his": {LISTEN"#, "interfaces cannot be used with channels"),
    ])
    func anInvalidSettingIsNamedInTheError(settings: String, message: String) async throws {
        let folder = try TempFolder("interfaces")
        let json = #"{"interfaces": {"lab": {\#(settings)}}}"#
            .replacing("LISTEN", with: #""listen": "127.0.0.1:0""#)
            .replacing("PORT", with: "\(try LoopbackPorts.reserve())")
        try folder.write(Data(json.utf8), to: "cairn.json")
        let result = try await CairnBinary.run([
            "serve", "--data", folder.path + "/data", "--listen", "127.0.0.1:0", "--config",
            folder.url("cairn.json").path,
        ])
        #expect(result.exit == 2 && result.stderr.contains(message), "\(result)")
    }
}
