/// Words in names of codes that say that data are sensitive. Where a hospital has codes of its own,
/// or none, and for most of the codes of large systems, the name alone tells.
///
/// A rule is a word, or several with `_` between them; `*` at its end stands for whatever follows,
/// and `^` before it for the beginning of the name: "ST depression" is no illness of the mind.
struct SensitivityWords: Sendable {
    private struct Rule: Sendable {
        let text: [UInt8]
        let isFirst: Bool
        let name: String
    }

    private static let blank = UInt8(ascii: " ")

    /// By the first byte of their text.
    private var rules: [UInt8: [Rule]] = [:]

    /// - Parameter name: of a class.
    mutating func add(_ rule: String, _ name: String) {
        let isFirst = rule.hasPrefix("^")
        var text = SensitivityWords.plain(rule)
        // A whole word ends with a blank, as all words of a name do.
        if rule.hasSuffix("*"), !text.isEmpty { text.removeLast() }
        guard let first = text.first else { return }
        rules[first, default: []].append(Rule(text: text, isFirst: isFirst, name: name))
    }

    /// The classes that the name of a code speaks of.
    func classes(of name: String) -> [String] {
        let text = SensitivityWords.plain(name)
        var found: [String] = []
        var start = 0
        while start < text.count {
            let rest = text[start...]
            for rule in rules[text[start]] ?? []
            where (start == 0 || !rule.isFirst) && rest.starts(with: rule.text) {
                found.append(rule.name)
            }
            start = (rest.firstIndex(of: SensitivityWords.blank) ?? text.count) + 1
        }
        return found
    }

    /// Words in small letters, each with a blank behind it. A hyphen belongs to its word:
    /// "non-alcoholic" does not speak of alcohol.
    private static func plain(_ text: String) -> [UInt8] {
        var plain: [UInt8] = []
        plain.reserveCapacity(text.utf8.count + 1)
        for byte in text.lowercased().utf8 {
            if byte >= 0x80 || byte == UInt8(ascii: "-") || ASCII.isAlphanumeric(byte) {
                plain.append(byte)
            } else if plain.last ?? blank != blank {
                plain.append(blank)
            }
        }
        if plain.last ?? blank != blank { plain.append(blank) }
        return plain
    }
}
