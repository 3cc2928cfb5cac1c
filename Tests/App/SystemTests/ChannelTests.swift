import Foundation
import LocalEtcd
import Testing

/// The program between senders and receivers that are made with the Python package `hl7`.
@Suite struct HL7ChannelTests {
    private static let canRun =
        FileManager.default.fileExists(atPath: "/usr/bin/mllp_send")
        || ProcessInfo.processInfo.environment["CI"] != nil

    @Test(.enabled(if: canRun, "the Python package hl7 is missing (Debian: python3-hl7)"))
    func channelsReceiveSendAndPark() async throws {
        let folder = try TempFolder("channels")
        let script = CairnBinary.repository.appending(path: "Tests/Interop/channels.py").path
        let ports = try (0..<2).map { _ in "\(try LoopbackPorts.reserve())" }
        let result = try await ChildProcess(
            "/usr/bin/python3", [script, try CairnBinary.path(), folder.path] + ports
        ).result(timeoutSeconds: 600)
        #expect(result.exit == 0, "\(result)\n\(folder.text("node.log"))")
    }

    @Test(arguments: [
        (#""lisen": "127.0.0.1:0""#, "channels.lab.lisen is an unknown setting"),
        (#""listen": 2575"#, "listen must be \"HOST:PORT\""),
        (#""listen": "0.0.0.0:0""#, "add clientCert for TLS, or plainFrom"),
        (#"LISTEN, "plainFrom": ["127.0.0.300"]"#, "is not an IP address"),
        (#"LISTEN, "plainFrom": ["0.0.0.0/0"]"#, "every address"),
        (#"LISTEN, "timezone": "Europe/Warsow""#, "Europe/Warsow"),
        (#"LISTEN, "charset": "8859/99""#, "8859/99"),
        (#"LISTEN, "snapshot": "yes""#, "true or false"),
        (#"LISTEN, "send": ["adt"]"#, "send requires sendTo"),
        (#"LISTEN}, "his": {LISTEN"#, "plainFrom does not tell them apart"),
        (#"LISTEN}, "lab": {LISTEN"#, "duplicate key"),
        (#""sendTo": "127.0.0.1:PORT", "send": ["order"]"#, "expected any of: adt, orders"),
        (#""sendTo": "127.0.0.1:PORT", "plain": false"#, "needs ca for TLS"),
    ])
    func aMistakeIsNamed(settings: String, message: String) async throws {
        let folder = try TempFolder("channels")
        let json = #"{"channels": {"lab": {\#(settings)}}}"#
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
