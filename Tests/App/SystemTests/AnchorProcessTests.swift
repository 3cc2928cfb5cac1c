import Foundation
import TestSupport
import Testing

struct AnchorProcessTests {
    /// In CI the test always runs, so a missing tool fails there.
    private static func isPossible() async throws -> Bool {
        if ProcessInfo.processInfo.environment["CI"]?.isEmpty == false { return true }
        let script = CairnBinary.repository.appending(path: "Scripts/evm-python.sh").path
        return try await ChildProcess(script, []).result(timeoutSeconds: 900).exit == 0
    }

    @Test(.soak, .enabled("needs eth-tester", isPossible))
    func aNodeAnchorsThroughKillsASilentEndpointAndARestore() async throws {
        let script = CairnBinary.repository.appending(path: "Tests/Interop/anchor_walk.py").path
        let arguments = ["python3", script, try CairnBinary.path()] + (Soak.isOn ? ["--long"] : [])
        let result = try await ChildProcess("/usr/bin/env", arguments).result(timeoutSeconds: 900)
        #expect(result.exit == 0, "\(result)")
    }
}
