import SearchIndex

/// Reads the value of `_text` and `_content`: words and "quoted phrases" that must all occur, with
/// `OR` (or a comma), `AND`, `NOT` and parentheses.
struct TextQuery {
    /// Most words and operators; it also bounds the nesting.
    static let tokensMax = 64

    private var tokens: ArraySlice<String>
    private let entries: [String]

    static func clause(
        _ value: String, in entries: [String], name: String
    ) throws(SearchError) -> IndexClause {
        guard value.utf8.count <= SearchCriterion.partBytesMax else {
            throw SearchError(
                .tooMany, name, "more than \(SearchCriterion.partBytesMax) bytes of text")
        }
        var query = TextQuery(tokens: tokens(of: value)[...], entries: entries)
        guard query.tokens.count <= tokensMax else {
            throw SearchError(.tooMany, name, "more than \(tokensMax) words")
        }
        guard let clause = query.alternatives(), query.tokens.isEmpty else {
            throw SearchError(
                .malformedValue, name, "expected words, with AND, OR, NOT and parentheses")
        }
        return clause
    }

    /// A phrase keeps its opening quote, so that it is never taken for an operator.
    private static func tokens(of value: String) -> [String] {
        var tokens = [""]
        var isQuoted = false
        var isEscaped = false
        for character in value {
            if isEscaped || isQuoted && character != "\"" {
                tokens[tokens.count - 1].append(character)
                isEscaped = false
            } else if character == "\\" {
                isEscaped = true
            } else if character == "\"" {
                isQuoted.toggle()
                tokens.append(isQuoted ? "\"" : "")
            } else if character.isWhitespace {
                tokens.append("")
            } else if "(),".contains(character) {
                tokens += [String(character), ""]
            } else {
                tokens[tokens.count - 1].append(character)
            }
        }
        return tokens.filter { $0 != "" && $0 != "\"" }
    }

    private mutating func take(_ words: String...) -> Bool {
        guard let next = tokens.first, words.contains(next) else { return false }
        tokens.removeFirst()
        return true
    }

    private mutating func alternatives() -> IndexClause? {
        var alternatives: [IndexClause] = []
        repeat {
            var terms: [IndexClause] = []
            repeat {
                guard let term = term() else { return nil }
                terms.append(term)
            } while take("AND", "and") || !["OR", "or", ",", ")", nil].contains(tokens.first)
            alternatives.append(.allOf(terms))
        } while take("OR", "or", ",")
        return .anyOf(alternatives)
    }

    private mutating func term() -> IndexClause? {
        if take("NOT") { return term().map { .not($0) } }
        if take("(") {
            let inner = alternatives()
            return take(")") ? inner : nil
        }
        guard let token = tokens.popFirst(), token != ")", token != "," else { return nil }
        let text = String(token.drop { $0 == "\"" })
        return .anyOf(entries.map { .text(parameter: $0, anyOf: [text]) })
    }
}
