import Foundation
import Synchronization

/// A real S3 service, one for all tests of a process: `Scripts/s3-server.sh`, which ends with the
/// process. `Tests/Interop/s3.py` says how it can misbehave.
package final class S3Service: Sendable {
    package struct Failed: Error, CustomStringConvertible { package let description: String }

    /// Starts with its first use.
    package static let shared = Result { try S3Service() }

    /// Whether it can be installed. Where `CI` is set it must be: there the tests fail without it.
    package static let isThere: Bool =
        ProcessInfo.processInfo.environment["CI"] != nil || (try? run(["--prepare"])) != nil
    /// Why tests were skipped.
    package static let absence = "no OpenStack Swift: it takes python3 with venv, and PyPI, once"

    package static let bucket = "cairn"
    package static let region = "us-east-1"
    /// For the file of an account.
    package static let credentials =
        "aws_access_key_id = test:tester\naws_secret_access_key = testing\n"

    package let port: Int
    private let folder: String
    private let faults = Mutex<[String: String]>([:])
    private let process: Process
    /// Held open: it serves until this ends.
    private let input: Pipe

    private static let script = URL(filePath: #filePath)
        .deletingLastPathComponent().deletingLastPathComponent().deletingLastPathComponent()
        .appending(path: "Scripts/s3-server.sh").path

    private init() throws {
        try S3Service.run(["--prepare"])
        let folder = NSTemporaryDirectory() + "/cairn-s3-\(UUID().uuidString)"
        let process = Process()
        let input = Pipe()
        let output = Pipe()
        process.executableURL = URL(filePath: S3Service.script)
        process.arguments = ["serve", folder]
        process.standardInput = input
        process.standardOutput = output
        process.standardError = FileHandle.nullDevice
        try process.run()
        let said = String(decoding: output.fileHandleForReading.availableData, as: UTF8.self)
        let words = said.split(whereSeparator: \.isWhitespace)
        guard words.count == 2, let port = Int(words[1]) else {
            throw Failed(description: "the S3 service did not start: \(said)")
        }
        self.port = port
        self.folder = folder
        self.process = process
        self.input = input
    }

    /// How requests for keys below a prefix end from now on; as they should without a mode.
    package func set(_ mode: String?, below prefix: String) throws {
        try faults.withLock { faults in
            faults[prefix] = mode
            let lines = faults.map { "\($0) \($1)\n" }.joined()
            try Data(lines.utf8).write(to: URL(filePath: folder + "/faults"), options: .atomic)
        }
    }

    /// What boto3 does: `put KEY FILE`, `get KEY FILE` or `list PREFIX`.
    @discardableResult
    package func boto3(_ command: String, _ arguments: String...) throws -> String {
        try S3Service.run([command, String(port)] + arguments)
    }

    @discardableResult
    private static func run(_ arguments: [String]) throws -> String {
        let process = Process()
        process.executableURL = URL(filePath: script)
        process.arguments = arguments
        let output = Pipe()
        process.standardInput = FileHandle.nullDevice
        process.standardOutput = output
        try process.run()
        let said = output.fileHandleForReading.readDataToEndOfFile()
        process.waitUntilExit()
        guard process.terminationStatus == 0 else {
            throw Failed(
                description: "\(arguments) ended with \(process.terminationStatus)")
        }
        return String(decoding: said, as: UTF8.self)
    }
}
