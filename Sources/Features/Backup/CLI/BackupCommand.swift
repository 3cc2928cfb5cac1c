import ArgumentParser
import CLIKit
import CairnClient
import FHIR
import Identity
import NodeSupport

/// `cairn backup`
struct BackupCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "backup",
        abstract: "Copy a node's folder, also while the node runs; the keys go to a file apart.",
        discussion: """
            Run it on the node's machine, as the node's user. Everything that was acknowledged \
            before it began is in the copy. The folder TARGET holds ledger and sealed content, \
            nothing in the clear about patients; a later backup into it copies what is new. FILE \
            holds node keys, wallets, keyrings and slots, sealed under a passphrase \
            (CAIRN_PASSPHRASE, or it is asked for): keep it elsewhere. It is replaced each time, \
            so that keys that were destroyed do not live on in it. With --offline-key they are \
            sealed to a key in a safe instead, and nobody is asked; with --escrow they go to the \
            members that keep them (`cairn escrow`), and there is no file. State and index are not \
            copied: the next start makes them again from the rest.

            """
                + CommandStatus.discussion(
                    examples: """
                          cairn backup --data ./data --to ../backup --keys ../safe/cairn.keys
                          cairn backup --data ./data --to ../backup --escrow
                        """))

    @Option(help: "The node's data directory.")
    var data = "./data"

    @Option(help: "The folder of the backup, made if absent.")
    var to: String

    @Option(help: "The file of sealed keys, outside of that folder.")
    var keys: String?

    @Option(help: "With --keys: the public half of an offline key, in place of a passphrase.")
    var offlineKey: String?

    @Flag(help: "In place of --keys: the members that keep this one's keys get new ones.")
    var escrow = false

    @OptionGroup package var node: KeyOptions
    @OptionGroup package var output: OutputOptions

    init() {}

    func validate() throws {
        guard (keys == nil) == escrow else {
            throw ValidationError("say where the keys go: --keys FILE, or --escrow")
        }
        guard offlineKey == nil || keys != nil else {
            throw ValidationError("--offline-key goes with --keys")
        }
    }

    func run() async throws {
        OpenFiles.raiseLimit()
        let target = DataDirectory(to).path
        guard keys?.hasPrefix(target + "/") != true else {
            throw CommandFailure.usage(
                "--keys lies in the folder of the data", hint: "keep keys and data apart")
        }
        let summary = try make()
        guard output.json else {
            Output.line(
                "\(to): \(Counted.text(summary.files, "file")), \(summary.bytes) bytes, of which "
                    + "\(summary.copiedBytes) were copied now")
            guard let keys else {
                return Output.line("the keys are with those who keep them: cairn escrow status")
            }
            Output.line("\(keys): keys and \(Counted.text(summary.keyRows, "row")) of the keystore")
            return Output.line(
                "keep both, apart from each other, and the "
                    + (offlineKey == nil ? "passphrase" : "offline key"))
        }
        var writer = JSONWriter()
        writer.beginObject()
        writer.member("generation", "\(summary.generation)")
        for (name, value) in [
            ("createdMs", Int(clamping: summary.createdMs)), ("files", summary.files),
            ("bytes", Int(clamping: summary.bytes)),
            ("copiedBytes", Int(clamping: summary.copiedBytes)), ("keyRows", summary.keyRows),
        ] {
            writer.key(name)
            writer.integer(value)
        }
        writer.endObject()
        Output.json(writer.bytes)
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

/// `cairn restore`
struct RestoreCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore",
        abstract: "Make a node's folder from a backup and its keys.",
        discussion: """
            Every file is compared with its digest. The folder appears whole or not at all, and \
            nothing is overwritten. The node's next start applies the whole chain again, which \
            takes time. Where the node orders for other members, it takes writes only once a node \
            of each has connected and none of them is ahead.

            """
                + CommandStatus.discussion(
                    examples: """
                          cairn restore --from ../backup --keys ../safe/cairn.keys --data ./data
                        """))

    @Option(help: "The folder of the backup.")
    var from: String

    @Option(help: "The file of sealed keys.")
    var keys: String

    @Option(help: "The secret half of the offline key to which they were sealed.")
    var offlineKey: String?

    @Option(help: "The data directory to make; it does not exist, or is empty.")
    var data: String

    @OptionGroup package var output: OutputOptions

    init() {}

    func run() async throws {
        let restore = Restore(
            from: from, keys: keys, to: DataDirectory(data), features: Installation.current)
        let summary = try CommandFailure.telling {
            if let offlineKey { return try restore.run(offline: try OfflineKey.read(offlineKey)) }
            return try restore.run(
                passphrase: try WalletOpening.passphrase(
                    "passphrase of \(keys): ", for: "the keys are sealed"))
        }
        guard output.json else {
            Output.line(
                "\(data): \(Counted.text(summary.files, "file")), \(summary.bytes) bytes, as of "
                    + "\(FHIRTime.minute(Int64(clamping: summary.createdMs))), "
                    + "network \(summary.network)")
            return Output.line("start it with cairn serve --data \(data)")
        }
        var writer = JSONWriter()
        writer.beginObject()
        writer.member("network", "\(summary.network)")
        for (name, value) in [
            ("createdMs", Int(clamping: summary.createdMs)), ("files", summary.files),
            ("bytes", Int(clamping: summary.bytes)),
        ] {
            writer.key(name)
            writer.integer(value)
        }
        writer.endObject()
        Output.json(writer.bytes)
    }
}
