package import CairnKit

struct AccessLogCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        "access-log", "Show who read a patient's records, and verify that the list is complete.",
        discussion: """
            A patient sees their own; others need the role auditor or privacy-officer, and are \
            audited too. See docs/guides/audit-log.md for what is recorded.
            """, examples: "41", "save 41 --out 41.access", "check 41.access --trust members.keys",
        subcommands: [
            AccessListCommand.command, AccessSaveCommand.self, AccessCheckCommand.self,
            AccessReportCommand.command, AccessLimitCommand.command, AccessLiftCommand.command,
        ],
        defaultSubcommand: AccessListCommand.command)
}

struct AccessListCommand: RouteCommand {
    static let configuration = CommandConfiguration(
        "access-log list", "List the newest reads of a patient's records.",
        examples: "41 --count 20")

    @Argument(help: "The patient's id.") var patient: String
    @Option(help: "The maximum number of audit events to list.") var count = 50

    func validate() throws {
        guard (1...500).contains(count) else {
            throw ValidationError("--count must be a number from 1 to 500")
        }
    }

    func call() throws -> PrintedCall {
        let query = RequestTarget.query(["patient": patient, "_count": "\(count)"])
        let request = ClientRequest(
            .get, "/fhir/AuditEvent" + query, headers: [("Prefer", "access-log")])
        return APICall.untyped(request).printing {
            let lines = $0.items("entry").compactMap { $0["resource"] }.map(Self.line)
            return lines.isEmpty ? ["no audit events"] : lines
        }
    }

    /// Time, who, roles, what was done, at which other member, and on what basis.
    private static func line(_ event: JSONView) -> String {
        let agent = event["agent"]?.first
        let roles = agent?["role"]?.elements.compactMap(\.code)
        let details = event["entity"]?.first?.items("detail")
        func detail(_ type: String) -> String? {
            details?.first { $0["type"]?.string == type }?["valueString"]?.string
        }
        let who = agent?.reference("who")
        let application = event.items("agent").compactMap {
            $0.reference("who")?.identifier?.value(in: "urn:cairn:client")
        }.first
        let person = who?.identifier?.value.map { AccessText.person($0, name: who?.display) }
        return [
            event.period("period")?.start ?? event["recorded"]?.string,
            person,
            roles?.joined(separator: ","), detail("kind"),
            detail("queries").flatMap { Int($0) }.map { "for research (queries: \($0))" },
            application.map { "through \($0)" }, detail("member").map { "at \($0)" },
            detail("reason").map { "reason: \($0)" },
            AccessText.basis(detail("rule") ?? ""),
        ].compactMap { $0 }.joined(separator: "  ")
    }
}

struct AccessSaveCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "access-log save", "Save a patient's audit events with a proof of completeness.",
        examples: "41 --out 41.access")

    @Argument(help: "The patient's id.") var patient: String
    @Option(help: "The file to write.") var out: String
    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
        try await server.withClient { client, _ in
            let answer = try await client.send(
                ClientRequest(.get, "/patients/\(RequestTarget.segment(patient))/access/list"))
            guard let list = try? AccessListFile.read(answer.body) else {
                throw ClientError.unexpected(what: "it is not an audit event list")
            }
            try FileWriting.write(answer.body, to: out, isPrivate: true)
            output.tell(
                "\(out): \(Counted.text(list.entries.count, "audit event"))", [("file", out)])
        }
    }
}

struct AccessCheckCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        "access-log check", "Verify offline that a saved list is complete, and print it.",
        examples: "41.access --trust members.keys",
        "41.access --earlier may.access --trust members.keys")

    @Argument(help: "The saved list.") var file: String
    @Option(help: "An earlier saved list, all of whose events must be in this one.")
    var earlier: String?
    @Option(help: "A file of members' checkpoint keys, or the genesis file.") var trust: String
    @OptionGroup var output: OutputOptions

    func run() throws {
        let verifier = AccessListVerifier(
            trust: try SnapshotChecking.trust(trust), contracts: Installation.contracts)
        func verified(_ file: String) throws -> ProvenAccess {
            try verifier.verify(try FileWriting.read(file, bytesMax: AccessListFile.bytesMax))
        }
        let found: ProvenAccess
        do {
            found = try verified(file)
            if let earlier { try found.require(continuing: try verified(earlier)) }
        } catch let refusal as AccessListRefusal {
            throw CommandFailure(
                .checkFailed, refusal.reason.rawValue,
                "the list failed verification: \(refusal.message)",
                hint: "do not rely on it; save a new list, and report this to the node's operator")
        }
        guard !output.json else { return Output.json(AccessCheckCommand.json(found)) }
        for entry in found.entries {
            switch entry {
            case .withheld(let because): Output.line("withheld: \(because)")
            case .shown(let receipt):
                let time = Instant.format(
                    Int64(clamping: receipt.there?.place.atMs ?? receipt.atMs))
                // A reader who used a node's keys directly is not a person on the ledger.
                let words = [Hex.encode(receipt.person), receipt.roles.joined(separator: ",")]
                    .filter { !$0.isEmpty }
                let reader = words.isEmpty ? "undisclosed" : words.joined(separator: "  ")
                let isThere = Identifier(receipt.member) != found.member
                let place = isThere ? "  at \(Hex.encode(receipt.member))" : ""
                let basis = AccessText.basis(receipt.rule)
                Output.line("\(time)  \(reader)  \(receipt.kind)\(place)  \(basis)")
            }
        }
        let until = Instant.format(Int64(clamping: found.committedMs))
        Output.line(
            "the list is complete: \(Counted.text(found.entries.count, "audit event")) of node "
                + "\(found.node) up to \(until)")
        if found.restarts > 0 {
            let times = Counted.text(Int(found.restarts), "time")
            Output.line(
                "the node's audit journal was restored \(times): earlier reads may be missing")
        }
    }

    private static func json(_ found: ProvenAccess) -> [UInt8] {
        let reads = found.entries.map { entry in
            switch entry {
            case .withheld(let because): JSONObject(["withheld": because])
            case .shown(let receipt):
                JSONObject.report([
                    "atMs": receipt.there?.place.atMs ?? receipt.atMs,
                    "person": Hex.encode(receipt.person), "roles": receipt.roles,
                    "kind": receipt.kind, "rule": receipt.rule,
                    "member": Hex.encode(receipt.member),
                ])
            }
        }
        return JSONObject([
            "holds": true, "node": "\(found.node)", "untilMs": found.committedMs,
            "restarts": Int(found.restarts), "reads": JSONValue.keeping(reads),
        ]).bytes
    }
}

extension AuditReportsFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .privacy: [AccessLogCommand.self, OpenChartCommand.command]
    ]
}

struct AccessReportCommand: RouteCommand {
    static let configuration = CommandConfiguration(
        "access-log report", "List suspicious reads for review, with the reasons.",
        discussion: """
            Entries need review and do not prove misuse. docs/guides/audit-log.md explains the \
            reasons. Requires the role auditor or privacy-officer.

            """, examples: "--days 30")

    @Option(help: "The number of days to cover, up to 31.") var days = 7
    @Option(help: "How many of the newest chart openings to list; 50 by default.")
    var openings: Int?

    func validate() throws {
        guard (1...31).contains(days) else {
            throw ValidationError("--days must be a number from 1 to 31")
        }
    }

    func call() throws -> PrintedCall {
        // Nodes up to 0.8.0 refuse `openings`.
        try ReadReport.route.call(query: ["days": "\(days)", "openings": openings.map { "\($0)" }])
            .printing(nothing: "no reads to review") { report in
                report.reads.map(Self.line) + (report.openings ?? []).map(\.line)
                    + (report.failedLogIns ?? []).map(\.line) + report.omissions
            }
    }

    /// The reader, the patient, the reasons, and the numbers of the audit events.
    private static func line(_ read: ReadReport.Read) -> String {
        [
            AccessText.person(read.person, name: read.personName),
            AccessText.patient(read.patient, name: read.patientName),
            read.reasons.joined(separator: ","),
            "events: " + read.receipts.map(String.init).joined(separator: ","),
            read.records.map { "records: \($0)" },
        ].compactMap { $0 }.joined(separator: "  ")
    }
}

/// Columns that the `access-log` commands share. `Output.line` escapes control characters in them.
enum AccessText {
    /// Enough of a person's id to tell namesakes apart.
    private static let idDigits = 8

    /// A name with the start of the id, or the whole id if there is no name.
    static func person(_ id: String, name: String?) -> String {
        name.map { "\($0) (\(id.prefix(idDigits)))" } ?? id
    }

    /// `Patient/id` with the name, if the reader may know it.
    static func patient(_ reference: String?, name: String?) -> String? {
        guard let reference, let name else { return reference }
        return "\(reference) (\(name))"
    }

    /// The step that decided an access. It ends the line, so that a name cannot imitate it.
    static func basis(_ rule: String) -> String {
        if rule == AccessStep.emergency.rawValue { return "basis: break-glass" }
        return "basis: \(rule.isEmpty ? "none" : rule)"
    }
}
