import ArgumentParser
import CLIKit
import FHIR
import FHIRAPI
import Identity
import LedgerCore
import NodeSupport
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
        commandName: "study", abstract: "Propose and approve studies, and choose to take part.",
        discussion: """
            A researcher proposes a study, and each member decides for its own patients. A study \
            is named by its id, the start of its id, or its title.


            """
                + CommandStatus.discussion(
                    examples: """
                          cairn study list
                          cairn study approve 9c2e
                          cairn study consent in
                        """),
        subcommands: [
            Propose.self, Approve.self, Decline.self, List.self, Show.self, Close.self,
            StudyConsentCommand.self, Policy.self,
        ])

    private static func lines(_ study: JSONView) -> [String] {
        let facts = [
            ("title", study.text("title")), ("purpose", study.text("purpose")),
            ("researcher", "\(study.text("researcher")) at \(study.text("sponsor"))"),
            ("period", "\(study.text("start")) to \(study.text("end"))"),
            ("types", study.items("types").isEmpty ? "all" : study.text("types")),
            ("sensitive", study.items("sensitive").isEmpty ? "none" : study.text("sensitive")),
            ("budget", "epsilon \(study.text("spent")) of \(study.text("budget")) spent"),
            ("privacy", study.text("budgetMeaning")),
            ("queries", study.text("queries")), ("protocol", study.text("protocol")),
        ]
        return ["study \(study.text("id")): \(study.text("status"))"]
            + facts.filter { !$1.isEmpty }.map { "\($0): \($1)" } + ["members:"]
            + study.items("members").map { "  \($0.text("name")): \($0.text("decision"))" }
    }

    struct Propose: AsyncParsableCommand {
        static let configuration = CommandConfiguration.study(
            "propose", "Propose a study, as a researcher.",
            discussion: "Its terms are public to all members, and cannot be changed later.",
            examples: #"Diabetes --purpose "Prevalence by age""#)

        /// Protocols are documents, at most with some images.
        private static let protocolBytesMax = 256 << 20

        @Argument(help: ArgumentHelp("The title, or use --title.", valueName: "title"))
        var name: String?
        @Option(help: .hidden) var title: String?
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
        @OptionGroup var options: StudyOptions

        func validate() throws {
            guard (name == nil) != (title == nil) else { throw ValidationError("give one title") }
        }

        func run() async throws {
            let digest = try protocolFile.map { file in
                let bytes = try FileWriting.read(file, bytesMax: Self.protocolBytesMax)
                guard !bytes.isEmpty else {
                    throw CommandFailure.usage("\(file) is empty", hint: "name the protocol's file")
                }
                return "\(Digest.sha256(bytes))"
            }
            try await options.run(lines) { client in
                let body = JSONObject([
                    "title": name ?? title, "purpose": purpose, "budget": budget, "types": types,
                    "sensitive": sensitive, "start": start, "end": end, "members": members,
                    "protocol": digest,
                ])
                let id = StudyContract.id(
                    proposedIn: try await client.sign("/api/v1/studies", body))
                return try await client.study(id?.description ?? "")
            }
        }
    }

    struct Approve: AsyncParsableCommand {
        static let configuration = CommandConfiguration.study(
            "approve", "Approve a study for this member, as an administrator or privacy officer.",
            discussion: "First read what its budget permits, with `cairn study show`.",
            examples: "9c2e")

        @Argument(help: "The study.") var study: String
        @OptionGroup var options: StudyOptions

        func run() async throws {
            try await options.run(lines) { try await $0.act(.approve, on: study) }
        }
    }

    struct Decline: AsyncParsableCommand {
        static let configuration = CommandConfiguration.study(
            "decline", "Decline a study for this member, or withdraw its approval.",
            aliases: ["withdraw"], examples: "9c2e")

        @Argument(help: "The study.") var study: String
        @OptionGroup var options: StudyOptions

        func run() async throws {
            try await options.run(lines) { try await $0.act(.decline, on: study) }
        }
    }

    struct Close: AsyncParsableCommand {
        static let configuration = CommandConfiguration.study(
            "close", "Close a study for good, as its researcher or an officer of their member.",
            examples: "9c2e")

        @Argument(help: "The study.") var study: String
        @OptionGroup var options: StudyOptions

        func run() async throws {
            try await options.run(lines) { try await $0.act(.close, on: study) }
        }
    }

    struct Show: AsyncParsableCommand {
        static let configuration = CommandConfiguration.study(
            "show", "Show a study with its approvals and budget.", examples: "9c2e --json")

        @Argument(help: "The study.") var study: String
        @OptionGroup var options: StudyOptions

        func run() async throws { try await options.run(lines) { try await $0.study(study) } }
    }

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration.study(
            "list", "List the network's studies, the newest first.", examples: "--mine")

        @Flag(help: "Only those that you proposed.") var mine = false
        @OptionGroup var options: StudyOptions

        func run() async throws {
            try await options.run(Self.lines) { client in
                let studies = try await client.get("/api/v1/studies").items("studies").filter {
                    !mine || $0.text("researcher") == "\(client.wallet.person)"
                }
                return try JSONDocument(parsing: JSONObject(["studies": JSONList(studies)]).bytes)
                    .root
            }
        }

        private static func lines(_ answer: JSONView) -> [String] {
            let lines = answer.items("studies").map { study in
                let members = study.items("members")
                let approved = members.count { $0.text("decision") == "approved" }
                return "\(study.text("id"))  \(study.text("status"))  "
                    + "approved \(approved)/\(members.count)  "
                    + "spent \(study.text("spent"))/\(study.text("budget"))  \(study.text("title"))"
            }
            return lines.isEmpty ? ["no studies"] : lines
        }
    }

    struct Policy: AsyncParsableCommand {
        static let configuration = CommandConfiguration.study(
            "policy", "Show the network's research policy, or vote on it.",
            discussion: """
                Under opt-in, patients take part only if they agree; under opt-out, unless they \
                refuse. It changes once administrators of more than half of the members have voted \
                within 31 days. A vote for the policy in force takes a vote back. The cap on \
                each member's study budgets changes by the same majority.
                """, examples: "", "opt-out", "--yearly-budget 20")

        @Argument(help: "opt-in or opt-out, to vote as an administrator.") var vote: String?
        @Option(help: "Vote for this cap on one member's study budgets in 365 days, as epsilon.")
        var yearlyBudget: String?
        @OptionGroup var options: StudyOptions

        func run() async throws {
            let path = "/api/v1/research-policy"
            try await options.run(Self.lines) { client in
                if let vote { try await client.sign(path, JSONObject(["policy": vote])) }
                if let yearlyBudget {
                    try await client.sign(path, JSONObject(["yearlyBudget": yearlyBudget]))
                }
                return try await client.get(path)
            }
        }

        private static func lines(_ answer: JSONView) -> [String] {
            let votes = answer.items("votesToChange").count
            let pending =
                "\(votes) of \(answer.text("votesNeeded")) votes to change it: "
                + answer.text("votesToChange")
            let cap =
                "yearly budget: epsilon \(answer.text("yearlyBudget")) for each member's studies, "
                + "\(answer.text("yearlyBudgetLeft")) left for ours"
            return ["research policy: \(answer.text("policy"))"] + (votes == 0 ? [] : [pending])
                + (answer["yearlyBudget"] == nil ? [] : [cap])
        }
    }
}
