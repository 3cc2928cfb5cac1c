package import ArgumentParser
package import CLIKit
import CairnClient
import FHIR
import FHIRAPI
import LedgerCore

extension PrescriptionsFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .clinicians: [PrescriptionCommand.self]
    ]
}

/// `cairn prescription`
struct PrescriptionCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "prescription", abstract: "Issue, dispense and cancel prescriptions.",
        discussion: "docs/guides/prescriptions.md explains tokens, repeats and packs.\n\n"
            + CommandStatus.discussion(
                examples: """
                      cairn prescription token MedicationRequest/41
                      cairn prescription dispense RX19C2E… --quantity 30
                    """),
        subcommands: [Token.self, Status.self, Dispense.self, Cancel.self, Undo.self])

    private static func configuration(_ name: String, _ abstract: String, _ examples: String...)
        -> CommandConfiguration
    {
        let lines = examples.map { "  cairn prescription \(name) \($0)" }
        return CommandConfiguration(
            commandName: name, abstract: abstract,
            discussion: CommandStatus.discussion(examples: lines.joined(separator: "\n")))
    }

    /// The options of all subcommands.
    struct Options: ParsableArguments {
        @OptionGroup var server: ServerOptions
        @OptionGroup var output: OutputOptions

        /// Posts a request; gives the answer unless it was printed as JSON. The key lets the client
        /// send it again after a lost response.
        func post(_ action: String, _ body: JSONObject, key: String? = nil) async throws
            -> JSONView?
        {
            var random = SystemRandomNumberGenerator()
            let request = ClientRequest(
                .post, "\(PrescriptionsFeature.route)/\(action)",
                headers: [
                    ("Content-Type", "application/json"),
                    ("Idempotency-Key", key ?? "\(Identifier(using: &random))"),
                ], body: .bytes(body.bytes, digest: nil))
            let answer = try await server.withClient { client, _ in try await client.send(request) }
            guard output.json else { return try JSONDocument(parsing: answer.body).root }
            Output.json(answer.body)
            return nil
        }
    }

    /// A token, or else a reference under another name.
    private static func naming(_ text: String, or name: String) -> JSONObject {
        var body = JSONObject([:])
        body.add((try? PrescriptionToken(text: text)) == nil ? name : "token", text)
        return body
    }

    private static func describe(_ answer: JSONView) {
        func joined(_ object: JSONView?, _ names: String..., by separator: String = ", ") -> String
        {
            names.compactMap { object?[$0]?.scalarText }.joined(separator: separator)
        }
        let lines = [
            ("medication", joined(answer, "medication")), ("dosage", joined(answer, "dosage")),
            ("quantity", joined(answer, "quantity", "unit", by: " ")),
            ("repeats", joined(answer, "repeats")), ("valid from", joined(answer, "valid_from")),
            ("valid until", joined(answer, "valid_until")),
            ("patient", joined(answer["patient"], "name", "birth_date")),
            ("prescriber", joined(answer["prescriber"], "name", "member_name")),
            ("signature", joined(answer["prescriber"], "signature", "signed_with")),
            ("state", joined(answer, "summary")),
        ]
        for (name, value) in lines where !value.isEmpty { Output.line("\(name): \(value)") }
    }

    private static func report(_ answer: JSONView, _ verb: String) {
        let parts = ["dispense_quantity", "unit"].compactMap { answer[$0]?.scalarText }
        Output.line(
            "\(answer["replay"]?.bool == true ? "already " : "")\(verb) "
                + "\(parts.joined(separator: " ")): \(answer["dispense"]?.string ?? "")")
        describe(answer)
    }

    struct Token: AsyncParsableCommand {
        static let configuration = PrescriptionCommand.configuration(
            "token", "Print the token that a pharmacy redeems.", "MedicationRequest/41")

        @Argument(help: "MedicationRequest/ID.") var prescription: String
        @OptionGroup var options: Options

        func run() async throws {
            guard
                let answer = try await options.post(
                    "token", JSONObject(["prescription": prescription]))
            else { return }
            for warning in answer.items("warnings") {
                Output.error("warning: \(TerminalText.escaped(warning["text"]?.string ?? ""))\n")
            }
            Output.line(answer["token"]?.string ?? "")
            if Output.isTerminal { describe(answer) }
        }
    }

    struct Status: AsyncParsableCommand {
        static let configuration = PrescriptionCommand.configuration(
            "status", "Show a prescription, its signature and what is left.", "RX19C2E…",
            "MedicationRequest/41")

        @Argument(help: "A token, or MedicationRequest/ID.") var prescription: String
        @OptionGroup var options: Options

        func run() async throws {
            try await options.post("status", naming(prescription, or: "prescription")).map(describe)
        }
    }

    struct Dispense: AsyncParsableCommand {
        static let configuration = PrescriptionCommand.configuration(
            "dispense", "Dispense from a prescription, and record that.", "RX19C2E… --quantity 30",
            "RX19C2E… --quantity 30 --pack \"$SCAN\"")

        @Argument(help: "The patient's token.") var token: String
        @Option(help: "How much, in the prescription's unit.") var quantity: String
        @Option(help: "The pack's GS1 DataMatrix string or Digital Link.") var pack: String?
        @Option(help: "Repeating the command with the same key dispenses nothing more.")
        var idempotencyKey: String?
        @OptionGroup var options: Options

        func validate() throws {
            guard Amount(text: quantity) != nil else {
                throw ValidationError("--quantity must be \(Amount.rule)")
            }
            guard pack?.isEmpty != true else { throw ValidationError("--pack is empty") }
            guard idempotencyKey?.utf8.allSatisfy({ (0x21...0x7e).contains($0) }) ?? true else {
                throw ValidationError("--idempotency-key must consist of visible ASCII characters")
            }
        }

        func run() async throws {
            let body = JSONObject([
                "token": token, "quantity": Amount(text: quantity), "pack": pack,
            ])
            guard let answer = try await options.post("dispense", body, key: idempotencyKey) else {
                return
            }
            report(answer, "dispensed")
        }
    }

    struct Cancel: AsyncParsableCommand {
        static let configuration = PrescriptionCommand.configuration(
            "cancel", "Cancel what is left of a prescription.", "MedicationRequest/41")

        @Argument(help: "MedicationRequest/ID, or its token.") var prescription: String
        @OptionGroup var options: Options

        func run() async throws {
            try await options.post("cancel", naming(prescription, or: "prescription")).map(describe)
        }
    }

    struct Undo: AsyncParsableCommand {
        static let configuration = PrescriptionCommand.configuration(
            "undo", "Undo a dispense within 10 days, with its pack.", "MedicationDispense/rx-5d0c…",
            "RX19C2E…")

        @Argument(help: "MedicationDispense/ID, or a token for this pharmacy's newest dispense.")
        var dispense: String
        @OptionGroup var options: Options

        func run() async throws {
            guard let answer = try await options.post("undo", naming(dispense, or: "dispense"))
            else {
                return
            }
            report(answer, "undone")
        }
    }
}
