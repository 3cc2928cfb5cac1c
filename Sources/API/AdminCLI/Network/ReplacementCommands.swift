import ArgumentParser
import CLIKit
import ClientKit
import Contracts
import Identity
import LedgerCore

struct OrderingReplaceCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "network ordering replace",
        "Propose that your node, or etcd, replaces an ordering node that has vanished.",
        discussion: """
            Your node must listen for peers. It first collects the blocks that the other nodes \
            have, and takes over after the newest, once administrators of a majority of the \
            members have run `cairn network ordering approve`. The proposal lapses if the ordering \
            node returns first. Blocks that only absent nodes have are lost; none of them was final.
            """, examples: "", "--endpoints https://a:2379,https://b:2379")

    @Option(
        help: ArgumentHelp(
            "Continue on this etcd cluster; see `cairn network ordering etcd`.",
            valueName: "url[,url…]"))
    var endpoints: String?
    @OptionGroup var check: EtcdCheck
    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
        let urls =
            try endpoints.map {
                try EtcdEndpoints.parse(
                    $0.split(separator: ",", omittingEmptySubsequences: false).map(String.init))
            } ?? []
        try await server.withClient { client, wallet in
            let outage = try await client.requireOutage()
            guard
                try await client.contracts(channel: Execution.main)
                    .runs("members", Validators.membersVersion)
            else {
                throw CommandFailure(
                    .refused, "version-not-active",
                    "this needs version \(Validators.membersVersion) of the members contract",
                    hint: "restore the ordering node from its backup, then run `cairn network "
                        + "activate`")
            }
            guard let url = outage.url else {
                throw CommandFailure(
                    .refused, "not-listening",
                    "this node does not listen for peers, so it cannot order",
                    hint: "start it with --peer-listen HOST:PORT, or let another member propose")
            }
            if !urls.isEmpty { try await check.run(urls, client) }
            let intent = StampedIntent.intent(
                contract: "members", version: Validators.membersVersion,
                command: Act.replaceOrderer(
                    with: outage.node, at: url, after: outage.height, block: outage.block,
                    endpoints: urls),
                channel: Execution.main, wallet: wallet,
                nowMs: await client.stampClock(Execution.main)(), nonce: Fresh.identifier())
            let after = try await client.replaceOrderer(intent.bytes, stamps: [], wallet: wallet)
            try await output.tell(replacement: intent.bytes, after, client)
        }
    }
}

struct OrderingApproveCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "network ordering approve",
        "Approve a proposal to replace the ordering node, or list such proposals.",
        discussion: """
            Approve only if the ordering node is gone for good: one that is merely cut off from \
            you must be restored from a backup afterwards.
            """, examples: "", "9ac1… --at https://clinic.example.org:9443")

    @Argument(help: "The proposal's id; without it, the proposals are listed.")
    var proposal: String?
    @Option(
        help: ArgumentHelp(
            "The successor's peer address, if your node does not know it. Once the others have "
                + "decided, this makes your node follow.", valueName: "url"))
    var at: String?
    @OptionGroup var check: EtcdCheck
    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
        try await server.withClient { client, wallet in
            guard let proposal else {
                return list(try await client.ordererOutage(peer: at).proposals)
            }
            let outage = try await client.requireOutage(peer: at)
            guard let found = outage.proposals.first(where: { "\($0.transaction.id)" == proposal })
            else {
                throw CommandFailure(
                    .refused, "unknown-proposal",
                    "no proposal \(proposal) continues from this node's block \(outage.height)",
                    hint: "`cairn network ordering` shows whether it has been decided; if not, its "
                        + "member should run `cairn network ordering replace` again")
            }
            let transaction = found.transaction
            let endpoints = OrdererReplacement.command(transaction.intent)?.endpoints ?? []
            if !endpoints.isEmpty { try await check.run(endpoints, client) }
            let after = try await client.replaceOrderer(
                transaction.intentBytes, stamps: transaction.stamps, wallet: wallet)
            try await output.tell(replacement: transaction.intentBytes, after, client)
        }
    }

    private func list(_ proposals: [OrdererOutageStatus.Proposal]) {
        guard !output.json else {
            return Output.report(list: proposals.map { "\($0.transaction.id)" })
        }
        if proposals.isEmpty {
            Output.line("no proposal to replace the ordering node is open")
            if let at {
                Output.line("if the node at \(at) has taken over, this one now follows it")
            }
        }
        for proposal in proposals { Output.line("\(proposal.transaction.id)  \(proposal.words)") }
    }
}

extension CairnHTTPClient {
    fileprivate func requireOutage(peer: String? = nil) async throws -> OrdererOutageStatus {
        let outage = try await ordererOutage(peer: peer)
        guard outage.isOutage else {
            throw CommandFailure(
                .refused, "no-outage", "this node is not waiting for an ordering node",
                hint: "`cairn network ordering` shows what orders; to replace a running node, "
                    + "stop it first")
        }
        return outage
    }
}

extension OrdererOutageStatus.Proposal {
    fileprivate var words: String {
        let command = OrdererReplacement.command(transaction.intent) ?? WireReplaceOrderer()
        let orderer =
            command.endpoints.isEmpty
            ? "the node of \(successor) at \(command.url)"
            : "etcd at \(command.endpoints.joined(separator: ", "))"
        return TerminalText.escaped(
            "\(orderer) orders after block \(command.height); approved by "
                + approvedBy.joined(separator: ", "))
    }
}

extension OutputOptions {
    /// Says how far the replacement with that intent has come.
    fileprivate func tell(
        replacement intent: [UInt8], _ outage: OrdererOutageStatus, _ client: CairnHTTPClient
    ) async throws {
        let id = Intent.id(of: intent)
        guard let open = outage.proposals.first(where: { $0.transaction.id == id }) else {
            let height = try OrdererReplacement.command(Intent(bytes: intent))?.height ?? .max
            guard try await client.ordering(channel: Execution.main).since > height else {
                throw CommandFailure(
                    .refused, "proposal-closed", "proposal \(id) has lapsed",
                    hint: "the ordering node has returned, or another node had later blocks; in "
                        + "that case, run `cairn network ordering replace` again")
            }
            return tell(
                "proposal \(id): carried-out", [("proposal", "\(id)"), ("standing", "carried-out")])
        }
        let url = OrdererReplacement.command(open.transaction.intent)?.url ?? ""
        tell(
            lines: [
                "proposal: \(open.words)",
                "other administrators run: cairn network ordering approve \(id) --at \(url)",
            ], [("proposal", "\(id)"), ("standing", "waiting")])
    }
}
