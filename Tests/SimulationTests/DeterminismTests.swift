import Foundation
import TestSupport
import Testing

/// Two nodes that are fed the same batches agree on every digest and root.
@Suite("Determinism") struct DeterminismTests {
    @Test func nodesAgreeWhateverIsShuffled() async throws {
        let folder = FileManager.default.temporaryDirectory
            .appending(path: "cairn-determinism-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: folder) }
        let cases = Soak.cases(usual: 100, long: 3_000, pinned: 1)
        let arguments = ["--shuffle", "--share", folder.path] + Simulator.arguments(cases)
        // Each process hashes with seeds of its own; the second has one core.
        let one = try await Simulator.run(arguments, timeoutSeconds: 1_800)
        let other = try await Simulator.run(arguments, cores: 1, timeoutSeconds: 1_800)
        #expect(one.exit == 0, "\(one.output)")
        #expect(other.exit == 0, "\(other.output)")
        #expect(one.output == other.output)
        #expect(one.output.hasPrefix("digest "), "\(one.output)")
        // What is always refused shows nothing.
        let numbers = Simulator.numbers(in: one.output)
        for what in [
            "records 1", "records 2", "people 1", "people 2", "people 3", "people 4", "members 2",
            "approvals 1", "basis 1", "emergency 1", "access 1", "release 1",
            "proposals run", "proposals refused", "proposals pending", "activations",
        ] {
            #expect(numbers[what] ?? 0 > 0 || cases.areFew, "\(what): \(one.output)")
        }
    }
}
