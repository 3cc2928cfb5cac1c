package import Foundation

/// A real kubo or `rclone serve s3`, ending with this object: `Tests/Interop/storage-server.sh`.
/// rclone has the bucket and account of `S3Service`.
package final class StorageServer: Sendable {
    package struct Failed: Error { let command: String }

    /// Shared by the tests that do not disturb it.
    package static let kubo = Result { try StorageServer("kubo") }
    /// Likewise.
    package static let rclone = Result { try StorageServer("rclone") }

    /// Whether both can be installed. Where `CI` is set they must be.
    package static let isThere: Bool = {
        if ProcessInfo.processInfo.environment["CI"] != nil { return true }
        let process = Process()
        process.executableURL = URL(filePath: SourceTree.root + "/Scripts/storage-tools.sh")
        process.standardOutput = FileHandle.nullDevice
        guard (try? process.run()) != nil else { return false }
        process.waitUntilExit()
        return process.terminationStatus == 0
    }()
    /// Why tests were skipped.
    package static let absence = "no kubo and rclone: they take micromamba and conda-forge, once"

    package let port: Int
    /// kubo's repository, or what rclone serves.
    package let folder: String
    package var url: String { "http://127.0.0.1:\(port)" }
    private let process = Process()
    private let input = Pipe()
    private let output = Pipe()

    /// Starts `kubo` or `rclone`.
    package init(_ program: String) throws {
        process.executableURL = URL(filePath: SourceTree.root + "/Tests/Interop/storage-server.sh")
        process.arguments = [program]
        process.standardInput = input
        process.standardOutput = output
        try process.run()
        (port, folder) = try Self.run("start", input, output)
    }

    deinit { try? input.fileHandleForWriting.close() }

    /// Runs `kill`, `start` or `ipfs ARGUMENTS`, in turn.
    package func run(_ commands: String...) throws {
        for command in commands { _ = try Self.run(command, input, output) }
    }

    /// The files that hold kubo's blocks, with their sizes.
    package func blocks() throws -> [(file: URL, size: Int)] {
        try FileManager.default.subpathsOfDirectory(atPath: folder + "/blocks")
            .filter { $0.hasSuffix(".data") }.map { URL(filePath: "\(folder)/blocks/\($0)") }
            .map { ($0, try Data(contentsOf: $0).count) }
    }

    private static func run(_ command: String, _ input: Pipe, _ output: Pipe) throws -> (
        Int, String
    ) {
        try input.fileHandleForWriting.write(contentsOf: Data("\(command)\n".utf8))
        let line = String(decoding: output.fileHandleForReading.availableData, as: UTF8.self)
        let words = line.dropLast().split(separator: " ", maxSplits: 1)
        guard words.count == 2, let port = Int(words[0]) else { throw Failed(command: command) }
        return (port, String(words[1]))
    }
}
