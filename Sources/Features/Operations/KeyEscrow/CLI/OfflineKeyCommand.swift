import CairnKit

struct OfflineKeyCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        "escrow offline-key", "Manage the offline key that decrypts key backups.",
        examples: "create --out safe.key --public offline.pub",
        subcommands: [OfflineKeyCreateCommand.self])
}

struct OfflineKeyCreateCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "escrow offline-key create", "Generate an offline key pair.",
        discussion: """
            Print the --out file and put it in a safe, or move it to removable media; then delete \
            it from this machine. Keep the --public file: `cairn backup --keys FILE --offline-key \
            offline.pub` encrypts the keys to it without a passphrase, and `cairn restore --keys \
            FILE --offline-key safe.key` decrypts them.
            """, examples: "--out safe.key --public offline.pub")

    @Option(help: "The file for the private key; it must not exist.") var out: String
    @Option(name: .customLong("public"), help: "The file for the public key.")
    var publicFile: String
    @OptionGroup var output: OutputOptions

    func run() async throws {
        let key = try OfflineKey.generate()
        try key.write(to: out)
        try FileWriting.write(key.publicKey.bytes, to: publicFile)
        output.tell(
            "print \(out), put it in a safe and delete it here; keep \(publicFile)",
            [("out", out), ("public", publicFile)])
    }
}
