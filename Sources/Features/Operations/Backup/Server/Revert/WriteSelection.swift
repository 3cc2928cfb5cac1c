import CairnKit

/// The transactions that an undo concerns, found on the ledger.
struct WriteSelection {
    struct Written {
        let id: Digest
        let author: Identifier
        let timeMs: UInt64
        let records: [Identifier]
    }

    /// How far back an import is looked for by its file's name.
    private static let importWindow = Duration.days(14)
    /// A longer pause separates two imports of files with one name.
    private static let importPause = Duration.seconds(3)
    private static let recordsMax = 200_000

    /// The newest first.
    let transactions: [Written]

    /// Their records, the last written first, so that each is undone before what it refers to.
    var records: [Identifier] {
        var seen = Set<Identifier>()
        return transactions.flatMap(\.records).filter { seen.insert($0).inserted }
    }

    /// A person's writes.
    init(by person: Identifier, during period: ClosedRange<UInt64>, _ records: Records) async throws
    {
        var found = [Written]()
        try await Self.scan(period, records) { written in
            if written.author == person { found.append(written) }
            return true
        }
        try self.init(found)
    }

    /// The import that a Provenance describes, or the newest one of a file with this name.
    ///
    /// - Parameter sinceMs: takes all imports of that name since then.
    init(import name: String, sinceMs: UInt64?, untilMs: UInt64, _ reader: RecordReader)
        async throws
    {
        let records = reader.records
        let named = try records.index.version(ofImport: String(name.trimmingPrefix("Provenance/")))
        let namedMs = named.map { UInt64(clamping: $0.lastUpdatedMs) }
        let startMs =
            sinceMs ?? max(namedMs ?? untilMs, Self.importWindow.ms) - Self.importWindow.ms
        var found = [Written]()
        var sources = Set<String>()
        try await Self.scan(min(startMs, untilMs)...untilMs, records) { written in
            if let named {
                if try records.index.transaction(of: named) == written.id { found = [written] }
                return found.isEmpty
            }
            let isApart =
                found.last.map { written.timeMs + Self.importPause.ms < $0.timeMs } == true
            guard sinceMs != nil || !isApart else { return false }
            guard let source = try await Self.source(named: name, of: written, reader) else {
                return true
            }
            // An import has each row or message once.
            guard sinceMs != nil || sources.insert(source).inserted else { return false }
            found.append(written)
            return true
        }
        guard !found.isEmpty else {
            throw NodeError(
                .notFound,
                "no import of that name that you may read was found since "
                    + Instant.format(Int64(clamping: startMs)),
                hint: "give an earlier --since. FHIR files leave no note of their name: undo them "
                    + "with --person, --since and --until")
        }
        try self.init(found)
    }

    private init(_ transactions: [Written]) throws {
        self.transactions = transactions
        guard transactions.reduce(0, { $0 + $1.records.count }) <= Self.recordsMax else {
            throw NodeError(
                .tooLarge, "that is more than \(Self.recordsMax) writes",
                hint: "undo them in parts with --since and --until, the newest first")
        }
    }

    /// The file's path and the place in it, if a transaction imports from a file of this name.
    private static func source(named name: String, of written: Written, _ reader: RecordReader)
        async throws -> String?
    {
        for record in written.records {
            guard let row = try reader.records.index.version(record: record, 1),
                row.type == "Provenance", row.isImportNote,
                try reader.records.index.transaction(of: row) == written.id,
                try reader.records.index.found(record: record).map(reader.mayRead) == true
            else { continue }
            let source =
                try await reader.records.open(row, for: .rewrite).parsed()["entity"]?.first?[
                    "what"]?["display"]?
                .string ?? ""
            let file = name.split(separator: "/").last ?? ""
            if ("/\(source), ").contains("/\(file), ") { return source }
        }
        return nil
    }

    /// Visits the transactions that wrote records, the newest first, until `visit` returns `false`.
    private static func scan(
        _ period: ClosedRange<UInt64>, _ records: Records, visit: (Written) async throws -> Bool
    ) async throws {
        var height = records.committer.engine.heads.height
        while height > 0, let block = try records.reader.block(height) {
            try Task.checkCancellation()
            height -= 1
            let timeMs = try Header(bytes: block.headerBytes).timeMs
            guard timeMs >= period.lowerBound else { return }
            guard timeMs <= period.upperBound else { continue }
            for transaction in try block.executedSubmissions().flatMap(\.transactions).reversed()
            where transaction.intent.contract == Contracts.Name.records.rawValue {
                guard
                    let command: WireRecordsCommand = try? Contracts.command(
                        transaction.intent.command)
                else { continue }
                let written = Written(
                    id: transaction.id, author: transaction.intent.author, timeMs: timeMs,
                    records: command.writes.compactMap { Identifier($0.record) })
                guard try await visit(written) else { return }
            }
        }
    }
}

extension RecordIndex {
    /// The first version of an import's Provenance.
    fileprivate func version(ofImport id: String) throws -> VersionRow? {
        guard let row = try current(type: "Provenance", fhirID: id), row.isImportNote else {
            return nil
        }
        return try version(record: row.record, 1)
    }
}
