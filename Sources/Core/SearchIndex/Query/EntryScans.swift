import LedgerCore
import SQLite

/// The keys of the resources of a type that have an entry which passes a test.
struct EntryScans {
    private(set) var scans: [KeyScan] = []
    /// As in `ClauseSeek`.
    private(set) var isExact = true
    private(set) var looksAtAll = false
    /// The scans' keys without the resource, of those that fix all other parts.
    private var fixed: [PostingKey] = []

    /// As in `ClauseSeek`.
    var values: [PostingKey]? { fixed.count == scans.count ? fixed : nil }

    private let type: Int64
    private let parameter: Int64

    /// `nil` if the postings do not answer the test.
    init?(_ test: CompiledClause.Test, type: Int64, parameter: Int64, _ db: Database) throws {
        self.type = type
        self.parameter = parameter
        switch test {
        case .token(let tokens): try add(tokens, db)
        case .string(let texts): for text in texts { add(text) }
        case .date(let dates):
            scans = dates.flatMap(\.ends).map { $0.scan(type: type, parameter: parameter) }
            isExact = !dates.contains(where: \.isWallClock)
        case .reference(let targets):
            // Such a prefix also matches targets that are not stored as text.
            let isHex: (CompiledClause.Target) -> Bool = {
                $0.isPrefix && $0.id.allSatisfy { $0.lowercaseHexValue != nil }
            }
            guard !targets.contains(where: isHex) else { return nil }
            for target in targets { add(target) }
        case .exists, .text, .group, .otherToken: return nil
        }
        // Neighbours often lie in one block.
        scans.sort { $0.lower.lexicographicallyPrecedes($1.lower) }
    }

    private mutating func add(_ key: PostingKey, isWhole: Bool) {
        scans.append(KeyScan(key))
        if isWhole { fixed.append(key) }
    }

    private mutating func add(_ tokens: [CompiledClause.Token], _ db: Database) throws {
        // A parameter has few systems; each is one seek.
        let listed =
            tokens.allSatisfy { $0.system != nil }
            ? []
            : try db.all(
                "SELECT system FROM token_systems WHERE type = ? AND parameter = ?",
                [.integer(type), .integer(parameter)]
            ) { $0.integer(0) }
        for token in tokens {
            for system in token.system.map({ [$0] }) ?? listed {
                let key = PostingKey(.token, type, parameter, system)
                if let code = token.code, !token.isPrefix {
                    add(key.text(code), isWhole: true)
                } else {
                    add(key.textPrefix(token.code ?? []), isWhole: false)
                }
            }
        }
    }

    private mutating func add(_ target: CompiledClause.Target) {
        guard target.isPrefix else {
            let key = PostingKey.references(parameter, to: target.id).name(type)
            return add(target.type.map { key.name($0) } ?? key, isWhole: target.type != nil)
        }
        let all = PostingKey(.reference, parameter)
        let scan = KeyScan(all.textPrefix(target.id)) { [type] key in
            var reader = KeyReader(key, after: all.bytes.count)
            _ = reader.text()
            return reader.name() == type && target.type.map { $0 == reader.name() } ?? true
        }
        scans.append(scan)
    }

    private mutating func add(_ text: CompiledClause.Text) {
        let all = PostingKey(.string, type, parameter)
        var scan = KeyScan(all)
        switch text.match {
        case .contains, .word, .suffix:
            let part = PostingKey(.string).textPrefix(text.bytes).bytes.dropFirst().map(\.self)
            scan.filter = { key in
                let value = key.dropFirst(all.bytes.count).dropLast(1 + PostingKey.resourceBytes)
                return IndexText.finds(part, in: KeyBytes(rebasing: value), atWord: false)
            }
            looksAtAll = true
            // An escaped byte could match half of another.
            if case .contains = text.match, text.bytes.allSatisfy({ $0 > 2 }) { break }
            isExact = false
        case .exact(let value):
            scan = KeyScan(all.text(IndexText.fold(value).utf8))
            isExact = false
        case .prefix: scan = KeyScan(all.textPrefix(text.bytes))
        case .equal: scan = KeyScan(all.text(text.bytes))
        case .before: scan.upper = all.text(text.bytes).bytes
        case .after: scan.lower = all.text(text.bytes).end
        }
        scans.append(scan)
    }
}

/// The values in which one end of a range lies; none if `first` is greater than `last`.
struct EndBounds {
    let isHigh: Bool
    let first: Int64
    let last: Int64
    /// What else the range must match.
    let match: DateMatch?

    func admits(low: Int64, high: Int64) -> Bool {
        let end = isHigh ? high : low
        return end >= first && end <= last && match?.matches(low: low, high: high) ?? true
    }

    /// Limits a scan of the keys of this end, which begin with `all`.
    func narrow(_ scan: inout KeyScan, of all: PostingKey) {
        scan.begin(at: all.number(first))
        scan.end(with: all.number(last))
    }

    func scan(type: Int64, parameter: Int64) -> KeyScan {
        let all = PostingKey(isHigh ? .high : .low, type, parameter)
        let skipped = all.bytes.count
        var scan = KeyScan(all)
        narrow(&scan, of: all)
        guard let match else { return scan }
        scan.filter = { [isHigh] key in
            var reader = KeyReader(key, after: skipped)
            let (low, high) = reader.range(isHigh: isHigh)
            return match.matches(low: low, high: high)
        }
        return scan
    }
}

extension DateMatch {
    /// Each matching range lies within one of these. Keys are in UTC, so a wall-clock comparison is
    /// widened to cover every time zone.
    var ends: [EndBounds] {
        let slack = isWallClock ? UTCOffsets.reachMs : 0
        let earlyLow = lowMs.clamped(adding: -slack)
        let lateLow = lowMs.clamped(adding: slack)
        let earlyHigh = highMs.clamped(adding: -slack)
        let lateHigh = highMs.clamped(adding: slack)
        let isTwoSided = comparison == .equal || comparison == .approximately
        let widened = DateMatch(comparison, lowMs: earlyLow, highMs: lateHigh)
        let match = !isWallClock ? self : isTwoSided ? widened : nil
        func low(from first: Int64 = .min, to last: Int64 = .max) -> EndBounds {
            EndBounds(isHigh: false, first: first, last: last, match: match)
        }
        func high(from first: Int64 = .min, to last: Int64 = .max) -> EndBounds {
            EndBounds(isHigh: true, first: first, last: last, match: match)
        }
        return switch comparison {
        case .equal: [low(from: earlyLow, to: lateHigh)]
        case .approximately, .lessOrEqual: [low(to: lateHigh)]
        case .notEqual: [low(to: lateLow), high(from: earlyHigh)]
        case .greater: [high(from: earlyHigh)]
        case .less: [low(to: lateLow)]
        case .greaterOrEqual: [high(from: earlyLow)]
        case .startsAfter: [low(from: earlyHigh)]
        case .endsBefore: [high(to: lateLow)]
        }
    }

    /// The instants that match.
    var instants: [(first: Int64, last: Int64)] {
        let before = lowMs == .min ? [] : [(first: Int64.min, last: lowMs - 1)]
        let after = highMs == .max ? [] : [(first: highMs + 1, last: Int64.max)]
        return switch comparison {
        case .equal, .approximately: [(lowMs, highMs)]
        case .notEqual: before + after
        case .greater, .startsAfter: after
        case .less, .endsBefore: before
        case .greaterOrEqual: [(lowMs, .max)]
        case .lessOrEqual: [(.min, highMs)]
        }
    }
}

extension Int64 {
    fileprivate func clamped(adding other: Int64) -> Int64 {
        let (sum, overflow) = addingReportingOverflow(other)
        return !overflow ? sum : other < 0 ? .min : .max
    }
}
