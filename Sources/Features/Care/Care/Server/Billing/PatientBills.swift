import CairnKit
import ClaimRules

/// Shows a patient's bills to the patient, a guardian and the desk.
struct PatientBills: CareHandler {
    let care: CareReader

    init(care: CareReader) { self.care = CashDesk(care: care).care }

    /// The invoices of some patients that the caller may read.
    private struct Invoices {
        /// The unpaid ones and then the others, each with the newest first.
        var listed: [FoundRecord] = []
        var unpaid: [Bill] = []
        var hasHidden = false
    }

    /// The bills on one page of a chart's list.
    private static let rowsMax = 20

    private var desk: CashDesk { CashDesk(care: care) }

    /// Opens only those that may be unpaid.
    private func invoices(of subjects: [Identifier]) async throws -> Invoices {
        let index = records.index
        let isIssued: [IndexClause] = [.subject(anyOf: subjects), .status(["issued"])]
        let issued = Set(try index.ownRecords("Invoice", isIssued).map(\.row.record))
        let rows = try subjects.flatMap { subject in
            try index.ask { try $0.records(ofSubject: subject, type: "Invoice") }
        }
        let scope = reader.scope
        var invoices = Invoices()
        var settled = [FoundRecord]()
        for row in rows {
            let found = try index.found(row)
            guard found.data.share == nil else { continue }
            guard try scope.admits(row) else {
                if !row.isDeleted { invoices.hasHidden = true }
                continue
            }
            guard try issued.contains(row.record) || mayBeAltered(found.row) else {
                settled.append(found)
                continue
            }
            guard let bill = try await Bill(found, care) else { continue }
            if !bill.isOpen {
                settled.append(found)
            } else if try desk.mayShow(bill) {
                invoices.unpaid.append(bill)
                invoices.listed.append(found)
            } else {
                invoices.hasHidden = true
            }
        }
        invoices.listed = [invoices.listed, settled].flatMap { part -> [FoundRecord] in
            part.sorted { $0.data.dataMs < $1.data.dataMs }.reversed()
        }
        return invoices
    }

    /// An altered invoice can be unpaid whatever its newest version says. `CashBookRule` protects
    /// one that has a number, until it is deleted.
    private func mayBeAltered(_ invoice: VersionRow) throws -> Bool {
        guard invoice.version > 1 else { return false }
        let isNumbered = IndexClause.token(
            parameter: "identifier", anyOf: [.system(InvoiceMark.number)])
        return try !records.index.ask { try $0.holds([isNumbered], for: invoice.record) }
            || records.index.history(record: invoice.record).contains(where: \.deleted)
    }

    private static func balance(_ bills: [Bill]) -> String? {
        let owed = bills.compactMap(\.owed).filter { $0.minor > 0 }.sums
        return owed.isEmpty ? nil : localized("To pay: \(owed.words)")
    }

    func layout(for patient: CareRecord) async throws -> ChartLayout {
        var layout = ChartLayout()
        let isStaff = care.may(CareRoles.reception)
        guard isStaff || care.may([.patient, .guardian]), !patient.isCopy else { return layout }
        let all = try await invoices(of: reader.combined(patient.stored.row.record).subjects)
        let (shown, billsPage) = try listPage(of: all.listed, "bills", size: Self.rowsMax)
        var bills = [Bill]()
        for found in shown {
            if let bill = try await Bill(found, care), try desk.mayShow(bill) { bills.append(bill) }
        }
        guard isStaff || !all.listed.isEmpty else { return layout }
        let rows = try bills.map { bill -> [Cell] in
            let items = try desk.hidesItems(of: bill) ? [] : bill.record.json.items("lineItem")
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
        let mayLack = all.hasHidden || bills.count < shown.count || caller.holds(.guardian)
        layout.tabs = [
            Tab("bills", localized("Bills")) { html in
                html.paragraph(
                    Self.balance(all.unpaid) ?? localized("Nothing to pay."), style: "lead")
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
                html.pager(billsPage, at: "/patients/\(patient.id)")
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
            let bills = try await invoices(of: [subject]).unpaid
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
