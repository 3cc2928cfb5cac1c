import CairnKit
import ClaimRules

/// Shows and prints an invoice, and adds payments, refunds and cancellations to it.
struct InvoicePage: CareHandler {
    let care: CareReader
    private var desk: CashDesk { CashDesk(care: care) }

    init(care: CareReader) { self.care = CashDesk(care: care).care }

    /// GET and POST /care/invoices/{id}
    func invoicePage() async throws -> Response {
        try requireNoQuery()
        let id = try call.resourceID(0)
        do { _ = try await care.read("Invoice", id) } catch let error as NodeError
            where error.code == .gone
        {
            // A deleted invoice keeps its entries.
            guard try records.index.current(type: "Invoice", fhirID: id) != nil else { throw error }
        }
        guard let found = try records.index.found(type: "Invoice", fhirID: id),
            let bill = try await Bill(found, care), try desk.mayShow(bill)
        else { throw NodeError(.gone, translatable("this invoice was deleted")) }
        if call.head.method == .post { return try await enter(FormValues(call), on: bill) }
        let title = bill.paid?.minor ?? 0 > 0 ? localized("Receipt") : localized("Invoice")
        let sheet = try await sheet(title, bill)
        return await page(title: title) { html in
            if let warning = bill.warning { html.paragraph(warning, style: "alert") }
            html.element("p", [("class", "buttons")]) { html in
                html.printButton(localized("Print"))
                html.linkButton(localized("Cash desk"), "/care/invoices")
                html.linkButton(localized("Cash book"), CashBook.path)
            }
            sheet(&html)
            for kind in [CashEntry.Kind.payment, .refund, .cancellation] where allows(kind, bill) {
                let form = form(kind, bill)
                if kind == .payment {
                    html.section(form.title, id: "payment") { form.write(&$0) }
                    continue
                }
                html.element("details") { html in
                    html.element("summary", form.title)
                    form.write(&html)
                }
            }
        }
    }

    private func sheet(_ title: String, _ bill: Bill) async throws -> PageSection {
        let isWithheld = try desk.hidesItems(of: bill)
        let json = bill.record.json
        let items = (isWithheld ? [] : json.items("lineItem")).map { item -> [Cell] in
            let price = item["priceComponent"]?.first
            return [
                .text(item["chargeItemCodeableConcept"]?.concept.map(InvoiceDraft.shown)),
                .text(price?["factor"]?.numberText),
                .text(
                    price?["amount"] == nil
                        ? localized("Not charged") : Money(price?["amount"])?.description),
            ]
        }
        let entries = bill.entries.map { entry -> [Cell] in
            let notes = [
                isWithheld ? nil : entry.reason,
                entry.isImported ? localized("Recorded elsewhere") : nil,
            ]
            return [
                .text(Local.minute(entry.ms)), .text(line(entry.title, notes[0], notes[1])),
                .text(entry.shownMethod), .text(entry.person), .text(entry.shownAmount),
            ]
        }
        let facts = [
            (localized("Number"), bill.number), (localized("Date"), bill.date),
            (
                localized("Reason"),
                isWithheld || !entries.isEmpty ? nil : json["cancelledReason"]?.string
            ),
        ]
        return try await Letters(care: care).letter(title, about: bill.record, facts) { html in
            html.styleSheet("cash.css")
            html.element("div", [("class", "amounts")]) { html in
                html.table(
                    [localized("Item"), localized("Quantity"), localized("Amount")], rows: items,
                    empty: isWithheld
                        ? localized("Medical services. The items are confidential.") : "")
                guard let total = bill.total, let owed = bill.owed else { return }
                html.paragraph(localized("Total: \(total)"), style: "verdict")
                html.table(
                    [
                        localized("Time"), localized("Entry"), localized("Method"),
                        localized("Entered by"), localized("Amount"),
                    ], rows: entries)
                html.paragraph(localized("To pay: \(owed)"), style: "verdict")
            }
        }
    }

    private func allows(_ kind: CashEntry.Kind, _ bill: Bill) -> Bool {
        guard !bill.record.isCopy else { return false }
        return switch kind {
        case .payment: bill.owed?.minor ?? 0 > 0
        case .refund, .reversal: bill.refundable > 0
        case .cancellation: bill.isOpen
        }
    }

    private func form(_ kind: CashEntry.Kind, _ bill: Bill) -> Form {
        let amount = Field.Kind.number(Price.range, unit: bill.total?.currency ?? "")
        let methods = Field.Kind.radio(CashEntry.methods.map { ($0, localized(key: $0)) })
        let hint = localized("The patient and the clerks read this.")
        var form = Form(
            localized("Payment"), action: call.path,
            fields: [Field("seen", "", .hidden, initial: "\(bill.entries.count)")],
            button: localized("Take payment"))
        switch kind {
        case .payment:
            form.fields += [
                Field("amount", localized("Amount"), amount, initial: bill.owed?.decimalText ?? ""),
                Field(
                    "method", localized("Method"), methods, isRequired: true,
                    initial: CashEntry.cash),
            ]
        case .refund, .reversal:
            form.title = localized("Refund")
            form.button = localized("Record refund")
            form.fields += [
                Field("refund", localized("Amount to refund"), amount, isRequired: true),
                Field(
                    "refund-method", localized("Method"), methods, isRequired: true,
                    initial: bill.entries.last { $0.kind == .payment }?.method ?? CashEntry.cash),
                Field("refund-reason", localized("Reason"), isRequired: true, hint: hint),
                Field(
                    "owed", localized("The payment was a mistake, and this amount is owed again"),
                    .checkbox),
            ]
        case .cancellation:
            form.title =
                bill.paid?.minor ?? 0 > 0
                ? localized("Cancel the rest") : localized("Cancel invoice")
            form.button = form.title
            form.fields.append(Field("reason", localized("Reason"), isRequired: true, hint: hint))
        }
        return form
    }

    /// A form counts only for the entries that its page showed.
    private func enter(_ typed: FormValues, on bill: Bill) async throws -> Response {
        let kind: CashEntry.Kind =
            if typed["refund-method"] ?? typed["refund"] != nil {
                typed["owed"] == nil ? .refund : .reversal
            } else {
                typed["method"] ?? typed["amount"] == nil ? .cancellation : .payment
            }
        var form = form(kind, bill)
        let values = typed.withASCIIDigits(in: form.fields)
        let turn = await care.service.turns.take([CashDesk.turn])
        defer { turn.end() }
        guard values["seen"] ?? "0" == "\(bill.entries.count)", allows(kind, bill),
            try records.index.current(record: bill.current.record) == bill.current
        else {
            throw NodeError(
                .conflict, translatable("this invoice was paid, refunded or cancelled meanwhile"),
                hint: translatable("nothing was saved; reload the page and check it"))
        }
        var errors = values.errors(in: form.fields)
        do {
            if errors.isEmpty {
                let entry = try await entry(kind, values, bill)
                let change = bill.adding(entry, reason: values["reason"], by: caller.person)
                try await save([change], values, as: reader)
                return .saved(next: call.path)
            }
        } catch let error as FormError { errors = [error] }
        form.cancel = call.path
        return await page(form: form, draft: values, errors: errors)
    }

    private func entry(_ kind: CashEntry.Kind, _ values: FormValues, _ bill: Bill) async throws
        -> CashEntry?
    {
        guard var amount = bill.owed else { return nil }
        let isRefund = kind == .refund || kind == .reversal
        // A program that posts only a method pays in full.
        if isRefund || kind == .payment && values["seen"] ?? values["amount"] != nil {
            let name = isRefund ? "refund" : "amount"
            let most = isRefund ? amount.with(bill.refundable) : amount
            guard let typed = try values.money(name, in: most.currency), typed.minor > 0,
                typed.minor <= most.minor
            else { throw FormError(name, localized("Enter more than 0, and at most \(most).")) }
            amount = typed
        }
        let ms = Int64(clamping: clock())
        return CashEntry(
            kind: kind, amount: amount, method: values[isRefund ? "refund-method" : "method"],
            ms: ms, day: CashBook(care: care).day(ms),
            person: await care.staff.clinicianName(caller.person),
            reason: kind == .payment ? nil : values[isRefund ? "refund-reason" : "reason"])
    }
}
