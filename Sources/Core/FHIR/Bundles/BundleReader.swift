/// The entries of a Bundle, with the requests of a batch or transaction parsed and checked.
package struct BundleReader: Sendable {
    /// Most entries of one bundle: some 20 times what the largest synthetic patients need.
    package static let entriesMax = 20_000

    /// `Bundle.type`.
    package enum Kind: String, Sendable {
        case document, message, transaction, batch, history, searchset, collection
        case transactionResponse = "transaction-response"
        case batchResponse = "batch-response"
    }

    /// What kind of bundle it is.
    package let kind: Kind
    /// All entries, in document order.
    package let entries: [BundleEntry]

    /// Parses a Bundle; `base` is stripped from absolute request URLs.
    package init(_ bundle: JSONView, base: ServerBase? = nil) throws(Issue) {
        guard bundle["resourceType"]?.isString("Bundle") ?? false else {
            throw Issue(.structure, "Expected a Bundle")
        }
        guard let kind = bundle["type"]?.string.flatMap(Kind.init(rawValue:)) else {
            throw Issue(.required, at: "Bundle.type", "Bundle.type is missing or unknown")
        }
        let hasRequests = kind == .transaction || kind == .batch
        var entries: [BundleEntry] = []
        if let list = bundle["entry"] {
            guard list.kind == .array else {
                throw Issue(.invalid, at: "Bundle.entry", "Bundle.entry must be an array")
            }
            for (index, view) in list.elements.enumerated() {
                guard index < Self.entriesMax else {
                    throw Issue(.tooLong, "A bundle may have at most \(Self.entriesMax) entries")
                }
                let reader = EntryReader(view: view, index: index, base: base)
                entries.append(reader.entry(hasRequest: hasRequests))
            }
        }
        self.kind = kind
        self.entries = entries
        if kind == .transaction { try checkTransaction() }
    }

    /// The entries of a transaction in FHIR's processing order.
    package var transactionOrder: [BundleEntry] {
        func rank(_ entry: BundleEntry) -> Int { entry.request?.interaction.transactionRank ?? 4 }
        return entries.sorted { left, right in
            (rank(left), left.index) < (rank(right), right.index)
        }
    }

    /// Refuses a transaction with an invalid entry, a repeated fullUrl or two changes to one
    /// record.
    private func checkTransaction() throws(Issue) {
        var fullUrls: Set<String> = []
        var records: Set<String> = []
        for entry in entries {
            let path = "Bundle.entry[\(entry.index)]"
            if let problem = entry.problem { throw problem }
            if let fullUrl = entry.fullUrl, !fullUrls.insert(fullUrl).inserted {
                throw Issue(
                    .duplicate, at: path + ".fullUrl", "Two entries have the same fullUrl")
            }
            if let record = entry.request?.interaction.changedTarget,
                !records.insert(record).inserted
            {
                throw Issue(
                    .duplicate, at: path + ".request.url", "Two entries change the same record")
            }
        }
    }
}
