import CairnKit
import ClaimRules
import Formulary

/// A line of the price list: an active ChargeItemDefinition.
struct Price {
    let record: CareRecord
    let title: String
    let amount: Money

    /// The extension that says how much of a medicine the amount is for, such as "100 mL".
    private static let packMark = "urn:cairn:pack-size"
    /// Keeps all sums far within range.
    static let minorMax: Int64 = 1_000_000_000_000
    /// The amounts that a field takes.
    static let range: ClosedRange<Double> = 0...1_000_000_000

    var pack: String? { record.json.mark(Self.packMark)?.string }
    var words: String { line("\(amount)", pack) }

    func isNamed(_ name: String?) -> Bool { title.lowercased() == name?.lowercased() }

    static func component(_ amount: Money?, count: Int? = nil) -> [JSONObject] {
        [JSONObject(["type": "base", "factor": count, "amount": amount])]
    }

    /// The transaction entry that sets a price. Without a pack, it keeps the one that it has.
    static func entry(
        _ title: String, _ amount: Money, pack: String? = nil, replacing known: CareRecord? = nil
    ) throws -> JSONObject {
        let others = (known?.json.items("extension") ?? [])
            .filter { $0["url"]?.string != packMark }.map { JSONObject(copying: $0) }
        let marks = pack.map { others + [JSONObject(["url": packMark, "valueString": $0])] }
        let members = JSONObject([
            "extension": marks, "title": title, "status": "active",
            "propertyGroup": [JSONObject(["priceComponent": component(amount)])],
        ])
        return try known?.changing(members)
            ?? .creating("ChargeItemDefinition", members.adding(["url": RandomUUID.urn()]))
    }
}

extension Money {
    /// A FHIR Money, up to `Price.minorMax`.
    init?(_ json: JSONView?) {
        guard let value = json?["value"]?.numberText, let currency = json?["currency"]?.string
        else { return nil }
        do { self = try Money(parsing: value, currency: currency) } catch { return nil }
        guard minor <= Price.minorMax else { return nil }
    }

    /// Another amount in the same currency.
    func with(_ minor: Int64) -> Money { Money(minor: minor, currency: currency) }
}

extension [Money] {
    /// One for each currency.
    var sums: [Money] {
        Dictionary(map { ($0.currency, $0.minor) }, uniquingKeysWith: +).sorted { $0.key < $1.key }
            .map { Money(minor: $1, currency: $0) }
    }

    var words: String { map(\.description).joined(separator: " · ") }
}

extension FormValues {
    /// The value of a number field.
    func money(_ name: String, in currency: String) throws -> Money? {
        guard let number = number(name) else { return nil }
        do { return try Money(typed: number.description, currency: currency) } catch {
            let example = Money(minor: 1_250, currency: currency).decimalText
            throw FormError(
                name,
                localized("Enter an amount such as \(example), without separators for thousands."))
        }
    }
}

/// Reads the clinic's price list and serves the page on which it is edited.
struct PriceList: CareHandler {
    let care: CareReader

    func prices() async throws -> [Price] {
        try await care.unaudited("ChargeItemDefinition", [.status(["active"])]).compactMap {
            record in
            guard
                let amount = Money(
                    record.json["propertyGroup"]?.first?["priceComponent"]?.first?["amount"]),
                let title = record.json["title"]?.filled
            else { return nil }
            return Price(record: record, title: title, amount: amount)
        }.sorted { $0.title < $1.title }
    }

    static func currencyField(initial: String) -> Field {
        Field("currency", localized("Currency"), isRequired: true, initial: initial)
    }

    static func currency(_ values: FormValues) throws -> String {
        guard let currency = values["currency"].flatMap(Money.code) else {
            throw FormError("currency", localized("Enter a code such as EUR or KES."))
        }
        return currency
    }

    /// GET and POST /care/prices
    func pricesPage() async throws -> Response {
        try requireNoQuery()
        let prices = try await prices()
        let fields = [
            Field(
                "title", localized("Service or product"), isRequired: true,
                hint: localized(
                    """
                    "Consultation", or a test or medicine as it is ordered. A name on the list \
                    changes its price.
                    """
                )),
            Field(
                "price", localized("Price"), .number(Price.range),
                hint: localized(
                    "For one service or pack. Leave it empty to take the name off the list.")),
            Field(
                "pack", localized("Pack size"),
                hint: localized(
                    """
                    What the price of a medicine is for, such as 100 mL, 30 tablets or 1 tablet. \
                    If you leave it empty, it stays as it is.
                    """)),
            Self.currencyField(initial: prices.first?.amount.currency ?? ""),
        ]
        let form = Form(
            localized("Price list"), action: call.path, fields: fields, cancel: "/care/invoices"
        ) {
            $0.table(
                [localized("Service or product"), localized("Price")],
                rows: prices.map { [.text($0.title), .text($0.words)] },
                empty: localized("No prices yet."))
        }
        return try await answer(form: form) { values in
            let known = prices.first { $0.isNamed(values["title"]) }?.record
            let price = try values.money("price", in: Self.currency(values))
            let pack = values["pack"]
            if let pack, PackSize(pack) == nil {
                throw FormError("pack", localized("Enter a number and a unit, such as 100 mL."))
            }
            guard
                let entry = try price.map({
                    try Price.entry(values["title"] ?? "", $0, pack: pack, replacing: known)
                })
                    ?? known?.changing(JSONObject(["status": "retired"]))
            else { throw FormError("price", localized("Fill in this field.")) }
            try await save([entry], values)
            return .saved(next: call.path)
        }
    }
}
