import CairnKit
import ProgramsContract

/// The commands that call and read a deployed program.
extension ProgramCommands {
    struct Invocation: ParsableArguments {
        @Argument(help: "The program.") var name: String
        @Argument(help: "One of its methods.") var method: String
        @Argument(help: "The input. Several words are joined by spaces.") var input: [String] = []
        @Flag(help: "Read the input as hexadecimal digits.") var hex = false

        func bytes() throws -> [UInt8] {
            let text = Array(input.joined(separator: " ").utf8)
            guard let bytes = hex ? Hex.decode(input.joined().lowercased()) : text else {
                throw ValidationError("with --hex, the input must be pairs of hexadecimal digits")
            }
            guard bytes.count <= ProgramLimit.valueBytes else {
                throw ValidationError("the input must be at most \(ProgramLimit.valueBytes) bytes")
            }
            return bytes
        }
    }

    struct Call: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "program call", "Sign a call of a method, and print its events and output.",
            discussion: "The input stays on the ledger, unless your node refuses the call.",
            examples: "counter add 5", "rebate settle q1 496791 --channel trade")

        @OptionGroup var call: Invocation
        @OptionGroup var options: SigningOptions

        func run() async throws {
            try check(name: call.name)
            let command = ProgramCommand.call(
                name: call.name, method: call.method, input: try call.bytes())
            try await options.server.withClient { client, wallet in
                let id = try await client.submit(
                    command.bytes, to: contract, wallet, channel: options.channel)
                let read = try ProgramRoutes.events.call(
                    call.name, query: ["channel": options.channel, "transaction": "\(id)"])
                do {
                    if options.output.json {
                        let events = try await client.answer(to: .untyped(read.request))["events"]
                        return Output.report(["transaction": "\(id)", "events": events])
                    }
                    try await client.show(read, options.output) {
                        ["transaction \(id)"] + $0.events.map { "\($0.name): \($0.data.shown)" }
                    }
                } catch let error as ClientError {
                    // The call took effect: a failure would invite a second one.
                    options.output.tell("transaction \(id)", [("transaction", "\(id)")])
                    Output.error("warning: no events: \(TerminalText.escaped(error.message))\n")
                }
            }
        }
    }

    struct Query: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "program query", "Run a method that changes nothing, and print its output.",
            examples: "counter total", "rebate due q1 --channel trade")

        @OptionGroup var call: Invocation
        @OptionGroup var options: SigningOptions

        func run() async throws {
            let query = try ProgramRoutes.query.call(
                call.name, query: ["channel": options.channel],
                body: ProgramQuery(method: call.method, inputHex: Hex.encode(try call.bytes())))
            let body = try await options.server.send(query.request)
            let answer = try query.decode(body)
            if let reason = answer.refusal {
                throw CommandFailure(
                    .refused, reason, "the query was refused: \(reason)",
                    hint: RefusalReason(reason).programExplanation ?? "")
            }
            if options.output.json { Output.json(body) } else { Output.line(answer.output.shown) }
        }
    }

    struct List: RouteCommand {
        static let configuration = CommandConfiguration(
            "program list", "List a channel's programs.", examples: "", "--channel trade")

        @OptionGroup var ledger: ChannelOptions

        func call() throws -> PrintedCall {
            let list = try ProgramRoutes.list.call(query: ["channel": ledger.channel])
            return list.printing(nothing: "no programs") {
                TextTable.lines(
                    $0.programs.map {
                        [
                            $0.name, "version \($0.version)", $0.paused ? "paused" : "running",
                            $0.sha256, $0.methods.joined(separator: ", "),
                        ]
                    })
            }
        }
    }

    struct State: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "program state", "Print a program's entries; with --json, one page a line.",
            examples: "counter")

        @Argument(help: "The program.") var name: String
        @OptionGroup var options: SigningOptions

        func run() async throws {
            try await options.server.withClient { client, _ in
                var from: String?
                repeat {
                    let read = try ProgramRoutes.state.call(
                        name, query: ["channel": options.channel, "from": from])
                    let body = try await client.send(read.request).body
                    let page = try read.decode(body)
                    if options.output.json {
                        Output.json(body)
                    } else {
                        let rows = page.entries.map { [$0.key.shown, $0.value.shown] }
                        for line in TextTable.lines(rows) { Output.line(line) }
                    }
                    from = page.next
                } while from != nil && !Output.isUnread
            }
        }
    }

    struct Events: RouteCommand {
        static let configuration = CommandConfiguration(
            "program events", "Print a program's latest events, oldest first.", examples: "counter")

        @Argument(help: "The program.") var name: String
        @OptionGroup var ledger: ChannelOptions

        func call() throws -> PrintedCall {
            let read = try ProgramRoutes.events.call(name, query: ["channel": ledger.channel])
            return read.printing(nothing: "no events") {
                TextTable.lines(
                    $0.events.map {
                        [
                            FHIRTime.minute(Int64(clamping: $0.timeMs)), $0.memberName, $0.name,
                            $0.data.shown,
                        ]
                    })
            }
        }
    }
}
