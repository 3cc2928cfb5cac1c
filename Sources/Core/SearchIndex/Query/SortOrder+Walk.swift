import LedgerCore
import SQLite

extension SortOrder {
    /// The resources in the order of the values of the first key, from a cursor on. A resource
    /// comes once for each value, and not at all without one. `nil` where nothing has that order.
    ///
    /// - Parameter clauses: of the query; those on the key itself are tested in the postings.
    func walk(type: Int64, after cursor: IndexCursor?, _ clauses: [CompiledClause]) -> QueryPlan
        .Source?
    {
        guard let (key, parameters) = keys.first, cursor?.key.first != 1 else { return nil }
        let text = cursor.map { key.text(beginning: $0.key) }
        var scans: [KeyScan]
        switch (key.values, parameters.count) {
        case (.lastUpdated, _):
            return .inOrder(key.selectByTime(type: type, from: cursor))
        case (.ranges, 1):
            let all = PostingKey(key.isDescending ? .high : .low, type, parameters[0])
            var bounds = [EndBounds]()
            for case .entry(parameters[0], .date(let dates)) in clauses where key.isSingleValued {
                let ends = dates.flatMap(\.ends)
                if ends.count == 1 { bounds += ends }
            }
            scans = [key.scan(all, within: bounds)]
            if let cursor {
                key.limit(&scans[0], from: all.number(key.number(beginning: cursor.key)))
            }
        case (.strings, 1) where text != .some(nil):
            let all = PostingKey(.string, type, parameters[0])
            scans = [KeyScan(all)]
            if case let text?? = text { key.limit(&scans[0], from: all.text(text)) }
        case (.fhirId, _) where text != .some(nil):
            let compact = KeyScan(PostingKey(.compactId)) {
                var reader = KeyReader($0, after: 1 + Identifier.size)
                return reader.name() == type
            }
            scans = [compact, KeyScan(PostingKey(.fhirId, type))]
            guard case let text?? = text else { break }
            if let near = Identifier(near: text) { key.limit(&scans[0], from: .record(near)) }
            key.limit(&scans[1], from: PostingKey(.fhirId, type).text(text))
        default: return nil
        }
        return .along(scans, isDescending: key.isDescending)
    }

    /// Whether the resource of a key of `walk`, or any after it, can sort before `place`.
    func step(at posting: KeyBytes, beating place: IndexCursor) -> QueryPlan.Step {
        let key = keys[0].key
        var reader = KeyReader(posting, after: 1)
        let bytes: [UInt8]
        switch posting.first.flatMap(PostingKey.Tag.init) {
        case .compactId: bytes = key.bytes((reader.identifier()?.description ?? "").utf8)
        case .fhirId:
            _ = reader.name()
            bytes = key.bytes(reader.text())
        case let tag:
            _ = (reader.name(), reader.name())
            bytes = tag == .string ? key.bytes(reader.text()) : key.bytes(reader.number())
        }
        if place.key.prefix(bytes.count).lexicographicallyPrecedes(bytes) { return .endScan }
        // Equal keys sort by creation, and thousands may share a day.
        return place.key == bytes && posting.resource > place.resource ? .skip : .read
    }

    /// Whether a candidate of a walk by `_lastUpdated`, and so every later one, sorts after
    /// `place`.
    func isBehindInTime(_ candidate: Candidate, _ place: IndexCursor) -> Bool {
        let key = keys[0].key
        guard key.values == .lastUpdated else { return false }
        let bytes = key.bytes(candidate.lastUpdatedMs)
        return place.key.prefix(bytes.count).lexicographicallyPrecedes(bytes)
    }
}

extension SortKey {
    /// Leaves out the keys that the walk passes before it reaches a value.
    fileprivate func limit(_ scan: inout KeyScan, from value: PostingKey) {
        if isDescending { scan.end(with: value) } else { scan.begin(at: value) }
    }

    /// The keys of the end that this key sorts by, of the ranges that lie within all bounds.
    fileprivate func scan(_ all: PostingKey, within bounds: [EndBounds]) -> KeyScan {
        var scan = KeyScan(all)
        guard !bounds.isEmpty else { return scan }
        for end in bounds where end.isHigh == isDescending { end.narrow(&scan, of: all) }
        let skipped = all.bytes.count
        scan.filter = { [isDescending] key in
            var reader = KeyReader(key, after: skipped)
            let (low, high) = reader.range(isHigh: isDescending)
            return bounds.allSatisfy { $0.admits(low: low, high: high) }
        }
        return scan
    }

    fileprivate func selectByTime(type: Int64, from cursor: IndexCursor?) -> SQLSelect {
        let start = cursor.map { number(beginning: $0.key) } ?? (isDescending ? .max : .min)
        return SQLSelect(
            sql: Candidate.select + """
                resources r INDEXED BY resources_by_time
                WHERE r.type = ? AND r.deleted = 0
                    AND r.last_updated \(isDescending ? "<=" : ">=") ?
                ORDER BY r.last_updated \(isDescending ? "DESC" : "")
                """, arguments: [.integer(type), .integer(start)])
    }
}

extension Identifier {
    /// An id such that no other id's hexadecimal text sorts between it and `text`.
    fileprivate init?(near text: [UInt8]) {
        let count = 2 * Identifier.size
        var digits = Array(text.prefix(count).prefix { $0.lowercaseHexValue != nil })
        let next = text.dropFirst(digits.count).first ?? 0
        let filler = next > UInt8(ascii: "f") ? "f" : "0"
        if next > UInt8(ascii: "9"), next < UInt8(ascii: "a") { digits.append(UInt8(ascii: "a")) }
        digits += String(repeating: filler, count: count).utf8
        self.init(lowercaseHex: digits.prefix(count))
    }
}
