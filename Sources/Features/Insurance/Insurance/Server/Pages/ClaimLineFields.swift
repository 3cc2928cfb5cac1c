import CairnKit
import ClaimRules

/// The rows of a claim form: those of the draft, and empty ones.
struct ClaimLineFields {
    private static let spareRows = 2
    /// HCPCS and CPT modifiers.
    private static let marks: [Field.Option] = [
        ("LT", "Left"), ("RT", "Right"), ("50", "Both sides"), ("76", "Repeat"),
    ]

    let isClaim: Bool
    private let items: [JSONView]
    private let content: ClaimContent?
    private let today: String

    init(_ draft: JSONView, today: String) {
        isClaim = draft["use"]?.isString("claim") == true
        items = draft.items("item")
        content = try? ClaimContent(draft)
        self.today = today
    }

    private var rows: Range<Int> { 0..<items.count + Self.spareRows }

    var fields: [Field] { rows.flatMap(fields) }

    private func fields(_ row: Int) -> [Field] {
        let item = items.dropFirst(row).first
        let line = content?.lines.dropFirst(row).first
        let code = item?.codings("productOrService").first?.code
        let mark = Self.marks.first { item?["modifier"]?.hasCode([$0.value]) == true }
        let amount = line.flatMap { $0.billed > 0 ? content?.money($0.billed).decimalText : nil }
        let number = row + 1
        return [
            Field(
                "service-\(number)", "Service \(number)",
                initial: ServiceCode.words(of: item?["productOrService"]) ?? ""),
            Field("code-\(number)", "Code", initial: code ?? ""),
            Field(
                "day-\(number)", "Day", .date,
                initial: line?.day ?? content?.lines.first?.day ?? today),
            Field(
                "until-\(number)", "Until", .date,
                initial: line.flatMap { $0.lastDay > $0.day ? $0.lastDay : nil } ?? ""),
            Field(
                "mark-\(number)", "Side or repeat", .select([("-", "None")] + Self.marks),
                initial: mark?.value ?? "-"),
            Field(
                "quantity-\(number)", "Quantity",
                .number(0.001...1_000_000, unit: item?.quantity("quantity")?.unitText ?? ""),
                initial: item?["quantity"]?["value"]?.numberText ?? "1"),
            Field("amount-\(number)", "Line total", initial: amount ?? ""),
        ]
    }

    /// `item` and `total`. What was not edited stays as the draft has it.
    func members(_ values: FormValues) throws -> JSONObject {
        guard let currency = values["currency"].flatMap(Money.code) else {
            throw FormError("currency", "Enter three letters, such as USD.")
        }
        var lines = [JSONObject]()
        var total = Int64(0)
        for row in rows {
            let number = row + 1
            let isNamed = values["service-\(number)"] ?? values["code-\(number)"] != nil
            guard values["amount-\(number)"] != nil else {
                if isNamed, !isClaim { lines.append(try item(row, values, net: nil)) }
                continue
            }
            guard isNamed else {
                throw FormError("service-\(number)", "Name the service, or give its code.")
            }
            let net = try values.amount(
                "amount-\(number)", atMost: Money(minor: Money.minorMax, currency: currency))
            lines.append(try item(row, values, net: Money(minor: net, currency: currency)))
            total += net
        }
        guard !lines.isEmpty else {
            throw FormError(
                nil,
                isClaim
                    ? "Enter at least one service with an amount." : "Enter at least one service.")
        }
        return JSONObject([
            "item": lines, "total": total > 0 ? Money(minor: total, currency: currency) : nil,
        ])
    }

    private func item(_ row: Int, _ values: FormValues, net: Money?) throws -> JSONObject {
        let number = row + 1
        let fields = fields(row)
        func isEdited(_ name: String) -> Bool {
            let name = "\(name)-\(number)"
            return row >= items.count
                || values[name] ?? "" != fields.first { $0.name == name }?.initial
        }
        let old = items.dropFirst(row).first
        var item =
            old.map { JSONObject(copying: $0) }
            ?? JSONObject(["encounter": items.first?["encounter"]])
        item["sequence"] = number.jsonValue
        item["net"] = net?.jsonValue
        if isEdited("code") || isEdited("service") {
            let system = isEdited("code") ? nil : old?.codings("productOrService").first?.system
            let coding = values["code-\(number)"].map {
                [JSONObject(["system": system, "code": $0])]
            }
            item["productOrService"] = .object(
                JSONObject(["coding": coding, "text": values["service-\(number)"]]))
        }
        if isEdited("day") || isEdited("until") {
            guard let day = values["day-\(number)"] else {
                throw FormError("day-\(number)", "Enter the day of the service.")
            }
            let last = values["until-\(number)"] ?? day
            guard last >= day else {
                throw FormError("until-\(number)", "This must not be before the first day.")
            }
            item["servicedDate"] = nil
            item["servicedPeriod"] = nil
            item.add(contentsOf: .serviced(from: day, to: last))
        }
        if isEdited("mark") {
            item["modifier"] = Self.marks.first { $0.value == values["mark-\(number)"] }.map {
                [["coding": [["code": .string($0.value)]], "text": .string($0.label)]]
            }
        }
        if isEdited("quantity"), let quantity = values.number("quantity-\(number)") {
            item["quantity"] = .object(
                JSONObject(["value": quantity, "unit": old?["quantity"]?["unit"]]))
        }
        if isEdited("quantity") || isEdited("amount") {
            for name in ["unitPrice", "factor", "detail"] { item[name] = nil }
        }
        return item
    }
}

extension JSONObject {
    /// The `servicedDate` of a claim's item, or its `servicedPeriod` if it has a later last day.
    static func serviced(from day: String, to last: String?) -> Self {
        guard let last, last > day else { return JSONObject(["servicedDate": day]) }
        return JSONObject(["servicedPeriod": JSONObject(["start": day, "end": last])])
    }
}
