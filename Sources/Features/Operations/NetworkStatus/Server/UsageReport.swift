import CairnKit

/// The response of `GET /api/v1/network/usage`.
struct UsageReport: Codable, Sendable {
    /// Above 0 where the node began from a snapshot and lacks the blocks before.
    let firstBlock: UInt64
    let throughBlock: UInt64
    /// False where counting has not reached the head yet; the next request continues it.
    let complete: Bool
    let months: [Row]
    /// Over all months shown.
    let totals: [Row]

    struct Row: Codable, Sendable {
        let month: String?
        let member: String
        let name: String
        let transactions: UInt64
        let transactionsPercent: Double
        let ledgerBytes: UInt64
        let ledgerBytesPercent: Double
        let recordBytes: UInt64
    }

    init(_ tally: UsageTally, head: UInt64, _ range: MonthRange, _ members: [PeerDirectory.Member])
    {
        firstBlock = tally.first
        throughBlock = tally.next - 1
        complete = tally.next > head
        let shown = tally.months.filter { range.contains($0.key) }.sorted { $0.key < $1.key }
        var sums: [String: Usage] = [:]
        for (member, usage) in shown.flatMap(\.value) { sums[member, default: Usage()].add(usage) }
        months = shown.flatMap { UsageReport.rows($0.value, month: $0.key, members) }
        totals = UsageReport.rows(sums, month: nil, members)
    }

    private static func rows(
        _ usages: [String: Usage], month: String?, _ members: [PeerDirectory.Member]
    ) -> [Row] {
        let all = usages.values.reduce(into: Usage()) { $0.add($1) }
        return members.compactMap { member in
            guard let usage = usages["\(member.id)"] else { return nil }
            return Row(
                month: month, member: "\(member.id)", name: member.name,
                transactions: usage.transactions,
                transactionsPercent: percent(usage.transactions, of: all.transactions),
                ledgerBytes: usage.ledgerBytes,
                ledgerBytesPercent: percent(usage.ledgerBytes, of: all.ledgerBytes),
                recordBytes: usage.recordBytes)
        }
    }

    /// To two decimals.
    private static func percent(_ part: UInt64, of whole: UInt64) -> Double {
        (Double(part) / Double(max(whole, 1)) * 10_000).rounded() / 100
    }
}

/// Months as YYYY-MM, both ends included; `nil` leaves an end open.
struct MonthRange: Sendable {
    private let from: String?
    private let to: String?

    /// - Throws: `NodeError.badRequest`.
    init(from: String?, to: String?) throws {
        for (name, text) in [("from", from), ("to", to)] {
            guard let text, !MonthRange.isMonth(text) else { continue }
            throw NodeError(
                .badRequest, "\(name) is not a valid month", hint: "use YYYY-MM, such as 2026-03")
        }
        if let from, let to, from > to {
            throw NodeError(.badRequest, "from \(from) is after to \(to)", hint: "swap the months")
        }
        self.from = from
        self.to = to
    }

    private static func isMonth(_ text: String) -> Bool {
        let shape = text.utf8.lazy.map { (0x30...0x39).contains($0) ? 0x30 : $0 }
        return shape.elementsEqual("0000-00".utf8) && ("01"..."12").contains(String(text.suffix(2)))
    }

    func contains(_ month: String) -> Bool { from ?? month <= month && month <= to ?? month }
}
