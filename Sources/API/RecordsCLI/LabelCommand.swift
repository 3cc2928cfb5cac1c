import ArgumentParser
import CLIKit
import ClientKit
import Contracts
import FHIR

struct LabelCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        "label", "Set sensitivity labels on existing records.",
        discussion: """
            Every record is labelled when it is written. Changing a label requires a privacy \
            officer who may also write records. See docs/guides/sensitivity.md for the effect of \
            labels.
            """, examples: "set Observation/7f3a hiv", "show Observation/7f3a", "renew",
        subcommands: [LabelSetCommand.command, LabelShowCommand.command, LabelRenewCommand.self])
}

struct LabelSetCommand: RouteCommand {
    static let configuration = CommandConfiguration(
        "label set", "Set the sensitivity label of a record and of records derived from it.",
        examples: "Observation/7f3a hiv,psy", "Observation/7f3a none")

    @Argument(help: "Type/ID.") var record: String

    @Argument(
        help: """
            Comma-separated sensitivity classes: \
            \(Sensitivity.allCases.map(\.rawValue).joined(separator: ", ")); or none.
            """)
    var classes: String

    func validate() throws { _ = try choice() }

    func call() throws -> PrintedCall {
        let call = Relabelling.call(.report(["record": record, "classes": try choice().codes]))
        return call.printing(nothing: "the record already has that label", Relabelling.lines)
    }

    private func choice() throws -> Choice<Sensitivity> {
        Choice(bits: try SensitivityOption.bits(classes))
    }
}

struct LabelShowCommand: RouteCommand {
    static let configuration = CommandConfiguration(
        "label show", "Show a record's sensitivity labels, who set them and when.",
        examples: "Observation/7f3a")

    @Argument(help: "Type/ID.") var record: String

    func validate() throws {
        guard case .relative(_, _, nil) = ReferenceTarget(record) else {
            throw ValidationError("\(record) is not a valid record reference; expected Type/ID")
        }
    }

    func call() throws -> PrintedCall { APICall.get("/api/v1/labels/\(record)").printingFields() }
}

struct LabelRenewCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "label renew", "Recompute the labels of all records, for example after a rule change.",
        discussion: """
            The rules change with `cairn person policy --unknown` and with new versions of Cairn. \
            Manually set labels are kept. The command can be interrupted and rerun at any time.
            """, examples: "")

    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
        try await server.withClient { client, _ in
            var last = ""
            var count = 0
            repeat {
                let root = try await client.answer(to: Relabelling.call(.report(["after": last])))
                let lines = Relabelling.lines(root)
                if !output.json { for line in lines { Output.line(line) } }
                count += lines.count
                last = root["last"]?.string ?? ""
            } while !last.isEmpty
            guard output.json else { return Output.error("\(count) relabelled\n") }
            Output.report(["relabelled": count])
        }
    }
}

private enum Relabelling {
    static func call(_ body: JSONObject) -> APICall<JSONView> {
        .untyped(.json(.post, "/api/v1/labels", body.bytes))
    }

    /// What changed, a line for each record.
    static func lines(_ answer: JSONView) -> [String] {
        answer.items("relabelled").map { one in
            let words = ["from", "to"].map { name in
                let codes = one.strings(name)
                return codes.isEmpty ? "none" : codes.joined(separator: ",")
            }
            return "\(one["record"]?.string ?? ""): \(words[0]) -> \(words[1])"
        }
    }
}
