import CairnKit
import ClaimRules

/// The sums of some entries in one currency.
struct Takings {
    let label: String
    let received, refunded: Money
    var net: Money { received.with(received.minor - refunded.minor) }
    var cells: [Cell] {
        [.text(label), .text("\(received)"), .text("\(refunded)"), .text("\(net)")]
    }

    /// One for each currency and label.
    static func of(_ entries: [CashEntry], by label: (CashEntry) -> String = { _ in "" })
        -> [Takings]
    {
        Dictionary(grouping: entries.filter { $0.kind != .cancellation }) {
            [$0.amount.currency, label($0)]
        }.sorted { $0.key.lexicographicallyPrecedes($1.key) }.map { key, entries in
            Takings(
                label: key[1],
                received: Money(minor: entries.map(\.received).reduce(0, +), currency: key[0]),
                refunded: Money(minor: entries.map(\.refunded).reduce(0, +), currency: key[0]))
        }
    }
}

/// A count of the cash at the end of a day: one version of that day's Basic.
struct DayClose {
    static let idPrefix = "cash-close-"
    fileprivate static let system = "urn:cairn:cash-close"

    fileprivate let record: CareRecord
    fileprivate var ms: Int64 { record.stored.row.lastUpdatedMs }

    fileprivate static func part(_ name: String, _ amount: Money) -> JSONObject {
        JSONObject(["url": "\(system):\(name)", "valueMoney": amount])
    }

    /// Such as "-1.50 EUR · 3.00 USD".
    fileprivate func amounts(_ name: String) -> String {
        record.json.extensions("\(Self.system):\(name)").compactMap { $0["valueMoney"] }.map {
            "\($0["value"]?.numberText ?? "") \($0["currency"]?.string ?? "")"
        }.joined(separator: " · ")
    }

    /// What says that the day's entries are not those that were counted.
    func warning(_ entries: [CashEntry]) -> String? {
        guard Takings.of(entries.filter { $0.ms <= ms }).map(\.net).words == amounts("takings")
        else {
            return localized(
                "The entries no longer add up to the close. Records may have been erased.")
        }
        return entries.contains { $0.ms > ms && $0.kind != .cancellation }
            ? localized("Money was taken or refunded after the close.") : nil
    }
}

/// Serves a day's entries and its close.
struct CashBook: CareHandler {
    let care: CareReader

    init(care: CareReader) { self.care = CashDesk(care: care).care }

    static let path = "/care/cash-book"
    /// No day in any zone lies further than this from the same day in UTC.
    static let zoneMs = Duration.hours(15).signedMs

    var today: String { day(nowMs) }
    func day(_ ms: Int64) -> String { zone.local(LocalTime(ms: ms)).day }
    func day(of entry: CashEntry) -> String { entry.day ?? day(entry.ms) }

    /// The day or month that the query names; the current one by default.
    func period(_ name: String) throws -> String {
        let current = String(today.prefix(name == "day" ? "2000-01-01".count : "2000-01".count))
        guard let text = try parameters.value(name), !text.isEmpty else { return current }
        guard text.count == current.count, FHIRTime.range(text) != nil else {
            throw NodeError(
                .badRequest, "\(name) is not a date", hint: "use one such as \(current)")
        }
        return text
    }

    /// The invoices that were written to around a day or month, with their entries of that period.
    func bills(in period: String) async throws -> [BookedInvoice] {
        guard let span = FHIRTime.range(period) else { return [] }
        let fromMs = span.lowMs - Self.zoneMs
        let untilMs = span.highMs + Self.zoneMs
        let (kept, unopened) = try await invoices(writtenIn: fromMs...untilMs)
        var booked = kept
        for found in unopened where found.data.share == nil {
            guard let bill = try await Bill(found, care) else { continue }
            booked.append(
                BookedInvoice(
                    number: bill.number, entries: bill.entries, found: found, warning: bill.warning)
            )
        }
        // While an erasure is under way, an invoice is in both places.
        let erased = try services[ErasedInvoices.self].invoices(fromMs: fromMs, untilMs: untilMs)
        let present = Set(booked.compactMap { $0.found?.row.record })
        booked += erased.filter { Identifier(hex: $0.record).map(present.contains) != true }
            .map { BookedInvoice(number: $0.number, entries: $0.entries) }
        for place in booked.indices {
            booked[place].entries.removeAll { $0.isImported || !day(of: $0).hasPrefix(period) }
        }
        return booked
    }

    /// The invoices that were changed at some time. Of the last days, most need not be opened.
    private func invoices(writtenIn span: ClosedRange<Int64>) async throws
        -> (kept: [BookedInvoice], unopened: [FoundRecord])
    {
        let list = services[Worklist<CurrentInvoices>.self]
        if span.lowerBound > nowMs - CurrentInvoices.recentMs {
            let entries = try await list.entries {
                $0.found.row.version > 1 && $0.found.row.lastUpdatedMs >= span.lowerBound
            }
            let deleted = try records.index.ask {
                try $0.deleted(type: "Invoice", afterMs: span.lowerBound, from: 0, limit: .max)
            }
            var unopened = try deleted.rows.map { try records.index.found($0) }
            unopened += entries.filter { $0.item.booked == nil }.map(\.found)
            if list.isComplete { return (entries.compactMap(\.item.booked), unopened) }
        }
        let revised = try records.index.ask { try $0.revised(type: "Invoice", in: span) }
        return ([], try revised.map { try records.index.found($0) })
    }

    /// The oldest first. A deletion takes none away.
    func closes(of day: String) async throws -> [DayClose] {
        guard let row = try records.index.current(type: "Basic", fhirID: DayClose.idPrefix + day)
        else { return [] }
        let rows = try records.index.history(record: row.record).filter { !$0.deleted }
        return try await records.open(rows.reversed(), for: .bookkeeping, isDecided: true).map {
            DayClose(record: try CareRecord($0))
        }
    }

    /// GET and POST /care/cash-book
    func cashBookPage() async throws -> Response {
        if call.head.method == .get, try parameters.value("month") != nil {
            return try await MonthlyReport(self).page()
        }
        try parameters.requireOnly(["day"])
        let day = try period("day")
        let bills = try await bills(in: day)
        let entries = bills.flatMap(\.entries)
        let form = closingForm(day, entries)
        if call.head.method == .post {
            return try await answer(form: form) { try await close(day, $0) }
        }
        var rows = [(ms: Int64, cells: [Cell])]()
        for invoice in bills where !invoice.entries.isEmpty {
            var patient = Cell.text(localized("An erased patient"))
            if let found = invoice.found, let bill = try await Bill(found, care) {
                patient = try await CashDesk(care: care).patientCell(bill)
            }
            rows += invoice.entries.map { entry in
                let cells: [Cell] = [
                    .text(zone.local(LocalTime(ms: entry.ms)).clock), patient,
                    .text(invoice.number),
                    .text(entry.title), .text(entry.shownMethod), .text(entry.person),
                    .text(entry.shownAmount),
                ]
                return (entry.ms, cells)
            }
        }
        let closing = try await closing(day, entries, form)
        return await page(title: localized("Cash book")) { html in
            html.periodChoice("day", day)
            html.paragraph(Local.date(day), style: "lead")
            for warning in bills.compactMap(\.warning) {
                html.paragraph(warning, style: "alert")
            }
            html.takings(Takings.of(entries) { $0.shownMethod })
            if !rows.isEmpty {
                html.section(localized("Entries"), id: "entries") { html in
                    html.table(
                        [
                            localized("Time"), localized("Patient"), localized("Invoice"),
                            localized("Entry"), localized("Method"), localized("Entered by"),
                            localized("Amount"),
                        ], rows: rows.sorted { $0.ms < $1.ms }.map(\.cells))
                }
            }
            if Set(entries.map(\.person)).count > 1 {
                html.section(localized("By person"), id: "people") { html in
                    html.takings(
                        Takings.of(entries) { line($0.person, $0.shownMethod) }, withTotal: false)
                }
            }
            if day <= today || !entries.isEmpty {
                html.section(localized("The day's close"), id: "close", closing)
            }
        }
    }

    private func closing(_ day: String, _ entries: [CashEntry], _ form: Form) async throws
        -> PageSection
    {
        let closes = try await closes(of: day)
        var rows = [[Cell]]()
        for close in closes {
            let person = await care.staff.clinicianName(close.record.stored.sidecar.author)
            let comment = close.record.json.extensions(DayClose.system + ":comment").first
            let amounts = ["takings", "float", "counted", "difference"].map(close.amounts)
            rows.append(
                ([line(Local.minute(close.ms), person)] + amounts).map { Cell.text($0) }
                    + [.text(comment?["valueString"]?.string)])
        }
        let warning = closes.last?.warning(entries)
        return { [rows] html in
            guard !rows.isEmpty else { return form.write(&html) }
            html.table(
                [
                    localized("Day closed"), localized("Takings"), localized("Opening cash"),
                    localized("Cash counted"), localized("Difference"), localized("Comment"),
                ], rows: rows)
            if let warning { html.paragraph(warning, style: "alert") }
            html.element("details") { html in
                html.element("summary", localized("Count again"))
                form.write(&html)
            }
        }
    }

    private func cash(_ entries: [CashEntry]) -> [Money] {
        Takings.of(entries.filter { $0.method == CashEntry.cash }).map(\.net)
    }

    private func closingForm(_ day: String, _ entries: [CashEntry]) -> Form {
        let counts = cash(entries).flatMap { net -> [Field] in
            let amount = Field.Kind.number(Price.range, unit: net.currency)
            return [
                Field("float-\(net.currency)", localized("Opening cash"), amount),
                Field(
                    "counted-\(net.currency)", localized("Cash counted"), amount, isRequired: true,
                    hint: localized("Expected: the opening cash, and \(net) of takings.")),
            ]
        }
        let fields =
            [Field("seen", "", .hidden, initial: "\(entries.count)")] + counts
            + [Field("comment", localized("Comment"), hint: localized("Do not name patients."))]
        let title = localized("Close the day")
        return Form(title, action: "\(Self.path)?day=\(day)", fields: fields, button: title)
    }

    private func close(_ day: String, _ values: FormValues) async throws -> Response {
        guard day <= today else {
            throw FormError(nil, localized("This must not be in the future."))
        }
        let turn = await care.service.turns.take([CashDesk.turn])
        defer { turn.end() }
        let entries = try await bills(in: day).flatMap(\.entries)
        guard values["seen"] == "\(entries.count)" else {
            throw NodeError(
                .conflict, translatable("the cash book has a new entry"),
                hint: translatable("nothing was saved; reload the page and check it"))
        }
        var parts = Takings.of(entries).map { DayClose.part("takings", $0.net) }
        for net in cash(entries) {
            let float = try values.money("float-\(net.currency)", in: net.currency) ?? net.with(0)
            let counted =
                try values.money("counted-\(net.currency)", in: net.currency) ?? net.with(0)
            let difference = net.with(counted.minor - float.minor - net.minor)
            guard difference.minor == 0 || values["comment"] != nil else {
                throw FormError(
                    "comment",
                    localized("The cash differs by \(difference). Count again, or say why."))
            }
            parts += [("float", float), ("counted", counted), ("difference", difference)].map {
                DayClose.part($0, $1)
            }
        }
        parts += values.list("comment").map {
            JSONObject(["url": DayClose.system + ":comment", "valueString": $0])
        }
        let close = JSONObject([
            "extension": parts, "code": JSONObject.concept(DayClose.system, "close"),
            "created": day,
        ])
        try await save([.putting("Basic", id: DayClose.idPrefix + day, close)], values)
        return .saved(next: "\(Self.path)?day=\(day)")
    }
}

extension HTML {
    /// A table of sums, and their total in each currency.
    mutating func takings(_ takings: [Takings], withTotal: Bool = true) {
        styleSheet("cash.css")
        element("div", [("class", "amounts sums")]) { html in
            html.table(
                [
                    localized("Method"), localized("Received"), localized("Refunded"),
                    localized("Takings"),
                ],
                rows: takings.map(\.cells), empty: localized("No payments or refunds."))
            for total in withTotal ? takings.map(\.net).sums : [] {
                html.paragraph(localized("Takings: \(total)"), style: "verdict")
            }
        }
    }

    /// Chooses the cash book's `day` or `month`.
    mutating func periodChoice(_ name: String, _ period: String) {
        let isDay = name == "day"
        element("form", [("class", "buttons"), ("action", CashBook.path)]) { html in
            let input: [Attribute] = [
                ("type", isDay ? "date" : "month"), ("name", name), ("value", period),
                ("aria-label", localized("Date")),
            ]
            html.element("span") { $0.void("input", input) }
            html.element("button", [("class", "plain")], localized("Show"))
            html.printButton(localized("Print"))
            if isDay {
                html.linkButton(localized("Monthly report"), "?month=\(period.dropLast(3))")
            } else {
                html.linkButton(
                    localized("Download as CSV"), "\(CashBook.path).csv?month=\(period)")
            }
            html.linkButton(localized("Cash desk"), "/care/invoices")
        }
    }
}
