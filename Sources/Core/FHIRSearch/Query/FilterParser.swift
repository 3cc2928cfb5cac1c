import FHIR

/// The comparisons of `_filter`.
enum FilterOperator: String, CaseIterable {
    case eq, ne, co, sw, ew, gt, lt, ge, le, ap, sa, eb, pr, po, ss, sb, `in`, ni, re
}

/// A parsed `_filter`.
indirect enum FilterExpression {
    case comparison(path: String, FilterOperator, value: String)
    case not(FilterExpression)
    case and([FilterExpression])
    case or([FilterExpression])
}

/// Reads the syntax of https://hl7.org/fhir/R4/search_filter.html, in which `and` and `or` have the
/// same precedence and apply from left to right.
struct FilterParser {
    static let name = "_filter"
    /// Room for `comparisonsMax` codes with their systems.
    private static let bytesMax = 8 << 10
    /// Each may be tested on every candidate.
    private static let comparisonsMax = 64
    /// Levels of parentheses, which are parsed recursively.
    private static let depthMax = 16

    private let text: [UInt8]
    private var position = 0
    private var comparisons = 0

    private init(text: [UInt8]) { self.text = text }

    static func parse(_ text: String) throws(SearchError) -> FilterExpression {
        guard text.utf8.count <= bytesMax else { throw tooMany("\(bytesMax) bytes") }
        var parser = FilterParser(text: Array(text.utf8))
        let expression = try parser.expression(depth: 0)
        guard parser.next() == nil else { throw parser.expected("and, or, or the end") }
        return expression
    }

    private mutating func expression(depth: Int) throws(SearchError) -> FilterExpression {
        guard depth <= Self.depthMax else { throw Self.tooMany("\(Self.depthMax) levels") }
        var left = try operand(depth: depth)
        while true {
            if take(word: "and") {
                let earlier = if case .and(let parts) = left { parts } else { [left] }
                left = .and(earlier + [try operand(depth: depth)])
            } else if take(word: "or") {
                let earlier = if case .or(let parts) = left { parts } else { [left] }
                left = .or(earlier + [try operand(depth: depth)])
            } else {
                return left
            }
        }
    }

    private mutating func operand(depth: Int) throws(SearchError) -> FilterExpression {
        let isNegated = take(word: "not")
        guard take("(") else {
            guard !isNegated else { throw expected("( after not") }
            return try comparison()
        }
        let inner = try expression(depth: depth + 1)
        guard take(")") else { throw expected("and, or, or )") }
        return isNegated ? .not(inner) : inner
    }

    private mutating func comparison() throws(SearchError) -> FilterExpression {
        comparisons += 1
        guard comparisons <= Self.comparisonsMax else {
            throw Self.tooMany("\(Self.comparisonsMax) comparisons")
        }
        let path = word(before: "()[=\"")
        guard !path.isEmpty else { throw expected("a search parameter") }
        guard next() != UInt8(ascii: "[") else {
            throw SearchError(.unsupportedModifier, Self.name, "[ ] in a path is not supported")
        }
        guard let comparison = FilterOperator.allCases.first(where: { take(word: $0.rawValue) })
        else {
            let all = FilterOperator.allCases.map(\.rawValue).joined(separator: ", ")
            throw expected("an operator (\(all))")
        }
        // Taken literally, single quotes would match nothing without a word of warning.
        guard next() != UInt8(ascii: "'") else { throw expected("double quotes around a value") }
        let value = next() == UInt8(ascii: "\"") ? try string() : word(before: ")")
        guard !value.isEmpty else { throw expected("a value") }
        return .comparison(path: path, comparison, value: value)
    }

    private mutating func string() throws(SearchError) -> String {
        var end = position + 1
        while end < text.count, text[end] != UInt8(ascii: "\"") {
            end += text[end] == UInt8(ascii: "\\") ? 2 : 1
        }
        guard end < text.count,
            let value = try? JSONDocument(parsing: Array(text[position...end])).root.string
        else { throw expected("a JSON string with its closing quote") }
        position = end + 1
        return value
    }

    /// The next byte after any white space.
    private mutating func next() -> UInt8? {
        position += text[position...].prefix { $0 <= 0x20 }.count
        return text[position...].first
    }

    private mutating func word(before delimiters: String) -> String {
        _ = next()
        let word = text[position...].prefix { $0 > 0x20 && !delimiters.utf8.contains($0) }
        position += word.count
        return String(decoding: word, as: UTF8.self)
    }

    private mutating func take(_ mark: Unicode.Scalar) -> Bool {
        guard next() == UInt8(ascii: mark) else { return false }
        position += 1
        return true
    }

    private mutating func take(word wanted: String) -> Bool {
        _ = next()
        let start = position
        if word(before: "()\"").lowercased() != wanted { position = start }
        return position > start
    }

    private func expected(_ what: String) -> SearchError {
        let column = String(decoding: text[..<position], as: UTF8.self).count + 1
        return SearchError(.malformedValue, Self.name, "at character \(column), expected \(what)")
    }

    private static func tooMany(_ amount: String) -> SearchError {
        SearchError(.tooMany, name, "more than \(amount)")
    }
}
