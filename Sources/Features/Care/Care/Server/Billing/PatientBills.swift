import CairnKit
import Insurance

/// Shows a patient's bills to the patient, a guardian and the desk.
struct PatientBills: CareHandler {
    let care: CareReader

    init(care: CareReader) { self.care = CashDesk(care: care).care }

    /// How many of the newest bills a chart lists until all are asked for.
    private static let recentMax = 20

    /// Of those that the caller may read, the latest and all unpaid ones, the newest first.
    private func bills(of subjects: [Identifier], latest limit: Int = PatientBills.recentMax)
        async throws -> (shown: [Bill], hidden: Int, hasOlder: Bool)
    {
        let invoices =
            try subjects.flatMap { try records.index.records(ofSubject: $0, type: "Invoice") }
            .compactMap { try records.index.found(record: $0.record) }
            .filter { $0.data.share == nil }
        let older = try beyond(limit, of: invoices)
        let cut = Set(older.map(\.row.record))
        let issued = try records.index.ownRecords(
            "Invoice", [.subject(anyOf: subjects), .status(["issued"])])
        let unpaid = Set(issued.map(\.row.record))
        // An altered invoice can be unpaid whatever its newest version says.
        let wanted = invoices.filter {
            !cut.contains($0.row.record) || unpaid.contains($0.row.record) || $0.row.version > 1
        }
        let desk = CashDesk(care: care)
        let all = try await desk.bills(wanted).filter {
            $0.isOpen || !cut.contains($0.current.record)
        }
        let shown = try all.reversed().filter(desk.mayShow)
        return (shown, all.count - shown.count, try older.contains(where: reader.mayRead))
    }

    /// What is left after the latest invoices. Hidden ones do not count, so that the length of the
    /// list does not reveal them.
    private func beyond(_ limit: Int, of invoices: [FoundRecord]) throws -> [FoundRecord] {
        guard invoices.count > limit else { return [] }
        var rest = invoices.sorted { $0.data.dataMs < $1.data.dataMs }
        var readable = 0
        while readable < limit, let found = rest.popLast() {
            if try reader.mayRead(found) { readable += 1 }
        }
        return rest
    }

    private static func balance(_ bills: [Bill]) -> String? {
        let owed = bills.compactMap(\.owed).filter { $0.minor > 0 }.sums
        return owed.isEmpty ? nil : localized("To pay: \(owed.words)")
    }

    func layout(for patient: CareRecord) async throws -> ChartLayout {
        var layout = ChartLayout()
        let isStaff = care.may(CareRoles.reception)
        guard isStaff || care.may([.patient, .guardian]), !patient.isCopy else { return layout }
        let showsAll = try parameters.value("bills") == "all"
        let (bills, hidden, hasOlder) = try await bills(
            of: reader.combined(patient.stored.row.record).subjects,
            latest: showsAll ? .max : Self.recentMax)
        guard isStaff || !bills.isEmpty else { return layout }
        let rows = try bills.map { bill -> [Cell] in
            let items =
                try CashDesk(care: care).hidesItems(of: bill)
                ? [] : bill.record.json.items("lineItem")
            let names = items.compactMap { $0["chargeItemCodeableConcept"]?.concept }
            return [
                .link(bill.number, isStaff ? bill.path : nil), .text(bill.date),
                .text(Local.joined(names.map(InvoiceDraft.shown))), .status(Self.state(bill)),
            ]
                + [bill.total, bill.paid, bill.owed].map {
                    Cell.text($0.map { Local.isolated("\($0)") })
                }
        }
        // A guardian must not learn whether something is hidden.
        let mayLack = hidden > 0 || caller.holds(.guardian)
        layout.tabs = [
            Tab("bills", localized("Bills")) { html in
                html.paragraph(
                    Self.balance(bills) ?? localized("Nothing to pay."), style: "lead")
                if mayLack {
                    html.paragraph(
                        localized("Bills that you may not read are not included."), style: "quiet")
                }
                html.table(
                    [
                        localized("Invoice"), localized("Date"), localized("Services"),
                        localized("Status"), localized("Total"), localized("Paid"),
                        localized("To pay"),
                    ], rows: rows)
                if hasOlder {
                    html.buttonRow(
                        localized("Show all bills"), "/patients/\(patient.id)?bills=all#bills")
                }
                if isStaff {
                    html.buttonRow(localized("Cash invoice"), EntryForm.invoice.path(patient.id))
                }
            }
        ]
        return layout
    }

    private static func state(_ bill: Bill) -> String? {
        if bill.current.deleted { return localized("Deleted") }
        if bill.record.reading.state == "cancelled" { return localized("Cancelled") }
        if bill.entries.contains(where: { $0.kind == .refund }) {
            return localized("With a refund")
        }
        return bill.isOpen ? localized("Unpaid") : nil
    }

    /// Adds what the caller and their wards owe to a section of the home page.
    func home(after section: PageSection?) async throws -> PageSection? {
        var items = [WorkItem]()
        for subject in reader.request.own.sorted() {
            let open = try records.index.ownRecords(
                "Invoice", [.subject(anyOf: [subject]), .status(["issued"])])
            guard !open.isEmpty else { continue }
            let bills = try await bills(of: [subject]).shown
            guard let balance = Self.balance(bills), let record = bills.first?.record else {
                continue
            }
            let name = try await care.patientName(record)
            items.append(
                WorkItem(
                    balance, path: record.chartPath,
                    detail: line(name, localized("See Bills in the record."))))
        }
        guard !items.isEmpty else { return section }
        return { [items] html in
            section?(&html)
            html.worklist(items, empty: "")
        }
    }
}
