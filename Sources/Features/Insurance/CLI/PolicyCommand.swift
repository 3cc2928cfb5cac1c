import ArgumentParser
import CLIKit
import CairnClient
import InsuranceContract
import Contracts
import FHIR
import FHIRAPI
import LedgerCore

/// `cairn policy`
struct PolicyCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "policy", abstract: "Request and sign insurance policies, and manage plans.",
        discussion: """
            Staff request a policy for their patient. It is in force once an officer of the \
            insurer has issued it and the patient has signed it. For access policies, see \
            `cairn person policy`.


            """
                + CommandStatus.discussion(
                    examples: """
                          cairn policy request Patient/41 --insurer "Meridian Health"
                          cairn policy sign 9c2e…
                        """),
        subcommands: [
            Request.self, Issue.self, Sign.self, End.self, List.self, Show.self, Check.self,
            Plans.self, AddPlan.self, Insurers.self,
        ])

    private static func lines(_ policy: JSONView) -> [String] {
        let waiting = [
            "issue": policy["signedByInsurer"], "sign": policy["signedByPatient"],
        ].filter { $0.value?.bool == false && policy["status"]?.string != "ended" }.keys.sorted()
        return [
            "policy \(policy.columns("id")): \(policy.columns("status"))",
            "\(policy.columns("patient")) at \(policy.columns("insurer")), plan "
                + "\(policy.columns("planName")), from \(policy.columns("start"))"
                + (policy["end"]?.string.map { " to \($0)" } ?? ""),
        ] + policy.items("terms").compactMap(\.string)
            + waiting.map {
                "awaits the \($0 == "issue" ? "insurer" : "patient"): cairn policy \($0) "
                    + policy.columns("id")
            }
    }

    struct Request: AsyncParsableCommand {
        static let configuration = CommandConfiguration.insurance(
            "policy request", "Request a policy for a patient of this member.",
            examples: #"Patient/41 --insurer "Meridian Health" --plan silver"#)

        @Argument(help: "The Patient's id.") var patient: String
        @Option(help: "The insurer's name or id.") var insurer: String
        @Option(help: "The plan's id; `cairn policy plans` lists them.") var plan = "standard"
        @Option(help: "The first day, as YYYY-MM-DD; today by default.") var start: String?
        @Option(help: "The last day; none by default.") var end: String?
        @OptionGroup var options: InsuranceOptions

        func run() async throws {
            let body = JSONObject([
                "patient": patient, "insurer": insurer, "plan": plan, "start": start, "end": end,
            ])
            try await options.send(InsuranceOptions.post("/api/v1/policies", body.bytes)) {
                lines($0)
            }
        }
    }

    struct Issue: AsyncParsableCommand {
        static let configuration = CommandConfiguration.insurance(
            "policy issue", "Sign a policy for the insurer, as an officer.", examples: "9c2e…")

        @Argument(help: "The policy's id.") var id: String
        @OptionGroup var options: InsuranceOptions

        func run() async throws {
            let target = try InsuranceOptions.path("policies", id, "/issue")
            try await options.send(InsuranceOptions.post(target)) { lines($0) }
        }
    }

    struct Sign: AsyncParsableCommand {
        static let configuration = CommandConfiguration.insurance(
            "policy sign", "Sign a policy with your own key, as its patient or their guardian.",
            examples: "9c2e…")

        @Argument(help: "The policy's id.") var id: String
        @OptionGroup var channel: ChannelOptions
        @OptionGroup var options: InsuranceOptions

        func run() async throws {
            let request = ClientRequest(.get, try InsuranceOptions.path("policies", id))
            let channel = channel.channel
            let signed = try await options.server.withClient { client, wallet in
                let body = try await client.send(request).body
                let policy = try JSONDocument(parsing: body).root
                guard policy["signedByPatient"]?.bool != true else { return body }
                _ = try await client.submit(
                    Hex.decode(policy.columns("signCommand")) ?? [],
                    to: Contracts.Name.claims.rawValue, wallet, channel: channel)
                return try await client.send(request).body
            }
            try options.show(signed, lines)
        }
    }

    struct End: AsyncParsableCommand {
        static let configuration = CommandConfiguration.insurance(
            "policy end", "End a policy today, or decline a request.", examples: "9c2e…")

        @Argument(help: "The policy's id.") var id: String
        @OptionGroup var options: InsuranceOptions

        func run() async throws {
            let target = try InsuranceOptions.path("policies", id, "/end")
            try await options.send(InsuranceOptions.post(target)) { lines($0) }
        }
    }

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration.insurance(
            "policy list", "List the newest policies that you may see.", examples: "--patient 41")

        @Option(help: "Only this Patient's.") var patient: String?
        @Option(help: "The most to list, up to 1000.") var count = 100
        @OptionGroup var options: InsuranceOptions

        func run() async throws {
            let query = InsuranceOptions.query(["patient": patient, "count": "\(count)"])
            try await options.server.list(
                "policies", at: "/api/v1/policies" + query, options.output, nothing: "no policies"
            ) {
                $0.columns(
                    "id", "status", "patient", "reference", "insurer", "plan", "start", "end")
            }
        }
    }

    struct Show: AsyncParsableCommand {
        static let configuration = CommandConfiguration.insurance(
            "policy show", "Show a policy with its terms.", examples: "9c2e…")

        @Argument(help: "The policy's id.") var id: String
        @OptionGroup var options: InsuranceOptions

        func run() async throws {
            let request = ClientRequest(.get, try InsuranceOptions.path("policies", id))
            try await options.send(request) { lines($0) }
        }
    }

    struct Check: AsyncParsableCommand {
        static let configuration = CommandConfiguration.insurance(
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
            try await options.send(try request()) { response in
                let items = response.items("insurance").flatMap { $0.items("item") }
                return [response.columns("disposition")]
                    + items.flatMap {
                        [$0.columns("name", "description")] + $0.items("benefit").map(Self.line)
                    }
            }
        }

        private static func line(_ benefit: JSONView) -> String {
            let kind = benefit["type"]?.items("coding").first?.columns("code") ?? ""
            let amounts = ["usedMoney", "allowedMoney"].compactMap { benefit[$0]?.columns("value") }
            return "  \(kind): " + amounts.joined(separator: " used of ")
        }

        private func request() throws -> ClientRequest {
            let type = "CoverageEligibilityRequest"
            guard subject.hasPrefix("Patient/") else {
                return try InsuranceOptions.operation(type, file: subject, insurer: insurer)
            }
            let items = code.map {
                JSONObject(["productOrService": JSONObject(["coding": [JSONObject(["code": $0])]])])
            }
            let body = JSONObject([
                "resourceType": type, "patient": JSONObject.reference(subject),
                "insurer": JSONObject(["display": insurer]), "servicedDate": date, "item": items,
            ])
            return InsuranceOptions.post("/fhir/\(type)/$submit", body.bytes)
        }
    }

    struct Plans: AsyncParsableCommand {
        static let configuration = CommandConfiguration.insurance(
            "policy plans", "List an insurer's plans.", examples: #"--insurer "Meridian Health""#)

        @Option(help: "The insurer's name or id; by default the officer's own.") var insurer:
            String?
        @OptionGroup var options: InsuranceOptions

        func run() async throws {
            let target = "/api/v1/insurance-plans" + InsuranceOptions.query(["insurer": insurer])
            try await options.send(ClientRequest(.get, target)) { answer in
                answer.items("plans").flatMap { plan in
                    [plan.columns("id", "name")]
                        + ((try? InsurancePlan(plan))?.terms.map { "  " + $0 } ?? [])
                }
            }
        }
    }

    struct AddPlan: AsyncParsableCommand {
        static let configuration = CommandConfiguration.insurance(
            "policy add-plan", "Add or replace a plan, as an officer.", examples: "silver.json")

        @Argument(help: "The plan, as in docs/reference/insurance-plans.md.") var file: String
        @OptionGroup var options: InsuranceOptions

        func run() async throws {
            let plan = try FileWriting.read(file, bytesMax: InsurancePlan.bytesMax)
            try InsuranceOptions.requireJSON(plan, of: file)
            try await options.send(InsuranceOptions.post("/api/v1/insurance-plans", plan)) {
                ["saved plan " + $0.columns("id")]
            }
        }
    }

    struct Insurers: AsyncParsableCommand {
        static let configuration = CommandConfiguration.insurance(
            "policy insurers", "List the network's insurers.", examples: "--json")

        @OptionGroup var options: InsuranceOptions

        func run() async throws {
            try await options.server.list(
                "insurers", at: "/api/v1/insurers", options.output, nothing: "no insurers"
            ) { $0.columns("id", "name") }
        }
    }
}
