package import CairnKit

extension OfflineFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .privacy: [OutboxCommand.self]
    ]
}

struct OutboxCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        "outbox", "Decide on offline writes that are held.",
        discussion: """
            A write made offline is held if its author was revoked or its patient erased before \
            it reached the ledger. Needs a privacy officer's wallet. See docs/guides/offline.md.

            """, examples: "list", "release 07be… 90d1…",
        subcommands: [
            OutboxListCommand.command, OutboxReleaseCommand.self, OutboxDiscardCommand.self,
        ])
}

struct OutboxListCommand: RouteCommand {
    static let configuration = CommandConfiguration(
        "outbox list", "List the held writes, oldest first.", examples: "")

    func call() throws -> PrintedCall {
        try OutboxRoutes.report.call().printing { report in
            let link = report.offlineSinceMs.map { "offline since \(Self.time($0))" } ?? "online"
            let withdrawals = report.withdrawals.map {
                "\($0.isObjection ? "objection" : "withdrawal of consent") \($0.consent): "
                    + Self.outcome($0.refusal)
            }
            let revocations = report.revocations.map {
                "\($0.command): \(Self.outcome($0.refusal))"
            }
            return ["\(link); \(report.waiting) waiting, \(report.held) held"] + withdrawals
                + revocations + report.writes.flatMap(Self.lines)
        }
    }

    private static func outcome(_ refusal: String?) -> String {
        refusal.map { "refused (\($0)); sign it again" } ?? "waiting"
    }

    private static func time(_ ms: UInt64) -> String { FHIRTime.minute(Int64(clamping: ms)) }

    private static func lines(_ write: ListedWrite) -> [String] {
        [
            "", "\(write.id)", "  \(write.explanation)",
            "  written \(time(write.writtenMs)) by \(write.authorName ?? "\(write.author)")",
            "  " + (write.patients + write.records).joined(separator: ", "),
        ] + (write.dependents == 0 ? [] : ["  dependents: \(write.dependents)"])
    }
}

struct OutboxReleaseCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "outbox release", "Sign held writes, so that they go to the ledger.",
        examples: "07be… 90d1…")

    @Argument(help: "The writes' ids, from `cairn outbox list`.") var ids: [String]
    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    func validate() throws { _ = try ids.map(LedgerArgument.id) }

    func run() async throws {
        try await server.withClient { client, wallet in
            for id in try ids.map(LedgerArgument.id) {
                let stamp = try wallet.defaultKey.stamp(intent: id, purpose: .approve)
                let body = WriteApproval(approval: Hex.encode(Wire.encode(stamp.wire)))
                try await client.answer(to: OutboxRoutes.release.call("\(id)", body: body))
                output.tell("released \(id)", [("released", "\(id)")])
            }
        }
    }
}

struct OutboxDiscardCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "outbox discard", "Destroy a held write. This cannot be undone.",
        examples: "07be… --dependents 2")

    @Argument(help: "The write's id, from `cairn outbox list`.") var id: String
    @Option(help: "Confirms the number of later writes that are destroyed with it.")
    var dependents = 0
    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    func validate() throws { _ = try LedgerArgument.id(id) }

    func run() async throws {
        let body = DiscardedDependents(dependents: dependents)
        try await server.withClient { client, _ in
            try await client.answer(to: OutboxRoutes.discard.call(id, body: body))
            output.tell("discarded \(id)", [("discarded", id)])
        }
    }
}
