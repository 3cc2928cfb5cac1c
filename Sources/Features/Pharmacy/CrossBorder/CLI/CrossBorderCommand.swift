package import ArgumentParser
package import CLIKit
import CairnClient
import Insurance
import LedgerCore
import NodeSupport
import Prescriptions
import Vault

extension CrossBorderFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .pharmaciesAndInsurers: [CrossBorderCommand.self]
    ]
}

/// `cairn cross-border`
struct CrossBorderCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "cross-border", abstract: "Dispense and bill prescriptions from abroad.",
        discussion: "docs/guides/abroad.md explains locks and claims.\n\n",
        examples: "  cairn cross-border lookup RX19C2E…",
        subcommands: [
            Lookup.self, Dispense.self, List.self, Show.self, Undo.self, Claim.self, Confirm.self,
        ])

    private static func about(_ name: String, _ abstract: String, _ example: String)
        -> CommandConfiguration
    {
        CommandConfiguration(
            commandName: name, abstract: abstract,
            examples: "  cairn cross-border \(name) \(example)")
    }

    struct TokenOptions: ParsableArguments {
        @Argument(help: "The patient's token.") var token: String
        @Option(help: .init("The patient's network, if several are bridged.", valueName: "name"))
        var bridge: String?
        @OptionGroup var server: ServerOptions
        @OptionGroup var output: OutputOptions
    }

    struct DispenseOptions: ParsableArguments {
        @Argument(help: "The dispense's id.") var id: String
        @OptionGroup var server: ServerOptions
        @OptionGroup var output: OutputOptions

        func show<Input>(_ route: Route<Input, ForeignDispense>, _ body: Input) async throws {
            try await server.show(route.call(id, body: body), output) { $0.lines }
        }
    }

    struct Lookup: AsyncParsableCommand {
        static let configuration = about(
            "lookup", "Show a prescription and what is left of it.", "RX19C2E…")

        @OptionGroup var options: TokenOptions

        func run() async throws {
            let call = try CrossBorderRoutes.lookup.call(
                body: .init(token: options.token, bridge: options.bridge))
            try await options.server.show(call, options.output) { $0.lines }
        }
    }

    struct Dispense: AsyncParsableCommand {
        static let configuration = about(
            "dispense", "Lock a quantity at the patient's home, and dispense it.",
            "RX19C2E… --quantity 30 --pack \"$CODE\"")

        @Option(help: "How much, in the prescription's unit.") var quantity: String
        @Option(help: .init("The pack's code, so that a recall follows it.", valueName: "code"))
        var pack: String?
        @Option(help: .init("Without a code: ingredient, strength and form.", valueName: "text"))
        var product: String?
        @Option(help: .init("Why you hand over another strength or form.", valueName: "reason"))
        var substitution: String?
        @Option(help: .init("Why you go ahead despite severe alerts.", valueName: "reason"))
        var override: String?
        @Option(help: .init("The code of those alerts, from the refusal.", valueName: "code"))
        var alerts: String?
        @Option(help: .init("How long to wait for the lock.", valueName: "seconds"))
        var wait = ForeignOrder.waitSeconds.usual
        @Option(help: "Repeating the command with the same key dispenses nothing more.")
        var idempotencyKey: String?
        @OptionGroup var options: TokenOptions

        func validate() throws {
            guard let key = idempotencyKey?.utf8 else { return }
            guard !key.isEmpty, key.allSatisfy({ (0x21...0x7e).contains($0) }) else {
                throw ValidationError("--idempotency-key must consist of visible ASCII characters")
            }
        }

        func run() async throws {
            let order = ForeignOrder(
                token: options.token, quantity: quantity, pack: pack, product: product,
                bridge: options.bridge,
                substitution: substitution, override: override, alerts: alerts, wait: wait)
            let key = idempotencyKey ?? "\(Identifier.random())"
            let call = try CrossBorderRoutes.dispense.call(body: order, idempotencyKey: key)
            do {
                try await options.server.show(call, options.output) { $0.lines }
            } catch let error as ClientError where CommandFailure(error).exit == .server {
                throw CommandFailure(
                    .server, error.code, error.message,
                    hint: "repeat the command with --idempotency-key \(key), which cannot "
                        + "dispense twice")
            }
        }
    }

    struct List: AsyncParsableCommand {
        static let configuration = about("list", "List this pharmacy's dispenses.", "--json")

        @OptionGroup var server: ServerOptions
        @OptionGroup var output: OutputOptions

        func run() async throws {
            try await server.show(CrossBorderRoutes.list.call(), output) { list in
                list.dispenses.map { "\($0.id)  \($0.time)  \($0.badge)  \($0.issuer)" }
            }
        }
    }

    struct Show: AsyncParsableCommand {
        static let configuration = about("show", "Show a dispense and its claim.", "5d0c…")

        @OptionGroup var options: DispenseOptions

        func run() async throws { try await options.show(CrossBorderRoutes.show, NoBody()) }
    }

    struct Undo: AsyncParsableCommand {
        static let configuration = about("undo", "Undo a dispense within 10 days.", "5d0c…")

        @OptionGroup var options: DispenseOptions

        func run() async throws { try await options.show(CrossBorderRoutes.undo, NoBody()) }
    }

    struct Claim: AsyncParsableCommand {
        static let configuration = about(
            "claim", "Bill the patient's insurer for a dispense.",
            "5d0c… --amount 12.50 --currency EUR")

        @Option(help: "The whole price.") var amount: String
        @Option(help: "That of the patient's plan, as an ISO 4217 code.") var currency: String
        @Option(help: "By default, that of the patient's policy.") var insurer: String?
        @OptionGroup var options: DispenseOptions

        func run() async throws {
            try await options.show(
                CrossBorderRoutes.claim, .init(amount: amount, currency: currency, insurer: insurer)
            )
        }
    }

    struct Confirm: AsyncParsableCommand {
        static let configuration = about("confirm", "Confirm that a claim was paid.", "5d0c…")

        @OptionGroup var options: DispenseOptions

        func run() async throws { try await options.show(CrossBorderRoutes.confirm, NoBody()) }
    }
}
