import ArgumentParser

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#else
    import Darwin
#endif

/// The one executable. Each command has a file of its own.
@main
struct Cairn: AsyncParsableCommand {
    /// The software's version, said here only: by `--version`, by what a server says of itself, and
    /// as the release that an activation names.
    static let release = "0.4.0"

    static let configuration = CommandConfiguration(
        commandName: "cairn",
        abstract: "One verifiable health record between members, with no one in the middle.",
        discussion: """
            --server and --wallet, or CAIRN_SERVER and CAIRN_WALLET, say where and as whom.

            \(CommandStatus.help)
            """,
        version: release,
        subcommands: commands)

    /// In the order of the help: records, proofs, people, the ledger, a node's care.
    static let commands: [any ParsableCommand.Type] = [
        DemoCommand.self, ServeCommand.self,
        LoadCommand.self, PutCommand.self, GetCommand.self, SearchCommand.self,
        SealCommand.self, OpenCommand.self, ShareCommand.self, ConsentCommand.self,
        DirectoryCommand.self, DutyCommand.self, LabelCommand.self, EmergencyCommand.self,
        HandOverCommand.self,
        InboxCommand.self, ReleaseCommand.self, ApproveCommand.self,
        EraseCommand.self, ErasureCommand.self,
        ProofCommand.self, DiscloseCommand.self, VerifyCommand.self, AccessLogCommand.self,
        LinkCommand.self, TokenCommand.self, WalletCommand.self, PersonCommand.self,
        ClientCommand.self,
        NetworkCommand.self, HeadCommand.self, TransactionCommand.self, AuditCommand.self,
        SnapshotCommand.self,
        VaultCommand.self, SecretsCommand.self, BackupCommand.self, RestoreCommand.self,
        EscrowCommand.self, FindCommand.self,
        SampleCommand.self, BenchCommand.self,
    ]

    static func main() async {
        leave(await CommandRun.run(Array(CommandLine.arguments.dropFirst())))
    }
}

// `exit` inside `Cairn` is the parser's; this reaches the C library's.
private func leave(_ status: CommandStatus) -> Never { exit(status.rawValue) }
