package import CairnKit

/// Starts a continuous backup at a running node that has none, in a folder that is chosen in the
/// console. Later starts use that folder too, until `--backup-to` names another target.
package final class BackupChoice: BackgroundWorker {
    private enum Stage: Sendable {
        case open, starting, started
    }

    /// Unowned, because the node owns this service.
    private unowned let node: CairnNode
    private let stage = Watched(Stage.open)

    private static let pathBytesMax = 4_096

    private init(_ node: CairnNode) { self.node = node }

    /// Lets a folder be chosen.
    package static func offer(at node: CairnNode) {
        node.services.add(BackupChoice(node), as: (any BackgroundWorker).self)
    }

    /// The folder that was chosen earlier.
    package static func folder(of directory: DataDirectory) throws -> String? {
        guard FileSystem.exists(file(in: directory)) else { return nil }
        let bytes = try FileSystem.read(file(in: directory), limitBytes: pathBytesMax)
        return String(decoding: bytes, as: UTF8.self)
    }

    /// Forgets a chosen folder that is no longer the target.
    package static func forget(in directory: DataDirectory, unless target: BackupLocation) throws {
        guard let folder = try folder(of: directory), folder != target.name else { return }
        try FileSystem.remove(file(in: directory))
    }

    private static func file(in directory: DataDirectory) -> String {
        directory.keys + "/backup.folder"
    }

    /// Whether no folder has been chosen yet.
    package var isOpen: Bool { stage.withLock { $0 == .open } }

    /// Starts the backup.
    ///
    /// - Parameter folder: an absolute path.
    /// - Throws: `NodeError.conflict` if there is a backup, or the folder belongs to another node.
    package func choose(_ folder: String) async throws {
        let isFirst = stage.change { stage in
            guard stage == .open else { return false }
            stage = .starting
            return true
        }
        guard isFirst else { throw NodeError(.conflict, "this node has a backup already") }
        let file = Self.file(in: node.configuration.directory)
        do {
            let plan = try BackupPlan(
                target: folder, keyFile: nil, waits: false, keepDays: nil, takesOver: false)
            let bases = try await plan.listing().all(.snapshotEnd)
            guard bases.allSatisfy({ node.identity.node.bytes.starts(with: $0.node) }) else {
                throw NodeError(.conflict, "this folder holds another node's backup")
            }
            try FileSystem.writePrivate(Array(plan.location.name.utf8), to: file)
            try await ContinuousBackup.enable(at: node, plan) {}
        } catch {
            stage.change { $0 = .open }
            try FileSystem.remove(file)
            throw error
        }
        stage.change { $0 = .started }
    }

    /// The node runs only the workers that it had at its start, so this one runs the backup.
    package func run(_ environment: WorkerEnvironment) async {
        guard (try? await stage.until { $0 == .started }) != nil else { return }
        await node.services[ContinuousBackup.self].run(environment)
    }
}
