import CairnKit
import Erasure

struct BackupForgetCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "backup forget", "Let a node forget a backup whose content is lost.",
        discussion: """
            A node refuses a target that it has used and finds empty, since a share may be \
            unmounted. After this command it begins a new backup there, without a restart. It also \
            stops reporting a former target, and erasures stop waiting for a periodic backup. \
            Nothing is deleted.
            """, examples: "--from ../backup --data ./data")

    @Option(help: "The backup's folder or s3:// URL.") var from: String
    @OptionGroup var running: BackupNodeOptions

    func run() async throws {
        let directory = DataDirectory(running.data)
        let location = try BackupLocation(from)
        // One that cannot be read may be gone for good.
        let listing = try? await withTimeout(BackupPlan.checkTime) { try await location.listing() }
        try CommandFailure.telling {
            try directory.requireGenesis()
            let places = BackupPlaces(directory)
            let periodic = BackupTarget(path: DataDirectory(from).path)
            let isPeriodic = try places.paths.contains(periodic.path)
            let isContinuous = try FormerBackups.has(location, in: directory)
            guard listing?.all(.snapshotEnd).isEmpty ?? true, isContinuous || !periodic.isUsed
            else {
                throw NodeError(
                    .conflict, "\(location.name) still holds a backup",
                    hint: "delete it first, or erasures would not reach it")
            }
            guard isPeriodic || isContinuous else {
                throw NodeError(
                    .notFound, "this node has not used \(location.name)",
                    hint: "\(directory.backupTargets) and \(directory.backups) list its targets")
            }
            if isPeriodic, !periodic.isUsed { try places.forget(periodic.path) }
            guard isContinuous else { return }
            try TargetClaim.forget(location, in: directory)
            try FormerBackups.forget(location, in: directory)
        }
        Output.line("forgot \(location.name)")
    }
}

struct BackupPruneCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "backup prune", "Delete a continuous backup's expired history and replaced keys.",
        discussion: """
            A node does this itself. Use the command if its account may not delete, with the \
            credentials of one that may. The node can go on running.
            """, examples: "--from s3://backups/cairn?credentials=admin.keys")

    @Option(help: "The backup's folder or s3:// URL.") var from: String
    @OptionGroup var running: BackupNodeOptions
    @OptionGroup var node: KeyOptions

    func run() async throws {
        let location = try BackupLocation(from)
        let directory = node.directory(running.data)
        do {
            try directory.requireGenesis()
            let history = try await BackupHistory(
                location, AccessSeal(NodeIdentity.open(directory)))
            let state = try await TargetState(history)
            guard let end = state.lastCommit, let days = state.heartbeat?.beat.keepDays,
                let route = try await history.route(to: end.position), route.gap == nil
            else {
                throw NodeError(
                    .conflict,
                    "\(location.name) has no current backup of this node; nothing was deleted",
                    hint: "`cairn doctor` says why")
            }
            let pruner = BackupPruner(history: history, end: end.position)
            try await pruner.deleteReplacedKeys()
            try await pruner.deleteHistory(beforeMs: WallClock.nowMs() - Duration.days(days).ms)
            Output.line("\(location.name) keeps \(Counted.text(days, "day")) of history")
        } catch let error as VaultError {
            throw CommandFailure(
                .checkFailed, "unavailable", "cannot prune the backup: \(error)",
                hint: "check the credentials in --from, or wait until the bucket's lock ends")
        } catch { try CommandFailure.telling { throw error } }
    }
}
