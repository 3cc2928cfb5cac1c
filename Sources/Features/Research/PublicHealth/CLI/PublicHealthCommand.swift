package import CairnKit

extension PublicHealthFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .researchers: [PublicHealthCommand.self]
    ]
}

struct PublicHealthCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        "public-health", "Report notifiable conditions, and watch for outbreaks.",
        examples: "enable --authority 'Health Office' --statute ifsg-6", "cases", "counts",
        subcommands: [
            Enable.self, Disable.self, Status.command, Conditions.self, Cases.command, Case.command,
            Counts.command, Questions.command, Decide.command,
        ])

    struct Enable: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "public-health enable",
            "Start or change reporting to an authority, as a privacy officer.",
            examples: "--authority Office --statute ifsg-6")

        @Option(help: "The member that receives the reports, by name or id.") var authority: String
        @Option(help: "The statute's code: lower-case letters, digits, hyphens.")
        var statute: String

        @Option(
            help: ArgumentHelp("A FHIR ValueSet in JSON. Default: 16 diseases.", valueName: "file"))
        var conditions: String?

        @OptionGroup var options: SigningOptions

        func validate() throws {
            guard Name.isValid(statute) else {
                throw ValidationError("the statute must be lower-case letters, digits and hyphens")
            }
        }

        func run() async throws {
            let file = try conditions.map {
                try FileWriting.read($0, bytesMax: CodeList.valueSetBytesMax)
            }
            let list: CodeList
            do {
                list = try file.map { try CodeList(valueSet: $0) } ?? .standard
            } catch let error as NodeError {
                throw CommandFailure.usage(
                    error.message, hint: error.hint ?? "cairn public-health conditions prints one")
            }
            try await options.server.withClient { client, wallet in
                let member = try await MemberLookup.find(authority, client, options.channel)
                let earlier = try await client.reportingDuties(to: member.id)
                let target =
                    PublicHealthFeature.api + "/reporting?authority=\(member.id)&statute=\(statute)"
                _ = try await client.send(.json(.post, target, file ?? []))
                // The command is built here, so that the node cannot have anything else signed.
                let id = try await ReportingDuty.opening(to: member.id, statute: statute, list)
                    .submit(client, wallet, witness: nil, options.channel)
                for duty in earlier {
                    _ = try await ConsentContractCommand.end(duty, reason: "replaced")
                        .submit(client, wallet, witness: nil, options.channel)
                }
                options.output.tell(
                    "reporting \(list.included.count) codes to \(member.name) under duty \(id)",
                    [("duty", "\(id)")])
            }
        }
    }

    struct Disable: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "public-health disable", "Stop reporting to an authority.",
            examples: "--authority Office")

        @Option(help: "The member that receives the reports, by name or id.") var authority: String
        @OptionGroup var options: SigningOptions

        func run() async throws {
            try await options.server.withClient { client, wallet in
                let member = try await MemberLookup.find(authority, client, options.channel)
                let duties = try await client.reportingDuties(to: member.id)
                guard !duties.isEmpty else {
                    throw CommandFailure.usage(
                        "this member does not report to \(member.name)",
                        hint: "see cairn public-health status")
                }
                for duty in duties {
                    _ = try await ConsentContractCommand.end(duty, reason: "stopped")
                        .submit(client, wallet, witness: nil, options.channel)
                }
                options.output.tell(
                    "stopped reporting to \(member.name)", [("authority", "\(member.id)")])
            }
        }
    }

    struct Status: RouteCommand {
        static let configuration = CommandConfiguration(
            "public-health status", "Show the authorities that get reports.", examples: "")

        func call() throws -> PrintedCall {
            try PublicHealthRoutes.reporting.call().printing { list in
                let lines = list.reporting.map {
                    "\($0.authorityName): \($0.words)"
                }
                return lines.isEmpty ? ["this member reports to no authority"] : lines
            }
        }
    }

    struct Conditions: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "public-health conditions", "Print the notifiable conditions as a FHIR ValueSet.",
            examples: "> list.json")

        @Option(help: "The authority, if there are several.") var authority: String?
        @OptionGroup var options: SigningOptions

        func run() async throws {
            try await options.server.withClient { client, _ in
                var target = PublicHealthFeature.api + "/conditions"
                if let authority {
                    let member = try await MemberLookup.find(authority, client, options.channel)
                    target += "?authority=\(member.id)"
                }
                Output.json(try await client.send(ClientRequest(.get, target)).body)
            }
        }
    }

    struct Questions: RouteCommand {
        static let configuration = CommandConfiguration(
            "public-health questions", "List the results that may be notifiable cases.",
            examples: "--offset 100")

        @Option(help: "Skip this many of the oldest; 100 are listed at a time.")
        var offset: UInt32 = 0

        func call() throws -> PrintedCall {
            try PublicHealthRoutes.questions.call(query: ["offset": "\(offset)"]).printing { page in
                let lines: [String] = page.questions.flatMap { entry -> [String] in
                    ["\(entry.id)  \(entry.title)"] + entry.lines.map { "  \($0)" }
                }
                return lines + [page.words]
            }
        }
    }

    struct Decide: RouteCommand {
        static let configuration = CommandConfiguration(
            "public-health decide", "Say whether a result is a notifiable case.",
            examples: "07be… case", "07be… no-case")

        @Argument(help: "The question's id, from `cairn public-health questions`.") var id: String
        @Argument(help: "Either case or no-case.") var answer: String

        func validate() throws {
            guard Identifier(hex: id) != nil, ["case", "no-case"].contains(answer) else {
                throw ValidationError("give a question's id, and then case or no-case")
            }
        }

        func call() throws -> PrintedCall {
            let decision = CaseQuestions.Decision(isCase: answer == "case")
            return try PublicHealthRoutes.decide.call(id, body: decision).printing {
                [$0.isCase ? "the case will be reported" : "the result will not be reported"]
            }
        }
    }

    struct Cases: RouteCommand {
        static let configuration = CommandConfiguration(
            "public-health cases", "List the case reports that an authority has received.",
            examples: "--offset 100")

        @Option(help: "Skip this many of the newest; 100 are listed at a time.")
        var offset: UInt32 = 0

        func call() throws -> PrintedCall {
            try PublicHealthRoutes.cases.call(query: ["offset": "\(offset)"]).printing { page in
                page.reports.map { "\($0.id)  \($0.status)  \($0.title)  (\($0.detail))" }
                    + ["\(page.reports.count) of \(page.total) case reports"]
            }
        }
    }

    struct Case: RouteCommand {
        static let configuration = CommandConfiguration(
            "public-health case", "Show one case report.", examples: "07be…")

        @Argument(help: "The report's id, from `cairn public-health cases`.") var id: String

        func validate() throws {
            guard Identifier(hex: id) != nil else {
                throw ValidationError("a report's id must be 32 lower-case hexadecimal digits")
            }
        }

        func call() throws -> PrintedCall {
            try PublicHealthRoutes.oneCase.call(id).printing { entry in
                [entry.title] + entry.facts.map { "\($0.name): \($0.value)" }
            }
        }
    }

    struct Counts: RouteCommand {
        static let configuration = CommandConfiguration(
            "public-health counts",
            "Show outbreak alerts, and daily counts by syndrome and region.", examples: "--json")

        func call() throws -> PrintedCall { try PublicHealthRoutes.counts.call().printing(\.lines) }
    }
}

extension Dashboard {
    /// As many days as fit a terminal.
    private static let listedDays = 14

    fileprivate var lines: [String] {
        var lines = missing.map { "no answer from \($0): its patients are not counted" }
        guard !members.isEmpty else {
            return lines.isEmpty ? ["no member reports to this one"] : lines
        }
        lines += current.map { "ALERT  \($0.title): \($0.figures)" }
        if current.isEmpty { lines.append("no alerts in the last seven days") }
        lines += [
            "", "patients per day until \(dates.last ?? "") at \(members.joined(separator: ", "))",
        ]
        return lines
            + series.filter { $0.region == nil || $0.total > 0 }.map { series in
                series.counts.suffix(Self.listedDays).map { count in
                    String(repeating: " ", count: max(1, 4 - "\(count)".count)) + "\(count)"
                }.joined() + "  \(series.syndrome.title), \(series.region ?? "all regions")"
            }
    }
}

extension CairnHTTPClient {
    fileprivate func reportingDuties(to authority: Identifier) async throws -> [Digest] {
        try await answer(to: PublicHealthRoutes.reporting.call()).reporting.filter {
            $0.authority == "\(authority)"
        }
        .compactMap { Digest(hex: $0.duty) }
    }
}
