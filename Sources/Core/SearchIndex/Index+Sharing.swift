package import LedgerCore
import SQLite

/// A version's position in the total order: by block height, then by locator.
package struct VersionPlace: Hashable, Sendable {
    package var height: UInt64
    /// `nil` comes before all.
    package var locator: Identifier?

    package init(height: UInt64, locator: Identifier?) {
        self.height = height
        self.locator = locator
    }
}

extension Index {
    private static let selectId = "SELECT id FROM resources r " + Postings.ofRecord
    private static let selectAfter =
        IndexVersionRow.select {
            "r.id IN (SELECT value FROM json_each(?1)) AND (\($0).height, \($0).locator) > (?2, ?3)"
        } + " ORDER BY height, locator LIMIT ?4"

    /// The versions of a subject's records after `place`, in order. If `records` is given, it
    /// selects the records instead, regardless of subject.
    package func versions(
        ofSubject subject: Identifier, records: [Identifier] = [], after place: VersionPlace,
        limit: Int
    ) throws -> [IndexVersionRow] {
        try look { db in
            let postings = try Postings(db)
            let ids =
                records.isEmpty
                ? try postings.resources([listedRecords(of: subject, db)])
                : try records.compactMap {
                    try postings.row(Self.selectId, record: $0) { $0.integer(0) }
                }
            let values: [SQLValue] = [
                ids.json, .integer(Int64(clamping: place.height)),
                .blob(place.locator?.bytes ?? []), .int(limit),
            ]
            return try db.all(Self.selectAfter, values) { try version($0, db) }
        }
    }

    /// Adds copies of other members' records, outside any block. The applied height is unchanged,
    /// so it does not reveal whether a crash undid this.
    package func add(_ versions: [IndexableVersion]) throws {
        try write { db in
            let height = try db.integer(IndexSchema.selectHeight)
            var batch = IndexBatch(appliedHeight: UInt64(clamping: height ?? 0))
            batch.versions = versions
            var writer = try IndexWriter(db, self)
            try writer.apply(batch)
        }
    }
}
