package import CairnKit

struct BackupCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "backup", "Back up a node's data and, separately, its keys, even while it runs.",
        discussion: """
            Run this on the node's machine, as the node's user. The backup contains everything \
            acknowledged before it began. TARGET receives the ledger and encrypted content, with \
            no patient data in plaintext; later backups into it are incremental. FILE receives the \
            node keys, wallets, keyrings and slots, encrypted under a passphrase \
            (CAIRN_PASSPHRASE, or a prompt); store it elsewhere. FILE is replaced each time, so \
            destroyed keys disappear from it. With --offline-key, the keys are encrypted to that \
            key without a prompt. With --escrow, they go to the escrow holders (`cairn escrow`) \
            and no file is written. The state and index are not copied; the first start after a \
            restore rebuilds them.

            """, examples: "--data ./data --to ../backup --keys ../safe/cairn.keys",
        "--data ./data --to ../backup --escrow")

    @Option(help: "The node's data directory.") var data = "./data"
    @Option(help: "The backup directory, created if absent.") var to: String
    @Option(help: "The encrypted key file, outside the backup directory.") var keys: String?
    @Option(help: "With --keys: the public offline key to use instead of a passphrase.")
    var offlineKey: String?
    @Flag(help: "Instead of --keys: send the current keys to the escrow holders.")
    var escrow = false
    @OptionGroup var node: KeyOptions
    @OptionGroup var output: OutputOptions

    func validate() throws {
        guard (keys == nil) == escrow else {
            throw ValidationError("specify where to back up the keys: --keys FILE or --escrow")
        }
        guard offlineKey == nil || keys != nil else {
            throw ValidationError("--offline-key requires --keys")
        }
    }

    func run() async throws {
        OpenFiles.raiseLimit()
        let target = DataDirectory(to).path
        guard keys?.hasPrefix(target + "/") != true else {
            throw CommandFailure.usage(
                "--keys is inside the backup directory", hint: "store keys and data separately")
        }
        let summary = try make()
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

    private func make() throws -> BackupWriter.Summary {
        let backup = BackupWriter(
            of: node.directory(data), to: to, keys: keys ?? "", features: Installation.current,
            clock: WallClock.nowMs)
        if escrow { return try CommandFailure.telling { try backup.runEscrowed() } }
        if let offlineKey {
            let key = try OfflinePublicKey(
                bytes: try FileWriting.read(offlineKey, bytesMax: OfflinePublicKey.fileBytesMax),
                path: offlineKey)
            return try CommandFailure.telling { try backup.run(offline: key) }
        }
        let passphrase = try WalletOpening.newPassphrase()
        guard !passphrase.isEmpty else {
            throw CommandFailure.usage("the passphrase is empty", hint: "choose a long one")
        }
        return try CommandFailure.telling { try backup.run(passphrase: passphrase) }
    }
}

struct RestoreCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "restore", "Restore a node's data directory from a backup and its keys.",
        discussion: """
            Every file is checked against its digest. The directory appears atomically, and \
            nothing is overwritten. The next start replays the whole chain, which takes time. An \
            ordering node accepts writes only once a node of every other member has connected and \
            none is ahead.

            """, examples: "--from ../backup --keys ../safe/cairn.keys --data ./data")

    @Option(help: "The backup directory.") var from: String
    @Option(help: "The encrypted key file.") var keys: String
    @Option(help: "The private offline key that decrypts the key file.") var offlineKey: String?
    @Option(help: "The data directory to create; it must be absent or empty.") var data: String
    @OptionGroup var output: OutputOptions

    func run() async throws {
        let restore = Restore(
            from: from, keys: keys, to: DataDirectory(data), features: Installation.current)
        let summary = try CommandFailure.telling {
            if let offlineKey { return try restore.run(offline: try OfflineKey.read(offlineKey)) }
            return try restore.run(
                passphrase: try WalletOpening.passphrase(
                    "passphrase of \(keys): ", for: "the keys are encrypted"))
        }
        guard output.json else {
            Output.line(
                "\(data): \(Counted.text(summary.files, "file")), \(summary.bytes) bytes, as of "
                    + "\(FHIRTime.minute(Int64(clamping: summary.createdMs))), "
                    + "network \(summary.network)")
            return Output.line("start it with cairn serve --data \(data)")
        }
        Output.report([
            "network": "\(summary.network)", "createdMs": summary.createdMs, "files": summary.files,
            "bytes": summary.bytes,
        ])
    }
}

extension BackupFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .operators: [BackupCommand.self, RestoreCommand.self]
    ]
}
