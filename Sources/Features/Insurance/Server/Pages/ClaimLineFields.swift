import ConsoleKit
import FHIR
import FHIRAPI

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
        (items, content, self.today) = (draft.items("item"), try? ClaimContent(draft), today)
    }

    private var rows: Range<Int> { 0..<items.count + Self.spareRows }

    var fields: [Field] { rows.flatMap(fields) }

    private func fields(_ row: Int) -> [Field] {
        let item = items.dropFirst(row).first
        let line = content?.lines.dropFirst(row).first
        let code = item?["productOrService"]?["coding"]?.first?["code"]?.string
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
                "mark-\(number)", "Side or repeat", .select([("-", "None")] + Self.marks),
                initial: mark?.value ?? "-"),
            Field(
                "quantity-\(number)", "Quantity", .number(0.001...1_000_000),
                initial: item?["quantity"]?["value"]?.numberText ?? "1"),
            Field("amount-\(number)", "Line total", initial: amount ?? ""),
        ]
    }

    /// `item` and `total`. What was not edited stays as the draft has it.
    func members(_ values: FormValues) throws -> JSONObject {
        guard let currency = values["currency"].flatMap(Money.code) else {
            throw FormError("currency", "Enter three letters, such as USD.")
        }
        var (lines, total) = ([JSONView](), Int64(0))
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

    private func item(_ row: Int, _ values: FormValues, net: Money?) throws -> JSONView {
        let number = row + 1
        let fields = fields(row)
        func isEdited(_ name: String) -> Bool {
            let name = "\(name)-\(number)"
            return row >= items.count
                || values[name] ?? "" != fields.first { $0.name == name }?.initial
        }
        let old =
            try items.dropFirst(row).first
            ?? JSONDocument(parsing: JSONObject(["encounter": items.first?["encounter"]]).bytes)
            .root
        var members = JSONObject(["sequence": number, "net": net])
        var removed = ["net"]
        if isEdited("code") || isEdited("service") {
            let system = old["productOrService"]?["coding"]?.first?["system"]
            let coding = values["code-\(number)"].map {
                [JSONObject(["system": isEdited("code") ? nil : system, "code": $0])]
            }
            members.add(
                "productOrService",
                JSONObject(["coding": coding, "text": values["service-\(number)"]]))
        }
        if isEdited("day"), let day = values["day-\(number)"] {
            members.add("servicedDate", day)
            removed.append("servicedPeriod")
        }
        if isEdited("mark") {
            let mark = Self.marks.first { $0.value == values["mark-\(number)"] }
            members.add(
                "modifier",
                mark.map {
                    [JSONObject(["coding": [JSONObject(["code": $0.value])], "text": $0.label])]
                })
            removed.append("modifier")
        }
        if isEdited("quantity"), let quantity = values.number("quantity-\(number)") {
            members.add(
                "quantity", JSONObject(["value": quantity, "unit": old["quantity"]?["unit"]]))
        }
        if isEdited("quantity") || isEdited("amount") {
            removed += ["unitPrice", "factor", "detail"]
        }
        return try old.changed(members, removing: removed)
    }
}
