import CairnKit

/// Stock without serial numbers.
extension PrescriptionHandler {
    static let stockPath = "/pharmacy/stock"

    func stockPage() async throws -> Response {
        let lines = try pharmacy.stock.lines()
        let named = try call.parameters().first { $0.name == "product" }?.value
        let chosen = lines.first { $0.product == named }
        let fields = [
            Field(
                "product", "Product", isRequired: true, hint: "Name, strength and form.",
                initial: chosen?.product ?? ""),
            Field(
                "kind", "Entry",
                .radio([("count", "Count: all that is on the shelf"), ("add", "Delivery")]),
                isRequired: true, initial: "count"),
            Field(
                "quantity", "Quantity", .number(0...1_000_000_000), isRequired: true,
                hint: "A count of 0 removes the product."),
            Field(
                "unit", "Unit", isRequired: true, hint: "As it is prescribed, such as tablets.",
                initial: chosen?.unit ?? ""),
        ]
        let form = Form("Counted stock", action: Self.stockPath, fields: fields) { html in
            html.table(
                ["Product", "On hand", "Last counted"], rows: lines.map(Self.cells),
                empty:
                    "Count a medicine without serial numbers here, and choose it as you dispense."
            )
        }
        return try await answer(form: form) { values in
            let count = PrescriptionAPI.Count(
                product: values["product"] ?? "",
                quantity: values.number("quantity")?.description ?? "",
                unit: values["unit"], add: values["kind"] == "add")
            _ = try pharmacist()
            do {
                try pharmacy.stock.record(count, key: values.idempotencyKey)
            } catch let error as NodeError where [.badRequest, .conflict].contains(error.code) {
                throw FormError(nil, error.sentences)
            }
            return .saved(next: Self.stockPath)
        }
    }

    private static func cells(_ line: PrescriptionAPI.StockLine) -> [Cell] {
        [
            .link(line.product, "\(stockPath)?product=\(SearchLinks.encoded(line.product))"),
            .content { html in
                html.text(line.shown + " ")
                if line.needsCount { html.status("Count again", isUrgent: true) }
            },
            .text(line.countedAt.flatMap { Instant.parse($0) }.map { Local.day($0) } ?? "Never"),
        ]
    }
}

extension PrescriptionAPI.StockLine {
    /// What is on hand, in the reader's language.
    var shown: String { DosageText.quantity(digits, unit) }
}
