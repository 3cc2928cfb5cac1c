package import LedgerCore
package import LedgerRuntime
import NodeSupport
package import SearchIndex

/// The record in which a feature keeps a value about a patient; see `PatientRecordStore`.
///
/// All features' values have this one type, so that it says nothing of what they are. The index
/// leaves them out of every listing and of look-ups by type and id, and the access decision refuses
/// them to everybody. They are found by their keys alone.
package enum PrivateRecord {
    package static let type = Index.unlistedType
    /// The key of a record that waits for its erasure.
    package static let removedKey = "removed"
    /// The internal index parameter for its keys.
    package static let parameter = "cairn-private"

    /// The key of a record that is erased with another one.
    package static func key(following source: Identifier) -> String { "follows/\(source)" }
}

extension VersionRow {
    /// Whether it is a ``PrivateRecord``.
    package var isPrivate: Bool { type == PrivateRecord.type }
}

extension RecordIndex {
    /// Keys in one query.
    private static let keysMax = 256

    /// The private records that have one of these keys, the oldest first for each 256 keys.
    ///
    /// - Parameter clauses: what else must hold, such as `CopyMark.absent`.
    package func privateRecords(
        withKeys keys: [String], _ clauses: [IndexClause] = [CopyMark.absent]
    ) throws -> [FoundRecord] {
        try stride(from: 0, to: keys.count, by: Self.keysMax).flatMap { start in
            let keyed = IndexClause.token(
                parameter: PrivateRecord.parameter,
                anyOf: keys[start...].prefix(Self.keysMax).map { .noSystem(code: $0) })
            let query = IndexQuery(
                type: PrivateRecord.type, clauses: [keyed] + clauses, limit: .max)
            return try rows(query, in: .whole)
        }
    }

    /// This member's private records that are erased with some records, directly or in turn.
    package func privateRecords(following sources: [Identifier]) throws -> [FoundRecord] {
        var found = [FoundRecord]()
        var seen = Set(sources)
        var next = sources
        while !next.isEmpty {
            let more = try privateRecords(withKeys: next.map(PrivateRecord.key(following:)))
                .filter { seen.insert($0.row.record).inserted }
            found += more
            next = more.map(\.row.record)
        }
        return found
    }
}

extension LedgerState {
    /// The member of a transaction's author, who is a person or a node.
    package func authorsMember(_ author: Identifier) throws -> Identifier? {
        try PeopleDirectory(state: self).person(author)?.member
            ?? node(author).flatMap { Identifier($0.description_p.member) }
    }
}
