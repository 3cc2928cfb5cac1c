package import ArgumentParser
package import CLIKit
import CairnClient
import Contracts
import HTTPKit
import LedgerCore
import NodeSupport
import StudiesContract

extension PublicAnchorFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .members: [AnchorCommand.self]
    ]
}

/// `cairn anchor`
struct AnchorCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        "anchor", "Show the public anchor, and pay by hash lock.",
        discussion: "The node needs --anchor-rpc. See docs/guides/public-anchor.md.",
        examples: "status", "invoice 0.25 --claim 9c2e…",
        subcommands: [Status.self, Bill.self, Lock.self, Withdraw.self])

    struct Status: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "anchor status", "Show this member's account, contract and payments.", examples: "")

        @OptionGroup var server: ServerOptions
        @OptionGroup var output: OutputOptions

        func run() async throws { try await server.show(AnchorRoutes.status.call(), output) }
    }

    struct Bill: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "anchor invoice", "Ask for a payment for a claim or a genome, or collect it.",
            examples: "0.25 --claim 9c2e…", "0.1 --patient 41 --study Genes --collect")

        @Argument(help: "The amount, in the chain's currency.") var amount: String
        @Option(help: "The id of an approved claim.") var claim: String?
        @Option(help: "The id of the Patient whose genome is offered.") var patient: String?
        @Option(help: "The study to which it is offered.") var study: String?
        @Flag(help: "Once it is locked: confirm the claim's payment, or consent to the study.")
        var collect = false
        @OptionGroup var server: ServerOptions
        @OptionGroup var output: OutputOptions

        func run() async throws {
            try await server.withClient { client, wallet in
                var request = InvoiceRequest(
                    amount: amount, claim: claim, patient: patient, study: study, collect: collect)
                if collect,
                    let hex = try await client.answer(to: AnchorRoutes.invoice.call(body: request))
                        .intent
                {
                    var act = CollectedAct(try Intent(bytes: Hex.decode(hex) ?? []))
                    guard study != nil, act.intent.contract == Contracts.Name.studies.rawValue
                    else {
                        throw ClientError.unexpected(what: "the intent is not about a study")
                    }
                    try act.stamp(with: wallet)
                    _ = try await client.submit([StampedIntent(act)], channel: act.intent.channel)
                }
                request.collect = nil
                try await client.show(AnchorRoutes.invoice.call(body: request), output) { report in
                    [report.state.map { "collected, \($0): \(report.invoice)" } ?? report.invoice]
                }
            }
        }
    }

    struct Lock: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "anchor lock", "Lock an invoice's amount for seven days.",
            examples: "1:0x5aAe…:7f3a…:0.25")

        @Argument(help: "What `cairn anchor invoice` printed.") var invoice: String
        @OptionGroup var server: ServerOptions
        @OptionGroup var output: OutputOptions

        func run() async throws {
            try await server.show(AnchorRoutes.lock.call(body: .init(invoice: invoice)), output)
        }
    }

    struct Withdraw: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "anchor withdraw", "Send funds out of this member's account.",
            examples: "1.5 --to 0x5aAe…")

        @Argument(help: "The amount, in the chain's currency.") var amount: String
        @Option(help: "The receiver's address, with its EIP-55 checksum.") var to: String
        @OptionGroup var server: ServerOptions
        @OptionGroup var output: OutputOptions

        func run() async throws {
            let request = PayoutRequest(amount: amount, receiver: to, id: Fresh.identifier())
            try await server.show(AnchorRoutes.withdraw.call(body: request), output)
        }
    }
}
