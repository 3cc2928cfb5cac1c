import ArgumentParser
import CLIKit
import ClientKit
import Contracts
import FHIR
import Identity
import LedgerCore

struct NetworkProposalsCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "network proposals", "List the proposals on the ledger that await signatures.", examples: ""
    )

    @OptionGroup var channel: ChannelOptions
    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
        try await server.withClient { client, _ in
            let proposals = try await client.proposals(channel: channel.channel)
            guard output.json else {
                let labels = MemberLabels(try await client.contracts(channel: channel.channel).roll)
                for proposal in proposals { Output.line(Self.words(proposal, labels)) }
                return
            }
            Output.report(
                list: proposals.map {
                    JSONObject.report([
                        "id": "\($0.id)", "standing": $0.standing,
                        "unconfirmed": $0.isUnconfirmed ? true : nil,
                        "does": $0.intent.map {
                            ActWords.text($0, contracts: Installation.contracts)
                        },
                    ])
                })
        }
    }

    static func words(_ proposal: Proposal, _ labels: MemberLabels) -> String {
        var parts = ["\(proposal.id)", proposal.standing]
        if proposal.isUnconfirmed { parts.append("not confirmed yet") }
        if let intent = proposal.intent {
            parts.append(ActWords.text(intent, contracts: Installation.contracts))
        }
        let approved = proposal.stamps.count { $0.refusal == nil }
        parts.append("\(approved) for, \(proposal.stamps.count - approved) against")
        if let policy = proposal.policy { parts.append("also needs \(labels.text(policy))") }
        if let reason = proposal.reason { parts.append("because \(reason)") }
        return TerminalText.escaped(parts.joined(separator: "  "))
    }
}

struct NetworkApproveCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "network approve", "Approve a proposal; the last required approval executes it.",
        examples: "9ac1…")

    @OptionGroup var answer: ProposalAnswer
    @OptionGroup var check: EtcdCheck

    func run() async throws {
        let id = try answer.digest()
        let answer = answer
        let check = check
        try await answer.server.withClient { client, wallet in
            let proposal = try await client.proposal(id, channel: answer.channel.channel)
            if let intent = proposal.intent {
                var words = ActWords.text(intent, contracts: Installation.contracts)
                for member in try await client.contracts(channel: answer.channel.channel).roll {
                    words.replace("\(member.id)", with: "\(member.id) (\(member.name))")
                }
                Output.error(TerminalText.escaped("approving: \(words)") + "\n")
                try await check.run(intent, client)
                try await NodeReleases.warn(of: intent, client)
                try await RemovalEffects.show(of: intent, client)
            }
            let now = await client.stampClock(answer.channel.channel)()
            try await answer.give(
                Act.approve(id), client, wallet, nowMs: now,
                lastsMs: proposal.stampLastsMs(nowMs: now))
        }
    }
}

struct NetworkRefuseCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "network refuse", "Refuse a proposal, or withdraw your own.",
        examples: "9ac1… --reason not-tested")

    @Option(help: LedgerArgument.reasonHelp(.proposalRefusal))
    var reason: String
    @OptionGroup var answer: ProposalAnswer

    func validate() throws {
        try LedgerArgument.checkReason(reason, among: .proposalRefusal)
    }

    func run() async throws {
        let id = try answer.digest()
        let answer = answer
        let reason = reason
        try await answer.server.withClient { client, wallet in
            try await answer.give(Act.refuse(id, reason: reason), client, wallet)
        }
    }
}

struct NetworkStampCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "network stamp", "Add the wallet's signature to a transaction file.", examples: "act.file")

    @Argument(help: "The transaction file written by --out.") var file: String
    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
        var act = try ActFile.read(file)
        let wallet = try server.openWallet()
        guard wallet.network == act.intent.network else {
            throw CommandFailure(
                .refused, "another-network",
                "the transaction and the wallet belong to different networks",
                hint: "use a wallet from the transaction's network")
        }
        Output.error(
            TerminalText.escaped(
                "signing: \(ActWords.text(act.intent, contracts: Installation.contracts))") + "\n")
        try act.stamp(with: wallet)
        try FileWriting.write(act.bytes, to: file)
        guard output.json else {
            return Output.line("\(act.stamps.count) signatures, id \(act.id)")
        }
        Output.report(["id": "\(act.id)", "stamps": act.stamps.count])
    }
}

struct NetworkSubmitCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "network submit", "Submit a signed transaction file to the node of its author's member.",
        examples: "act.file")

    @Argument(help: "The transaction file written by --out and signed by the others.")
    var file: String
    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
        let act = try ActFile.read(file)
        try await server.withClient { client, _ in
            _ = try await client.submit([StampedIntent(act)], channel: act.intent.channel)
            output.tell("done, transaction \(act.id)", [("transaction", "\(act.id)")])
        }
    }
}

enum ActFile {
    static func read(_ path: String) throws -> CollectedAct {
        let bytes = try FileWriting.read(path, bytesMax: CollectedAct.bytesMax)
        do {
            return try CollectedAct(file: bytes)
        } catch {
            throw CommandFailure.usage(
                "\(path) is not a valid transaction file",
                hint: "create one with --out, for example `cairn network activate --out FILE`")
        }
    }
}

/// Arguments and code shared by the commands that approve or refuse a proposal.
struct ProposalAnswer: ParsableArguments {
    @Argument(help: "The proposal's id, as `cairn network proposals` shows it.") var id: String
    @OptionGroup var channel: ChannelOptions
    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    func validate() throws { _ = try digest() }

    func digest() throws -> Digest {
        guard let digest = Digest(hex: id) else {
            throw ValidationError("a proposal id must be 64 lower-case hexadecimal digits")
        }
        return digest
    }

    /// Signs and submits a command of the approvals contract, and prints the proposal's status.
    ///
    /// - Parameter lastsMs: how long the signature is valid from `nowMs`. It does not count if that
    ///   extends past the deadline of the proposal's policy.
    func give(
        _ command: [UInt8], _ client: CairnHTTPClient, _ wallet: Wallet,
        nowMs: UInt64? = nil, lastsMs: UInt64 = StampBuilder.afterMs
    ) async throws {
        try await client.submit(
            command, to: "approvals", wallet, channel: channel.channel, nowMs: nowMs,
            lastsMs: lastsMs)
        output.tell(try await client.proposal(digest(), channel: channel.channel))
    }
}
