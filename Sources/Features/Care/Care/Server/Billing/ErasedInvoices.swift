import CairnKit

/// Keeps the money of erased invoices in the cash book: each entry's invoice number, amount, time,
/// method and cashier. The patient, the items and typed reasons are erased.
final class ErasedInvoices: ErasureParticipant {
    struct Invoice: Codable, Sendable {
        /// Its id on the ledger.
        let record: String
        let number: String
        let entries: [CashEntry]
    }

    static let declaration = StoreDeclaration("erased-invoices")

    /// The invoices with entries in a month of UTC, each with those entries alone.
    private let months: FeatureStore<[Invoice]>
    private let records: Records

    init(_ context: NodeContext) throws {
        months = try FeatureStore(Self.declaration, context)
        records = context.records
    }

    /// The invoices with their entries of the months that a span of time touches.
    func invoices(fromMs: Int64, untilMs: Int64) throws -> [Invoice] {
        let days = Array(stride(from: fromMs, to: untilMs, by: Int(Duration.days(1).signedMs)))
        return try Set((days + [untilMs]).compactMap(Self.month)).flatMap {
            try months.read($0) ?? []
        }
    }

    func willErase(_ erasure: WireErasureState) async throws {
        for record in erasure.records.compactMap({ Identifier($0) }) {
            guard let found = try records.index.found(record: record), found.row.type == "Invoice",
                let bill = try await bill(found)
            else { continue }
            var entries = bill.entries.filter { !$0.isImported }
            for place in entries.indices { entries[place].reason = nil }
            for case (let month?, let some) in Dictionary(
                grouping: entries, by: { Self.month($0.ms) })
            {
                try months.update(month) { invoices in
                    let others = (invoices ?? []).filter { $0.record != "\(record)" }
                    invoices =
                        others + [Invoice(record: "\(record)", number: bill.number, entries: some)]
                }
            }
        }
    }

    /// `nil` also if it is lost for good, which must not hold up the erasure.
    private func bill(_ found: FoundRecord) async throws -> Bill? {
        do {
            return try await Bill(found, records) { _ in "" }
        } catch let error as NodeError where [.damaged, .gone].contains(error.code) {
            return nil
        }
    }

    private static func month(_ ms: Int64) -> Identifier? {
        let text = FHIRTime.date(ms).prefix("2000-01".count)
        return Identifier(Digest.sha256(Array(text.utf8)).bytes.prefix(16))
    }
}
