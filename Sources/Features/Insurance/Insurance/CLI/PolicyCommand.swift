import ArgumentParser
import CLIKit
import CairnClient
import Contracts
import FHIR
import InsuranceContract
import LedgerCore
import NodeSupport

/// `cairn policy`
struct PolicyCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        "policy", "Request and sign insurance policies, and manage plans.",
        discussion: """
            Staff request a policy for their patient. It is in force once an officer of the \
            insurer has issued it and the patient has signed it. For access policies, see \
            `cairn person policy`.
            """, examples: #"request Patient/41 --insurer "Meridian Health""#, "sign 9c2e…",
        subcommands: [
            Request.self, Issue.self, Sign.self, End.self, List.self, Show.self, Check.self,
            Plans.self, AddPlan.self, Insurers.self,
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
    private static func step(
        _ route: Route<NoFields, PolicyDocument>, _ id: String, _ options: InsuranceOptions
    ) async throws {
        let call = try route.call(InsuranceOptions.id(id), body: NoFields())
        try await options.server.show(call, options.output, lines)
    }

    struct Request: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "policy request", "Request a policy for a patient of this member.",
            examples: #"Patient/41 --insurer "Meridian Health" --plan silver"#)

        @Argument(help: "The Patient's id.") var patient: String
        @Option(help: "The insurer's name or id.") var insurer: String
        @Option(help: "The plan's id; `cairn policy plans` lists them.") var plan = "standard"
        @Option(help: "The first day, as YYYY-MM-DD; today by default.") var start: String?
        @Option(help: "The last day; none by default.") var end: String?
        @OptionGroup var options: InsuranceOptions

        func run() async throws {
            let body = NewPolicyRequest(
                patient: patient, insurer: insurer, plan: plan, start: start, end: end)
            try await options.server.show(
                InsuranceRoutes.request.call(body: body), options.output, lines)
        }
    }

    struct Issue: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "policy issue", "Sign a policy for the insurer, as an officer.", examples: "9c2e…")

        @Argument(help: "The policy's id.") var id: String
        @OptionGroup var options: InsuranceOptions

        func run() async throws { try await step(InsuranceRoutes.issue, id, options) }
    }

    struct Sign: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "policy sign", "Sign a policy with your own key, as its patient or their guardian.",
            examples: "9c2e…")

        @Argument(help: "The policy's id.") var id: String
        @OptionGroup var channel: ChannelOptions
        @OptionGroup var options: InsuranceOptions

        func run() async throws {
            let call = try InsuranceRoutes.policy.call(InsuranceOptions.id(id))
            try await options.server.withClient { client, wallet in
                let policy = try await client.answer(to: call)
                if !policy.signedByPatient {
                    _ = try await client.submit(
                        Hex.decode(policy.signCommand) ?? [], to: Contracts.Name.claims.rawValue,
                        wallet, channel: channel.channel)
                }
                try await client.show(call, options.output, lines)
            }
        }
    }

    struct End: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "policy end", "End a policy today, or decline a request.", examples: "9c2e…")

        @Argument(help: "The policy's id.") var id: String
        @OptionGroup var options: InsuranceOptions

        func run() async throws { try await step(InsuranceRoutes.end, id, options) }
    }

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "policy list", "List the newest policies that you may see.", examples: "--patient 41")

        @Option(help: "Only this Patient's.") var patient: String?
        @Option(help: "The most to list, up to 1000.") var count = 100
        @OptionGroup var options: InsuranceOptions

        func run() async throws {
            let call = try InsuranceRoutes.policies.call(query: [
                "patient": patient, "count": "\(count)",
            ])
            try await options.server.show(call, options.output, nothing: "no policies") { list in
                list.policies.map {
                    columns(
                        $0.id, $0.status.rawValue, $0.patient, $0.reference, $0.insurer, $0.plan,
                        $0.start, $0.end)
                }
            }
        }
    }

    struct Show: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "policy show", "Show a policy with its terms.", examples: "9c2e…")

        @Argument(help: "The policy's id.") var id: String
        @OptionGroup var options: InsuranceOptions

        func run() async throws {
            let call = try InsuranceRoutes.policy.call(InsuranceOptions.id(id))
            try await options.server.show(call, options.output, lines)
        }
    }

    struct Check: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "policy check", "Ask an insurer whether a patient is covered, and for what.",
            examples: #"Patient/41 --insurer "Meridian Health" --code 70551"#, "eligibility.json")

        @Argument(help: "Patient/ID, or a file with a CoverageEligibilityRequest.")
        var subject: String
        @Option(help: "The insurer's name or id.") var insurer: String?
        @Option(help: "With Patient/ID: the code of a service.") var code: [String] = []
        @Option(help: "With Patient/ID: the day of the service; today by default.") var date:
            String?
        @OptionGroup var options: InsuranceOptions

        func run() async throws {
            try await options.server.show(.untyped(request()), options.output) { response in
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
                return try InsuranceOptions.operation(type, file: subject, insurer: insurer)
            }
            let items = code.map(JSONObject.item(code:))
            let body = JSONObject([
                "resourceType": type, "patient": JSONObject.reference(subject),
                "insurer": JSONObject(["display": insurer]), "servicedDate": date, "item": items,
            ])
            return .json(.post, "/fhir/\(type)/$submit", body.bytes)
        }
    }

    struct Plans: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "policy plans", "List an insurer's plans.", examples: #"--insurer "Meridian Health""#)

        @Option(help: "The insurer's name or id; by default the officer's own.") var insurer:
            String?
        @OptionGroup var options: InsuranceOptions

        func run() async throws {
            let target = InsuranceRoutes.plansPath + RequestTarget.query(["insurer": insurer])
            try await options.server.show(.untyped(ClientRequest(.get, target)), options.output) {
                answer in
                answer.items("plans").flatMap { plan in
                    [plan.columns("id", "name")]
                        + ((try? InsurancePlan(plan))?.terms.map { "  " + $0 } ?? [])
                }
            }
        }
    }

    struct AddPlan: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "policy add-plan", "Add or replace a plan, as an officer.", examples: "silver.json")

        @Argument(help: "The plan, as in docs/reference/insurance-plans.md.") var file: String
        @OptionGroup var options: InsuranceOptions

        func run() async throws {
            let plan = try FileWriting.read(file, bytesMax: InsurancePlan.bytesMax)
            try InsuranceOptions.requireJSON(plan, of: file)
            let request = ClientRequest.json(.post, InsuranceRoutes.plansPath, plan)
            try await options.server.show(.untyped(request), options.output) {
                ["saved plan " + $0.columns("id")]
            }
        }
    }

    struct Insurers: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "policy insurers", "List the network's insurers.", examples: "--json")

        @OptionGroup var options: InsuranceOptions

        func run() async throws {
            let call = try InsuranceRoutes.insurers.call()
            try await options.server.show(call, options.output, nothing: "no insurers") {
                $0.insurers.map { columns($0.id, $0.name) }
            }
        }
    }
}
