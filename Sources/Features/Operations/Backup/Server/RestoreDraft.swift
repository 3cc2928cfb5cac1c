import CairnKit
import FoundationEssentials
import Glibc

/// The moment that a backup holds.
struct RestorePoint: Codable, Sendable {
    let timeMs: UInt64
    /// Whether the node acknowledged nothing that the backup lacks, as with `--backup-wait`.
    var hasAllAcknowledged = false

    /// Where a restore leaves it for the node's first start.
    static func path(in directory: DataDirectory) -> String { directory.path + "/restore-point" }
}

extension RestorePoint {
    init(json: [UInt8]) throws { self = try JSONDecoder().decode(Self.self, from: Data(json)) }
}

/// A data directory that is being restored under another name.
struct RestoreDraft {
    let directory: DataDirectory
    private let final: DataDirectory

    init(for final: DataDirectory) throws {
        self.final = final
        directory = DataDirectory("\(final.path).restoring-\(Identifier.random())")
        try directory.create()
    }

    /// Marks it as restored, and gives it its name.
    func finish(
        _ point: RestorePoint, from backup: String?, _ participants: [any BackupParticipant.Type]
    ) throws {
        try Witness.noteRestore(directory.witness)
        try AccessLog.noteRestore(directory)
        let node = try NodeIdentity.open(directory).node.bytes.field
        for participant in participants {
            try participant.didRestore(directory, from: backup, of: node)
        }
        for ledger in try [directory] + directory.channelNames().map(directory.channel) {
            try FileSystem.writePrivate(Array("\(point.timeMs)\n".utf8), to: ledger.restored)
        }
        try FileSystem.writePrivate(canonicalJSON(point), to: RestorePoint.path(in: directory))
        try FileSystem.syncFolders(directory.path)
        guard rename(directory.path, final.path) == 0 else {
            throw FileStream.failure("cannot write", final.path)
        }
        try FileSystem.syncParent(of: final.path)
    }

    /// Does nothing after `finish`.
    func discard() { FileSystem.removeTree(directory.path) }
}
