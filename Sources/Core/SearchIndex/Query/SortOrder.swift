import SQLite

/// The keys of a sort, with their parameter names resolved to numeric ids.
///
/// A key's bytes are 0 and the value, or 1 where there is none. A number is 8 bytes, a text ends
/// with 0, and both are inverted where the order descends.
struct SortOrder {
    /// Texts sort by this many bytes, then by creation, because cursors contain them.
    fileprivate static let textBytesMax = 128

    private let sort: IndexSort
    private let keys: [(key: SortKey, parameters: [Int64])]

    init(_ sort: IndexSort, _ names: IndexNames, _ db: Database) throws {
        self.sort = sort
        guard case .keys(let keys) = sort else {
            self.keys = []
            return
        }
        self.keys = try keys.map { key in
            switch key.values {
            case .fhirId, .lastUpdated: (key, [])
            case .ranges(let codes), .strings(let codes), .codes(let codes):
                (key, try codes.compactMap { try names.number(.parameter, $0, db) })
            }
        }
    }

    var hasKeys: Bool { !keys.isEmpty }

    func place(of candidate: Candidate) throws -> IndexCursor {
        var bytes = [UInt8]()
        for (key, parameters) in keys {
            var best: [UInt8] = [1]
            func consider(_ value: [UInt8]) {
                if value.lexicographicallyPrecedes(best) { best = value }
            }
            if key.values == .fhirId { consider(key.bytes(candidate.fhirId.utf8)) }
            if key.values == .lastUpdated { consider(key.bytes(candidate.lastUpdatedMs)) }
            for parameter in parameters {
                _ = try candidate.hasValue(of: parameter) { value in
                    switch value {
                    case .date(let low, let high, _):
                        consider(key.bytes(key.isDescending ? high : low))
                    case .string(let text):
                        consider(
                            key.bytes(IndexText.fold(String(decoding: text, as: UTF8.self)).utf8))
                    case .token(_, let code), .reference(_, let code): consider(key.bytes(code))
                    case .text, .group: break
                    }
                    return false
                }
            }
            bytes += best
        }
        return IndexCursor(
            sort: sort, lastUpdatedMs: candidate.lastUpdatedMs, resource: candidate.id, key: bytes)
    }

    /// The resources in the order of the values of the first key, from a cursor on. A resource
    /// comes once for each value, and not at all without one. `nil` where no index has that order.
    ///
    /// - Parameter clauses: of the query; those on the key itself are tested in the index.
    func walk(type: Int64, after cursor: IndexCursor?, _ clauses: [CompiledClause]) -> ClauseSeek
        .Condition?
    {
        guard let (key, parameters) = keys.first, cursor?.key.first != 1 else { return nil }
        var arguments: [SQLValue] = []
        var source: String
        let column: String
        let joined =
            "CROSS JOIN resources r ON r.id = k.resource WHERE k.type = \(type) AND k.parameter ="
        switch (key.values, parameters.count) {
        case (.fhirId, _):
            source = "resources r WHERE r.type = \(type) AND +r.deleted = 0"
            column = "r.fhir_id"
        case (.lastUpdated, _):
            source = "resources r WHERE r.type = \(type) AND r.deleted = 0"
            column = "r.last_updated"
        case (.strings, 1):
            source = "strings k \(joined) \(parameters[0])"
            column = "k.folded"
        case (.ranges, 1):
            let table = key.isDescending ? "dates k INDEXED BY dates_by_high" : "dates k"
            source = "\(table) \(joined) \(parameters[0])"
            column = key.isDescending ? "k.high" : "k.low"
            for case .entry(parameters[0], .date(let dates)) in clauses where key.isSingleValued {
                // The unary `+` keeps SQLite from choosing the other index and losing the order.
                let conditions = dates.flatMap {
                    $0.conditions(
                        low: key.isDescending ? "+k.low" : "k.low",
                        high: key.isDescending ? "k.high" : "+k.high", hasZones: true)
                }
                guard conditions.count == 1 else { continue }
                source += " AND \(conditions[0].sql)"
                arguments += conditions[0].arguments
            }
        default: return nil
        }
        if let cursor {
            guard let start = key.value(beginning: cursor.key) else { return nil }
            source += " AND \(column) \(key.isDescending ? "<=" : ">=") ?"
            arguments.append(start)
        }
        return ClauseSeek.Condition(
            sql:
                "SELECT \(IndexRow.columns), r.entries, \(column) FROM \(source) ORDER BY \(column)"
                + (key.isDescending ? " DESC" : ""), arguments: arguments)
    }

    /// Whether a row of `walk`, and so every unseen row after it, sorts after `place`.
    func isBehind(_ row: Row, _ place: IndexCursor) -> Bool {
        let key = keys[0].key
        let column = IndexRow.entriesColumn + 1
        let bytes =
            key.isNumber ? key.bytes(row.integer(column)) : key.bytes(row.text(column).utf8)
        return place.key.prefix(bytes.count).lexicographicallyPrecedes(bytes)
    }
}

extension SortKey {
    fileprivate var isNumber: Bool {
        if case .ranges = values { true } else { values == .lastUpdated }
    }

    private var mask: UInt8 { isDescending ? 0xFF : 0 }

    func bytes(_ number: Int64) -> [UInt8] {
        let bits = (UInt64(bitPattern: number) ^ 1 << 63).bigEndian
        return withUnsafeBytes(of: bits) { [0] + $0.map { $0 ^ mask } }
    }

    func bytes(_ text: some Sequence<UInt8>) -> [UInt8] {
        [0] + (Array(text.prefix(SortOrder.textBytesMax)) + [0]).map { $0 ^ mask }
    }

    /// The value at the start of a cursor's bytes; `nil` where it was cut.
    fileprivate func value(beginning bytes: [UInt8]) -> SQLValue? {
        let plain = bytes.dropFirst().map { $0 ^ mask }
        guard !isNumber else {
            let bits: UInt64 = plain.prefix(8).reduce(0) { $0 << 8 | UInt64($1) }
            return .integer(Int64(bitPattern: bits ^ 1 << 63))
        }
        let text = plain.prefix { $0 != 0 }
        return text.count < SortOrder.textBytesMax
            ? .text(String(decoding: text, as: UTF8.self)) : nil
    }
}
