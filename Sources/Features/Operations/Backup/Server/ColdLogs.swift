package import CairnKit
import Glibc

/// Moves old segments of the ledger and of the audit log to a cheaper folder.
///
/// A closed segment never changes. A symbolic link takes its place, so proofs, access logs and
/// backups read it as before.
package struct ColdLogs: Sendable {
    private let directory: DataDirectory
    private let folder: String
    private let age: Duration

    /// Private channels are not moved: their blocks are unencrypted, and not all members may see
    /// them.
    private static let logs = ["chain", "access/log"]
    private static let pieceBytes = 1 << 20

    /// - Throws: `CommandFailure` unless the folder exists, since it may be a disk that is not
    ///   mounted.
    package init(_ directory: DataDirectory, to folder: String, afterDays: Int) throws {
        guard (0...36_500).contains(afterDays), let resolved = realpath(folder, nil) else {
            throw CommandFailure.usage(
                "--cold-logs needs an existing folder, and --cold-logs-days 0 to 36500",
                hint: "mount or create \(folder)")
        }
        defer { free(resolved) }
        self.directory = directory
        self.folder = String(cString: resolved)
        age = .days(afterDays)
    }

    /// Refuses to start while a moved segment is missing, which would look like damage.
    package static func requireMounted(_ directory: DataDirectory) throws {
        for path in try closedSegments(directory) where access(path, F_OK) != 0 {
            throw CommandFailure(
                .checkFailed, "cannot-open", "\(path) links to a file that is missing",
                hint: "mount the folder of --cold-logs, or restore a backup")
        }
    }

    /// Makes the node move old segments every hour.
    package func enable(at node: CairnNode) {
        node.services.add(
            ColdLogWorker(
                logs: self, clock: node.records.clock,
                retries: RetryQueue("cold-logs", node.services)), as: (any BackgroundWorker).self)
    }

    private static func closedSegments(_ directory: DataDirectory) throws -> [String] {
        try logs.map { "\(directory.path)/\($0)" }.filter { (log: String) in
            access(log, R_OK | X_OK) == 0
        }.flatMap {
            log in
            // Skip the last two segments: after a crash, the last but one may be written again.
            try FileSystem.names(in: log).filter { $0.hasSuffix(".chain") }.sorted().dropLast(2).map
            { "\(log)/\($0)" }
        }
    }

    /// Blocking.
    func moveDue(nowMs: UInt64) throws {
        for path in try Self.closedSegments(directory) where !Task.isCancelled {
            var status = stat()
            guard lstat(path, &status) == 0, status.st_mode & S_IFMT == S_IFREG,
                UInt64(clamping: status.st_mtim.tv_sec) * 1_000 + age.ms <= nowMs
            else { continue }
            try move(path)
        }
    }

    private func move(_ path: String) throws {
        // Named by content, so that a restored or copied node replaces nothing.
        let digest = try Self.digest(of: path)
        let cold = "\(folder)/\(digest).chain"
        let link = directory.path + "/cold-link"
        let draft = cold + FileSystem.draftSuffix
        for stale in [draft, link] { unlink(stale) }
        let output = try FileStream(creating: draft)
        _ = try Self.digest(of: path, copyingTo: output)
        try output.sync()
        guard try Self.digest(of: draft) == digest, rename(draft, cold) == 0 else {
            throw FileStream.failure("cannot write", cold)
        }
        try FileSystem.syncParent(of: cold)
        guard symlink(cold, link) == 0, rename(link, path) == 0 else {
            throw FileStream.failure("cannot replace", path)
        }
        try FileSystem.syncParent(of: path)
    }

    private static func digest(of path: String, copyingTo output: FileStream? = nil) throws
        -> String
    {
        let input = try FileStream(reading: path)
        var hasher = SHA256()
        while case let piece = try input.read(pieceBytes), !piece.isEmpty {
            hasher.update(data: piece)
            try output?.write(piece)
        }
        return Hex.encode(Array(hasher.finalize()))
    }
}

private struct ColdLogWorker: BackgroundWorker {
    let logs: ColdLogs
    let clock: @Sendable () -> UInt64
    let retries: RetryQueue<Int>

    func run(_ environment: WorkerEnvironment) async {
        await withTaskExecutorPreference(SerialThread("cairn.cold")) {
            await retries.run(startingWith: [0]) { job in
                try logs.moveDue(nowMs: clock())
                retries.add(job, after: .hours(1))
            }
        }
    }
}
