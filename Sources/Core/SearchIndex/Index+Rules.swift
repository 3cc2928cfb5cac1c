import Foundation
import GRDB
package import LedgerCore

/// One rule about who may see a subject's records, in the caller's own form.
package struct StoredRule: Hashable, Sendable {
    /// The person or member to whom the rule applies; `nil` for everybody.
    package var audience: Identifier?
    /// Whether it may hide something.
    package var forbids: Bool
    package var bytes: [UInt8]

    package init(for audience: Identifier?, forbids: Bool, bytes: [UInt8]) {
        self.audience = audience
        self.forbids = forbids
        self.bytes = bytes
    }
}

/// All rules about a subject that come from one source.
package struct SourcedRules: Hashable, Sendable {
    package var source: Digest
    package var subject: Identifier
    package var rules: [StoredRule]

    package init(from source: Digest, about subject: Identifier, _ rules: [StoredRule]) {
        self.source = source
        self.subject = subject
        self.rules = rules
    }
}

/// The row id range of the rules for one subject and audience, which keeps them adjacent and quick
/// to find. Rules of others may share the range.
private struct RulePlace {
    let low: Int64
    private static let idBits: Int64 = 24
    private static let audienceBits: Int64 = 11

    init(_ subject: Identifier, _ audience: Identifier?) {
        func start(_ id: Identifier?) -> Int64 {
            (id?.bytes.prefix(4) ?? []).reduce(0) { $0 << 8 | Int64($1) }
        }
        let audience = start(audience) & (1 << RulePlace.audienceBits - 1)
        low = ((start(subject) >> 4) << RulePlace.audienceBits | audience) << RulePlace.idBits
    }

    var high: Int64 { low + (1 << RulePlace.idBits - 1) }

    /// Where all rules about a subject lie.
    static func all(of subject: Identifier) -> ClosedRange<Int64> {
        let first = RulePlace(subject, nil).low
        return first...first + (1 << (audienceBits + idBits) - 1)
    }

    /// Candidate row ids for a rule, in probing order.
    func ids(_ source: Digest, _ number: Int) -> some Sequence<Int64> {
        let first = source.bytes.suffix(3).reduce(0) { $0 << 8 | Int64($1) } + Int64(number)
        return (0..<1 << RulePlace.idBits).lazy.map { [low] in
            low + (first + $0) & (1 << RulePlace.idBits - 1)
        }
    }
}

/// A filter of the audiences that a subject's rules name, two bytes each, to skip needless lookups.
/// It is stored without a source among the rules for everybody, which are read anyway. It may have
/// stale entries.
private struct RuleReaders {
    static let source = Data()

    private(set) var bytes: [UInt8]

    init(_ bytes: Data?) { self.bytes = bytes.map { [UInt8]($0) } ?? [] }

    func mayHave(_ audience: Identifier) -> Bool {
        let mark = audience.bytes.suffix(2)
        let (high, low) = (mark[mark.startIndex], mark[mark.startIndex + 1])
        return stride(from: 1, to: bytes.count, by: 2).contains {
            bytes[$0] == low && bytes[$0 - 1] == high
        }
    }

    mutating func add(_ audience: Identifier) {
        if !mayHave(audience) { bytes += audience.bytes.suffix(2) }
    }
}

extension Index {
    /// The rules about a subject for everybody or for one of `audiences`, in a stable order. Reads
    /// no other rules. Within a query it sees the same commit.
    package func rules(
        of subject: Identifier, for audiences: [Identifier]
    ) throws -> [(source: Digest, bytes: [UInt8])] {
        try look { db in
            let statement = try db.cachedStatement(
                sql: """
                    SELECT source, bytes FROM rules
                    WHERE id BETWEEN ? AND ? AND subject = ? AND audience = ?
                    ORDER BY source, number
                    """)
            func read(_ audience: Identifier?) throws -> [(source: Data, bytes: Data)] {
                let place = RulePlace(subject, audience)
                let rows = try Row.fetchCursor(
                    statement,
                    arguments: [
                        place.low, place.high, Data(subject.bytes), Data(audience?.bytes ?? []),
                    ])
                return try Array(rows.map { ($0[0], $0[1]) })
            }
            var found = try read(nil)
            // The `RuleReaders` row has an empty source, so it sorts first.
            if let first = found.first, first.source == RuleReaders.source {
                found.removeFirst()
                let readers = RuleReaders(first.bytes)
                for audience in audiences where readers.mayHave(audience) {
                    found += try read(audience)
                }
            }
            return try found.map { rule in
                guard let source = Digest(rule.source) else {
                    throw IndexError.malformed(table: "rules", row: 0)
                }
                return (source, [UInt8](rule.bytes))
            }
        }
    }

    /// Where all rules come from.
    package var ruleSources: Set<Digest> {
        get throws {
            try look { db in
                var sources: Set<Digest> = []
                let found = try Data.fetchCursor(db, sql: "SELECT DISTINCT source FROM rules")
                while let source = try found.next() {
                    if let source = Digest(source) { sources.insert(source) }
                }
                return sources
            }
        }
    }

    /// Whether any rule may hide something.
    package var hasForbiddingRules: Bool {
        get throws {
            try look { db in
                try Bool.fetchOne(
                    db, sql: "SELECT EXISTS (SELECT 1 FROM rules WHERE forbids = 1)") ?? false
            }
        }
    }

    /// Replaces the rules of each source and subject, in one transaction. Unchanged rules are not
    /// rewritten, because every start sets all rules again.
    package func setRules(_ all: [SourcedRules]) throws {
        try write { db in
            let deletion = try db.cachedStatement(
                sql: "DELETE FROM rules WHERE source = ? AND subject = ?")
            let known = try db.cachedStatement(
                sql: """
                    SELECT audience, forbids, bytes FROM rules WHERE source = ? AND subject = ?
                    ORDER BY number
                    """)
            let taken = try db.cachedStatement(sql: "SELECT 1 FROM rules WHERE id = ?")
            let insertion = try db.cachedStatement(
                sql: "INSERT INTO rules VALUES (?, ?, ?, ?, ?, ?, ?)")
            var named: [Identifier: [Identifier]] = [:]
            for sourced in all {
                let (source, subject) = (Data(sourced.source.bytes), Data(sourced.subject.bytes))
                let old = try Row.fetchAll(known, arguments: [source, subject]).map { row in
                    StoredRule(
                        for: row.identifier(0), forbids: row[1], bytes: [UInt8](row[2] as Data))
                }
                if old == sourced.rules { continue }
                named[sourced.subject, default: []] += sourced.rules.compactMap(\.audience)
                try deletion.execute(arguments: [source, subject])
                for (number, rule) in sourced.rules.enumerated() {
                    let place = RulePlace(sourced.subject, rule.audience)
                    let id = try place.ids(sourced.source, number).first {
                        try Int.fetchOne(taken, arguments: [$0]) == nil
                    }
                    try insertion.execute(
                        arguments: [
                            id, subject, Data(rule.audience?.bytes ?? []), source, number,
                            rule.forbids, Data(rule.bytes),
                        ])
                }
            }
            for (subject, audiences) in named where !audiences.isEmpty {
                try name(audiences, subject, db)
            }
        }
    }

    /// Adds audiences to a subject's `RuleReaders`.
    private func name(_ audiences: [Identifier], _ subject: Identifier, _ db: Database) throws {
        let old = try Row.fetchOne(
            db, sql: "SELECT id, bytes FROM rules WHERE source = ? AND subject = ?",
            arguments: [RuleReaders.source, Data(subject.bytes)])
        var readers = RuleReaders(old?[1])
        for audience in audiences { readers.add(audience) }
        let place: Int64? =
            try old?[0]
            ?? RulePlace(subject, nil).ids(.zero, 0).first {
                try Int.fetchOne(db, sql: "SELECT 1 FROM rules WHERE id = ?", arguments: [$0])
                    == nil
            }
        try db.execute(
            sql: "INSERT OR REPLACE INTO rules VALUES (?, ?, ?, ?, 0, 0, ?)",
            arguments: [
                place, Data(subject.bytes), Data(), RuleReaders.source, Data(readers.bytes),
            ])
    }

    /// Deletes all rules from a source, and the `RuleReaders` of subjects left without rules.
    package func removeRules(from source: Digest) throws {
        try write { db in
            let subjects = try Data.fetchAll(
                db, sql: "SELECT DISTINCT subject FROM rules WHERE source = ?",
                arguments: [Data(source.bytes)])
            try db.execute(
                sql: "DELETE FROM rules WHERE source = ?", arguments: [Data(source.bytes)])
            for subject in subjects.compactMap({ Identifier($0) }) {
                let places = RulePlace.all(of: subject)
                let bytes = Data(subject.bytes)
                let others = try Int.fetchOne(
                    db,
                    sql: """
                        SELECT 1 FROM rules
                        WHERE id BETWEEN ? AND ? AND subject = ? AND source <> ? LIMIT 1
                        """,
                    arguments: [places.lowerBound, places.upperBound, bytes, RuleReaders.source])
                guard others == nil else { continue }
                try db.execute(
                    sql: "DELETE FROM rules WHERE source = ? AND subject = ?",
                    arguments: [RuleReaders.source, bytes])
            }
        }
    }
}
