import Foundation
import TestSupport
import Testing

@testable import NodeTestSupport

/// GS1's example documents, through a client in Python that validates with GS1's schema.
@Suite(.features) struct PublishedDocumentTests {
    /// The environment of schemathesis has a validator, jsonschema_rs.
    private static let python: String? = {
        let script = VerifierPython.repository.appending(path: "Scripts/check-openapi.sh").path
        guard let result = try? run(script, ["--python"]), result.status == 0 else { return nil }
        return result.output.split(separator: "\n").last.map(String.init)
    }()

    private static func run(_ path: String, _ arguments: [String]) throws -> (
        status: Int32, output: String
    ) {
        let process = Process()
        let pipe = Pipe()
        process.executableURL = URL(filePath: path)
        process.arguments = arguments
        process.standardOutput = pipe
        process.standardError = pipe
        try process.run()
        let output = pipe.fileHandleForReading.readDataToEndOfFile()
        process.waitUntilExit()
        return (process.terminationStatus, String(decoding: output, as: UTF8.self))
    }

    @Test(
        .enabled(if: SharedData.isPresent, "\(SharedData.absence)"),
        .enabled(
            if: python != nil || ProcessInfo.processInfo.environment["CI"]?.isEmpty == false,
            "Scripts/check-openapi.sh cannot install schemathesis"))
    func everyDocumentComesBackUnchangedInValidResponses() async throws {
        let root = try #require(SharedData.root)
        let python = try #require(Self.python)
        let files = try FileManager.default.contentsOfDirectory(
            at: root.appending(path: "epcis"), includingPropertiesForKeys: nil
        ).map(\.path).sorted()
        try await TestNetwork.with(["Maker"]) { net in
            let arguments = [
                VerifierPython.repository.appending(path: "Tests/Interop/epcis.py").path,
                net[0].url + "/epcis/", try net[0].administrator.token,
                root.appending(path: "vectors/epcis-json-schema.json").path,
            ]
            // The node needs the threads of the cooperative pool while the client runs.
            let result = try await withCheckedThrowingContinuation { continuation in
                Thread.detachNewThread {
                    continuation.resume(with: Result { try Self.run(python, arguments + files) })
                }
            }
            #expect(result.status == 0, "\(result.output)")
            #expect(Int(result.output.dropLast()) ?? 0 >= files.count, "\(result.output)")
        }
    }
}
