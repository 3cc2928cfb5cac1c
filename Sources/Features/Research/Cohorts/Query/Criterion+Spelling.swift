import CairnKit

/// One spelling for the values that mean the same whatever the data.
extension Criterion.Parameter {
    private static let signs = [(">=", "ge"), ("<=", "le"), (">", "gt"), ("<", "lt")]

    /// A valid parameter of a resource type, in canonical form.
    static func canonical(_ name: String, _ value: String, of type: String) -> Self {
        if let chain = name.wholeMatch(of: /medication(?::Medication)?\.(.+)/) {
            let inner = canonical(String(chain.1), value, of: "Medication")
            return Self(name: "medication." + inner.name, value: inner.value)
        }
        let written = Self(name: name, value: value)
        let code = String(name.prefix { $0 != ":" })
        guard let kind = SearchParameters.standard.parameter(code, of: type)?.kind,
            let terms = written.terms
        else { return written }
        let spelt: [String] =
            switch (kind, name.dropFirst(code.count + 1)) {
            case (.string, ""), (.string, "contains"), (_, "text"): terms.map { $0.lowercased() }
            case (.token, ""), (.token, "not"): codes(terms)
            case (.date, ""): terms.map { date($0, isBirth: code == "birthdate") }
            case (.number, ""), (.quantity, ""): terms.map(quantity)
            default: Array(terms)
            }
        return Self(name: name, terms: Set(spelt))
    }

    init(name: String, terms: Set<String>) {
        self.init(name: name, value: terms.sorted().joined(separator: ","))
    }

    /// What its commas separate; `nil` where they may mean something else.
    private var terms: Set<String>? {
        guard !value.contains("\\"), !name.hasSuffix("_text"), !name.hasSuffix("_content") else {
            return nil
        }
        return Set(value.split(separator: ",").map(String.init))
    }

    /// Its terms, if it holds where any of them does.
    var alternatives: Set<String>? {
        name.hasSuffix(":not") || name.hasSuffix(":missing") ? nil : terms
    }

    /// Whether each resource that matches this also matches the other.
    func implies(_ other: Self) -> Bool {
        guard name == other.name, value != other.value else { return self == other }
        return alternatives?.isStrictSubset(of: other.alternatives ?? []) ?? false
    }

    /// What it negates; `nil` unless it is a negation.
    var opposite: Self? {
        guard !name.contains("."), !name.hasPrefix("_has") else { return nil }
        if name.hasSuffix(":not") { return Self(name: String(name.dropLast(4)), value: value) }
        return name.hasSuffix(":missing") && value == "true"
            ? Self(name: name, value: "false") : nil
    }

    /// Without blanks around them. A code without a system stands for that code in every system.
    private static func codes(_ terms: Set<String>) -> [String] {
        let codes = Set(terms.map { $0.trimmedBlanks }).subtracting([""])
        return codes.filter { !codes.contains(String($0.drop { $0 != "|" }.dropFirst())) }
    }

    /// The prefix, which is empty for `eq`, and the rest.
    private static func comparison(_ term: some StringProtocol) -> (prefix: String, rest: String) {
        let text = String(term).replacing(" ", with: "+")
        if let (sign, prefix) = signs.first(where: { text.hasPrefix($0.0) }) {
            return (prefix, String(text.dropFirst(sign.count)))
        }
        let prefix = text.prefix(while: \.isLetter)
        return (prefix == "eq" ? "" : String(prefix), String(text.dropFirst(prefix.count)))
    }

    /// Only equality and `ap` depend on a number's precision.
    private static func quantity(_ term: String) -> String {
        let (prefix, digits) = comparison(term.prefix { $0 != "|" })
        let unit = term.drop { $0 != "|" }
        var number = digits
        if !["", "ne", "ap"].contains(prefix), let value = Double(digits) {
            number = Int(exactly: value).map { "\($0)" } ?? "\(value)"
        }
        return prefix + number + (unit == "||" ? "" : String(unit))
    }

    /// "Before" and "after" look at one end of a date, so its precision does not matter.
    private static func date(_ term: String, isBirth: Bool) -> String {
        let (prefix, text) = comparison(term)
        guard let span = FHIRTime.span(ArraySlice(text.utf8)) else { return term }
        func spelt(_ ms: Int64) -> String {
            span.hasTime ? Instant.format(ms) : String(Instant.format(ms).prefix(10))
        }
        // FHIR's `ge1980-05-31` misses a birth in `1980-05`, which `gt1980-05-30` finds.
        func isStrict(beside ms: Int64) -> Bool {
            isBirth && !span.hasTime
                && (text.count == 4 || !spelt(ms).hasSuffix(text.count == 7 ? "-01-01" : "-01"))
        }
        switch prefix {
        case "gt", "sa": return prefix + spelt(span.highMs)
        case "lt", "eb": return prefix + spelt(span.lowMs)
        case "ge" where isStrict(beside: span.highMs + 1): return "gt" + spelt(span.lowMs - 1)
        case "le" where isStrict(beside: span.lowMs): return "lt" + spelt(span.highMs + 1)
        default: return prefix + text
        }
    }
}

extension String {
    /// Without white space at either end.
    package var trimmedBlanks: String {
        String(drop(while: \.isWhitespace).reversed().drop(while: \.isWhitespace).reversed())
    }
}
