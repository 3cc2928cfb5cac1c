import Foundation
import GRDB
package import LedgerCore

/// The place of a version among all: block by block, in one block by their locators.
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
    /// Versions of a subject's records after a place, in order; with `records`, of these alone,
    /// whosever they are.
    package func versions(
        ofSubject subject: Identifier, records: [Identifier] = [], after place: VersionPlace,
        limit: Int
    ) throws -> [IndexVersionRow] {
        let places = Array(repeating: "?", count: records.count).joined(separator: ", ")
        let whose =
            records.isEmpty
            ? "r.subject = ? AND \(try look(isListed))" : "r.record IN (\(places))"
        var arguments: StatementArguments =
            records.isEmpty
            ? [Data(subject.bytes)] : StatementArguments(records.map { Data($0.bytes) })
        arguments += [Int64(clamping: place.height), Data(place.locator?.bytes ?? []), limit]
        return try versions(
            whose + " AND (v.height, v.locator) > (?, ?) ORDER BY v.height, v.locator LIMIT ?",
            arguments)
    }

    /// Adds versions beside the blocks: copies of other members' records. The index stays as far as
    /// it is, so that nothing says whether a loss of power has undone this.
    package func add(_ versions: [IndexableVersion]) throws {
        guard let writer else {
            throw DatabaseError(resultCode: .SQLITE_READONLY, message: "read-only copy")
        }
        try IndexError.naming {
            try writer.write { db in
                let height = try Int64.fetchOne(
                    db, sql: "SELECT value FROM meta WHERE key = 'applied_height'")
                var batch = IndexBatch(appliedHeight: UInt64(clamping: height ?? 0))
                batch.versions = versions
                var writer = try IndexWriter(db, names)
                try writer.apply(batch)
            }
        }
    }
}
