import CairnKit
import Glibc

/// Which backup to read, and what opens it.
struct RestoreOptions: ParsableArguments {
    @Option(help: "The backup's folder, or the s3:// URL of a continuous one.") var from: String
    @OptionGroup var files: BackupKeyOptions

    var keys: String? { files.keys }
    var offlineKey: String? { files.offlineKey }

    /// - Parameter ownKeys: opens a continuous backup if there is no offline key.
    func restore(
        to directory: DataDirectory, usesLocalStorage: Bool, ownKeys: () throws -> NodeIdentity
    ) async throws -> Restore.Summary {
        OpenFiles.raiseLimit()
        let offline = try offlineKey.map { try OfflineKey.read($0) }
        do {
            guard let keys else {
                guard
                    FileSystem.isAbsent(from + "/objects")
                        || FileSystem.exists(from + "/continuous")
                else {
                    throw CommandFailure.usage(
                        "\(from) is a periodic backup", hint: "add --keys FILE")
                }
                let summary = try await ContinuousRestore(
                    location: BackupLocation(from),
                    key: offline.map { .offline($0) } ?? .node(ownKeys()),
                    features: Installation.current, usesLocalStorage: usesLocalStorage
                ).run(to: directory)
                if summary.isAbandoned {
                    Output.error(
                        "warning: the node went on without this backup, which is outdated\n")
                }
                return summary
            }
            let restore = Restore(
                from: from, keys: keys, to: directory, features: Installation.current)
            if let offline { return try restore.run(offline: offline) }
            return try restore.run(
                passphrase: try WalletOpening.passphrase(
                    "passphrase of \(keys): ", for: "the keys are encrypted"))
        } catch let error as VaultError {
            throw CommandFailure(
                .checkFailed, "unavailable", "cannot read the backup: \(error)",
                hint: "check --from")
        } catch { return try CommandFailure.telling { throw error } }
    }
}

struct RestoreCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "restore", "Restore a node's data directory from a backup and its keys.",
        discussion: """
            Every file is checked. The directory appears atomically, and nothing is overwritten. \
            The next start replays the whole chain, which takes time, and fetches newer blocks \
            from the other members. Charts that may lack records say so until staff review them.
            """,
        examples: "--from ../backup --offline-key recovery.key --data ./data",
        "--from ../backup --keys ../safe/cairn.keys --data ./data")

    @OptionGroup var source: RestoreOptions
    @Option(help: "The data directory to create; it must be absent or empty.") var data: String
    @Flag(help: "From a continuous backup: replace all storage backends with local folders.")
    var localStorage = false
    @OptionGroup var output: OutputOptions

    func validate() throws {
        guard !localStorage || source.keys == nil else {
            throw ValidationError("--local-storage cannot be used with --keys")
        }
    }

    func run() async throws {
        let summary = try await source.restore(
            to: DataDirectory(data), usesLocalStorage: localStorage
        ) {
            throw CommandFailure.usage(
                "the backup's keys are needed",
                hint:
                    "add --offline-key for a continuous backup, or --keys for one that "
                    + "`cairn backup` made"
            )
        }
        guard output.json else {
            Output.line(
                "\(data): \(Counted.text(summary.files, "file")), \(summary.bytes) bytes, as of "
                    + "\(FHIRTime.minute(Int64(clamping: summary.createdMs))), "
                    + "network \(summary.network)")
            return Output.line("start it with cairn serve --data \(data), and your usual options")
        }
        Output.report([
            "network": "\(summary.network)", "createdMs": summary.createdMs, "files": summary.files,
            "bytes": summary.bytes,
        ])
    }
}

struct BackupVerifyCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "backup verify", "Prove that a backup can be restored, even while the node runs.",
        discussion: """
            Restores it into a scratch folder, replays the ledger, decrypts every record and \
            compares it with the ledger, then deletes the copy. It contacts no member and no \
            storage backend. Without --offline-key, the keys in --data open a continuous backup.
            """,
        examples: "--from ../backup --data ./data",
        "--from ../backup --offline-key recovery.key")

    @OptionGroup var source: RestoreOptions
    @OptionGroup var running: BackupNodeOptions
    @Option(help: "A folder with room for the whole node. It briefly holds unprotected keys.")
    var scratch = "/var/tmp"
    @OptionGroup var node: KeyOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
        let folder = "\(scratch)/cairn-verify-\(Identifier.random())"
        let own = node.directory(running.data)
        let copy = DataDirectory(folder + "/data")
        // The pipe closes however this process ends, and the shell then deletes the scratch folder
        // with the restored keys.
        setenv("CAIRN_SCRATCH", folder, 1)
        guard
            let cleaner = popen(
                #"exec /usr/bin/setsid /bin/sh -c 'read _; /bin/rm -rf -- "$CAIRN_SCRATCH"'"#, "we")
        else { throw FileStream.failure("cannot run", "/bin/sh") }
        defer { pclose(cleaner) }
        try FileSystem.makeDirectory(folder, mode: 0o700)
        let hold = FileSystem.exists(own.genesis) ? try CollectionHold(own) : nil
        let summary = try await source.restore(to: copy, usesLocalStorage: true) {
            try own.requireGenesis()
            return try NodeIdentity.open(own)
        }
        hold?.release()
        let report: VerificationReport
        do { report = try await check(copy) } catch let error as NodeError {
            throw CommandFailure(
                .checkFailed, error.code.rawValue, "the backup does not restore: \(error.message)",
                hint: "back up into an empty target")
        }
        let testsKey = source.keys ?? source.offlineKey != nil
        guard !output.json else {
            return Output.report([
                "holds": true, "createdMs": summary.createdMs, "blocks": report.blocks,
                "versions": report.versions,
                "lostVersions": report.lostVersions, "keyTested": testsKey,
            ])
        }
        Output.line(
            "restorable: \(Counted.text(report.records, "record")) and "
                + "\(Counted.text(report.blocks, "block")), "
                + "as of \(FHIRTime.minute(Int64(clamping: summary.createdMs)))")
        if report.lostVersions > 0 {
            Output.line("versions that were lost before it: \(report.lostVersions)")
        }
        if !testsKey {
            Output.line("a restore also needs the offline key; test it with --offline-key")
        }
    }

    private func check(_ copy: DataDirectory) async throws -> VerificationReport {
        guard
            try ProvidersFile.folders(copy).count
                == ProvidersFile.configuration(copy).providers.count
        else {
            throw CommandFailure.usage(
                "this backup leaves out storage backends, so it cannot be verified alone",
                hint: "`cairn serve --backup-to` backs up all records")
        }
        let before = try LostVersions(copy).count
        try await CairnNode.rebuild(copy, features: Installation.current)
        let lacking = try LostVersions(copy).count - before
        guard lacking == 0 else {
            throw NodeError(.damaged, "it lacks \(Counted.text(lacking, "version"))")
        }
        let report = try await DataVerifier(copy, features: Installation.current).run()
        // Ignore state findings: a private channel's state is built only when the channel opens.
        let damage = report.findings.first { $0.severity == .damage && $0.part != "state" }
        if let damage {
            throw NodeError(.damaged, "\(damage.part): \(damage.place): \(damage.reason)")
        }
        return report
    }
}
