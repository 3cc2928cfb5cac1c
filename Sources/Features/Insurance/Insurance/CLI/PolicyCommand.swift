import CairnKit
import ClaimRules
import InsuranceContract

struct PolicyCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        "policy", "Request and sign insurance policies, and manage plans.",
        discussion: """
            Staff request a policy for their patient. It is in force once an officer of the \
            insurer has issued it and the patient has signed it. For access policies, see \
            `cairn person policy`.
            """, examples: #"request Patient/41 --insurer "Meridian Health""#, "sign 9c2e…",
        subcommands: [
            Request.command, Issue.command, Sign.self, End.command, List.command, Show.command,
            Check.command, Plans.command, AddPlan.command, Insurers.command,
        ])

    private static func lines(_ policy: PolicyDocument) -> [String] {
        var lines = [
            "policy \(policy.id): \(policy.status.rawValue)",
            "\(policy.patient ?? "") at \(policy.insurer), plan \(policy.planName), "
                + "from \(policy.start)" + (policy.end.map { " to \($0)" } ?? ""),
        ]
        lines += policy.terms
        guard policy.status != .ended else { return lines }
        if !policy.signedByInsurer {
            lines.append("awaits the insurer: cairn policy issue \(policy.id)")
        }
        if !policy.signedByPatient {
            lines.append("awaits the patient: cairn policy sign \(policy.id)")
        }
        return lines
    }

    /// Calls a route of one policy, and prints the policy.
    private static func step(_ route: Route<NoFields, PolicyDocument>, _ id: String) throws
        -> PrintedCall
    {
        try route.call(InsuranceInput.id(id), body: NoFields()).printing(lines)
    }

    struct Request: RouteCommand {
        static let configuration = CommandConfiguration(
            "policy request", "Request a policy for a patient of this member.",
            examples: #"Patient/41 --insurer "Meridian Health" --plan silver"#)

        @Argument(help: "The Patient's id.") var patient: String
        @Option(help: "The insurer's name or id.") var insurer: String
        @Option(help: "The plan's id; `cairn policy plans` lists them.") var plan = "standard"
        @Option(help: "The first day, as YYYY-MM-DD; today by default.") var start: String?
        @Option(help: "The last day; none by default.") var end: String?

        func call() throws -> PrintedCall {
            let body = NewPolicyRequest(
                patient: patient, insurer: insurer, plan: plan, start: start, end: end)
            return try InsuranceRoutes.request.call(body: body).printing(lines)
        }
    }

    struct Issue: RouteCommand {
        static let configuration = CommandConfiguration(
            "policy issue", "Sign a policy for the insurer, as an officer.", examples: "9c2e…")

        @Argument(help: "The policy's id.") var id: String

        func call() throws -> PrintedCall { try step(InsuranceRoutes.issue, id) }
    }

    struct Sign: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "policy sign", "Sign a policy with your own key, as its patient or their guardian.",
            examples: "9c2e…")

        @Argument(help: "The policy's id.") var id: String
        @OptionGroup var channel: ChannelOptions
        @OptionGroup var server: ServerOptions
        @OptionGroup var output: OutputOptions

        func run() async throws {
            let call = try InsuranceRoutes.policy.call(InsuranceInput.id(id))
            try await server.withClient { client, wallet in
                let policy = try await client.answer(to: call)
                if !policy.signedByPatient {
                    _ = try await client.submit(
                        Hex.decode(policy.signCommand) ?? [], to: Contracts.Name.claims.rawValue,
                        wallet, channel: channel.channel)
                }
                try await client.show(call, output, lines)
            }
        }
    }

    struct End: RouteCommand {
        static let configuration = CommandConfiguration(
            "policy end", "End a policy today, or decline a request.", examples: "9c2e…")

        @Argument(help: "The policy's id.") var id: String

        func call() throws -> PrintedCall { try step(InsuranceRoutes.end, id) }
    }

    struct List: RouteCommand {
        static let configuration = CommandConfiguration(
            "policy list", "List the newest policies that you may see.", examples: "--patient 41")

        @Option(help: "Only this Patient's.") var patient: String?
        @Option(help: "The most to list, up to 1000.") var count = 100
        @Option(help: "Continue an earlier list, which printed this value.") var after: String?

        func call() throws -> PrintedCall {
            let call = try InsuranceRoutes.policies.call(query: [
                "patient": patient, "count": "\(count)", "after": after,
            ])
            return call.printing(nothing: "no policies", next: \.next) { list in
                list.policies.map {
                    columns(
                        $0.id, $0.status.rawValue, $0.patient, $0.reference, $0.insurer, $0.plan,
                        $0.start, $0.end)
                }
            }
        }
    }

    struct Show: RouteCommand {
        static let configuration = CommandConfiguration(
            "policy show", "Show a policy with its terms.", examples: "9c2e…")

        @Argument(help: "The policy's id.") var id: String

        func call() throws -> PrintedCall {
            try InsuranceRoutes.policy.call(InsuranceInput.id(id)).printing(lines)
        }
    }

    struct Check: RouteCommand {
        static let configuration = CommandConfiguration(
            "policy check", "Ask an insurer whether a patient is covered, and for what.",
            examples: #"Patient/41 --insurer "Meridian Health" --code 70551"#, "eligibility.json")

        @Argument(help: "Patient/ID, or a file with a CoverageEligibilityRequest.")
        var subject: String
        @Option(help: "The insurer's name or id.") var insurer: String?
        @Option(help: "With Patient/ID: the code of a service.") var code: [String] = []
        @Option(help: "With Patient/ID: the day of the service; today by default.")
        var date: String?

        func call() throws -> PrintedCall {
            try APICall.untyped(request()).printing { response in
                let items = response.items("insurance").flatMap { $0.items("item") }
                return [response.columns("disposition")]
                    + items.flatMap {
                        [$0.columns("name", "description")] + $0.items("benefit").map(Self.line)
                    }
            }
        }

        private static func line(_ benefit: JSONView) -> String {
            let kind = benefit["type"]?.code ?? ""
            let amounts = ["usedMoney", "allowedMoney"].compactMap { benefit[$0]?.columns("value") }
            return "  \(kind): " + amounts.joined(separator: " used of ")
        }

        private func request() throws -> ClientRequest {
            let type = "CoverageEligibilityRequest"
            guard subject.hasPrefix("Patient/") else {
                return try InsuranceInput.operation(type, file: subject, insurer: insurer)
            }
            let items = code.map(JSONObject.item(code:))
            let body = JSONObject([
                "resourceType": type, "patient": JSONObject.reference(subject),
                "insurer": JSONObject(["display": insurer]), "servicedDate": date, "item": items,
            ])
            return .json(.post, "/fhir/\(type)/$submit", body.bytes)
        }
    }

    struct Plans: RouteCommand {
        static let configuration = CommandConfiguration(
            "policy plans", "List an insurer's plans.", examples: #"--insurer "Meridian Health""#)

        @Option(help: "The insurer's name or id; by default the officer's own.")
        var insurer: String?

        func call() throws -> PrintedCall {
            let target = InsuranceRoutes.plansPath + RequestTarget.query(["insurer": insurer])
            return APICall.get(target).printing { answer in
                answer.items("plans").flatMap { plan in
                    [plan.columns("id", "name")]
                        + ((try? InsurancePlan(plan))?.terms.map { "  " + $0 } ?? [])
                }
            }
        }
    }

    struct AddPlan: RouteCommand {
        static let configuration = CommandConfiguration(
            "policy add-plan", "Add or replace a plan, as an officer.", examples: "silver.json")

        @Argument(help: "The plan, as in docs/reference/insurance-plans.md.") var file: String

        func call() throws -> PrintedCall {
            let plan = try FileWriting.read(file, bytesMax: InsurancePlan.bytesMax)
            try InsuranceInput.requireJSON(plan, of: file)
            let request = ClientRequest.json(.post, InsuranceRoutes.plansPath, plan)
            return APICall.untyped(request).printing { ["saved plan " + $0.columns("id")] }
        }
    }

    struct Insurers: RouteCommand {
        static let configuration = CommandConfiguration(
            "policy insurers", "List the network's insurers.", examples: "--json")

        func call() throws -> PrintedCall {
            try InsuranceRoutes.insurers.call().printing(nothing: "no insurers") {
                $0.insurers.map { columns($0.id, $0.name) }
            }
        }
    }
}
