import ArgumentParser
import CLIKit
import Identity

/// `cairn escrow offline-key`
struct OfflineKeyCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "offline-key",
        abstract: "A key for a safe, which opens backups of keys.",
        discussion: CommandStatus.discussion(
            examples: "  cairn escrow offline-key create --out safe.key --public offline.pub"),
        subcommands: [OfflineKeyCreateCommand.self])
}

/// `cairn escrow offline-key create`
struct OfflineKeyCreateCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "create",
        abstract: "Draw a key, and write its two halves.",
        discussion: """
            Print the file --out and put the paper into a safe, or carry it away on a stick; then \
            remove it from this machine. The file --public stays: `cairn backup --keys FILE \
            --offline-key offline.pub` seals keys to it without asking for a passphrase, and \
            `cairn restore --keys FILE --offline-key safe.key` opens them.


            """
                + CommandStatus.discussion(
                    examples:
                        "  cairn escrow offline-key create --out safe.key --public offline.pub"))

    @Option(help: "Where the secret half goes; nothing is overwritten.")
    var out: String

    @Option(name: .customLong("public"), help: "Where the public half goes.")
    var publicFile: String

    @OptionGroup package var output: OutputOptions

    init() {}

    func run() async throws {
        let key = try OfflineKey.generate()
        try key.write(to: out)
        try FileWriting.write(key.publicKey.bytes, to: publicFile)
        output.tell(
            "print \(out), put it into a safe, and remove it here; \(publicFile) stays",
            [("out", out), ("public", publicFile)])
    }
}
