import CairnKit
import StudiesContract

/// `cairn study`
struct StudyCommand: ParsableCommand {
    static var configuration: CommandConfiguration {
        var all = own
        all.subcommands += Installation.current.all((any StudyCommandProvider.Type).self)
            .flatMap { $0.studyCommands }
        return all
    }

    private static let own = CommandConfiguration(
        "study", "Propose and approve studies, and choose to take part.",
        discussion: """
            A researcher proposes a study, and each member decides for its own patients. A study \
            is named by its id, the start of its id, or its title.
            """, examples: "list", "approve 9c2e", "consent in",
        subcommands: [
            Propose.self, Approve.self, Decline.self, List.self, Show.command, Close.self,
            StudyConsentCommand.self, Policy.self,
        ])

    private static func lines(_ study: StudyReport) -> [String] {
        let facts: [(String, String)] = [
            ("title", study.title), ("purpose", study.purpose),
            ("researcher", "\(study.researcher) at \(study.sponsor)"),
            ("period", "\(study.start) to \(study.end)"),
            ("types", study.types.isEmpty ? "all" : study.types.joined(separator: ", ")),
            (
                "sensitive",
                study.sensitive.isEmpty ? "none" : study.sensitive.joined(separator: ", ")
            ),
            ("budget", "epsilon \(study.spent) of \(study.budget) spent"),
            ("privacy", study.budgetMeaning),
            ("queries", "\(study.queries)"), ("protocol", study.protocol ?? ""),
        ]
        return ["study \(study.id): \(study.status)"]
            + facts.filter { !$1.isEmpty }.map { "\($0): \($1)" } + ["members:"]
            + study.members.map { "  \($0.name): \($0.decision)" }
    }

    /// Approves, declines or closes a study, and prints it.
    private static func act(_ action: StudyAction, on name: String, _ options: SigningOptions)
        async throws
    {
        try await options.server.withClient { client, wallet in
            let id = try await client.answer(to: StudyRoutes.read.call(name)).id
            let body = ActionRequest(study: id, action: action.rawValue)
            try await client.sign(StudyRoutes.act.call(body: body), wallet, options.channel)
            try await client.show(StudyRoutes.read.call(id), options.output, lines)
        }
    }

    struct Propose: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "study propose", "Propose a study, as a researcher.",
            discussion: "Its terms are public to all members, and cannot be changed later.",
            examples: #"Diabetes --purpose "Prevalence by age""#)

        /// Protocols are documents, at most with some images.
        private static let protocolBytesMax = 256 << 20

        @Argument(help: "The title.") var title: String
        @Option(help: "What the study is for, in words that patients understand.")
        var purpose: String
        @Option(name: [.long, .customLong("epsilon")], help: "The privacy budget, as epsilon.")
        var budget = PrivacyBudget.standard
        @Option(
            name: [.customLong("type"), .long, .customLong("data")],
            help: "Resource types, separated by commas; all by default.")
        var types: [String] = []
        @Option(help: "Sensitivity classes, such as psy,hiv, or all; none by default.")
        var sensitive: [String] = []
        @Option(name: [.long, .customLong("from")], help: "The first day; today by default.")
        var start: String?
        @Option(name: [.long, .customLong("until")], help: "The last day; in a year by default.")
        var end: String?
        @Option(
            name: [.customLong("member"), .long],
            help: "A member to ask, by name or id; all by default.")
        var members: [String] = []
        @Option(
            name: .customLong("protocol"),
            help: ArgumentHelp("A trial's protocol, whose digest is recorded.", valueName: "file"))
        var protocolFile: String?
        @OptionGroup var options: SigningOptions

        func run() async throws {
            let digest = try protocolFile.map { file in
                let bytes = try FileWriting.read(file, bytesMax: Self.protocolBytesMax)
                guard !bytes.isEmpty else {
                    throw CommandFailure.usage("\(file) is empty", hint: "name the protocol's file")
                }
                return "\(Digest.sha256(bytes))"
            }
            let body = ProposalRequest(
                title: title, purpose: purpose, budget: budget, types: types,
                sensitive: sensitive, start: start, end: end, members: members, protocol: digest)
            try await options.server.withClient { client, wallet in
                let signed = try await client.sign(
                    StudyRoutes.propose.call(body: body), wallet, options.channel)
                let id = StudyContract.id(proposedIn: signed)?.description ?? ""
                try await client.show(StudyRoutes.read.call(id), options.output, lines)
            }
        }
    }

    struct Approve: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "study approve",
            "Approve a study for this member, as an administrator or privacy officer.",
            discussion: "First read what its budget permits, with `cairn study show`.",
            examples: "9c2e")

        @Argument(help: "The study.") var study: String
        @OptionGroup var options: SigningOptions

        func run() async throws { try await act(.approve, on: study, options) }
    }

    struct Decline: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "study decline", "Decline a study for this member, or withdraw its approval.",
            examples: "9c2e", aliases: ["withdraw"])

        @Argument(help: "The study.") var study: String
        @OptionGroup var options: SigningOptions

        func run() async throws { try await act(.decline, on: study, options) }
    }

    struct Close: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "study close",
            "Close a study for good, as its researcher or an officer of their member.",
            examples: "9c2e")

        @Argument(help: "The study.") var study: String
        @OptionGroup var options: SigningOptions

        func run() async throws { try await act(.close, on: study, options) }
    }

    struct Show: RouteCommand {
        static let configuration = CommandConfiguration(
            "study show", "Show a study with its approvals and budget.", examples: "9c2e --json")

        @Argument(help: "The study.") var study: String
        @OptionGroup var ledger: ChannelOptions

        func call() throws -> PrintedCall { try StudyRoutes.read.call(study).printing(lines) }
    }

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "study list", "List the network's studies, the newest first.", examples: "--mine")

        @Flag(help: "Only those that you proposed.") var mine = false
        @OptionGroup var options: SigningOptions

        func run() async throws {
            let studies = try await options.server.withClient { client, wallet in
                try await client.answer(to: StudyRoutes.list.call()).studies.filter {
                    !mine || $0.researcher == "\(wallet.person)"
                }
            }
            guard !options.output.json else {
                return Output.json(try canonicalJSON(StudyList(studies: studies)))
            }
            if studies.isEmpty { Output.line("no studies") }
            for study in studies {
                let approved = study.members.count { $0.decision == "approved" }
                Output.line(
                    "\(study.id)  \(study.status)  approved \(approved)/\(study.members.count)  "
                        + "spent \(study.spent)/\(study.budget)  \(study.title)")
            }
        }
    }

    struct Policy: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "study policy", "Show the network's research policy, or vote on it.",
            discussion: """
                Under opt-in, patients take part only if they agree; under opt-out, unless they \
                refuse. It changes once administrators of more than half of the members have voted \
                within 31 days. A vote for the policy in force takes a vote back. The cap on \
                each member's study budgets changes by the same majority.
                """, examples: "", "opt-out", "--yearly-budget 20")

        @Argument(help: "opt-in or opt-out, to vote as an administrator.") var vote: String?
        @Option(help: "Vote for this cap on one member's study budgets in 365 days, as epsilon.")
        var yearlyBudget: String?
        @OptionGroup var options: SigningOptions

        func run() async throws {
            let votes = [
                vote.map { VoteRequest(policy: $0) },
                yearlyBudget.map { VoteRequest(yearlyBudget: $0) },
            ]
            try await options.server.withClient { client, wallet in
                for case let body? in votes {
                    try await client.sign(
                        StudyRoutes.vote.call(body: body), wallet, options.channel)
                }
                try await client.show(StudyRoutes.policy.call(), options.output, Self.lines)
            }
        }

        private static func lines(_ report: PolicyReport) -> [String] {
            var lines = ["research policy: \(report.policy.rawValue)"]
            if !report.votesToChange.isEmpty {
                lines.append(
                    "\(report.votesToChange.count) of \(report.votesNeeded) votes to change it: "
                        + report.votesToChange.joined(separator: ", "))
            }
            if let cap = report.yearlyBudget, let left = report.yearlyBudgetLeft {
                lines.append(
                    "yearly budget: epsilon \(cap) for each member's studies, \(left) left for ours"
                )
            }
            return lines
        }
    }
}
