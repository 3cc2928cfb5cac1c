import Foundation
import Testing

/// Applications as others write them, unchanged: SMART's Python client and fhirpy.
@Suite("Applications sign in")
struct SmartTests {
    @Test(.enabled("they need python3 with venv, pip and a network", RealApplications.areReady))
    func theyReadWhatTheyWereLetAndNothingElse() async throws {
        let bench = try await Bench.start("smart")
        let result = try await RealApplications.run([
            try CairnBinary.path(), bench.server.data, bench.server.url,
        ])
        #expect(result.exit == 0, "\(result)")
    }
}

/// The script that installs them and has them sign in.
private enum RealApplications {
    private static let secondsMax = 240.0

    static func run(_ arguments: [String]) async throws -> CommandResult {
        let script = CairnBinary.repository.appending(path: "Scripts/check-smart.sh").path
        return try await ChildProcess(script, arguments).result(timeoutSeconds: secondsMax)
    }

    /// Only that they cannot be installed is no failure.
    static func areReady() async throws -> Bool { try await run(["--prepare"]).exit != 3 }
}
