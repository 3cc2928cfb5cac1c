package import LedgerCore
import SQLite

/// A scope's bound for work that takes its candidates from somewhere other than a query.
extension Index {
    /// Does work that asks of many records of a type whether a scope admits them, at the cost of a
    /// search. A record that is not indexed may pass.
    ///
    /// - Parameter work: MAY be called again, and then its earlier result is dropped.
    package func judging<Result>(
        _ type: String, in scope: IndexScope,
        _ work: (_ admits: (Identifier) throws -> Bool) throws -> Result
    ) throws -> Result {
        try Attempt.choose(for: IndexQuery(type: type), in: scope) { attempt in
            let among = try attempt.reach.flatMap { try recordIDs(within: $0.clause, type: type) }
            func admits(_ record: Identifier) throws -> Bool {
                guard among?.contains(record) ?? true, attempt.mayVisit() else { return false }
                guard let row = try resource(record: record) else { return true }
                return try attempt.admits(row, in: scope)
            }
            return try work(admits)
        }
    }

    private func recordIDs(within bound: IndexClause, type: String) throws -> Set<Identifier>? {
        try read { db in
            guard let ids = try resources(within: bound, type: type, db) else { return nil }
            return Set(try resources(ids, db).map(\.record))
        }
    }

    /// At least the resources that match a scope's bound, and the deleted ones, which have no
    /// entries to match; `nil` if they are too many to sort.
    func resources(within bound: IndexClause, type: String, _ db: Database) throws -> [Int64]? {
        guard let number = try names.number(.type, type, db) else { return [] }
        let clause = try CompiledClause(bound, type: number, names, db)
        guard let seek = try ClauseSeek(clause, type: number, db) else { return nil }
        var ids = try db.all(
            "SELECT id FROM resources WHERE type = ? AND deleted = 1 LIMIT ?",
            [.integer(number), .int(planning.manyRows)]
        ) { $0.integer(0) }
        try seek.forEach(Postings(db)) { id in
            ids.append(id)
            return ids.count < planning.manyRows
        }
        return ids.count < planning.manyRows ? ids.sortedUniquely() : nil
    }
}
