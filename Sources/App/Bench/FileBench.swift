import CairnKit
import Foundation

/// A large file over HTTP, to a server process and back, as `cairn put` and `cairn get` do it.
enum FileBench {
    static func run(seconds: Int, folder: BenchFolder) async throws -> BenchResult {
        let file = FileSender.File(
            path: folder.path + "/file", mediaType: "application/octet-stream")
        try write(folder.path + "/file")
        let bound = try await VaultBound.put(folder: folder.path)
        let server = try ServerProcess(data: folder.path + "/data")
        defer { server.stop() }
        let (up, down, kilobytes) = try await server.withClient { client, wallet in
            let sender = FileSender(
                client: client, stamps: StampBuilder(wallet: wallet, channel: "main"))
            var up = Measured()
            var down = Measured()
            var kilobytes = 0
            while up.seconds < Double(seconds) {
                let start = ContinuousClock.now
                let answer = try await sender.send(file) { _ in }
                let sent = ContinuousClock.now
                try await get(URL(string: answer.header("location") ?? "")?.path() ?? "", client)
                up.add(sent - start)
                down.add(ContinuousClock.now - sent)
                kilobytes = max(kilobytes, server.residentKilobytes())
            }
            return (up, down, kilobytes)
        }
        let megabytes = Double(VaultBench.fileBytes) / 1e6
        return BenchResult(
            name: "file", up, scale: megabytes, unit: "MB/s", bound: bound,
            boundName: "hashing, encryption, erasure coding and disk I/O in sequence",
            fsyncP99Ms: folder.fsyncP99(bytes: 2 << 20),
            details: [
                .init(
                    name: "get", words: "download:", value: down.perSecond * megabytes,
                    unit: "MB/s"),
                .init(
                    name: "server_mb", words: "server memory:",
                    value: Double(kilobytes) / 1e3, unit: "MB"),
            ])
    }

    private static func write(_ path: String) throws {
        var random = SystemRandomNumberGenerator()
        let piece = Data((0..<1 << 20).map { _ in UInt8.random(in: 0...255, using: &random) })
        try Data().write(to: URL(filePath: path))
        let handle = try FileHandle(forWritingTo: URL(filePath: path))
        defer { try? handle.close() }
        for _ in 0..<VaultBench.fileBytes / piece.count { try handle.write(contentsOf: piece) }
    }

    private static func get(_ target: String, _ client: CairnHTTPClient) async throws {
        let count = Mutex(0)
        try await FileReceiver(client: client).receive(target) { piece in
            count.withLock { $0 += piece.count }
        }
        guard count.withLock({ $0 }) == VaultBench.fileBytes else {
            throw CommandFailure(
                .checkFailed, "short-read", "the downloaded file has the wrong length",
                hint: "this is a bug in Cairn")
        }
    }
}
