package import LedgerCore
import SQLite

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

    /// An unused row id for a rule, found by linear probing; NULL if the range is full.
    func freeID(_ source: Digest, _ number: Int, _ db: Database) throws -> SQLValue {
        let first = source.bytes.suffix(3).reduce(0) { $0 << 8 | Int64($1) } + Int64(number)
        for step in Int64(0)..<1 << RulePlace.idBits {
            let id = SQLValue.integer(low + (first + step) & (1 << RulePlace.idBits - 1))
            if try db.integer("SELECT 1 FROM rules WHERE id = ?", [id]) == nil { return id }
        }
        return .null
    }
}

/// A filter of the audiences that a subject's rules name, two bytes each, to skip needless lookups.
/// It is stored without a source among the rules for everybody, which are read anyway. It may have
/// stale entries.
private struct RuleReaders {
    static let source: [UInt8] = []

    private(set) var bytes: [UInt8]

    init(_ bytes: [UInt8]) { self.bytes = bytes }

    func mayHave(_ audience: Identifier) -> Bool {
        let mark = audience.bytes.suffix(2)
        let high = mark[mark.startIndex]
        let low = mark[mark.startIndex + 1]
        return stride(from: 1, to: bytes.count, by: 2).contains {
            bytes[$0] == low && bytes[$0 - 1] == high
        }
    }

    mutating func add(_ audience: Identifier) {
        if !mayHave(audience) { bytes += audience.bytes.suffix(2) }
    }
}

extension Index {
    private static let deleteRules = "DELETE FROM rules WHERE source = ? AND subject = ?"

    /// The rules about a subject for everybody or for one of `audiences`, in a stable order. Reads
    /// no other rules. Within a query it sees the same commit.
    package func rules(
        of subject: Identifier, for audiences: [Identifier]
    ) throws -> [(source: Digest, bytes: [UInt8])] {
        try look { db in
            func read(_ audience: Identifier?) throws -> [(source: [UInt8], bytes: [UInt8])] {
                let place = RulePlace(subject, audience)
                return try db.all(
                    """
                    SELECT source, bytes FROM rules
                    WHERE id BETWEEN ? AND ? AND subject = ? AND audience = ?
                    ORDER BY source, number
                    """,
                    [
                        .integer(place.low), .integer(place.high), .blob(subject.bytes),
                        .blob(audience?.bytes ?? []),
                    ]
                ) { ($0.bytes(0), $0.bytes(1)) }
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
                return (source, rule.bytes)
            }
        }
    }

    /// Where all rules come from.
    package var ruleSources: Set<Digest> {
        get throws {
            try look { db in
                var sources: Set<Digest> = []
                let found = try db.rows("SELECT DISTINCT source FROM rules")
                while let row = try found.next() {
                    if let source = Digest(row.buffer(0)) { sources.insert(source) }
                }
                return sources
            }
        }
    }

    /// Visits all rules, in no order.
    package func forEachRule(
        _ visit: (_ subject: Identifier, _ source: Digest, _ bytes: [UInt8]) throws -> Void
    ) throws {
        try look { db in
            let found = try db.rows("SELECT subject, source, bytes FROM rules")
            while let row = try found.next() {
                // A `RuleReaders` row has no source.
                guard let subject = row.identifier(0), let source = Digest(row.buffer(1)) else {
                    continue
                }
                try visit(subject, source, row.bytes(2))
            }
        }
    }

    /// Whether any rule may hide something.
    package var hasForbiddingRules: Bool {
        get throws { try look { try $0.integer("SELECT 1 FROM rules WHERE forbids = 1") != nil } }
    }

    /// Replaces the rules of each source and subject, in one transaction. Unchanged rules are not
    /// rewritten, because every start sets all rules again.
    package func setRules(_ all: [SourcedRules]) throws {
        try write { db in
            var named: [Identifier: [Identifier]] = [:]
            for sourced in all {
                let source = SQLValue.blob(sourced.source.bytes)
                let subject = SQLValue.blob(sourced.subject.bytes)
                let old = try db.all(
                    """
                    SELECT audience, forbids, bytes FROM rules WHERE source = ? AND subject = ?
                    ORDER BY number
                    """, [source, subject]
                ) {
                    StoredRule(
                        for: $0.identifier(0), forbids: $0.integer(1) != 0, bytes: $0.bytes(2))
                }
                if old == sourced.rules { continue }
                named[sourced.subject, default: []] += sourced.rules.compactMap(\.audience)
                try db.run(Self.deleteRules, [source, subject])
                for (number, rule) in sourced.rules.enumerated() {
                    let place = RulePlace(sourced.subject, rule.audience)
                    try db.run(
                        "INSERT INTO rules VALUES (?, ?, ?, ?, ?, ?, ?)",
                        [
                            place.freeID(sourced.source, number, db), subject,
                            .blob(rule.audience?.bytes ?? []), source, .int(number),
                            .bool(rule.forbids), .blob(rule.bytes),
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
        let old = try db.first(
            "SELECT id, bytes FROM rules WHERE source = ? AND subject = ?",
            [.blob(RuleReaders.source), .blob(subject.bytes)]
        ) { (id: SQLValue.integer($0.integer(0)), bytes: $0.bytes(1)) }
        var readers = RuleReaders(old?.bytes ?? [])
        for audience in audiences { readers.add(audience) }
        let id = try old?.id ?? RulePlace(subject, nil).freeID(.zero, 0, db)
        try db.run(
            "INSERT OR REPLACE INTO rules VALUES (?, ?, ?, ?, 0, 0, ?)",
            [id, .blob(subject.bytes), .blob([]), .blob(RuleReaders.source), .blob(readers.bytes)])
    }

    /// Deletes all rules from a source, and the `RuleReaders` of subjects left without rules.
    package func removeRules(from source: Digest) throws {
        try write { db in
            let subjects = try db.all(
                "SELECT DISTINCT subject FROM rules WHERE source = ?", [.blob(source.bytes)]
            ) { $0.identifier(0) }
            try db.run("DELETE FROM rules WHERE source = ?", [.blob(source.bytes)])
            for case let subject? in subjects {
                let places = RulePlace.all(of: subject)
                let key: [SQLValue] = [.blob(RuleReaders.source), .blob(subject.bytes)]
                let others = try db.integer(
                    """
                    SELECT 1 FROM rules
                    WHERE id BETWEEN ? AND ? AND source <> ? AND subject = ? LIMIT 1
                    """, [.integer(places.lowerBound), .integer(places.upperBound)] + key)
                if others == nil { try db.run(Self.deleteRules, key) }
            }
        }
    }
}
