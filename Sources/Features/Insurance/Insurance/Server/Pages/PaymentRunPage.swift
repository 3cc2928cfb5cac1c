import CairnKit
import ClaimRules

/// GET and POST /payment-run: signs the payments of many claims under one reference.
extension InsuranceHandler {
    private static var reference: Field {
        Field("reference", "Reference of the transfers", isRequired: true)
    }

    func paymentRunPage() async throws -> Response {
        guard call.head.method == .post else { return try await paymentRunForm() }
        // The ticked claims are not checked against those that are due now: the run reports on
        // each.
        let values = try await FormValues(call)
        var errors = values.errors(in: [Self.reference])
        var orders = [PaymentOrder]()
        do {
            orders = try Self.ticked(in: values).map(PaymentOrder.init(parsing:))
            guard (1...Self.listMax).contains(orders.count) else {
                throw FormError(nil, "Tick from 1 to \(Self.listMax) claims.")
            }
        } catch let error as FormError {
            errors.append(error)
        }
        guard errors.isEmpty, let reference = values["reference"] else {
            return try await paymentRunForm(draft: values, errors: errors)
        }
        return try await report(
            service.settler.run(orders, reference: reference, reader), reference: reference)
    }

    /// The form has one field for each transfer.
    private static func ticked(in values: FormValues) -> [String] {
        values.values.keys.filter { $0.hasPrefix("claims-") }.sorted().flatMap(values.list)
    }

    private func paymentRunForm(draft: FormValues? = nil, errors: [FormError] = []) async throws
        -> Response
    {
        let payable = try await paged(
            service.register.payable(reader), "page", at: "/payment-run", size: Self.listMax)
        let held = try await heldBack(except: [])
        let signed = try await signedTransfers()
        guard !payable.views.isEmpty else {
            let none: PageSection = { html in
                html.paragraph("No payment is due.", style: "lead")
                html.omissions(of: payable)
            }
            return await page("Payment run", [none, signed, held])
        }
        let asked = try await service.questions.asked(on: payable.views, reader)
        func doubt(_ claim: ClaimView) -> String? {
            if claim.departed != nil { return "the provider has left the network" }
            if let questions = asked[claim.id] {
                return questions.isUnanswered ? "a question is unanswered" : nil
            }
            return claim.withheld?.first?.reason == .billWithdrawn
                ? nil : "the provider's node does not answer"
        }
        let transfers = Transfer.all(payable.views.map { ($0, $0.due) })
        let fields = transfers.enumerated().map { place, transfer in
            let options = transfer.claims.map { claim in
                let words = [claim.caption, "\(claim.money(claim.due))", doubt(claim)]
                return (PaymentOrder(claim).text, words.compactMap { $0 }.joined(separator: " · "))
            }
            return Field(
                "claims-\(place)", "\(transfer.provider): \(transfer.amount) due",
                .checkboxes(options))
        }
        let query = try parameters.value("page").map { "?page=" + SearchLinks.encoded($0) } ?? ""
        let form = Form(
            "Payment run", action: "/payment-run" + query, fields: fields + [Self.reference],
            button: "Sign payments", cancel: "/claims")
        let ticked =
            draft.map(Self.ticked)
            ?? payable.views.filter { doubt($0) == nil }.map { PaymentOrder($0).text }
        var values = draft?.values ?? [:]
        for field in fields { values[field.name] = ticked }
        let status: HTTPResponse.Status = errors.isEmpty ? .ok : .unprocessableContent
        return await page(title: form.title, kind: "form", status: status) { html in
            html.paragraph(
                "Sign the ticked payments. The next page lists the transfers to make at your bank.",
                style: "lead")
            html.omissions(of: payable)
            form.write(&html, draft: FormValues(values), errors: errors)
            signed?(&html)
            held?(&html)
        }
    }

    private func report(_ run: PaymentRun, reference: String) async throws -> Response {
        let paid = run.results.filter { $0.failure == nil }
        let transfers = Transfer.all(
            paid.compactMap { result in result.claim.map { ($0, result.order.due) } })
        let failed = run.results.filter { $0.failure != nil }
        let ordered = Set(run.results.map(\.order.claim))
        let payable = try await beginning(of: service.register.payable(reader))
        let left = payable.views.filter { !ordered.contains($0.id) }
        let ticked = Counted.text(run.results.count, "ticked claim")
        let summary: PageSection = { html in
            html.element(
                "p", [("class", "lead"), ("id", "outcome"), ("role", "status")],
                "This run paid \(paid.count) of \(ticked), with the reference \(reference).")
            html.section("Transfers to make", id: "transfers") { html in
                let rows: [[Cell]] = transfers.map {
                    [.text($0.provider), .text("\($0.claims.count)"), .text($0.amount)]
                }
                html.table(["Provider", "Claims", "Amount"], rows: rows, empty: "None.")
            }
        }
        let sections: [PageSection?] = [
            summary,
            list(
                "Unconfirmed: open each before you transfer its amount", "unconfirmed",
                failed.filter(\.isUnconfirmed).map(Self.item)),
            list("Not paid", "not-paid", failed.filter { !$0.isUnconfirmed }.map(Self.item)),
            list("Not in this run, and still due", "still-due", left.map(item)),
            { $0.omissions(of: payable) }, try await heldBack(except: ordered),
            list("Paid", "paid", paid.map(Self.item)),
            { $0.buttonRow("Back to claims", "/claims") },
        ]
        return await page("Payment run", sections)
    }

    /// What earlier runs told the officer to transfer, until each provider confirms it.
    private func signedTransfers() async throws -> PageSection? {
        let (payments, omitted) = try await service.register.unconfirmed(reader)
        var rows = [[Cell]]()
        for (reference, group) in payments.sorted(by: { $0.key < $1.key }) {
            rows += Transfer.all(group).map {
                [
                    .text(reference), .text($0.provider), .text("\($0.claims.count)"),
                    .text($0.amount),
                ]
            }
        }
        guard !rows.isEmpty else { return nil }
        return { [rows] html in
            html.section("Signed, and not yet confirmed by the provider", id: "signed") { html in
                html.table(["Reference", "Provider", "Claims", "Amount"], rows: rows)
                html.omissions(of: omitted)
            }
        }
    }

    private func heldBack(except: Set<String>) async throws -> PageSection? {
        let held = try await paged(service.register.heldBack(reader), "held", at: "/payment-run")
        let items = held.views.filter { !except.contains($0.id) }.map(item)
        guard let section = list("Held back by an appeal or a dispute", "held", items) else {
            return nil
        }
        return { html in
            section(&html)
            html.omissions(of: held)
        }
    }

    private static func item(_ result: PaymentRun.Result) -> WorkItem {
        var parts = result.claim.map { [$0.provider, "\($0.money(result.order.due))"] } ?? []
        if let failure = result.failure {
            let payment = result.claim?.events.last { $0.kind == .paid }
            let isPaid = result.claim?.paid ?? 0 > result.order.paid && !result.isUnconfirmed
            parts.append(
                isPaid
                    ? "already paid" + (payment?.text.map { ", with the reference \($0)" } ?? "")
                    : [failure.message, failure.hint].compactMap { $0 }.joined(separator: "; "))
        }
        return WorkItem(
            result.claim?.caption ?? "Claim \(result.order.claim)", path: result.claim?.path,
            detail: parts.joined(separator: " · "), badge: result.claim?.statusWords,
            isUrgent: result.failure != nil)
    }
}

/// What goes to one provider in one currency.
private struct Transfer {
    let provider, amount: String
    let claims: [ClaimView]

    /// Groups payments, given in minor units, and orders the groups by provider.
    static func all(_ payments: [(claim: ClaimView, minor: Int64)]) -> [Transfer] {
        Dictionary(grouping: payments) { [$0.claim.provider, $0.claim.money(0).currency] }
            .sorted { $0.key.lexicographicallyPrecedes($1.key) }.map { key, group in
                let sum = group.reduce(Int128(0)) { $0 + Int128($1.minor) }
                return Transfer(
                    provider: key[0], amount: Money.text(sum, currency: key[1]),
                    claims: group.map(\.claim))
            }
    }
}
