import CairnKit
import ClaimRules

/// Finds bills, and serves the lists of what is still to bill and to pay.
struct CashDesk: CareHandler {
    let care: CareReader

    init(care: CareReader) {
        var care = care
        care.reader = care.reader.forCashDesk()
        self.care = care
    }

    /// The lock under which entries are added and days are closed.
    static let turn = "cash"
    /// The visits that one page of the earlier ones looks through. Listing or counting all of
    /// them would take a pass over every visit and invoice.
    private static let examinedMax = 250

    /// The oldest first, without an access decision.
    func bills(_ invoices: [FoundRecord]) async throws -> [Bill] {
        var bills = [Bill]()
        for found in invoices where found.data.share == nil {
            if let bill = try await Bill(found, care) { bills.append(bill) }
        }
        return bills.sorted { $0.issued.startMs < $1.issued.startMs }
    }

    /// Decides and audits. An altered invoice may name another patient than its entries do.
    func mayShow(_ bill: Bill) throws -> Bool {
        try records.index.subject(of: bill.current.record) == bill.record.stored.sidecar.patient
            && care.shown(bill.record) != nil
    }

    /// Judged by the version as issued, since taking a payment must not open the items to a clerk.
    func hidesItems(of bill: Bill) throws -> Bool {
        try reader.hidesReasons(of: bill.issued.stored)
    }

    /// The patient's name, which leads to the invoice.
    func patientCell(_ bill: Bill) async throws -> Cell {
        try mayShow(bill) ? .link(await care.patientName(bill.record), bill.path) : Self.withheld
    }

    private static var withheld: Cell { .text(localized("A patient whom you may not see")) }

    /// GET /care/invoices
    func cashDeskPage() async throws -> Response {
        if let cursor = try parameters.value("earlier") { return try await earlierPage(cursor) }
        try parameters.requireOnly(["visits", "late", "unpaid"])
        let unbilled = services[Worklist<UnbilledVisits>.self]
        let invoices = services[Worklist<CurrentInvoices>.self]
        let visits = try await visitSections(unbilled.entries())
        let unpaid = try await invoices.entries().filter(\.item.isOpen)
        let (due, unpaidPage) = try listPage(
            of: unpaid.sorted { $0.item.issuedMs < $1.item.issuedMs }.reversed(), "unpaid")
        var rows = [[Cell]]()
        for bill in try await bills(due.map(\.found)).reversed() {
            rows.append([
                try await patientCell(bill), .text(bill.number), .text(bill.date),
                .text(bill.owed?.description),
            ])
        }
        let book = CashBook(care: care)
        let takings = Takings.of(try await book.bills(in: book.today).flatMap(\.entries)) {
            $0.shownMethod
        }
        return await page(title: localized("Cash desk")) { html in
            html.element("p", [("class", "buttons")]) { html in
                html.linkButton(localized("Cash book"), CashBook.path, isPrimary: true)
                html.linkButton(localized("Monthly report"), CashBook.path + "?month=")
                html.linkButton(localized("Price list"), "/care/prices")
            }
            if !unbilled.isComplete || !invoices.isComplete {
                html.paragraph(
                    localized("Some records cannot be read now, so these lists may be wrong."),
                    style: "alert")
            }
            visits(&html)
            html.section(localized("Unpaid invoices"), id: "unpaid") { html in
                html.table(
                    [
                        localized("Patient"), localized("Invoice"), localized("Date"),
                        localized("To pay"),
                    ],
                    rows: rows, empty: localized("No invoice is waiting for a payment."))
                html.pager(unpaidPage, at: "/care/invoices")
                html.facts([(localized("Owed in all"), unpaid.compactMap(\.item.owed).sums.words)])
            }
            html.section(localized("Today's takings"), id: "paid") { $0.takings(takings) }
        }
    }

    private func visitSections(_ all: [Worklist<UnbilledVisits>.Entry]) async throws -> PageSection
    {
        func part(_ arrivals: [UnbilledVisits.Arrival], _ parameter: String) async throws
            -> (rows: [[Cell]], page: ListPage)
        {
            let closed = all.filter { arrivals.contains($0.item) }.map(\.found.row)
            let (shown, page) = try listPage(
                of: closed.sorted { $0.lastUpdatedMs < $1.lastUpdatedMs }.reversed(), parameter)
            return (try await visitRows(shown), page)
        }
        let timely = try await part([.timely, .extended], "visits")
        let late = try await part([.late], "late")
        let columns = [localized("Patient"), localized("Visit")]
        return { html in
            html.section(localized("Visits to bill"), id: "unbilled") { html in
                html.table(
                    columns, rows: timely.rows,
                    empty: localized("No closed visit is waiting for an invoice."))
                html.pager(timely.page, at: "/care/invoices")
                html.buttonRow(localized("Earlier and imported visits"), "/care/invoices?earlier=")
            }
            guard !late.rows.isEmpty else { return }
            html.section(localized("Visits that were reported late"), id: "late") { html in
                html.paragraph(Self.elsewhere, style: "quiet")
                html.table(columns, rows: late.rows)
                html.pager(late.page, at: "/care/invoices")
            }
        }
    }

    private static var elsewhere: String {
        localized("They have no invoice here. Check that they were not billed elsewhere.")
    }

    /// The closed visits without an invoice that the desk does not list, the last to arrive first.
    private func earlierPage(_ cursor: String) async throws -> Response {
        try parameters.requireOnly(["earlier"])
        let list = services[Worklist<UnbilledVisits>.self]
        let listed = Set(try await list.entries().map(\.found.row.record))
        // With a clause, the index may sort all closed visits for each page.
        var query = IndexQuery(
            type: "Encounter", sort: .lastUpdatedDescending,
            limit: ListPage.rowsMax, cursor: cursor.isEmpty ? nil : cursor)
        var found = [VersionRow]()
        for _ in 0..<Self.examinedMax / ListPage.rowsMax {
            let part = try records.index.page([query], in: .whole)
            let visits = part.found.map(\.row).filter { !listed.contains($0.record) }
            let billed = try list.rule.billed(among: visits)
            found += try visits.filter { visit in
                try !billed.contains(visit.fhirID)
                    && records.index.ask { try $0.holds(UnbilledVisits.closed, for: visit.record) }
            }
            query.cursor = part.nextCursor
            if query.cursor == nil || found.count >= ListPage.rowsMax { break }
        }
        let rows = try await visitRows(found)
        let next = query.cursor
        return await page(title: localized("Earlier and imported visits")) { html in
            html.paragraph(Self.elsewhere, style: "lead")
            html.table(
                [localized("Patient"), localized("Visit")], rows: rows,
                empty: next == nil ? localized("No closed visit is waiting for an invoice.") : "")
            if let next {
                html.buttonRow(
                    localized("Look through older visits"), "?earlier=" + SearchLinks.encoded(next))
            }
            html.buttonRow(localized("Cash desk"), "/care/invoices")
        }
    }

    private func visitRows(_ found: [VersionRow]) async throws -> [[Cell]] {
        var rows = [[Cell]]()
        for stored in try await records.open(found, for: .decided, isDecided: true) {
            guard let visit = try care.shown(CareRecord(stored)),
                let named = try await care.patient(of: visit)
            else {
                rows.append([Self.withheld, .text(nil)])
                continue
            }
            let patient = try await care.localPatient(for: named) ?? named
            let path = EntryForm.invoice.path(patient.id) + "?visit=\(visit.id)"
            rows.append([.link(try await care.patientName(visit), path), .text(visit.summary)])
        }
        return rows
    }
}
