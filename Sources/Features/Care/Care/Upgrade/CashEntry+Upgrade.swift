import CairnKit
import ClaimRules

/// 0.7.0 recorded an invoice's one payment in three extensions, and refunded by cancelling.
extension CashEntry {
    private static let paid = "urn:cairn:paid"

    static func hasEarlier(_ invoice: JSONView) -> Bool { !invoice.extensions(paid).isEmpty }

    static func earlierEntries(in invoice: CareRecord, before later: [CashEntry]) -> [CashEntry] {
        let json = invoice.json
        guard let time = LocalTime(json.mark(paid)?.string), let total = invoice.total
        else { return [] }
        let method = json.mark("urn:cairn:payment-method")?.string
        let payment = CashEntry(
            kind: .payment, amount: total, method: method, ms: time.ms,
            person: json.mark("urn:cairn:cashier")?.string)
        guard later.isEmpty, invoice.reading.state == "cancelled" else { return [payment] }
        let refund = CashEntry(
            kind: .refund, amount: total, method: method, ms: invoice.stored.row.lastUpdatedMs,
            reason: json["cancelledReason"]?.string)
        return [payment, refund]
    }
}
