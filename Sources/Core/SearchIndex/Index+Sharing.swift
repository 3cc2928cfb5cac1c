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
    /// The versions of a subject's records after `place`, in order. If `records` is given, it
    /// selects the records instead, regardless of subject.
    package func versions(
        ofSubject subject: Identifier, records: [Identifier] = [], after place: VersionPlace,
        limit: Int
    ) throws -> [IndexVersionRow] {
        let places = SQLValue.placeholders(records.count)
        let whose =
            records.isEmpty
            ? "r.subject = ? AND \(try look(isListed))" : "r.record IN (\(places))"
        var values = (records.isEmpty ? [subject] : records).map(SQLValue.identifier)
        values += [
            .integer(Int64(clamping: place.height)), .blob(place.locator?.bytes ?? []), .int(limit),
        ]
        return try versions(
            whose + " AND (v.height, v.locator) > (?, ?) ORDER BY v.height, v.locator LIMIT ?",
            values)
    }

    /// Adds copies of other members' records, outside any block. The applied height is unchanged,
    /// so it does not reveal whether a crash undid this.
    package func add(_ versions: [IndexableVersion]) throws {
        try write { db in
            let height = try db.integer(IndexSchema.selectHeight)
            var batch = IndexBatch(appliedHeight: UInt64(clamping: height ?? 0))
            batch.versions = versions
            var writer = try IndexWriter(db, names)
            try writer.apply(batch)
        }
    }
}
