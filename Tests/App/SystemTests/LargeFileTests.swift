import Crypto
import Foundation
import TestSupport
import Testing

/// A file larger than the server's memory, and a server that is killed on the way up and down.
@Suite("Large files over kill -9", .serialized)
struct LargeFileTests {
    /// What neither server nor command may exceed, whatever the file's size.
    private static let memoryBytesMax = 200_000_000

    @Test(.soak, .timeLimit(.minutes(60)))
    func aFileGoesUpAndComesBackThroughKills() async throws {
        let folder = try TempFolder("large")
        let file = folder.url("study").path
        let mebibytes = try LargeFileTests.mebibytes(folder.path)
        let digest = try LargeFileTests.make(file, mebibytes: mebibytes)

        let first = try await RunningServer.start(folder.path + "/data")
        let put = try ChildProcess(
            try CairnBinary.path(), ["put", "--json", file], environment: first.environment)
        let packs = folder.path + "/data/providers/1"
        try await until(put) {
            (try? FileManager.default.subpathsOfDirectory(atPath: packs))?.count ?? 0 > 12
        }
        try await first.kill()
        let second = try await RunningServer.start(first.data, listen: first.address)
        var memory = 0
        while put.isRunning {
            memory = max(memory, LargeFileTests.peakBytes(put.pid))
            try await Task.sleep(for: .milliseconds(20))
        }
        let sent = try await put.result(timeoutSeconds: 10)
        #expect(sent.exit == 0, "\(sent)")
        #expect((1..<LargeFileTests.memoryBytesMax).contains(memory), "cairn put: \(memory)")
        let answer = try JSONSerialization.jsonObject(with: Data(sent.stdout.utf8))
        let resource = try #require((answer as? [String: Any])?["resource"] as? String)

        // Stops reading half-way until the server is another one.
        let get = try ChildProcess(
            "/bin/sh",
            [
                "-c",
                """
                "$0" get "$1" | { head -c 100000000; touch "$2/paused"
                while [ ! -e "$2/go" ]; do sleep 0.05; done; cat; } | sha256sum
                """, try CairnBinary.path(), resource, folder.path,
            ], environment: second.environment)
        try await until(get) { FileManager.default.fileExists(atPath: folder.path + "/paused") }
        let peak = LargeFileTests.peakBytes(second.pid)
        #expect((1..<LargeFileTests.memoryBytesMax).contains(peak), "cairn serve: \(peak)")
        try await second.kill()
        let third = try await RunningServer.start(first.data, listen: first.address)
        try folder.write(Data(), to: "go")
        let came = try await get.result(timeoutSeconds: 1_800)
        #expect(came.stdout == "\(digest)  -\n", "\(came)")
        let left = try? FileManager.default.contentsOfDirectory(atPath: third.data + "/uploads")
        #expect(left == [])
        #expect(try await third.stop().exit == 0)
    }

    /// 300 MiB; in long runs 10 GiB, where the disk has room for file, fragments and copies.
    private static func mebibytes(_ path: String) throws -> Int {
        let attributes = try FileManager.default.attributesOfFileSystem(forPath: path)
        let free = (attributes[.systemFreeSize] as? NSNumber)?.intValue ?? 0
        return max(300, min(Soak.times(300, long: 10_240), (free >> 20) / 5))
    }

    /// Writes a file of which no two mebibytes are alike, and returns its SHA-256.
    private static func make(_ path: String, mebibytes: Int) throws -> String {
        try Data().write(to: URL(filePath: path))
        let handle = try FileHandle(forWritingTo: URL(filePath: path))
        defer { try? handle.close() }
        var piece = Sample.bytes(1 << 20)
        var hasher = SHA256()
        for number in 0..<mebibytes {
            withUnsafeBytes(of: UInt64(number)) { piece.replaceSubrange(0..<8, with: $0) }
            try handle.write(contentsOf: piece)
            hasher.update(data: piece)
        }
        return hasher.finalize().map { String(format: "%02x", $0) }.joined()
    }

    /// Waits while a command runs.
    private func until(_ child: ChildProcess, _ isSo: () -> Bool) async throws {
        while !isSo() {
            try #require(child.isRunning, "\(child.stderr)")
            try await Task.sleep(for: .milliseconds(10))
        }
    }

    /// The most memory that a process has held; 0 where it has ended.
    private static func peakBytes(_ pid: Int32) -> Int {
        let status = try? String(contentsOfFile: "/proc/\(pid)/status", encoding: .utf8)
        let line = status?.split(separator: "\n").first { $0.hasPrefix("VmHWM:") }
        return (line?.split { !$0.isNumber }.first.flatMap { Int($0) } ?? 0) * 1024
    }
}
