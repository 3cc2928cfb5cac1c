package import CairnKit

extension SignalsFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .clinicians: [SignalCommand.self]
    ]
}

struct SignalCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        "signal", "Read EDF and BDF recordings, and derive a heart rate.",
        discussion: "docs/guides/signals.md explains windows and their limits.",
        examples: "show DocumentReference/9c2e…",
        "window DocumentReference/9c2e… --start 3600 --duration 30",
        subcommands: [Show.command, Window.command, Annotations.command, Rate.command])

    /// What every subcommand takes.
    struct Source: ParsableArguments {
        @Argument(help: "DocumentReference/ID or Binary/ID; a bare id is a DocumentReference's.")
        var recording: String

        /// The arguments of the routes.
        func name() throws -> (type: String, id: String) {
            let parts = recording.split(separator: "/").map(String.init)
            guard (1...2).contains(parts.count) else {
                throw CommandFailure.usage(
                    "\"\(recording)\" names no recording", hint: "write DocumentReference/ID")
            }
            return parts.count == 1 ? (RecordingDocument.type, parts[0]) : (parts[0], parts[1])
        }
    }

    struct Span: ParsableArguments {
        @Option(help: "Seconds since the first sample (default: 0).") var start: String?
        @Option(help: "In seconds (default: 10 for a window, otherwise to the end).")
        var duration: String?
    }

    struct Show: RouteCommand {
        static let configuration = CommandConfiguration(
            "signal show", "Show a recording's start, length and channels.",
            examples: "DocumentReference/9c2e… --json")

        @OptionGroup var source: Source

        func call() throws -> PrintedCall {
            let (type, id) = try source.name()
            return try SignalRoutes.describe.call(type, id).printing { facts in
                let start = facts.startLocal ?? "an unknown time"
                let channels = (facts.channels ?? []).map {
                    ["\($0.number)", $0.label, $0.rateHz.text + " Hz", $0.unit].compactMap { $0 }
                        .joined(separator: "  ")
                }
                return ["\(facts.format), \(facts.duration.text) s from \(start)"] + channels
                    + (facts.warnings ?? []).map { "note: \($0)" }
            }
        }
    }

    struct Window: RouteCommand {
        static let configuration = CommandConfiguration(
            "signal window", "Print a time window as CSV or JSON, downsampled by the node.",
            examples: "DocumentReference/9c2e… --channel 'EEG Fpz-Cz'")

        @OptionGroup var span: Span
        @Option(help: "A channel's number or label (default: all). May be repeated.")
        var channel: [String] = []
        @Option(help: "The most rows for each channel, up to 10000.") var points = 1_000
        @OptionGroup var source: Source

        func call() throws -> PrintedCall {
            let (type, id) = try source.name()
            var call = try SignalRoutes.window.call(
                type, id,
                query: ["start": span.start, "duration": span.duration, "points": "\(points)"])
            for name in channel { call.request.target += "&channel=" + RequestTarget.segment(name) }
            return call.printing { window in
                var lines = ["channel,unit,seconds,min,max"]
                for trace in window.channels ?? [] {
                    let name = CSVText.field(trace.label) + "," + CSVText.field(trace.unit)
                    let values = zip(trace.value ?? trace.min ?? [], trace.value ?? trace.max ?? [])
                    for (time, (low, high)) in zip(trace.time ?? [], values) {
                        lines.append("\(name),\(time.text),\(low.text),\(high.text)")
                    }
                }
                return lines
            }
        }
    }

    struct Annotations: RouteCommand {
        static let configuration = CommandConfiguration(
            "signal annotations", "Print a recording's annotations as CSV or JSON.",
            examples: "DocumentReference/9c2e… --start 600"
        )

        @OptionGroup var span: Span
        @OptionGroup var source: Source

        func call() throws -> PrintedCall {
            let (type, id) = try source.name()
            let call = try SignalRoutes.annotations.call(
                type, id, query: ["start": span.start, "duration": span.duration])
            return call.printing { list in
                if list.more {
                    Output.error("there are more annotations; use --start and --duration\n")
                }
                return ["onset,duration,text"]
                    + (list.annotations ?? []).map {
                        "\($0.onset.text),\($0.duration?.text ?? ""),\(CSVText.field($0.text))"
                    }
            }
        }
    }

    struct Rate: RouteCommand {
        static let configuration = CommandConfiguration(
            "signal heart-rate", "Derive the mean heart rate from an ECG channel.",
            examples: "DocumentReference/9c2e… --duration 300 --save")

        @OptionGroup var span: Span
        @Option(help: "The channel's number or label (default: lead II, or the first ECG).")
        var channel: String?
        @Flag(help: "Store it as an Observation derived from the recording.") var save = false
        @OptionGroup var source: Source

        func call() throws -> PrintedCall {
            let (type, id) = try source.name()
            let call = try (save ? SignalRoutes.storeHeartRate : SignalRoutes.heartRate).call(
                type, id,
                query: ["start": span.start, "duration": span.duration, "channel": channel])
            return call.printing { rate in
                let span = "from second \(rate.start.text) to \(rate.end.text)"
                let place = "in \(rate.channel.label ?? ""), \(span)"
                guard let perMinute = rate.perMinute else {
                    return ["too few clear beats for a heart rate \(place)"]
                }
                return ["\(perMinute.text) beats/min: \(rate.beats) beats \(place)"]
                    + (rate.observation.map { ["stored as \($0)"] } ?? [])
            }
        }
    }
}
