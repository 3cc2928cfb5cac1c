import Backup
import CairnKit

/// Options of `cairn serve` for a continuous backup, and for old logs.
struct BackupOptions: ParsableArguments {
    @Option(
        help: """
            Back up continuously, encrypted, to a folder or s3://BUCKET/PREFIX; `off` ends that. \
            (default: the last target)
            """)
    var backupTo: String?
    @Option(help: "The backup's public offline key. (default: that of the recovery sheet)")
    var backupKey: String?
    @Flag(help: "Acknowledge a write only once the backup has it.")
    var backupWait = false
    @Option(help: "The days of history that the backup keeps. (default: 14 for a new target)")
    var backupKeep: Int?
    @Flag(help: "Once: write to the backup, although another copy of this node has.")
    var takeOver = false

    @Option(help: "Move old blocks and audit events to this folder.")
    var coldLogs: String?

    @Option(help: "Their age in days. (default: 90)")
    var coldLogsDays: Int?

    func coldLogs(of directory: DataDirectory) throws -> ColdLogs? {
        try ColdLogs.requireMounted(directory)
        guard coldLogs != nil || coldLogsDays == nil else {
            throw CommandFailure.usage(
                "--cold-logs-days needs a folder", hint: "add --cold-logs FOLDER")
        }
        return try coldLogs.map { try ColdLogs(directory, to: $0, afterDays: coldLogsDays ?? 90) }
    }

    /// - Throws: `CommandFailure` with status 2.
    func plan(for directory: DataDirectory) async throws -> BackupPlan? {
        // The path may not be a folder at all, which a later check explains.
        let usesLast = backupTo == nil && FileSystem.exists(directory.keys)
        let last = try usesLast ? BackupChoice.last(of: directory) : nil
        guard let target = backupTo ?? last?.target, target != "off" else {
            if backupKey == nil, backupKeep == nil, !backupWait, !takeOver { return nil }
            throw CommandFailure.usage(
                "backup options require a target", hint: "add --backup-to TARGET")
        }
        let plan = try BackupPlan(
            target: target, keyFile: backupKey, waits: backupWait || last?.waits == true,
            keepDays: backupKeep, takesOver: takeOver)
        try await plan.requireNoBackup(ofMissing: directory)
        return plan
    }
}

extension CairnNode {
    /// Adds what guards a server against a lost disk and a wrong clock.
    func protect(with plan: BackupPlan?, _ logger: Logger) async throws {
        let directory = configuration.directory
        FolderPlace.bind(directory)
        if outbox.status.isEnabled { try services[LostRecords.self].noteOfflineWrites() }
        // A sample network may rest for months.
        if !identity.genesis.body.parameters.sample {
            let clock = try ClockGuard(directory, clock: records.clock)
            FailureLog.attempt("saving the time", clock.refresh)
            ledgers.changeGuards { $0.clock = clock }
        }
        try FormerBackups.watch(at: self, besides: plan?.location)
        guard let plan else {
            try BackupChoice.keep(nil, in: directory)
            BackupChoice.offer(at: self)
            if FileSystem.exists(directory.backupTargets) {
                logger.warning("the former continuous backup gets no more writes")
            }
            return
        }
        do {
            try await ContinuousBackup.enable(at: self, plan) {
                logger.warning(
                    "waiting up to 25 s to see that no other copy of this node is running")
            }
        } catch {
            try close()
            try CommandFailure.telling { throw error }
        }
        FailureLog.attempt("saving the backup's target") {
            try BackupChoice.keep(plan, in: directory)
        }
    }
}
