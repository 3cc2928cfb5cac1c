import CairnKit
import ClaimRules

/// The forms of a claim's later steps.
extension InsuranceHandler {
    func decisionForm() async throws -> Response {
        let claim = try await claim(for: .decide, "decided")
        let shown = (claim.proposal ?? claim.adjudication)?.lines ?? []
        let benefits = shown.map { "\($0.benefit)" }.joined(separator: " ")
        let lines = shown.filter { line in
            line.duplicateDays != nil
                || !line.reasons.contains { [.duplicate, .noPrice, .currency].contains($0) }
        }
        let amounts = lines.map { line in
            line.billed == 0
                ? Field(
                    "line-\(line.sequence)", line.display,
                    .radio([("yes", "Authorise"), ("no", "Refuse")]),
                    isRequired: true, initial: line.isAccepted ? "yes" : "no")
                : Field(
                    "line-\(line.sequence)", "Allowed for \(line.display)", isRequired: true,
                    hint:
                        "Billed: \(claim.money(line.billed)). Cost sharing applies to this amount.",
                    initial: claim.money(line.allowed).decimalText)
        }
        let options: [Field.Option] =
            claim.status == .disputed
            ? [
                ("approve", "The service was given: approve as below"),
                ("deny", "It was not given: deny"),
            ]
            : [("approve", "Approve as below"), ("deny", "Deny")]
        let fields =
            [Field("decision", "Decision", .radio(options), isRequired: true)] + amounts
            + [
                Field(
                    "note", "Explanation", .lines,
                    hint: "The patient and the provider will read it."),
                Field("shown", "", .hidden, initial: benefits),
            ]
        let authorised = try await authorisations(for: claim)
        let coverage = try await coverage(of: claim)
        let form = Form(
            "Decide", action: claim.path + "/decide", fields: fields, button: "Save decision",
            cancel: claim.path
        ) { html in
            html.styleSheet("insurance.css")
            html.insuranceFacts([("Patient", claim.patientName), ("Provider", claim.provider)])
            html.referral(of: claim, coverage: coverage)
            html.claimLines(claim, isForPatient: false)
            authorised?(&html)
        }
        return try await answer(form) { values in
            let review = try Self.review(of: lines, in: claim, values)
            guard review.isDenial || values["shown"] ?? benefits == benefits else {
                throw NodeError(
                    .conflict, "the amounts have changed since the form was opened",
                    hint: "open the claim again to see them")
            }
            return try await service.settler.decide(reader, id, review).path
        }
    }

    private static func review(of lines: [LineOutcome], in claim: ClaimView, _ values: FormValues)
        throws -> OfficerReview
    {
        var review = OfficerReview(
            isDenial: values["decision"] == "deny", note: values["note"] ?? "")
        var isCut = review.isDenial
        var isRaised = false
        for line in lines where !review.isDenial {
            let name = "line-\(line.sequence)"
            if line.billed > 0 {
                let amount = try values.amount(name, atMost: claim.money(line.billed))
                review.amounts[line.sequence] = amount
                isCut = isCut || amount < line.allowed
                isRaised = isRaised || amount > line.allowed
            } else if values[name] == "no" {
                review.amounts[line.sequence] = 0
                isCut = isCut || line.isAccepted
            } else {
                isRaised = isRaised || !line.isAccepted
            }
        }
        guard !isCut || !review.note.isEmpty else {
            throw FormError("note", "Say why the claim is denied or reduced.")
        }
        review.allowsAll = !review.isDenial
        // Unchanged amounts uphold the earlier result, whatever led to it.
        return isCut || isRaised ? review : OfficerReview(note: review.note)
    }

    func paymentForm() async throws -> Response {
        let claim = try await claim(for: .pay, "paid")
        let sentence =
            "\(claim.insurer) pays \(claim.money(claim.due)) to \(claim.provider). "
            + "Make the transfer at your bank; this records it."
        let fields = [
            Field("reference", "Reference of the transfer", isRequired: true),
            Field("order", "", .hidden, initial: PaymentOrder(claim).text),
        ]
        return try await step("Pay", "pay", claim, sentence, fields, button: "Sign payment") {
            try await service.settler.pay(
                reader, id, reference: $0["reference"] ?? "",
                as: $0["order"].map(PaymentOrder.init(parsing:)))
        }
    }

    func confirmationForm() async throws -> Response {
        let claim = try await claim(for: .confirm, "confirmed")
        guard claim.isOutdated != true else {
            if let name = claim.departed { throw NodeError(left: name) }
            throw NodeError(
                .unavailable, "the amount of this payment has not arrived from \(claim.insurer)",
                hint: "try again when the insurer's node can be reached")
        }
        let payment = claim.events.last { $0.kind == .paid }
        let reference = payment?.text.map { ", reference \($0)" } ?? ""
        let sentence =
            "\(claim.provider) has received \(claim.money(payment?.amount ?? 0)) from "
            + "\(claim.insurer)\(reference)."
        return try await step("Confirm payment", "confirm", claim, sentence, button: "Sign receipt")
        { _ in
            try await service.viewer.confirmPayment(reader, id)
        }
    }

    func cancellationForm() async throws -> Response {
        let claim = try await claim(for: .cancel, "cancelled")
        let effect =
            claim.paid > 0
            ? "\(claim.provider) will owe \(claim.insurer) a refund of \(claim.money(claim.paid))."
            : "\(claim.insurer) will not pay this claim."
        let sentence = effect + " Its services can then be billed again."
        return try await step("Cancel claim", "cancel", claim, sentence, button: "Cancel claim") {
            _ in
            try await service.viewer.cancel(reader, id)
        }
    }

    func reopeningForm() async throws -> Response {
        let claim = try await claim(for: .reopen, "reopened")
        let sentence = "The claim returns to review, and is not paid until it is decided again."
        let fields = [
            Field(
                "note", "Reason", .lines, isRequired: true,
                hint: "The patient and the provider will read it.")
        ]
        return try await step("Reopen", "reopen", claim, sentence, fields, button: "Reopen claim") {
            try await service.reverser.reopen(reader, id, note: $0["note"] ?? "")
        }
    }

    func refundForm() async throws -> Response {
        let claim = try await claim(for: .refund, "refunded")
        let owed = claim.money(max(0, -claim.due))
        let sentence =
            "\(claim.provider) owes \(claim.insurer) \(owed). "
            + "Record the refund once it has reached your bank."
        let fields = [
            Field("amount", "Amount received", isRequired: true, initial: owed.decimalText),
            Field("reference", "Reference of the transfer", isRequired: true),
        ]
        return try await step(
            "Record refund", "refund", claim, sentence, fields, button: "Sign refund"
        ) { values in
            let minor = try values.amount("amount", atMost: claim.money(Money.minorMax))
            return try await service.reverser.refund(
                reader, id, reference: values["reference"] ?? "",
                amount: claim.money(minor).decimalText)
        }
    }

    func appealForm() async throws -> Response {
        let claim = try await claim(for: .appeal, "appealed")
        let sentence = localized("An officer of \(claim.insurer) will look at the decision again.")
        let fields = [
            Field("text", localized("Why is the decision wrong?"), .lines, isRequired: true)
        ]
        return try await step(
            localized("Appeal"), "appeal", claim, sentence, fields, button: localized("Send appeal")
        ) {
            try await service.viewer.object(reader, id, text: $0["text"] ?? "", isDispute: false)
        }
    }

    func disputeForm() async throws -> Response {
        let claim = try await claim(for: .dispute, "disputed")
        let sentence =
            localized(
                """
                Tell \(claim.insurer) if \(claim.provider) billed something that you never \
                received.
                """
            )
        let fields = [
            Field("text", localized("What did you not receive?"), .lines, isRequired: true)
        ]
        return try await step(
            localized("Dispute a bill"), "dispute", claim, sentence, fields,
            button: localized("Send")
        ) {
            try await service.viewer.object(reader, id, text: $0["text"] ?? "", isDispute: true)
        }
    }

    /// The claim that the path names. Refuses if `action` is not possible now, except for a POST:
    /// the service checks that, and recognises a repeated one.
    func claim(for action: ClaimAction, _ done: String) async throws -> ClaimView {
        let claim = try await service.viewer.claim(reader, id)
        guard call.head.method == .post || claim.actions.contains(action) else {
            throw NodeError(
                .conflict,
                "this claim cannot be \(done) now; its state is \(claim.status.rawValue)",
                hint: "open the claim to see what can be done")
        }
        return claim
    }

    /// Shows or processes the form of a step, and returns to the claim.
    private func step(
        _ title: String, _ step: String, _ claim: ClaimView, _ sentence: String,
        _ fields: [Field] = [], button: String, submit: (FormValues) async throws -> ClaimView
    ) async throws -> Response {
        let form = Form(
            title, action: "\(claim.path)/\(step)", fields: fields, button: button,
            cancel: claim.path
        ) { html in
            html.paragraph(sentence, style: "lead")
            html.paragraph(claim.caption, style: "quiet")
        }
        return try await answer(form) { try await submit($0).path }
    }
}

extension FormValues {
    /// A typed amount in minor units.
    func amount(_ name: String, atMost limit: Money) throws -> Int64 {
        guard let text = number(name)?.description,
            let money = try? Money(typed: text, currency: limit.currency),
            money.minor <= limit.minor
        else {
            let example = Money(minor: min(limit.minor, 12_050), currency: limit.currency)
                .decimalText
            let bound = limit.minor < Money.minorMax ? ", of at most \(limit)" : ""
            throw FormError(name, "Enter an amount such as \(example)\(bound).")
        }
        return money.minor
    }
}
