package import ArgumentParser
package import CLIKit
import CairnClient
import FHIR
import FHIRAPI

extension SignalsFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .clinicians: [SignalCommand.self]
    ]
}

/// `cairn signal`
struct SignalCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "signal", abstract: "Read EDF and BDF recordings, and derive a heart rate.",
        discussion: "docs/guides/signals.md explains windows and their limits.\n\n"
            + CommandStatus.discussion(
                examples: """
                      cairn signal show DocumentReference/9c2e…
                      cairn signal window DocumentReference/9c2e… --start 3600 --duration 30
                    """),
        subcommands: [Show.self, Window.self, Annotations.self, Rate.self])

    private static func configuration(_ name: String, _ abstract: String, example: String)
        -> CommandConfiguration
    {
        CommandConfiguration(
            commandName: name, abstract: abstract,
            discussion: CommandStatus.discussion(
                examples: "  cairn signal \(name) DocumentReference/9c2e… \(example)"))
    }

    /// What every subcommand takes.
    struct Source: ParsableArguments {
        @Argument(help: "DocumentReference/ID or Binary/ID; a bare id is a DocumentReference's.")
        var recording: String
        @OptionGroup var server: ServerOptions
        @OptionGroup var output: OutputOptions

        /// The node's answer; `nil` once it is printed, with `--json`.
        func ask(
            _ path: String, _ query: [(String, String?)] = [], method: ClientRequest.Method = .get
        ) async throws -> JSONView? {
            let parts = recording.split(separator: "/").map { SearchLinks.encoded(String($0)) }
            guard (1...2).contains(parts.count) else {
                throw CommandFailure.usage(
                    "\"\(recording)\" names no recording", hint: "write DocumentReference/ID")
            }
            let name = ([RecordingDocument.type] + parts).suffix(2).joined(separator: "/")
            let pairs = query.compactMap { key, value in
                value.map { "\(key)=\(SearchLinks.encoded($0))" }
            }
            let target =
                "/api/v1/signals/\(name)\(path)" + (pairs.isEmpty ? "" : "?")
                + pairs.joined(separator: "&")
            let body = try await server.withClient { client, _ in
                try await client.send(ClientRequest(method, target)).body
            }
            guard output.json else { return try JSONDocument(parsing: body).root }
            Output.json(body)
            return nil
        }
    }

    struct Span: ParsableArguments {
        @Option(help: "Seconds since the first sample (default: 0).") var start: String?
        @Option(help: "In seconds (default: 10 for a window, otherwise to the end).")
        var duration: String?

        var query: [(String, String?)] { [("start", start), ("duration", duration)] }
    }

    /// A text of the file as a CSV cell, which no spreadsheet takes for a formula.
    static func cell(_ text: String) -> String {
        // By bytes: a combining mark makes another Character of a comma or a quote.
        let text = text.utf8.first.map { "=+-@".utf8.contains($0) } == true ? "'" + text : text
        guard text.utf8.contains(where: { "\",;".utf8.contains($0) }) else { return text }
        let doubled = text.utf8.flatMap { $0 == UInt8(ascii: "\"") ? [$0, $0] : [$0] }
        return "\"" + String(decoding: doubled, as: UTF8.self) + "\""
    }

    struct Show: AsyncParsableCommand {
        static let configuration = SignalCommand.configuration(
            "show", "Show a recording's start, length and channels.", example: "--json")

        @OptionGroup var source: Source

        func run() async throws {
            guard let json = try await source.ask("") else { return }
            let start = json["start_local"]?.string ?? "an unknown time"
            Output.line("\(json.text("format")), \(json.text("duration")) s from \(start)")
            for channel in json.items("channels") {
                let rate = channel.text("rate_hz") + " Hz"
                let fields = [
                    channel.text("number"), channel.text("label"), rate, channel.text("unit"),
                ]
                Output.line(fields.filter { !$0.isEmpty }.joined(separator: "  "))
            }
            for warning in json.items("warnings") { Output.line("note: \(warning.string ?? "")") }
        }
    }

    struct Window: AsyncParsableCommand {
        static let configuration = SignalCommand.configuration(
            "window", "Print a time window as CSV or JSON, downsampled by the node.",
            example: "--channel 'EEG Fpz-Cz'")

        @OptionGroup var span: Span
        @Option(help: "A channel's number or label (default: all). May be repeated.")
        var channel: [String] = []
        @Option(help: "The most rows for each channel, up to 10000.") var points = 1_000
        @OptionGroup var source: Source

        func run() async throws {
            let query = span.query + channel.map { ("channel", $0) } + [("points", "\(points)")]
            guard let json = try await source.ask("/window", query) else { return }
            Output.line("channel,unit,seconds,min,max")
            for trace in json.items("channels") {
                let name = cell(trace.text("label")) + "," + cell(trace.text("unit"))
                let columns =
                    (trace["bucket"] == nil ? ["time", "value", "value"] : ["time", "min", "max"])
                    .map { trace.items($0).compactMap(\.numberText) }
                for (time, (low, high)) in zip(columns[0], zip(columns[1], columns[2])) {
                    Output.line("\(name),\(time),\(low),\(high)")
                }
            }
        }
    }

    struct Annotations: AsyncParsableCommand {
        static let configuration = SignalCommand.configuration(
            "annotations", "Print a recording's annotations as CSV or JSON.", example: "--start 600"
        )

        @OptionGroup var span: Span
        @OptionGroup var source: Source

        func run() async throws {
            guard let json = try await source.ask("/annotations", span.query) else { return }
            Output.line("onset,duration,text")
            for one in json.items("annotations") {
                Output.line(
                    "\(one.text("onset")),\(one.text("duration")),\(cell(one.text("text")))")
            }
            if json["more_annotations"]?.bool == true {
                Output.error("there are more annotations; use --start and --duration\n")
            }
        }
    }

    struct Rate: AsyncParsableCommand {
        static let configuration = SignalCommand.configuration(
            "heart-rate", "Derive the mean heart rate from an ECG channel.",
            example: "--duration 300 --save")

        @OptionGroup var span: Span
        @Option(help: "The channel's number or label (default: lead II, or the first ECG).")
        var channel: String?
        @Flag(help: "Store it as an Observation derived from the recording.") var save = false
        @OptionGroup var source: Source

        func run() async throws {
            let query = span.query + [("channel", channel)]
            guard let json = try await source.ask("/heart-rate", query, method: save ? .post : .get)
            else { return }
            let place =
                "in \(json["channel"]?.text("label") ?? ""), "
                + "from second \(json.text("start")) to \(json.text("end"))"
            guard let rate = json["beats_per_minute"]?.numberText else {
                return Output.line("too few clear beats for a heart rate \(place)")
            }
            Output.line("\(rate) beats/min: \(json.text("beats")) beats \(place)")
            if let stored = json["observation"]?.string { Output.line("stored as \(stored)") }
        }
    }
}

extension JSONView {
    fileprivate func text(_ name: String) -> String { self[name]?.scalarText ?? "" }
}
