import BridgesContract
package import CairnKit
import ChannelsContract

extension BridgesFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .members: [BridgeCommands.self]
    ]
}

struct BridgeCommands: ParsableCommand {
    static let configuration = CommandConfiguration(
        "bridge", "Connect this network to another Cairn network.",
        discussion: """
            A bridge opens once a majority in each network has voted for it. See \
            docs/guides/bridges.md.

            """, examples: "add spain --url https://es.example --trust spain.keys", "list",
        subcommands: [BridgeAddCommand.self, BridgeListCommand.command, BridgeRemoveCommand.self])
}

/// What the commands that take a vote share.
struct BridgeVote: ParsableArguments {
    @Argument(help: "What this network calls the other.") var name: String
    @OptionGroup var acting: Acting

    func validate() throws {
        guard Name.isValid(name) else {
            throw ValidationError(
                "a bridge's name has up to 64 lower-case letters, digits and hyphens")
        }
        guard acting.channel.channel == Execution.main else {
            throw ValidationError("only the channel main has bridges")
        }
    }

    /// - Parameter command: receives the named bridge and this network's id. It throws to spare the
    ///   members a vote that would change nothing.
    func submit(_ done: String, _ command: (BridgeSummary?, Digest) throws -> [UInt8]) async throws
    {
        try await acting.server.withClient { client, wallet in
            let list = try await client.answer(to: BridgeRoutes.list.call())
            try await acting.act(
                command(list.bridges.first { $0.name == name }, wallet.network),
                of: (Contracts.Name.bridges.rawValue, 1),
                client.contracts(channel: Execution.main), client, wallet, "\(done) bridge \(name)",
                about: [("bridge", name)])
        }
    }
}

struct BridgeAddCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "bridge add", "Propose a bridge, or new addresses or keys for one.",
        examples: "spain --url https://es.example --trust spain.keys")
    static let keysHint = "ask the other network for the output of `cairn network keys`"

    @Option(help: "The address of a node of the other network; repeat for several.")
    var url: [String]

    @Option(
        help: ArgumentHelp(
            "The other network's `cairn network keys`. Without it, a bridge keeps its keys.",
            valueName: "file"))
    var trust: String?

    @OptionGroup var vote: BridgeVote

    func run() async throws {
        let urls = url.compactMap { HTTPURL(base: $0)?.description }.filter(BridgeCommand.isURL)
        guard urls.count == url.count, urls.count <= BridgeCommand.urlsMax else {
            throw CommandFailure.usage(
                "--url takes up to \(BridgeCommand.urlsMax) HTTP or HTTPS addresses",
                hint: "for example https://cairn.hospital.example")
        }
        let given = try trust.map { try terms(trusting: $0, urls) }
        try await vote.submit("added") { existing, own in
            guard let network = given.flatMap({ Digest($0.network) }) ?? existing?.network else {
                throw CommandFailure.usage(
                    "there is no bridge \(vote.name), and a new one needs --trust",
                    hint: Self.keysHint)
            }
            guard network != own else {
                throw CommandFailure.usage("these are this network's own keys", hint: Self.keysHint)
            }
            var terms = given ?? WireBridgeTerms()
            terms.name = vote.name
            terms.network = network.bytes.field
            terms.urls = urls
            if let existing, existing.status != .removed { try check(terms, replace: existing) }
            return BridgeCommand.bytes(.add(terms))
        }
    }

    private func terms(trusting path: String, _ urls: [String]) throws -> WireBridgeTerms {
        let file = try FileWriting.read(path, bytesMax: WireLimit.genesisBytes)
        guard case .keys(let keys, let quorum)? = try? ProofTrust(file: file),
            let command = BridgeCommand.add(vote.name, urls: urls, keys: keys, quorum: quorum),
            let terms = WireBridgesCommand(command: command)?.add
        else {
            throw CommandFailure.usage(
                "\(path) is not a list of one network's checkpoint keys", hint: Self.keysHint)
        }
        return terms
    }

    private func check(_ terms: WireBridgeTerms, replace existing: BridgeSummary) throws {
        guard existing.network == Digest(terms.network) else {
            throw CommandFailure.usage(
                "the bridge to another network is called \(vote.name)",
                hint: "choose another name, or run `cairn bridge remove \(vote.name)` first")
        }
        if ![.frozen, .outdated].contains(existing.status), existing.urls == terms.urls,
            !terms.hasValidators || terms.validators.fingerprint == existing.fingerprint
        {
            throw CommandFailure.usage(
                "the bridge \(vote.name) already has these addresses and keys",
                hint: "`cairn bridge list` shows its status")
        }
    }
}

struct BridgeListCommand: RouteCommand {
    static let configuration = CommandConfiguration(
        "bridge list", "List the bridges, and the fingerprints of trusted keys.", examples: "")

    func call() throws -> PrintedCall {
        try BridgeRoutes.list.call().printing { list in
            let rows: [[String]] = list.bridges.map {
                [
                    $0.name, $0.status.rawValue, "\($0.pending)",
                    $0.members.joined(separator: ", "), $0.urls.joined(separator: " "),
                ]
            }
            let heading = ["bridge", "status", "pending", "members", "addresses"]
            let table = rows.isEmpty ? ["no bridges"] : TextTable.lines([heading] + rows)
            let trusted = list.bridges.map { "fingerprint of \($0.name): \($0.fingerprint)" }
            let own = ["fingerprint of this network: \(list.fingerprint)"]
            return table + own + trusted + list.bridges.compactMap(\.problem)
        }
    }
}

struct BridgeRemoveCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "bridge remove", "Propose to close a bridge to new messages.", examples: "spain")

    @OptionGroup var vote: BridgeVote

    func run() async throws {
        try await vote.submit("removed") { existing, _ in
            guard let existing, existing.status != .removed else {
                throw CommandFailure.usage(
                    "there is no bridge \(vote.name) to remove",
                    hint: "`cairn bridge list` shows the bridges")
            }
            return BridgeCommand.remove(vote.name)
        }
    }
}
