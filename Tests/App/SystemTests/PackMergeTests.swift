import Foundation
import TestSupport
import Testing

/// The number of objects at the providers follows bytes, not writes.
@Suite("Merged packs", .serialized)
struct PackMergeTests {
    private static let writes = 500
    /// What lies at six providers once small packs are merged: some 190 packs at most.
    private static let fragmentsMax = 1_200

    private func fragments(_ data: String) throws -> Int {
        try SealedFiles(data).names.count { $0.hasPrefix("providers/") }
    }

    /// Four that write side by side, each waiting for its answers.
    private func writers(_ name: String) -> [Writer] {
        (0..<4).map { Writer("\(name)-\($0)", seed: UInt64(90 + $0)) }
    }

    private func write(
        _ writers: [Writer], _ server: RunningServer, each limit: Int
    ) async throws {
        let client = try await server.client()
        try await withThrowingTaskGroup(of: Void.self) { group in
            for writer in writers {
                group.addTask { try await writer.write(client, kinds: [.create], limit: limit) }
            }
            try await group.waitForAll()
        }
        #expect(writers.allSatisfy { $0.acknowledged.count == limit })
    }

    /// Four writers that each wait for their answer share a pack at best: without merging there
    /// were 3,000 fragments or more. The node is killed while it merges, and once more.
    ///
    /// It has no time limit: beside busy tests the writes alone take minutes, and cancelling many
    /// requests at once can deadlock `URLSession`, and with it the whole run.
    @Test(.soak) func thousandsOfSmallWritesLeaveFewObjects() async throws {
        let folder = try TempFolder("merged")
        let data = folder.path + "/data"
        let writers = writers("small")
        let first = try await RunningServer.start(data)
        try await write(writers, first, each: Self.writes)
        try await first.kill()

        let second = try await RunningServer.start(data)
        // On a busy machine merging rests longer: it is late where it comes no further. A step of
        // 512 packs removes nothing before its end, and its new pack raises the count again.
        var least = try fragments(data)
        var end = Deadline(seconds: 120)
        while least > Self.fragmentsMax, !end.isOver {
            try await Task.sleep(for: .milliseconds(250))
            let count = try fragments(data)
            if count < least {
                least = count
                end = Deadline(seconds: 120)
            }
        }
        #expect(least <= Self.fragmentsMax)
        #expect(try await second.client().get("/metrics").text.contains("cairn_packs_merged"))
        try await readAll(writers, second)
        try await second.kill()

        let third = try await RunningServer.start(data)
        try await readAll(writers, third)
        #expect(try await third.stop().exit == 0)
        let verified = try await CairnBinary.run(["verify", "--data", data])
        #expect(verified.exit == 0, "\(verified)")
    }

    /// Packs that are merged while a backup is made stay until it has them.
    @Test(.soak, .timeLimit(.minutes(5))) func aBackupWhilePacksAreMergedIsWhole() async throws {
        let folder = try TempFolder("merging")
        let server = try await RunningServer.start(folder.path + "/data")
        let before = writers("before")
        let meanwhile = writers("meanwhile")
        try await write(before, server, each: 100)
        let backup = try ChildProcess(
            try CairnBinary.path(),
            [
                "backup", "--data", server.data, "--to", folder.path + "/copy", "--keys",
                folder.path + "/keys",
            ], environment: ["CAIRN_PASSPHRASE": "a long passphrase"])
        try await write(meanwhile, server, each: 100)
        let made = try await backup.result(timeoutSeconds: 120)
        #expect(made.exit == 0, "\(made)")
        try await server.kill()
        let data = folder.path + "/restored"
        let restored = try await CairnBinary.run(
            [
                "restore", "--from", folder.path + "/copy", "--keys", folder.path + "/keys",
                "--data", data,
            ], environment: ["CAIRN_PASSPHRASE": "a long passphrase"])
        #expect(restored.exit == 0, "\(restored)")
        let again = try await RunningServer.start(data)
        try await readAll(before, again)
        #expect(try await again.stop().exit == 0)
    }

    private func readAll(_ writers: [Writer], _ server: RunningServer) async throws {
        let client = try await server.client()
        try await withThrowingTaskGroup(of: [String].self) { group in
            for writer in writers {
                group.addTask { try await writer.acknowledged.problems(client) }
            }
            for try await problems in group { #expect(problems == []) }
        }
    }
}
