import CairnKit
import ClaimRules
import Formulary

extension EntryForm {
    static let invoice = EntryForm(
        name: "invoice", label: translatable("Cash invoice"),
        title: translatable("Write an invoice"), button: translatable("Issue invoice"),
        roles: CareRoles.reception, query: ["visit"], next: { "/care/invoices/\($0.fhirID)" },
        fields: { try await InvoiceDraft($0).fields() },
        entries: { try await InvoiceDraft($0).entries($1) })
}

/// What is still to bill of a visit, matched to the price list.
struct InvoiceDraft {
    private struct Charge {
        let name: String
        /// `nil` if the number of packs is not known, so that the desk must give it.
        var count: Int?
        let price: Price?
        /// The prescribed quantity, or why the order has ended.
        var detail: String?
    }

    private struct Line {
        let name: String
        var count = 1
        /// Of one; `nil` if it is not charged.
        let price: Money?
    }

    /// The names of the lines that are not from the price list. They are stored in English.
    static let consultation = translatable("Consultation")
    static let others = translatable("Other services")
    private static let countMax = 9_999

    private let chart: Chart
    private let prices: [Price]
    private let visit: CareRecord?
    private var billedMs: Int64?
    private var charges: [Charge] = []
    /// Sensitive orders, and those hidden from the caller. The invoice has only their sum.
    private var confidential: [Charge] = []
    /// The names of those that the caller may read.
    private var readable: [String] = []

    fileprivate init(_ chart: Chart) async throws {
        let care = chart.handler
        let visits = UnbilledVisits(records: care.records)
        self.chart = chart
        prices = try await PriceList(care: care).prices()
        visit = try await Self.visit(for: chart)
        guard let visit else { return }
        billedMs = try visits.billedMs(visit.stored.row)
        if billedMs == nil {
            let kind = Visit.classes.label(of: visit.json["class"]?["code"]?.string)
            add(
                charge(Self.consultation, [kind, Self.consultation, Self.shown(Self.consultation)]))
        }
        for found in try visits.orders(in: visit.stored.row, afterMs: billedMs ?? .min) {
            let order = try CareRecord(
                await care.records.open(found.row, for: .decided, isDecided: true))
            let charge = try charge(for: order)
            // An invoice is itemised, so whoever bills learns of orders that the clinic sells.
            let billing = charge.price == nil ? care.reader : care.reader.forInvoicing()
            if found.data.sensitivity.isEmpty, try billing.mayRead(found),
                try billing.authorize(.listing, found)
            {
                add(charge)
                continue
            }
            confidential.append(charge)
            if try care.shown(order) != nil { readable.append(charge.name) }
        }
    }

    /// The one in the query, or else the open one, or else one of the last day.
    private static func visit(for chart: Chart) async throws -> CareRecord? {
        let care = chart.handler
        guard let id = try care.parameters.value("visit") else {
            if let open = chart.visit { return open }
            let since = "ge" + Instant.format(care.nowMs - Duration.days(1).signedMs)
            return try await care.ownRecords(
                "Encounter", of: chart.patient,
                [
                    ("status", "finished"), ("date", since), ("_lastUpdated", since),
                    ("_sort", "-date"),
                ]
            ).first
        }
        let named = [("_id", searchLiteral(id)), ("patient", chart.patient.id)]
        guard let visit = try await care.search("Encounter", named).first(where: { !$0.isCopy })
        else { throw NodeError(.notFound, translatable("this patient has no such visit")) }
        return visit
    }

    private func charge(_ name: String, _ keys: [String?]) -> Charge {
        let price = keys.compactMap { key in prices.first { $0.isNamed(key) } }.first
        return Charge(name: name, count: 1, price: price)
    }

    private func charge(for order: CareRecord) throws -> Charge {
        let codings = order.json.codings("code") + order.json.codings("medicationCodeableConcept")
        let name = order.reading.title
        var charge = charge(name, [name] + codings.flatMap { [$0.display, $0.code] })
        let quantity = order.json["dispenseRequest"]?.quantity("quantity")
        let pack = charge.price?.pack.flatMap { PackSize($0) }
        let names = name + "; " + (charge.price?.title ?? "")
        charge.count = PackSize.count(for: quantity, pack: pack, name: names)
        if try isStoppedUnused(order) { charge.count = 0 }
        let prescribed = quantity?.displayText
        charge.detail = line(
            prescribed.map { localized("Prescribed: \($0)") },
            order.reading.state == "stopped" ? translatedTerm("stopped") : nil)
        return charge
    }

    /// Whether it is a medicine that was stopped before this member dispensed or gave any of it.
    private func isStoppedUnused(_ order: CareRecord) throws -> Bool {
        guard order.type == "MedicationRequest", order.reading.state == "stopped" else {
            return false
        }
        let uses = ["MedicationDispense": "prescription", "MedicationAdministration": "request"]
        return try uses.allSatisfy { type, parameter in
            let named = IndexClause.reference(
                parameter: parameter, anyOf: [.init(type: order.type, id: order.id)])
            let clauses: [IndexClause] = [named, .status(["completed", "in-progress"])]
            return try chart.handler.records.index.ownRecords(type, clauses).isEmpty
        }
    }

    private mutating func add(_ charge: Charge) {
        let same = charges.firstIndex {
            $0.price?.title ?? $0.name == charge.price?.title ?? charge.name
        }
        guard let same else { return charges.append(charge) }
        let earlier = charges[same]
        charges[same].count = earlier.count.flatMap { count in charge.count.map { $0 + count } }
        if charge.detail?.isEmpty == false {
            charges[same].detail = line(earlier.detail, charge.detail)
        }
    }

    /// The currency of the prices that are typed into the form.
    private var currency: String? {
        ((charges + confidential).compactMap(\.price).first ?? prices.first)?.amount.currency
    }

    private var unpricedConfidential: Int {
        confidential.filter { $0.count != 0 }.count {
            $0.count == nil || $0.price == nil || $0.price?.amount.currency != currency
        }
    }

    private var confidentialSum: String {
        confidential.compactMap { charge -> Money? in
            guard let amount = charge.price?.amount, let count = charge.count else { return nil }
            return amount.with(min(amount.minor * Int64(count), Price.minorMax))
        }.sums.first { $0.currency == currency }?.decimalText ?? ""
    }

    /// Changes with whatever the form is filled in from.
    private var digest: String {
        let parts =
            ["\(visit?.id ?? "") \(billedMs ?? 0) \(confidential.count) \(confidentialSum)"]
            + charges.map { "\($0.name) \($0.count ?? 0)" }
            + prices.map { "\($0.title) \($0.amount)" }
        return "\(Digest.sha256(Array("\(parts)".utf8)))"
    }

    static func shown(_ name: String) -> String {
        [consultation, others].contains(name) ? localized(key: name) : name
    }

    fileprivate func fields() -> [Field] {
        chart.introduce { [visit, billedMs] html in
            if let visit { html.paragraph(localized("For: \(visit.summary)"), style: "lead") }
            guard let billedMs else { return }
            let time = Local.minute(billedMs)
            html.paragraph(
                localized(
                    "This visit was billed on \(time). Only later orders are filled in."
                ),
                style: "alert")
        }
        var fields = charges.enumerated().flatMap { place, charge in
            self.fields(for: charge, at: place)
        }
        if charges.contains(where: { $0.price == nil }) {
            fields.append(
                Field("remember", localized("Add these prices to the price list"), .checkbox))
        }
        if !confidential.isEmpty {
            let hint = [
                localized("The invoice does not name these confidential items."),
                unpricedConfidential > 0 ? Self.unpricedWarning : "",
                readable.joined(separator: ", "),
            ]
            fields.append(
                Field(
                    "others", Self.shown(Self.others), .number(Price.range, unit: currency ?? ""),
                    hint: hint.joined(separator: " "), initial: confidentialSum))
        }
        if currency == nil { fields.append(PriceList.currencyField(initial: "")) }
        let rest = prices.filter { price in !charges.contains { $0.price?.title == price.title } }
        return [Field("offered", "", .hidden, initial: digest)] + fields
            + rest.map { countField($0, nil) }
    }

    private func countField(_ price: Price, _ charge: Charge?) -> Field {
        let isAsked = charge != nil && charge?.count == nil
        let question =
            price.pack == nil
            ? localized("Enter the number of packs, or of pieces if the price is for one piece.")
            : localized("Enter the number of packs.")
        return Field(
            "item-\(price.record.id)", Self.shown(price.title),
            .integer(0...Self.countMax, unit: "× \(price.words)"), isRequired: isAsked,
            hint: line(charge?.detail, isAsked ? question : nil),
            initial: charge?.count.map { "\($0)" } ?? "")
    }

    private func fields(for charge: Charge, at place: Int) -> [Field] {
        if let price = charge.price { return [countField(price, charge)] }
        let isOpen = charge.count == nil || charge.count == 0
        let times = isOpen ? "" : " × \(charge.count ?? 0)"
        let price = Field(
            "price-\(place)", Self.shown(charge.name),
            .number(Price.range, unit: (currency ?? "") + times),
            hint: localized("This has no price yet. Enter the price of one, or 0.") + " "
                + (charge.detail ?? ""))
        guard isOpen else { return [price] }
        let count = Field(
            "count-\(place)", localized("Packs of \(charge.name)"), .integer(0...Self.countMax),
            isRequired: charge.count == nil, initial: charge.count == nil ? "" : "0")
        return [price, count]
    }

    private static var unpricedWarning: String {
        localized(
            """
            A confidential item has no price, or its number of packs is not known. Ask the \
            clinician, and add it to this amount.
            """)
    }

    /// The invoice, then any new prices.
    fileprivate func entries(_ values: FormValues) throws -> [JSONObject] {
        guard values["offered"] ?? digest == digest else {
            throw NodeError(
                .conflict, translatable("this visit's charges or their prices have changed"),
                hint: translatable("nothing was saved; reload the page and check it"))
        }
        let currency = try currency ?? PriceList.currency(values)
        var lines = prices.map {
            Line(
                name: $0.title, count: values["item-\($0.record.id)"].flatMap { Int($0) } ?? 0,
                price: $0.amount)
        }.filter { $0.count > 0 }
        var newPrices = [JSONObject]()
        for (place, charge) in charges.enumerated() where charge.price == nil {
            let price = try values.money("price-\(place)", in: currency)
            let typed: Int = values["count-\(place)"].flatMap { Int($0) } ?? 0
            let count = charge.count == 0 ? typed : charge.count ?? typed
            if count > 0 { lines.append(Line(name: charge.name, count: count, price: price)) }
            if let price, values["remember"] != nil {
                newPrices.append(try Price.entry(charge.name, price))
            }
        }
        if !confidential.isEmpty {
            lines.append(Line(name: Self.others, price: try values.money("others", in: currency)))
        }
        let amounts = lines.map { line in
            line.price.map {
                $0.with(min($0.minor * Int64(min(line.count, 1_000_000)), Price.minorMax + 1))
            }
        }
        let totals = amounts.compactMap(\.self).sums
        guard totals.count == 1 || totals.isEmpty && visit != nil else {
            throw FormError(nil, localized("Enter at least one item, all in one currency."))
        }
        let total = totals.first ?? Money(minor: 0, currency: currency)
        guard total.minor <= Price.minorMax else {
            throw FormError(nil, localized("The total is too large."))
        }
        let warnings = warnings(lines, total, values)
        chart.confirm(warnings)
        // A number that is taken for a question would leave a gap.
        guard warnings.isEmpty || values["confirmed"] != nil else { return [] }
        let items = zip(lines, amounts).map { line, amount in
            JSONObject([
                "chargeItemCodeableConcept": JSONObject.text(line.name),
                "priceComponent": Price.component(amount, count: line.count),
            ])
        }
        let number = try chart.handler.numbering.next(.invoice)
        let identifiers =
            [JSONObject.identifier(InvoiceMark.number, number)]
            + (visit.map { [JSONObject.identifier(InvoiceMark.visit, $0.id)] } ?? [])
        let invoice = JSONObject([
            "identifier": identifiers, "status": total.minor > 0 ? "issued" : "balanced",
            "subject": chart.subject, "recipient": chart.subject, "date": chart.handler.now,
            "participant": [JSONObject(["actor": chart.author])], "lineItem": items,
            "totalGross": total,
        ])
        return [.creating("Invoice", invoice)] + newPrices
    }

    private func warnings(_ lines: [Line], _ total: Money, _ values: FormValues) -> [String] {
        var warnings = total.minor == 0 ? [localized("Nothing is charged.")] : []
        if billedMs != nil, charges.isEmpty && confidential.isEmpty || values["offered"] == nil {
            warnings.append(localized("This visit already has an invoice."))
        }
        // A program that posts only quantities cannot answer for the visit's charges.
        guard values["offered"] != nil else { return warnings }
        if unpricedConfidential > 0, values["others"] == confidentialSum {
            warnings.append(Self.unpricedWarning)
        }
        return warnings
            + lines.filter { $0.price == nil }.map {
                localized("\(Self.shown($0.name)) has no price, and will not be charged.")
            }
    }
}
