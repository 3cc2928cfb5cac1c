import CairnKit

extension PrescriptionCommand {
    struct Worklist: RouteCommand {
        static let configuration = CommandConfiguration(
            "prescription worklist", "List this member's open prescriptions that you may read.",
            examples: "--json")

        @Option(help: "Which page of the list, from 1. The newest come first.") var page: Int?

        func call() throws -> PrintedCall {
            let call = try PrescriptionAPI.worklist.call(query: ["page": page.map(String.init)])
            return call.printing(nothing: "no prescription is waiting") {
                let lines = $0.prescriptions.map { line in
                    [
                        line.prescription, line.patient, line.medication,
                        line.remaining.left(inSuppliesOf: line.quantity, line.unit),
                        line.state.words,
                    ].compactMap(\.self).joined(separator: "  ")
                }
                let more = "\($0.total) are waiting; for older ones add --page \((page ?? 1) + 1)"
                return lines + ($0.hasMore ? [more] : [])
                    + ($0.complete ? [] : ["some prescriptions cannot be read, and may be missing"])
            }
        }
    }

    struct Stock: RouteCommand {
        static let configuration = CommandConfiguration(
            "prescription stock", "List this member's stock without serial numbers.",
            examples: "--json")

        func call() throws -> PrintedCall { try PrescriptionAPI.stock.call().listing() }
    }

    struct Count: RouteCommand {
        static let configuration = CommandConfiguration(
            "prescription count", "Count stock without serial numbers, or add a delivery.",
            examples: "\"Zinc 20 mg tablet\" --quantity 200 --unit tablets")

        @Argument(help: "Name, strength and form, as for dispense --product.") var product: String
        @Option(help: "All that is on the shelf; 0 removes the product.") var quantity: String
        @Option(help: "As it is prescribed. A new product needs it.") var unit: String?
        @Flag(help: "Add the quantity as a delivery.") var add = false
        @Option(help: "Repeating the command with the same key changes nothing more.")
        var idempotencyKey: String?

        func call() throws -> PrintedCall {
            let key = idempotencyKey ?? "\(Identifier.random())"
            let body = PrescriptionAPI.Count(
                product: product, quantity: quantity, unit: unit, add: add)
            return try PrescriptionAPI.count.call(body: body, idempotencyKey: key).listing()
                .withRetryHint(
                    "repeat the command with --idempotency-key \(key), which changes nothing twice")
        }
    }
}

extension APICall<PrescriptionAPI.Stock> {
    fileprivate func listing() -> PrintedCall {
        printing(nothing: "no stock is counted") { $0.products.map(\.words) }
    }
}
