package import CairnKit

extension CohortsFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .researchers: [CohortCommand.self]
    ]
}

struct CohortCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "cohort", "Count patients across the members of a study.",
        examples: "count 'Condition?code=44054006' --by gender", subcommands: [Count.command])

    struct Count: RouteCommand {
        static let configuration = CommandConfiguration(
            "cohort count", "Count the consenting patients who meet all criteria.",
            discussion: """
                Each member counts its own patients and adds noise. A new query spends some of \
                the study's privacy budget; repeating one on unchanged data is free. See \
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

        private var bounds: [Double]? {
            range?.split(separator: /:|\.\./).map { Double($0) ?? .nan }
        }

        func validate() throws {
            if let bounds, bounds.count != 2 || !bounds.allSatisfy(\.isFinite) {
                throw ValidationError("--range must be two numbers, as in 4:14")
            }
            guard epsilon?.isFinite ?? true else {
                throw ValidationError("--epsilon must be from 0.001 to 1")
            }
        }

        func call() throws -> PrintedCall {
            let query = CohortRequest(
                study: study, criteria: criteria, exclude: exclude, by: by,
                regions: regions.flatMap { $0.split(separator: ",").map(String.init) },
                measure: measure, min: bounds?.first, max: bounds?.last, unit: unit, bins: bins,
                epsilon: epsilon)
            return try CohortsFeature.count.call(body: query).printing(\.lines)
        }
    }
}

extension CohortResult {
    fileprivate var lines: [String] {
        var lines = ["no member answered"]
        if let total, let interval {
            lines = ["about \(total) patients (95% interval: \(interval.words))"]
        }
        if !missing.isEmpty { lines.append("not counted: " + missing.joined(separator: ", ")) }
        if let first = groups.first {
            let head = first.labels.map(\.by.rawValue) + ["patients", "interval"]
            lines.append("")
            lines += TextTable.lines(
                [head + (mean == nil ? [] : ["mean"])]
                    + groups.map { group in
                        group.labels.map(\.name) + ["\(group.count)", group.interval.words]
                            + (mean == nil ? [] : [mean(of: group)?.words ?? "too few patients"])
                    })
        }
        if let measure, let mean, let histogram {
            let unit = measure.unit.map { " in \($0)" } ?? ""
            lines += ["", "mean of \(measure.code)\(unit): \(mean.words)", ""]
            lines += TextTable.lines(
                [["from", "to", "patients", "interval"]]
                    + histogram.map {
                        [$0.from.short, $0.to.short, "\($0.count)", $0.interval.words]
                    })
        }
        return lines + [
            "", "members: \(members.isEmpty ? "none" : members.joined(separator: ", "))",
            "privacy budget: \(privacy.epsilonSpent.short) spent, "
                + "\(privacy.epsilonLeft.short) left",
        ]
    }
}
