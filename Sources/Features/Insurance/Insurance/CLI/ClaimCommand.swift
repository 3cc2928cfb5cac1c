import CairnKit
import ClaimRules

struct ClaimCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        "claim", "Submit, decide and pay insurance claims.",
        discussion: "docs/guides/insurance.md describes a claim's way.",
        examples: "submit claim.json", "list --status queue",
        subcommands: [
            Submit.command, List.command, Show.command, Decide.self, Pay.command, Confirm.command,
            Cancel.command, Reopen.command, Refund.command, Appeal.command, Dispute.command,
            Proof.self,
        ])

    private static func words(_ reasons: [AdjudicationReason]?) -> String? {
        reasons?.map(\.rawValue).joined(separator: "  ")
    }

    private static func warning(_ claim: ClaimDocument) -> String? {
        if claim.unconfirmed == true { return "the payment is not confirmed yet" }
        if let name = claim.departed { return "\(name) has left the network" }
        return claim.outdated == true ? "amounts may be out of date" : nil
    }

    private static func line(_ claim: ClaimDocument) -> String {
        let amounts = claim.billed.map { "  \(claim.benefit ?? "") of \($0) " }
        return columns(
            claim.id, claim.status.rawValue, claim.patient, claim.provider, claim.insurer)
            + (amounts ?? "") + columns(claim.currency, words(claim.reasons), warning(claim))
    }

    private static func lines(_ claim: ClaimDocument) -> [String] {
        var lines = ["claim \(claim.id): \(claim.status.rawValue)", claim.summary].compactMap { $0 }
        let facts: KeyValuePairs<String, String?> = [
            "patient": claim.patient, "provider": claim.provider, "insurer": claim.insurer,
            "policy": claim.policy, "plan": claim.plan, "paid": claim.paid, "due": claim.due,
            "reasons": words(claim.reasons), "warning": warning(claim),
        ]
        for case (let name, let value?) in facts { lines.append("\(name): \(value)") }
        for line in claim.lines ?? [] {
            let days = [line.date, line.lastDate].compactMap { $0 }.joined(separator: " to ")
            let quantity = line.quantity.map { "quantity " + $0 }
            let service = columns("\(line.sequence)", days, line.code, line.display, quantity)
            lines.append(
                "line \(service): billed "
                    + "\(columns(line.billed)), insurer \(columns(line.benefit)), patient "
                    + columns(line.patientShare, words(line.reasons)))
            if let dates = line.duplicateDates {
                lines.append("  already claimed: " + dates.joined(separator: ", "))
            }
        }
        for (number, record) in zip(1..., claim.cited ?? []) {
            let verdict = record.verified ? "matches the ledger" : "NOT verified"
            lines.append("cited \(number)  \(record.reference): \(verdict)")
        }
        lines += claim.withheld?.map { "withheld: " + $0.text } ?? []
        return lines + (claim.history ?? []).map { columns($0.time, $0.event, $0.amount, $0.text) }
    }

    /// Calls a route of one claim, and prints the claim.
    private static func step<Input>(_ route: Route<Input, ClaimDocument>, _ id: String, body: Input)
        throws -> PrintedCall
    {
        try route.call(InsuranceInput.id(id), body: body).printing(lines)
    }

    struct Submit: RouteCommand {
        static let configuration = CommandConfiguration(
            "claim submit", "Submit claims, or requests for prior authorisation, to their insurer.",
            examples: "claim.json", "corrected.json --corrects 5be1…",
            #"synthea-patient.json --insurer "Meridian Health""#)

        @Argument(help: "A Claim, or a Bundle or Parameters with claims, in JSON or XML.")
        var file: String
        @Option(help: "The insurer's name or id, for claims that name no member.")
        var insurer: String?
        @Option(help: "Repeat a key to get the first answers again instead of new claims.")
        var idempotencyKey: String?
        @Option(help: "The id of the claim, paid or not, that this Claim in JSON replaces.")
        var corrects: String?

        func validate() throws {
            guard idempotencyKey?.utf8.allSatisfy({ (0x21...0x7e).contains($0) }) != false else {
                throw ValidationError("--idempotency-key must be visible ASCII characters")
            }
        }

        func call() throws -> PrintedCall {
            var request = try InsuranceInput.operation(
                "Claim", file: file, insurer: insurer, correcting: corrects)
            request.headers.append(("Idempotency-Key", idempotencyKey ?? InsuranceService.salt()))
            return APICall.untyped(request).printing { answer in
                let entries = answer.items("entry").compactMap { $0["resource"] }
                return (entries.isEmpty ? [answer] : entries).map { response in
                    let codes = response.items("adjudication").flatMap { $0.codes("reason") }
                    let reasons = codes.dropFirst().joined(separator: ", ")
                    return "Claim/\(response.columns("id"))  \(codes.first ?? "submitted")  "
                        + response.columns("disposition")
                        + (reasons.isEmpty ? "" : "  (\(reasons))")
                }
            }
        }
    }

    struct List: RouteCommand {
        static let configuration = CommandConfiguration(
            "claim list", "List the newest claims that you may see.", examples: "--status queue")

        @Option(
            help: """
                Statuses, separated by commas: submitted, pending, appealed, disputed, approved, \
                partial, denied, cancelled, paid, settled, or queue for all that await an officer.
                """)
        var status: String?
        @Option(help: "Only this Patient's.") var patient: String?
        @Option(help: "The most to list, up to 1000.") var count = 100
        @Option(help: "Continue an earlier list, which printed this value.") var after: String?

        func call() throws -> PrintedCall {
            let call = try InsuranceRoutes.claims.call(query: [
                "status": status, "patient": patient, "count": "\(count)", "after": after,
            ])
            return call.printing(nothing: "no claims", next: \.next) { $0.claims.map(line) }
        }
    }

    struct Show: RouteCommand {
        static let configuration = CommandConfiguration(
            "claim show", "Show a claim line by line, with its history.", examples: "5be1…")

        @Argument(help: "The claim's id.") var id: String

        func call() throws -> PrintedCall { try step(InsuranceRoutes.claim, id, body: NoBody()) }
    }

    struct Decide: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "claim decide", "Decide on a pending, appealed or disputed claim, as an officer.",
            examples: "5be1… --approve", "5be1… --line 1=80.00 --line 2=0",
            #"5be1… --deny --note "No such visit""#)

        @Flag(help: "Accept what the plan allows, or uphold the last decision.") var approve = false
        @Flag(help: "Deny every line.") var deny = false
        @Flag(help: "Allow lines as billed, whatever the plan says.") var asBilled = false
        @Option(help: "LINE=AMOUNT: the amount to allow for a line.") var line: [String] = []
        @Option(help: "The most that the insurer pays for the claim.") var amount: String?
        @Option(help: "A note for the provider and the patient.") var note: String?
        @OptionGroup var server: ServerOptions
        @OptionGroup var output: OutputOptions
        @Argument(help: "The claim's id.") var id: String

        func validate() throws {
            guard deny != (approve || asBilled || amount != nil || !line.isEmpty) else {
                throw ValidationError(
                    "use either --deny, or --approve, --line, --amount, --as-billed")
            }
            guard line.allSatisfy({ $0.split(separator: "=").count == 2 }) else {
                throw ValidationError("--line must look like 1=80.00")
            }
        }

        func run() async throws {
            var lines: [String: Lenient] = [:]
            for parts in line.map({ $0.split(separator: "=").map(String.init) }) {
                let earlier = lines.updateValue(Lenient(wrappedValue: parts[1]), forKey: parts[0])
                if earlier != nil { throw ValidationError("--line names line \(parts[0]) twice") }
            }
            guard amount?.isEmpty != true else { throw ValidationError("--amount is empty") }
            let body = DecisionRequest(
                approve: !deny, asBilled: asBilled, lines: lines, amount: amount, note: note)
            try await server.show(step(InsuranceRoutes.decide, id, body: body), output)
        }
    }

    struct Pay: RouteCommand {
        static let configuration = CommandConfiguration(
            "claim pay", "Sign, as the insurer, for paying the amount that is due.",
            examples: "5be1… --reference SEPA-20417")

        @Argument(help: "The claim's id.") var id: String
        @Option(help: "The reference of the bank transfer.") var reference: String?
        @Option(help: "Refuse unless exactly this amount is due.") var amount: String?

        func call() throws -> PrintedCall {
            let body = PaymentRequest(reference: reference, amount: amount)
            return try step(InsuranceRoutes.pay, id, body: body)
        }
    }

    struct Confirm: RouteCommand {
        static let configuration = CommandConfiguration(
            "claim confirm", "Sign, as the provider, that a payment has arrived.", examples: "5be1…"
        )

        @Argument(help: "The claim's id.") var id: String

        func call() throws -> PrintedCall {
            try step(InsuranceRoutes.confirm, id, body: NoFields())
        }
    }

    struct Cancel: RouteCommand {
        static let configuration = CommandConfiguration(
            "claim cancel", "Withdraw a claim. What was paid is then to be refunded.",
            examples: "5be1…")

        @Argument(help: "The claim's id.") var id: String

        func call() throws -> PrintedCall { try step(InsuranceRoutes.cancel, id, body: NoFields()) }
    }

    struct Reopen: RouteCommand {
        static let configuration = CommandConfiguration(
            "claim reopen", "Return a decided claim to the queue, as an officer.",
            examples: #"5be1… --note "The tariff was misread""#)

        @Argument(help: "The claim's id.") var id: String
        @Option(help: "The reason, for the provider and the patient.") var note: String

        func call() throws -> PrintedCall {
            try step(InsuranceRoutes.reopen, id, body: ReopeningRequest(note: note))
        }
    }

    struct Refund: RouteCommand {
        static let configuration = CommandConfiguration(
            "claim refund", "Sign, as the insurer, that a provider's refund has arrived.",
            examples: "5be1… --reference SEPA-20533")

        @Argument(help: "The claim's id.") var id: String
        @Option(help: "The reference of the bank transfer.") var reference: String?
        @Option(help: "The amount received; by default all that is owed.") var amount: String?

        func call() throws -> PrintedCall {
            let body = PaymentRequest(reference: reference, amount: amount)
            return try step(InsuranceRoutes.refund, id, body: body)
        }
    }

    struct Appeal: RouteCommand {
        static let configuration = CommandConfiguration(
            "claim appeal", "Ask, as the patient, that an officer looks at a decision again.",
            examples: #"5be1… --reason "It was an emergency""#)

        @Argument(help: "The claim's id.") var id: String
        @Option(help: "Your words to the insurer.") var reason: String?

        func call() throws -> PrintedCall {
            try step(InsuranceRoutes.appeal, id, body: StatementRequest(text: reason))
        }
    }

    struct Dispute: RouteCommand {
        static let configuration = CommandConfiguration(
            "claim dispute", "Tell the insurer that you never received a billed service.",
            examples: #"5be1… --reason "I was abroad that week""#)

        @Argument(help: "The claim's id.") var id: String
        @Option(help: "Your words to the insurer.") var reason: String?

        func call() throws -> PrintedCall {
            try step(InsuranceRoutes.dispute, id, body: StatementRequest(text: reason))
        }
    }

    struct Proof: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "claim proof", "Save the proof of a claim or of a record that it cites, as an officer.",
            examples: "5be1… --cited 1 --out visit.proof")

        @Argument(help: "The claim's id.") var id: String
        @Option(help: "The record's number in `cairn claim show`; 0 is the claim.") var cited = 0
        @Option(help: "The file to write.") var out: String
        @OptionGroup var server: ServerOptions
        @OptionGroup var output: OutputOptions

        func run() async throws {
            let target = "/api/v1/claims/\(try InsuranceInput.id(id))/proofs/\(cited)"
            let proof = try await server.send(ClientRequest(.get, target))
            try FileWriting.write(proof, to: out, isPrivate: true)
            output.tell("wrote \(out)", [("file", out)])
        }
    }
}
