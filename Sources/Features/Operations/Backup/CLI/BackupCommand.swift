package import CairnKit

/// A group, so that `backup verify` gets what its parent command has parsed.
struct BackupNodeOptions: ParsableArguments {
    @Option(help: "The node's data directory.") var data = "./data"
}

/// A group for the same reason.
struct BackupKeyOptions: ParsableArguments {
    @Option(help: "The encrypted key file of a periodic backup, outside its directory.") var keys:
        String?
    @Option(help: "The offline key: its public half to back up, its private half to read a backup.")
    var offlineKey: String?
}

struct BackupCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "backup", "Back up a node's data and, separately, its keys, even while it runs.",
        discussion: """
            Run this on the node's machine, as the node's user. The backup contains everything \
            acknowledged before it began. TARGET receives the ledger and the records of all \
            storage backends, encrypted; later backups into it are incremental. FILE receives the \
            node keys, wallets, keyrings and slots, encrypted under a passphrase \
            (CAIRN_PASSPHRASE, or a prompt); store it elsewhere. FILE is replaced each time, so \
            destroyed keys disappear from it. With --offline-key, the keys are encrypted to that \
            key without a prompt. With --escrow, they go to the escrow holders (`cairn escrow`) \
            and no file is written. The state and index are not copied; the first start after a \
            restore rebuilds them. `cairn serve --backup-to` backs up continuously instead.

            """, examples: "--data ./data --to ../backup --keys ../safe/cairn.keys",
        "--data ./data --to ../backup --escrow", "verify --from ../backup",
        subcommands: [BackupVerifyCommand.self, BackupForgetCommand.self, BackupPruneCommand.self])

    @OptionGroup var source: BackupNodeOptions
    @Option(help: "The backup directory, created if absent.") var to: String?
    @OptionGroup var files: BackupKeyOptions
    @Flag(help: "Instead of --keys: send the current keys to the escrow holders.")
    var escrow = false
    @OptionGroup var node: KeyOptions
    @OptionGroup var output: OutputOptions

    private var keys: String? { files.keys }
    private var offlineKey: String? { files.offlineKey }

    /// Not in `validate`, which also runs before a subcommand.
    private func validatedTarget() throws -> String {
        guard let to else { throw ValidationError("specify the backup directory: --to TARGET") }
        guard !to.contains("://") else {
            throw ValidationError("--to must be a folder; a bucket needs `cairn serve --backup-to`")
        }
        guard (keys == nil) == escrow else {
            throw ValidationError("specify where to back up the keys: --keys FILE or --escrow")
        }
        guard offlineKey == nil || keys != nil else {
            throw ValidationError("--offline-key requires --keys")
        }
        return to
    }

    func run() async throws {
        let to = try validatedTarget()
        OpenFiles.raiseLimit()
        let target = DataDirectory(to).path
        guard keys?.hasPrefix(target + "/") != true else {
            throw CommandFailure.usage(
                "--keys is inside the backup directory", hint: "store keys and data separately")
        }
        let summary: BackupWriter.Summary
        do { summary = try await make(to: to) } catch let error as NodeError {
            throw CommandFailure(backup: error)
        }
        report(summary, to: to)
        guard summary.lostPacks > 0 else { return }
        throw CommandFailure(
            .checkFailed, "damaged",
            "the backup lacks \(Counted.text(summary.lostPacks, "pack")) that cannot be read",
            hint: "`cairn doctor` names failed storage backends; those at other members need "
                + "`cairn serve --backup-to`")
    }

    private func report(_ summary: BackupWriter.Summary, to: String) {
        guard output.json else {
            Output.line(
                "\(to): \(Counted.text(summary.files, "file")), \(summary.bytes) bytes, of which "
                    + "\(summary.copiedBytes) were copied now")
            guard let keys else {
                return Output.line("the keys are with the escrow holders: cairn escrow status")
            }
            Output.line("\(keys): keys and \(Counted.text(summary.keyRows, "row")) of the keystore")
            return Output.line(
                "store data and keys separately, and keep the "
                    + (offlineKey == nil ? "passphrase" : "offline key"))
        }
        Output.report([
            "generation": "\(summary.generation)", "createdMs": summary.createdMs,
            "files": summary.files, "bytes": summary.bytes, "copiedBytes": summary.copiedBytes,
            "keyRows": summary.keyRows,
        ])
    }

    private func make(to: String) async throws -> BackupWriter.Summary {
        let backup = BackupWriter(
            of: node.directory(source.data), to: to, keys: keys ?? "",
            features: Installation.current,
            clock: WallClock.nowMs)
        if escrow {
            try DataDirectory(source.data).requirePrimary()
            return try await backup.runEscrowed()
        }
        if let offlineKey {
            let key = try OfflinePublicKey(
                bytes: try FileWriting.read(offlineKey, bytesMax: OfflinePublicKey.fileBytesMax),
                path: offlineKey)
            return try await backup.run(offline: key)
        }
        let passphrase = try WalletOpening.newPassphrase()
        guard !passphrase.isEmpty else {
            throw CommandFailure.usage("the passphrase is empty", hint: "choose a long one")
        }
        return try await backup.run(passphrase: passphrase)
    }
}

extension BackupFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .operators: [
            BackupCommand.self, RestoreCommand.self, ResumeCommand.self, MoveCommand.self,
            RevertCommand.self,
        ]
    ]
}
