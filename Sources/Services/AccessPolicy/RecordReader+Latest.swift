import AccessAudit
package import LedgerCore
import NodeSupport
package import RecordStore
import SearchIndex

/// Narrows the records that `RecordReader.latest` considers.
package struct CodeFilter: Sendable {
    fileprivate let clause: IndexClause

    /// A token parameter with one of these codes, in any system.
    package static func codes(_ parameter: String, _ codes: [String], negated: Bool = false) -> Self
    {
        let matches = codes.map { TokenMatch.anySystem(code: $0) }
        return Self(clause: .token(parameter: parameter, anyOf: matches, negated: negated))
    }
}

extension RecordReader {
    /// A person's most recent records by clinical time, newest first, to be opened. Older records
    /// cost no access decision.
    ///
    /// - Returns: also whether the caller may read older ones.
    package func latest(
        ofPatient patient: Identifier, types: [String], where filters: [CodeFilter] = [],
        atMost limit: Int
    ) throws -> (rows: [VersionRow], hasOlder: Bool) {
        let person = try combined(patient)
        let clauses = [.subject(anyOf: person.subjects)] + filters.map(\.clause)
        let all = try types.flatMap {
            try records.index.rows(IndexQuery(type: $0, clauses: clauses, limit: .max), in: .whole)
        }
        let times = all.map(\.data.dataMs)
        var visible = [FoundRecord]()
        for place in all.indices.sorted(by: { (times[$0], $0) > (times[$1], $1) }) {
            if try mayRead(all[place]) { visible.append(all[place]) }
            if visible.count > limit { break }
        }
        let newest = visible.prefix(limit)
        let superseded = try Dictionary(grouping: newest, by: \.row.type).values
            .flatMap { try duplicates(among: $0).keys }
        let shown = try newest.filter {
            try !superseded.contains($0.row.record) && note(.opening, $0)
        }
        return (shown.map(\.row), visible.count > limit)
    }

    /// Opens versions that this reader returned, and counts those that cannot be read now.
    package func readable(_ rows: [VersionRow]) async throws
        -> (versions: [StoredVersion], unread: Int)
    {
        let start = ContinuousClock.now
        await bring(rows)
        var (versions, shares) = ([StoredVersion](), Set<Digest>())
        for row in rows {
            do {
                let stored = try await opened(row, inForce: shares)
                if let share = stored.sidecar.origin?.share { shares.insert(share) }
                versions.append(stored)
            } catch let error as NodeError where error.isOfOne(since: start) {
                continue
            }
        }
        return (versions, rows.count - versions.count)
    }
}
