import CairnKit
import ClaimRules

/// An invoice with some of its entries.
struct BookedInvoice: Sendable {
    let number: String
    var entries: [CashEntry]
    /// `nil` if it was erased.
    var found: FoundRecord?
    /// Set if it was deleted or altered.
    var warning: String?
}

/// Keeps the invoices that are unpaid, or were changed in the last days.
struct CurrentInvoices: WorklistRule {
    struct Item: Sendable {
        let isOpen: Bool
        let owed: Money?
        let issuedMs: Int64
        /// `nil` if the invoice must be opened: its entries or its warning name staff, or the item
        /// comes from a summary.
        let booked: BookedInvoice?
    }

    static let name = "current-invoices"
    /// Covers today in every time zone, with `CashBook.zoneMs` to spare.
    static let recentMs = Duration.days(3).signedMs
    private static let issued = IndexClause.status(["issued"])

    let records: Records

    private var sinceMs: Int64 { Int64(clamping: records.clock()) - Self.recentMs }

    var loadsOnFirstRead: Bool { true }

    func candidates() -> [IndexQuery] {
        let recent = DateMatch(.greaterOrEqual, lowMs: sinceMs, highMs: sinceMs)
        return [Self.issued, .lastUpdated(anyOf: [recent])].map {
            IndexQuery(type: "Invoice", clauses: [$0])
        }
    }

    func follows(_ change: FoundRecord) -> Bool {
        change.row.type == "Invoice" && change.data.share == nil
            && (change.row.version > 1 || change.mayMatch([Self.issued]))
    }

    /// The entries of a first version were imported, and never passed this desk.
    private func wasRecentlyChanged(_ found: FoundRecord) -> Bool {
        found.row.version > 1 && found.row.lastUpdatedMs >= sinceMs
    }

    func item(for found: FoundRecord, wasListed: Bool) async throws -> Item? {
        let isRecent = wasRecentlyChanged(found)
        guard follows(found),
            try isRecent
                || records.index.ask({ try $0.holds([Self.issued], for: found.row.record) }),
            let bill = try await Bill(found, records, name: { _ in "" }), isRecent || bill.isOpen
        else { return nil }
        let isPlain = bill.warning == nil && !bill.entries.contains { $0.person == "" }
        return Item(
            isOpen: bill.isOpen, owed: bill.owed, issuedMs: bill.issued.startMs,
            booked: isPlain
                ? BookedInvoice(number: bill.number, entries: bill.entries, found: found) : nil)
    }

    /// When an unpaid invoice was issued, and what is owed if it has a total.
    func summary(of item: Item) -> [UInt8]? {
        guard item.isOpen else { return nil }
        let owed = item.owed.map { " \($0.minor) \($0.currency)" } ?? ""
        return Array("\(item.issuedMs)\(owed)".utf8)
    }

    /// A recently changed invoice is opened, because the day's takings need its entries.
    func item(for found: FoundRecord, summary: [UInt8]) -> Item? {
        let parts = String(decoding: summary, as: UTF8.self)
            .split(separator: " ", maxSplits: 2, omittingEmptySubsequences: false)
        guard !wasRecentlyChanged(found), let issuedMs = Int64(parts[0]) else { return nil }
        var owed: Money?
        if parts.count > 1 {
            guard parts.count == 3, let minor = Int64(parts[1]) else { return nil }
            owed = Money(minor: minor, currency: String(parts[2]))
        }
        return Item(isOpen: true, owed: owed, issuedMs: issuedMs, booked: nil)
    }

    func isStale(_ item: Item, of found: FoundRecord) -> Bool {
        !item.isOpen && found.row.lastUpdatedMs < sinceMs
    }
}
