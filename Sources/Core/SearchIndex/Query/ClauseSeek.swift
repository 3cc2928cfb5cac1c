import LedgerCore
import SQLite

/// The SQL that finds the resources of a clause by index seeks.
struct ClauseSeek {
    struct Condition {
        let sql: String
        let arguments: [SQLValue]
        /// Whether it fixes every column of the key before the resource.
        var isWholeKey = false
    }

    /// Their union gives the row ids of undeleted resources, possibly with duplicates.
    private var selects: [Condition]
    /// The common table expressions of chains. SQLite's parser takes few nested selects.
    private var tables: [Condition] = []
    /// Selects that count the rows that `selects` would visit, if those are much cheaper.
    private var work: [Condition]?
    /// The table and key condition (after type and parameter) to scan, if that yields each resource
    /// once and in order.
    private(set) var ordered: (table: String, condition: String)?
    /// `false` if the seek also finds resources that do not match the clause.
    private(set) var isExact = true
    /// Whether it looks at every value of its parameter.
    private(set) var looksAtAll = false

    var sql: String {
        let union = selects.map(\.sql).joined(separator: " UNION ALL ")
        return tables.isEmpty ? union : "WITH \(tables.map(\.sql).joined(separator: ", ")) \(union)"
    }

    var arguments: [SQLValue] { (tables + selects).flatMap(\.arguments) }

    /// What to count to know its cost.
    var cost: ClauseSeek { ClauseSeek(selects: work ?? selects, tables: tables) }

    /// SQLite joins at most 500 selects.
    private static let unionMax = 400
    /// SQLite binds at most 32,766 variables. Chains through embedded resources repeat their
    /// values.
    private static let argumentsMax = 32_000

    /// `nil` for clauses without an index seek, such as negations.
    ///
    /// - Parameter steps: counts the chains, whose tables need names of their own.
    init?(_ clause: CompiledClause, type: Int64, steps: inout Int) {
        switch clause {
        case .entry(let parameter, let test): self.init(test, type, parameter)
        case .fhirId(let ids): self.init("type = ? AND fhir_id", type, ids.map(SQLValue.text))
        case .record(let records):
            self.init("+type = ? AND record", type, records.map(SQLValue.identifier))
        case .subject(let subjects):
            self.init("type = ? AND subject", type, subjects.map(SQLValue.identifier))
        case .lastUpdated(let matches):
            let conditions = matches.flatMap {
                $0.conditions(low: "last_updated", high: "last_updated", hasZones: false)
            }
            self.init(
                "SELECT id FROM resources WHERE type = ? AND deleted = 0 AND ", [type], conditions)
        case .link(let link): self.init(link, steps: &steps)
        case .not: return nil
        case .all(let parts):
            let seeks = parts.compactMap { ClauseSeek($0, type: type, steps: &steps) }
            guard let first = seeks.first else { return nil }
            self = first
            isExact = false
        case .any(let parts):
            let seeks = parts.compactMap { ClauseSeek($0, type: type, steps: &steps) }
            guard seeks.count == parts.count else { return nil }
            self.init(selects: seeks.flatMap(\.selects), tables: seeks.flatMap(\.tables))
            guard arguments.count <= ClauseSeek.argumentsMax else { return nil }
            work = seeks.flatMap { $0.work ?? $0.selects }
            isExact = seeks.allSatisfy(\.isExact)
            looksAtAll = seeks.contains(where: \.looksAtAll)
        }
        guard (1...ClauseSeek.unionMax).contains(selects.count) else { return nil }
    }

    /// The same rows, found now, for a seek that is too costly to run twice.
    func evaluated(_ db: Database) throws -> ClauseSeek {
        let ids = try db.texts(
            "WITH found(id) AS (\(sql)) SELECT json_group_array(DISTINCT id) FROM found", arguments)
        return ClauseSeek(
            selects: [
                Condition(sql: "SELECT value FROM json_each(?)", arguments: ids.map(SQLValue.text))
            ])
    }

    private init(selects: [Condition], tables: [Condition] = []) {
        self.selects = selects
        self.tables = tables
    }

    private init?(_ test: CompiledClause.Test, _ type: Int64, _ parameter: Int64) {
        switch test {
        case .token(let tokens):
            let groups = Dictionary(grouping: tokens.filter { !$0.isPrefix }, by: \.group)
            let conditions =
                groups.sorted { $0.key < $1.key }.map {
                    Condition(tokens: $0.value, type, parameter)
                }
                + tokens.filter(\.isPrefix).map {
                    Condition(codePrefix: $0.code ?? [], type, parameter)
                }
            self.init("tokens", type, parameter, conditions)
        case .string(let texts):
            self.init("strings", type, parameter, texts.map(Condition.init))
            isExact = texts.allSatisfy {
                switch $0.match {
                case .word, .suffix: false
                default: true
                }
            }
            looksAtAll =
                !isExact || texts.contains { if case .contains = $0.match { true } else { false } }
        case .date(let dates):
            let conditions = dates.flatMap {
                $0.conditions(low: "low", high: "high", hasZones: true)
            }
            self.init("dates", type, parameter, conditions)
            isExact = !dates.contains(where: \.isWallClock)
        case .reference(let targets):
            let groups = Dictionary(grouping: targets.filter { !$0.isPrefix }) { $0.type ?? -1 }
            let conditions =
                groups.sorted { $0.key < $1.key }.map { Condition(targets: $0.value) }
                + targets.filter(\.isPrefix).map { Condition("target", prefix: $0.id) }
            self.init("refs", type, parameter, conditions)
        case .exists, .text, .group, .otherToken: return nil
        }
    }

    /// Seeks a chain backwards from its far end, without applying the scope there.
    private init?(_ link: CompiledLink, steps: inout Int) {
        guard link.urlParameter == nil,
            let inner = ClauseSeek(link.inner, type: link.farType, steps: &steps)
        else { return nil }
        steps += 1
        let table = "step\(steps)"
        let union = inner.selects.map(\.sql).joined(separator: " UNION ALL ")
        let far = "FROM \(table) s CROSS JOIN resources f ON f.id = s.id CROSS JOIN"
        let sql =
            link.isReverse
            ? """
            SELECT n.id \(far) json_each(targets(f.entries,
                \(link.parameter), \(link.nearType))) j
            CROSS JOIN resources n ON n.type = \(link.nearType)
            AND n.fhir_id = j.value AND +n.deleted = 0
            """
            : """
            SELECT k.resource \(far) refs k
            ON k.type = \(link.nearType) AND k.parameter = \(link.parameter)
            AND k.target = f.fhir_id AND k.target_type = \(link.farType)
            """
        let named = Condition(
            sql: "\(table)(id) AS (SELECT DISTINCT * FROM (\(union)))",
            arguments: inner.selects.flatMap(\.arguments))
        self.init(selects: [Condition(sql: sql, arguments: [])], tables: inner.tables + [named])
        if link.isReverse { work = [Condition(sql: "SELECT id FROM \(table)", arguments: [])] }
        isExact = inner.isExact
        looksAtAll = inner.looksAtAll
    }

    private init(_ table: String, _ type: Int64, _ parameter: Int64, _ conditions: [Condition]) {
        let key = "type = ? AND parameter = ? AND "
        self.init("SELECT resource FROM \(table) WHERE " + key, [type, parameter], conditions)
        if conditions.count == 1, conditions[0].isWholeKey {
            ordered = (table, conditions[0].sql)
        }
    }

    private init(_ column: String, _ type: Int64, _ values: [SQLValue]) {
        let list = Condition(sql: "\(column) IN (\(places(values.count)))", arguments: values)
        self.init("SELECT id FROM resources WHERE +deleted = 0 AND ", [type], [list])
    }

    private init(_ select: String, _ key: [Int64], _ conditions: [Condition]) {
        self.init(
            selects: conditions.map {
                Condition(sql: select + $0.sql, arguments: key.map(SQLValue.integer) + $0.arguments)
            })
    }
}

private func places(_ count: Int) -> String { SQLValue.placeholders(count) }

extension CompiledClause.Token {
    /// Tokens of one group differ in the code alone.
    fileprivate var group: Int64 { code == nil ? -2 - (system ?? 0) : system ?? -1 }
}

extension ClauseSeek.Condition {
    /// Tokens of one group.
    fileprivate init(tokens: [CompiledClause.Token], _ type: Int64, _ parameter: Int64) {
        let codes = tokens.compactMap(\.code).map {
            SQLValue.text(String(decoding: $0, as: UTF8.self))
        }
        guard let system = tokens.first?.system else {
            sql = "\(Self.inAnySystem) AND code IN (\(places(codes.count)))"
            arguments = [.integer(type), .integer(parameter)] + codes
            return
        }
        guard !codes.isEmpty else {
            sql = "system = ?"
            arguments = [.integer(system)]
            return
        }
        sql = "system = ? AND code " + (codes.count == 1 ? "= ?" : "IN (\(places(codes.count)))")
        arguments = [.integer(system)] + codes
        isWholeKey = codes.count == 1
    }

    /// Targets of one type, or all without one.
    fileprivate init(targets: [CompiledClause.Target]) {
        let ids = targets.map { SQLValue.text(String(decoding: $0.id, as: UTF8.self)) }
        let target = ids.count == 1 ? "target = ?" : "target IN (\(places(ids.count)))"
        guard let type = targets.first?.type else {
            sql = target
            arguments = ids
            return
        }
        sql = target + " AND target_type = ?"
        arguments = ids + [.integer(type)]
        isWholeKey = ids.count == 1
    }

    /// Matches a column by prefix.
    fileprivate init(_ column: String, prefix bytes: [UInt8]) {
        let prefix = String(decoding: bytes, as: UTF8.self)
        let end = IndexText.end(ofPrefix: prefix)
        sql = "\(column) >= ?" + (end == nil ? "" : " AND \(column) < ?")
        arguments = [.text(prefix)] + (end.map { [.text($0)] } ?? [])
    }

    /// Matches a code by prefix, in any system.
    fileprivate init(codePrefix: [UInt8], _ type: Int64, _ parameter: Int64) {
        let range = Self("code", prefix: codePrefix)
        sql = "\(Self.inAnySystem) AND \(range.sql)"
        arguments = [.integer(type), .integer(parameter)] + range.arguments
    }

    /// A parameter has few systems; each is one seek.
    private static let inAnySystem =
        "system IN (SELECT system FROM token_systems WHERE type = ? AND parameter = ?)"

    fileprivate init(_ text: CompiledClause.Text) {
        let bytes = String(decoding: text.bytes, as: UTF8.self)
        switch text.match {
        case .contains, .word, .suffix:
            self.init(sql: "instr(folded, ?) > 0", arguments: [.text(bytes)])
        case .exact:
            self.init(
                sql: "folded = ? AND value = ?",
                arguments: [.text(IndexText.fold(bytes)), .text(bytes)])
        case .prefix: self.init("folded", prefix: text.bytes)
        case .equal: self.init(sql: "folded = ?", arguments: [.text(bytes)])
        case .before: self.init(sql: "folded < ?", arguments: [.text(bytes)])
        case .after: self.init(sql: "folded > ?", arguments: [.text(bytes)])
        }
    }
}

extension DateMatch {
    /// `matches(low:high:)` in SQL, as conditions each of which one index answers.
    ///
    /// - Parameter hasZones: rows are in UTC, so a wall-clock comparison is widened to cover every
    ///   time zone.
    func conditions(low: String, high: String, hasZones: Bool) -> [ClauseSeek.Condition] {
        let slack = hasZones && isWallClock ? UTCOffsets.reachMs : 0
        func one(_ sql: String, _ arguments: Int64...) -> ClauseSeek.Condition {
            ClauseSeek.Condition(sql: sql, arguments: arguments.map(SQLValue.integer))
        }
        let afterLow = lowMs - slack
        let beforeLow = lowMs + slack
        let afterHigh = highMs - slack
        let beforeHigh = highMs + slack
        return switch comparison {
        case .equal:
            [one("\(low) BETWEEN ? AND ? AND +\(high) <= ?", afterLow, beforeHigh, beforeHigh)]
        case .approximately: [one("\(low) <= ? AND \(high) >= ?", beforeHigh, afterLow)]
        case .notEqual: [one("\(low) < ?", beforeLow), one("\(high) > ?", afterHigh)]
        case .greater: [one("\(high) > ?", afterHigh)]
        case .less: [one("\(low) < ?", beforeLow)]
        case .greaterOrEqual:
            [one("\(high) >= ? AND (+\(high) > ? OR +\(low) >= ?)", afterLow, afterHigh, afterLow)]
        case .lessOrEqual:
            [
                one(
                    "\(low) <= ? AND (+\(low) < ? OR +\(high) <= ?)", beforeHigh, beforeLow,
                    beforeHigh)
            ]
        case .startsAfter: [one("\(low) > ?", afterHigh)]
        case .endsBefore: [one("\(high) < ?", beforeLow)]
        }
    }
}
