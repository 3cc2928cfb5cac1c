package import CairnKit
import Glibc

extension CohortsFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .researchers: [CohortCommand.self]
    ]
}

struct CohortCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "cohort", "Count patients across the members of a study.",
        examples: "count 'Condition?code=44054006' --by gender", subcommands: [Count.self])

    struct Count: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "cohort count", "Count the consenting patients who meet all criteria.",
            discussion: """
                Each member counts its own patients and adds noise. A new query spends some of \
                the study's privacy budget; repeating one on unchanged data is free. The cost is \
                shown first, and at a terminal you confirm it. See \
                docs/guides/cohorts.md.
                """, examples: "'Condition?code=44054006' --by gender --json",
            "Patient --exclude 'Condition?code=59621000'",
            "'Condition?code=44054006' --measure 4548-4")

        @Argument(help: ArgumentHelp("FHIR searches that a patient meets.", valueName: "criterion"))
        var criteria: [String] = []
        @Option(help: ArgumentHelp("Leave out patients who meet this.", valueName: "criterion"))
        var exclude: [String] = []

        @Option(
            help: ArgumentHelp(
                "Divide by these, with commas: "
                    + Breakdown.allCases.map(\.rawValue).joined(separator: ", ") + "."))
        var by: [String] = []

        @Option(help: "The regions of --by region, with commas. Default: the large ones.")
        var regions: [String] = []
        @Option(help: "The study, if you have more than one.") var study: String?

        @Option(
            name: [.long, .customLong("mean"), .customLong("histogram")],
            help: ArgumentHelp("Give this observation's mean and histogram.", valueName: "code"))
        var measure: String?

        @Option(
            parsing: .unconditional,
            help: ArgumentHelp("Clamp the measure's values to this range.", valueName: "min:max"))
        var range: String?

        @Option(help: "Convert the measure's values to this UCUM unit.") var unit: String?
        @Option(help: "The histogram's number of bins. Default: 10.") var bins: Int?

        @Option(
            help: """
                The privacy loss of each statistic, 0.001 to 1. By default the query costs at most \
                a tenth of the study's budget.
                """)
        var epsilon: Double?

        @Flag(help: "Only print the cost and the budget that is left.") var dryRun = false
        @Flag(help: "Spend the budget without asking.") var yes = false
        @Flag(help: "Print CSV, with a row for the total, each group and each bin.") var csv = false
        @OptionGroup var server: ServerOptions
        @OptionGroup var output: OutputOptions

        private var bounds: [Double]? {
            range?.split(separator: /:|\.\./).map { Double($0) ?? .nan }
        }

        func validate() throws {
            guard !csv || !(output.json || dryRun) else {
                throw ValidationError("--csv cannot be combined with --json or --dry-run")
            }
            if let bounds, bounds.count != 2 || !bounds.allSatisfy(\.isFinite) {
                throw ValidationError("--range must be two numbers, as in 4:14")
            }
            guard epsilon?.isFinite ?? true else {
                throw ValidationError("--epsilon must be from 0.001 to 1")
            }
        }

        private var request: CohortRequest {
            CohortRequest(
                study: study, criteria: criteria, exclude: exclude, by: by,
                regions: regions.flatMap { $0.split(separator: ",").map(String.init) },
                measure: measure, min: bounds?.first, max: bounds?.last, unit: unit, bins: bins,
                epsilon: epsilon)
        }

        func run() async throws {
            try await server.withClient { client, _ in
                var request = request
                if dryRun {
                    return try await client.show(CohortsFeature.cost.call(body: request), output) {
                        $0.lines
                    }
                }
                request.costMax = try await confirmedCost(client)
                try await client.show(CohortsFeature.count.call(body: request), output) {
                    csv ? $0.csv : $0.lines
                }
            }
        }

        /// Shows the cost on standard error. Scripts have no terminal, and go on without a limit.
        private func confirmedCost(_ client: CairnHTTPClient) async throws -> Double? {
            let asks = !yes && isatty(STDIN_FILENO) == 1 && Output.isErrorTerminal
            guard asks || !output.json else { return nil }
            let cost = try await client.answer(to: CohortsFeature.cost.call(body: request))
            for line in cost.lines { Output.error(TerminalText.escaped(line) + "\n") }
            guard asks, cost.isAffordable else { return nil }
            guard cost.epsilon > 0 else { return 0 }
            Output.error("Spend it? [y/N] ")
            guard ["y", "yes"].contains(readLine()?.lowercased() ?? "") else {
                throw CommandFailure(
                    .refused, "not-counted", "nothing was spent",
                    hint: "a smaller --epsilon costs less, and adds more noise")
            }
            return cost.epsilon
        }
    }
}
