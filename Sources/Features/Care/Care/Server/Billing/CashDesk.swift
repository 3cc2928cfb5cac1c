import CairnKit
import Insurance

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
    private static let pageRows = 50
    /// How long one page looks for unbilled visits before it offers to go on.
    private static let searchTime = Duration.seconds(1)

    /// This member's records, without an access decision.
    func find(_ type: String, _ clauses: [IndexClause]) throws -> [FoundRecord] {
        let query = IndexQuery(type: type, clauses: clauses + [CopyMark.absent], limit: .max)
        return try records.index.rows(query, in: .whole)
    }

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
        try parameters.requireOnly(["visits", "unpaid"])
        let (visits, cursor) = try await unbilled(from: parameters.value("visits"))
        let unpaid = try await bills(find("Invoice", [.status(["issued"])])).filter(\.isOpen)
        let skipped = try parameters.value("unpaid").flatMap { UInt16($0) }.map(Int.init) ?? 0
        var rows = [[Cell]]()
        for bill in unpaid.reversed().dropFirst(skipped).prefix(Self.pageRows) {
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
            html.section(localized("Visits to bill"), id: "unbilled") { html in
                html.table(
                    [localized("Patient"), localized("Visit")], rows: visits,
                    empty: cursor == nil
                        ? localized("No closed visit is waiting for an invoice.") : ""
                )
                if let cursor {
                    html.buttonRow(
                        localized("Look through older visits"),
                        "?visits=" + SearchLinks.encoded(cursor))
                }
            }
            html.section(localized("Unpaid invoices"), id: "unpaid") { html in
                html.table(
                    [
                        localized("Patient"), localized("Invoice"), localized("Date"),
                        localized("To pay"),
                    ],
                    rows: rows, empty: localized("No invoice is waiting for a payment."))
                if unpaid.count > skipped + rows.count {
                    html.buttonRow(localized("Older invoices"), "?unpaid=\(skipped + rows.count)")
                }
                html.facts([(localized("Owed in all"), unpaid.compactMap(\.owed).sums.words)])
            }
            html.section(localized("Today's takings"), id: "paid") { $0.takings(takings) }
        }
    }

    /// Closed visits with something to bill, the newest first, and where older ones begin.
    private func unbilled(from cursor: String?) async throws -> ([[Cell]], cursor: String?) {
        var query = IndexQuery(
            type: "Encounter", clauses: [.status(["finished"]), CopyMark.absent],
            sort: .lastUpdatedDescending, limit: Self.pageRows, cursor: cursor)
        let deadline = ContinuousClock.now + Self.searchTime
        var found = [VersionRow]()
        repeat {
            let page = try records.index.page([query], in: .whole)
            found += try page.found.map(\.row).filter {
                try billedMs($0).map { [visit = $0] in try !orders(in: visit, afterMs: $0).isEmpty }
                    ?? true
            }
            query.cursor = page.nextCursor
        } while query.cursor != nil && found.count < Self.pageRows && .now < deadline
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
        return (rows, query.cursor)
    }

    /// When a visit's last invoice was issued, apart from cancelled ones.
    func billedMs(_ visit: VersionRow) throws -> Int64? {
        let named = TokenMatch.exact(system: InvoiceMark.visit, code: visit.fhirID)
        return try find(
            "Invoice",
            [.token(parameter: "identifier", anyOf: [named]), .status(["issued", "balanced"])]
        ).map { try createdMs($0.row) }.max()
    }

    /// The tests, medicines and procedures that were added to a visit after a time.
    func orders(in visit: VersionRow, afterMs: Int64) throws -> [FoundRecord] {
        let referral = IndexClause.token(
            parameter: "category", anyOf: RequestKind.allCases.map { .anySystem(code: $0.rawValue) }
        )
        let clauses: [IndexClause] = [.inVisit(visit), .not(referral)]
        return try ["ServiceRequest", "Procedure", "MedicationRequest"].flatMap {
            try find($0, clauses + IndexClause.counted($0))
        }.filter {
            try $0.row.lastUpdatedMs > afterMs && createdMs($0.row) > afterMs
                && care.subjects(of: visit).contains($0.data.subject)
        }
    }

    private func createdMs(_ row: VersionRow) throws -> Int64 {
        try (records.index.version(record: row.record, 1) ?? row).lastUpdatedMs
    }
}

extension IndexClause {
    static func inVisit(_ visit: VersionRow) -> IndexClause {
        .reference(parameter: "encounter", anyOf: [.init(type: visit.type, id: visit.fhirID)])
    }
}
