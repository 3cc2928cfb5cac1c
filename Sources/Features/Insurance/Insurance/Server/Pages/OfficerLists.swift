import CairnKit
import ClaimRules
import InsuranceContract

/// The part of a listing that one page shows.
struct ShownClaims: Sendable {
    let listing: ClaimListing
    let views: [ClaimView]
    /// How many claims the page stands for, with those that it does not show.
    fileprivate let count: Int
    /// Where the other pages are.
    fileprivate var part: (page: ListPage, path: String)?
    /// The posted search that found it.
    fileprivate var search: FormValues?
}

/// An officer's worklists, search and totals.
extension InsuranceHandler {
    /// Other claims of the patient on a claim's page. Each is a read in the patient's access log.
    private static let othersMax = 20

    private static let statuses: [(value: String, label: String, set: Set<ClaimStatus>)] = [
        ("queue", "To review", ClaimStatus.queue), ("approved", "Approved", [.approved, .partial]),
        ("denied", "Denied", [.denied]), ("paid", "Payment sent", [.paid]),
        ("settled", "Paid", [.settled]), ("cancelled", "Cancelled", [.cancelled]),
    ]

    /// The page of a listing that a query parameter asks for.
    func paged(
        _ listing: ClaimListing, _ parameter: String, at path: String,
        size: Int = ListPage.rowsMax
    ) async throws -> ShownClaims {
        let (claims, page) =
            listing.isPartial
            ? try listPage(parameter, size: size) { _ in listing.claims }
            : try listPage(of: listing.claims, parameter, size: size)
        let views = try await service.viewer.views(of: claims, reader, limit: claims.count)
        return ShownClaims(listing: listing, views: views, count: claims.count, part: (page, path))
    }

    /// The beginning of a listing, for the answer to a form, which has no address for more.
    func beginning(of listing: ClaimListing) async throws -> ShownClaims {
        let views = try await service.viewer.views(of: listing.claims, reader, limit: Self.listMax)
        return ShownClaims(listing: listing, views: views, count: listing.claims.count)
    }

    func officerWork() async throws -> [PageSection?] {
        let all = try await service.register.payable(reader)
        let payable = try await paged(all, "to-pay", at: "/claims")
        let toPay = try await items(payable.views)
        let due = all.totals.sorted { $0.key < $1.key }.map {
            Money.text($0.value.due, currency: $0.key)
        }
        let section: PageSection = { html in
            html.section("Claims to pay", id: "to-pay") { html in
                if !due.isEmpty {
                    html.paragraph(
                        "Due on \(Counted.text(all.claims.count, "claim")): "
                            + due.joined(separator: " and ") + ".", style: "lead")
                }
                html.worklist(toPay, empty: "No payment is due.")
                html.omissions(of: payable)
                if !due.isEmpty { html.buttonRow("Start a payment run", "/payment-run") }
            }
        }
        let review = try await claimList(
            "Claims to review", "queue", empty: "Nothing waits for review.", order: .oldestFirst
        ) { $0.isClaim(ClaimStatus.queue) }
        return [review, section]
    }

    func officerClaimsPage() async throws -> Response {
        let search: PageSection = { html in
            var form = Self.searchForm
            form.fields = Array(form.fields.prefix(1))
            html.element("search", [("class", "claim-search")]) { form.write(&$0) }
        }
        let recent = try await claimList(
            "Decided", "decided", empty: "No claim has been decided yet.", order: .closed
        ) {
            $0.isClaim() && !$0.isOpen && !$0.isPayable
        }
        return await page("Claims", try await [search] + officerWork() + [recent])
    }

    /// Lines that also say where a claim's questions stand.
    func items(_ claims: [ClaimView]) async throws -> [WorkItem] {
        let asked = try await service.questions.asked(on: claims, reader)
        return claims.map { item($0, questions: asked[$0.id] ?? []) }
    }

    /// It is posted, so that no name is in a URL.
    private static var searchForm: Form {
        let fields = [
            Field(
                "words", "Find claims",
                hint: "By patient, provider, service, claim or policy number, or reference."),
            Field("status", "Status", .select(statuses.map { ($0.value, $0.label) })),
            Field("from", "Submitted from", .date), Field("to", "Submitted until", .date),
            Field("totals", "Count and sum all matches, however many", .checkbox),
        ]
        return Form("Find claims", action: "/find-claims", fields: fields, button: "Search")
    }

    func searchPage() async throws -> Response {
        let form = Self.searchForm
        return try await answer(form: form) { values in
            let search = ClaimSearch(
                words: values["words"] ?? "",
                status: Self.statuses.first { $0.value == values["status"] }?.set ?? [],
                from: values["from"], to: values["to"])
            if let from = search.from, let to = search.to, to < from {
                throw FormError("to", "Enter a day that is not before the first.")
            }
            let wanted = values["totals"] == nil ? try rowsNeeded(for: "page") : Int.max
            let found = try await service.register.search(search, wanted: wanted, reader)
            var shown = try await paged(found, "page", at: form.action)
            shown.search = values
            let items = try await items(shown.views)
            let count = found.isPartial ? "Claims" : Counted.text(found.claims.count, "claim")
            let section: PageSection = { [shown] html in
                html.element("search", [("class", "claim-search")]) {
                    form.write(&$0, draft: values)
                }
                html.section("\(count) found", id: "found") { html in
                    html.claims(shown, items, empty: "No claim matches.")
                    guard !search.words.isEmpty else { return }
                    html.paragraph("Withheld services are not searched.", style: "quiet")
                }
            }
            return await page(form.title, [section])
        }
    }

    /// The sections of a claim's page with the patient's other claims.
    func otherClaims(beside claim: ClaimView) async throws -> PageSection? {
        guard isOfficer, let all = try await service.register.others(beside: claim, reader) else {
            return nil
        }
        let earlier = try await paged(all.earlier, "earlier", at: claim.path, size: Self.othersMax)
        let later = try await paged(all.later, "later", at: claim.path, size: Self.othersMax)
        return { html in
            html.section("The patient's earlier claims", id: "earlier") {
                $0.claims(earlier, earlier.views.map(item), empty: "No earlier claim is known.")
            }
            guard later.count > 0 else { return }
            html.section("The patient's later claims", id: "later") {
                $0.claims(later, later.views.map(item), empty: "")
            }
        }
    }
}

extension HTML {
    /// Totals, lines, and what they leave out.
    fileprivate mutating func claims(_ shown: ShownClaims, _ items: [WorkItem], empty: String) {
        let listing = shown.listing
        let rare: [(name: String, part: (ClaimTotal) -> Int128)] = [
            ("Held back", \.held), ("Refunds owed", \.refunds),
        ]
        let columns: [(name: String, part: (ClaimTotal) -> Int128)] =
            [("Billed", \.billed), ("Paid", \.paid), ("Due", \.due)]
            + rare.filter { column in listing.totals.values.contains { column.part($0) > 0 } }
        let rows: [[Cell]] = listing.totals.sorted { $0.key < $1.key }.map { currency, total in
            [.text(Counted.text(total.count, "claim"))]
                + columns.map { .text(Money.text($0.part(total), currency: currency)) }
        }
        if !rows.isEmpty { table(["Totals"] + columns.map(\.name), rows: rows) }
        worklist(items, empty: empty)
        omissions(of: shown)
    }

    /// Says what a page and its totals leave out, and leads to the other pages.
    mutating func omissions(of shown: ShownClaims) {
        if shown.views.count < shown.count {
            paragraph(
                "This list shows \(shown.views.count) of \(shown.count) claims.", style: "quiet")
        }
        if let part = shown.part { pager(part.page, at: part.path, search: shown.search) }
        omissions(of: shown.listing)
    }

    /// Says what a list and its totals leave out.
    mutating func omissions(of listing: ClaimListing) {
        guard listing.erased > 0 else { return }
        let count = Counted.text(listing.erased, "claim")
        paragraph(
            "The list and the totals leave out \(count), whose records were erased.", style: "quiet"
        )
    }
}
