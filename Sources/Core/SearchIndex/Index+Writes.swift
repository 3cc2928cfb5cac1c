package import LedgerCore
import SQLite

extension SearchEntry {
    /// Its tokens are a subject and then a time.
    fileprivate static let revisionParameter = "cairn-revised"

    /// The entry by which `Index.lastWritten` finds a version after a record's first. First
    /// versions need none, because a subject's keys are in the order of creation.
    ///
    /// - Parameter subject: `IndexableVersion.subject` in hexadecimal.
    package static func revision(subject: String, atMs ms: Int64) -> SearchEntry {
        let time = withUnsafeBytes(of: RecordSeries.time(ms).bigEndian) { Hex.encode($0) }
        return SearchEntry(revisionParameter, .token(system: nil, code: subject + time))
    }
}

extension Index {
    /// The records of a subject that were created, updated or deleted last, the latest first. The
    /// older part of a long chart is not read.
    ///
    /// - Parameter admits: MUST leave out records that were not created in the order of their
    ///   times, such as copies. It must not query the index.
    package func lastWritten(
        about subject: Identifier, sinceMs: Int64, limit: Int,
        admits: (IndexRow) throws -> Bool
    ) throws -> [IndexRow] {
        try read { db in
            let postings = try Postings(db)
            var rows = [Int64: IndexRow]()
            func takeLatest(_ prefix: PostingKey) throws {
                var count = 0
                try postings.forEachSorted(KeyScan(prefix), isDescending: true) { key in
                    guard let row = try resources([key.resource], db).first, try admits(row)
                    else { return true }
                    guard row.lastUpdatedMs >= sinceMs else { return false }
                    rows[key.resource] = row
                    count += 1
                    return count < limit
                }
            }
            let revised = try names.number(.parameter, SearchEntry.revisionParameter, db)
            for type in try listedTypes(of: subject, postings) {
                // The keys of deleted records sort after these, whatever their age.
                try takeLatest(PostingKey.subject(subject).name(type).name(0))
                if let revised {
                    let tokens = PostingKey(.token, type, revised, IndexNames.none)
                    try takeLatest(tokens.textPrefix(subject.description.utf8))
                }
                // A deleted record has no entries.
                let deleted = try db.all(
                    Self.selectDeletedSince,
                    [.integer(type), .integer(sinceMs), .blob(subject.bytes)]
                ) { $0.integer(0) }
                for (id, row) in zip(deleted, try resources(deleted, db)) where try admits(row) {
                    rows[id] = row
                }
            }
            return rows.sorted {
                ($0.value.lastUpdatedMs, $0.key) > ($1.value.lastUpdatedMs, $1.key)
            }
            .prefix(limit).map(\.value)
        }
    }

    private static let selectDeletedSince = """
        SELECT id FROM resources INDEXED BY resources_by_time
        WHERE type = ? AND deleted = 1 AND last_updated >= ? AND subject = ?
        """

    /// The numbers of the types of which a subject has records, without the unlisted type.
    private func listedTypes(of subject: Identifier, _ postings: Postings) throws -> [Int64] {
        let all = PostingKey.subject(subject)
        var scan = KeyScan(all)
        var types = [Int64]()
        var isComplete = false
        while !isComplete {
            let rest = scan
            isComplete = try postings.forEachSorted(rest) { key in
                var reader = KeyReader(key, after: all.bytes.count)
                let type = reader.name()
                types.append(type)
                scan.lower = all.name(type).end
                return false
            }
        }
        let unlisted = try names.number(.type, Index.unlistedType, postings.db)
        return types.filter { $0 != unlisted }
    }
}
