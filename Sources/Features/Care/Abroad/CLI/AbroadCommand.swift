package import CairnKit
import FoundationEssentials

extension AbroadFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .privacy: [AbroadCommand.self]
    ]
}

struct AbroadCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        "abroad", "Take a patient summary to another network.",
        discussion: "See docs/guides/abroad.md.", examples: "pass Clinic@spain", "open CODE",
        subcommands: [
            Pass.command, List.command, Identify.command, Withdraw.command, Receipt.self, Open.self,
            Note.self,
        ])

    private static func line(_ pass: PassReport) -> String {
        "\(pass.id)  \(pass.provider)  copy: \(pass.copy)"
            + (pass.code.map { "  code: \($0)" } ?? "")
    }

    private static func admit(_ code: String, _ server: ServerOptions) async throws -> String {
        try await server.withClient { client, _ in
            "\(try await client.answer(to: AbroadRoutes.admit.call(body: PassCode(code: code))).id)"
        }
    }

    /// Prints the answer only for `--json`.
    private static func fetch<Answer>(
        _ call: APICall<Answer>, _ server: ServerOptions, _ output: OutputOptions
    ) async throws -> Answer {
        let body = try await server.send(call.request)
        if output.json { Output.json(body) }
        return try call.decode(body)
    }

    struct Pass: RouteCommand {
        static let configuration = CommandConfiguration(
            "abroad pass", "Let one provider abroad read your summary.",
            examples: "Clinic@spain --days 30 --sensitivity psy")

        @Argument(help: "MEMBER@BRIDGE, as `cairn abroad list` shows it.") var provider: String
        @Option(help: "How long the pass lasts.") var days = 14
        @Option(help: "Sensitivity classes to include, with commas.") var sensitivity: String?
        @Option(help: "For a guardian: the Patient's id.") var patient: String?

        func call() throws -> PrintedCall {
            let classes = Choice<Sensitivity>(
                bits: try sensitivity.map(SensitivityOption.bits) ?? 0)
            let terms = PassTerms(
                nonce: Fresh.identifier(), provider: provider, days: days,
                sensitivity: classes.codes, patient: patient)
            return try AbroadRoutes.issue.call("\(terms.id)", body: terms).printing { [line($0)] }
        }
    }

    struct List: RouteCommand {
        static let configuration = CommandConfiguration(
            "abroad list", "List travel passes and providers abroad.", examples: "--json")

        func call() throws -> PrintedCall {
            try AbroadRoutes.list.call().printing { list in
                let names = list.providers.isEmpty ? ["none"] : list.providers
                return list.passes.map(line) + ["providers: \(names.joined(separator: ", "))"]
            }
        }
    }

    struct Identify: RouteCommand {
        static let configuration = CommandConfiguration(
            "abroad identify", "Prove to the provider that a pass is yours.", examples: "PASS")

        @Argument(help: "The pass's id.") var pass: String

        func call() throws -> PrintedCall {
            try AbroadRoutes.identify.call(pass).printing {
                ["\($0.provider) sees for 15 minutes that you confirmed your identity"]
            }
        }
    }

    struct Withdraw: RouteCommand {
        static let configuration = CommandConfiguration(
            "abroad withdraw", "End a pass, and have its copy erased.", examples: "PASS")

        @Argument(help: "The pass's id.") var pass: String

        func call() throws -> PrintedCall {
            try AbroadRoutes.withdraw.call(pass).printing {
                ["withdrew the pass for \($0.provider)"]
            }
        }
    }

    struct Receipt: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "abroad receipt", "Save the erasure certificate of a copy abroad.",
            examples: "PASS --out copy.cert")

        @Argument(help: "The pass's id.") var pass: String
        @Option(help: "The file to write.") var out: String
        @OptionGroup var server: ServerOptions
        @OptionGroup var output: OutputOptions

        func run() async throws {
            let receipts = try await fetch(AbroadRoutes.receipt.call(pass), server, output)
            for (place, file) in receipts.certificates.enumerated() {
                let path = place == 0 ? out : "\(out).\(place)"
                try FileWriting.write([UInt8](Data(base64Encoded: file.base64) ?? Data()), to: path)
                if !output.json { Output.line("wrote \(path)") }
            }
        }
    }

    struct Open: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "abroad open", "Read the summary of a patient from another network.",
            examples: "CODE --out summary.json")

        @Argument(help: "The code of the patient's pass.") var code: String
        @Option(help: "Also write the FHIR document to this file.") var out: String?
        @OptionGroup var server: ServerOptions
        @OptionGroup var output: OutputOptions

        func run() async throws {
            let call = try await AbroadRoutes.read.call(admit(code, server))
            let summary = try await fetch(call, server, output)
            if let out {
                try FileWriting.write(Array(summary.document.utf8), to: out, isPrivate: true)
            }
            if !output.json {
                var lines = ["From \(summary.home)", summary.identity]
                lines += summary.warnings.map { "warning: " + $0 }
                for section in summary.sections {
                    let items = section.items.map {
                        "  \($0.name)  \($0.detail)  [\($0.source)]"
                            + ($0.proven == false ? "  (not proven)" : "")
                    }
                    lines += ["", section.title]
                    lines += items.isEmpty ? ["  \(VisitorSummary.empty)"] : items
                }
                for note in summary.notes {
                    lines += ["", note.heading]
                    lines += note.text.split(whereSeparator: \.isNewline).map { "  " + $0 }
                }
                lines.forEach(Output.line)
            }
        }
    }

    struct Note: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "abroad note", "Send a visit note to a patient's home.",
            examples: #"CODE "Sprained ankle, no fracture.""#)

        @Argument(help: "The code of the patient's pass.") var code: String
        @Argument(help: "The note.") var text: String
        @Flag(help: "Label the note as restricted.") var restricted = false
        @Option(help: "The number of the note that this one corrects.") var replaces: Int?
        @Flag(help: "Mark that note as entered in error; the text says why.") var retract = false
        @OptionGroup var server: ServerOptions
        @OptionGroup var output: OutputOptions

        func run() async throws {
            let call = try await AbroadRoutes.note.call(
                admit(code, server),
                body: VisitNoteDraft(
                    text: text, restricted: restricted, replaces: replaces, retracts: retract))
            try await server.show(call, output) {
                ["filed note \($0.number) at the patient's home"]
            }
        }
    }
}
