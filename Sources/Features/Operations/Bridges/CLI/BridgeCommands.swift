package import ArgumentParser
import BridgesContract
package import CLIKit
import CairnClient
import Contracts
import Identity
import LedgerCore
import NodeSupport

extension BridgesFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .members: [BridgeCommands.self]
    ]
}

/// `cairn bridge`
struct BridgeCommands: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "bridge", abstract: "Connect this network to another Cairn network.",
        discussion: """
            A bridge opens once a majority in each network has voted for it. See \
            docs/guides/bridges.md.

            """,
        examples: """
              cairn bridge add spain --url https://es.example --trust spain.keys
              cairn bridge list
            """,
        subcommands: [BridgeAddCommand.self, BridgeListCommand.self, BridgeRemoveCommand.self])
}

/// What the commands that take a vote share.
struct BridgeVote: ParsableArguments {
    @Argument(help: "What this network calls the other.")
    var name: String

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

    /// - Parameter objection: spares the members a vote on what the contract would refuse.
    func submit(_ command: [UInt8], _ done: String, unless objection: (BridgeSummary?) -> String?)
        async throws
    {
        try await acting.server.withClient { client, wallet in
            let list = try await client.answer(to: BridgeRoutes.list.call())
            if let problem = objection(list.bridges.first { $0.name == name }) {
                throw CommandFailure.usage(problem, hint: "`cairn bridge list` shows the bridges")
            }
            if Self.network(of: command) == wallet.network {
                throw CommandFailure.usage(
                    "these are this network's own keys", hint: BridgeAddCommand.keysHint)
            }
            try await acting.act(
                command, of: (Contracts.Name.bridges.rawValue, 1),
                client.contracts(channel: Execution.main), client, wallet, "\(done) bridge \(name)",
                about: [("bridge", name)])
        }
    }

    static func network(of command: [UInt8]) -> Digest? {
        WireBridgesCommand(command: command).flatMap { Digest($0.add.network) }
    }
}

/// `cairn bridge add`
struct BridgeAddCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "add", abstract: "Propose a bridge, or new addresses or keys for one.",
        examples: "  cairn bridge add spain --url https://es.example --trust spain.keys")
    static let keysHint = "ask the other network for the output of `cairn network keys`"

    @Option(help: "The address of a node of the other network; repeat for several.")
    var url: [String]

    @Option(help: ArgumentHelp("The other network's `cairn network keys`.", valueName: "file"))
    var trust: String

    @OptionGroup var vote: BridgeVote

    func run() async throws {
        let urls = url.compactMap { ServerAddress($0)?.description }.filter(BridgeCommand.isURL)
        guard urls.count == url.count, urls.count <= BridgeCommand.urlsMax else {
            throw CommandFailure.usage(
                "--url takes up to \(BridgeCommand.urlsMax) HTTP or HTTPS addresses",
                hint: "for example https://cairn.hospital.example")
        }
        let file = try FileWriting.read(trust, bytesMax: WireLimit.genesisBytes)
        guard case .keys(let keys, let quorum)? = try? ProofTrust(file: file),
            let command = BridgeCommand.add(vote.name, urls: urls, keys: keys, quorum: quorum)
        else {
            throw CommandFailure.usage(
                "\(trust) is not a list of one network's checkpoint keys", hint: Self.keysHint)
        }
        try await vote.submit(command, "added") {
            $0 == nil || $0?.network == BridgeVote.network(of: command)
                ? nil : "the bridge to another network is called \(vote.name)"
        }
    }
}

/// `cairn bridge list`
struct BridgeListCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List the bridges, and the fingerprints of trusted keys.",
        examples: "  cairn bridge list")

    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
        try await server.show(BridgeRoutes.list.call(), output) { list in
            let rows: [[String]] = list.bridges.map {
                [$0.name, $0.status.rawValue, "\($0.pending)", $0.members.joined(separator: ", ")]
            }
            let heading = ["bridge", "status", "pending", "members"]
            let table = rows.isEmpty ? ["no bridges"] : TextTable.lines([heading] + rows)
            let trusted = list.bridges.map { "fingerprint of \($0.name): \($0.fingerprint)" }
            return table + ["fingerprint of this network: \(list.fingerprint)"] + trusted
        }
    }
}

/// `cairn bridge remove`
struct BridgeRemoveCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "remove", abstract: "Propose to close a bridge to new messages.",
        examples: "  cairn bridge remove spain")

    @OptionGroup var vote: BridgeVote

    func run() async throws {
        try await vote.submit(BridgeCommand.remove(vote.name), "removed") {
            $0 == nil || $0?.status == .removed ? "there is no bridge \(vote.name) to remove" : nil
        }
    }
}
