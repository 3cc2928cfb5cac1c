import CairnKit
import StudiesContract

/// 0.5.0 kept the uses in files with names and an encryption of their own.
extension UseLog {
    private static let formerName = "study-uses"
    /// It is backed up until it is empty, and restored from old backups.
    static let formerFolder = BackupFolder(formerName, precedesChain: true)
    /// Eight bytes each for 30 million patients.
    private static let formerBytesMax = 256 << 20

    func addMigration(_ context: NodeContext) throws {
        let folder = "\(context.configuration.directory.path)/\(Self.formerName)"
        guard FileSystem.exists(folder), try !FileSystem.names(in: folder).isEmpty else { return }
        let seal = AccessSeal(context.identity)
        context.migrator.atPrimary(.studyUses, old: (Self.formerName, gate)) { [files] in
            try await BlockingPool.run {
                for number in try FileSystem.names(in: folder).compactMap({ UInt64($0) }) {
                    let path = "\(folder)/\(number)"
                    let file = try FileSystem.read(path, limitBytes: Self.formerBytesMax)
                    try files.write(try Self.open(file, number, seal))
                    try FileSystem.remove(path)
                }
            }
        }
    }

    /// Rewrites the uses that `change` changes. A replica keeps them until it becomes the primary.
    static func rewriteUnconverted(
        at access: AccessControl, _ change: (WireStudyUse) throws -> WireStudyUse
    ) throws {
        let folder = "\(access.directory.path)/\(formerName)"
        guard FileSystem.exists(folder) else { return }
        let seal = AccessSeal(access.identity)
        for number in try FileSystem.names(in: folder).compactMap({ UInt64($0) }) {
            let path = "\(folder)/\(number)"
            let use = try open(FileSystem.read(path, limitBytes: formerBytesMax), number, seal)
            let changed = try change(use)
            guard changed != use else { continue }
            try FileSystem.write(
                try seal.seal(Wire.encode(changed), number: number | 1 << 62), to: path, mode: 0o600
            )
        }
    }

    /// Each use builds on the one before, so nothing is read while one is missing.
    private static func open(_ file: [UInt8], _ number: UInt64, _ seal: AccessSeal) throws
        -> WireStudyUse
    {
        do { return try UseFiles.decode(try seal.open(file, number: number | 1 << 62)) } catch {
            throw NodeError(
                .unavailable, "the file \(formerName)/\(number) cannot be decrypted",
                hint: "restore it to the node's data directory from a backup")
        }
    }
}
