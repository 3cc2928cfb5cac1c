/// Keywords in display texts that mark data as sensitive. They cover local codes, uncoded concepts,
/// and the many standard codes without a rule.
///
/// A rule is one word, or several joined by `_`. A trailing `*` matches a prefix, and a leading `^`
/// anchors to the start of the text, so that "ST depression" is not a mental illness.
struct SensitivityWords: Sendable {
    private struct Rule: Sendable {
        let text: [UInt8]
        let isFirst: Bool
        let name: String
    }

    private static let blank = UInt8(ascii: " ")

    /// By the first byte of their text.
    private var rules = [[Rule]](repeating: [], count: 256)

    /// - Parameter name: the sensitivity class.
    mutating func add(_ rule: String, _ name: String) {
        let isFirst = rule.hasPrefix("^")
        var text = SensitivityWords.plain(rule)
        // Normalised words end with a space; drop it to match a prefix.
        if rule.hasSuffix("*"), !text.isEmpty { text.removeLast() }
        guard let first = text.first else { return }
        rules[Int(first)].append(Rule(text: text, isFirst: isFirst, name: name))
    }

    /// The classes that a display text matches.
    func classes(of name: String) -> [String] {
        let text = SensitivityWords.plain(name)
        var found: [String] = []
        var start = 0
        while start < text.count {
            let rest = text[start...]
            for rule in rules[Int(text[start])]
            where (start == 0 || !rule.isFirst) && rest.starts(with: rule.text) {
                found.append(rule.name)
            }
            start = (rest.firstIndex(of: SensitivityWords.blank) ?? text.count) + 1
        }
        return found
    }

    /// A text as it is compared with another as a whole.
    static func key(_ text: String) -> String {
        String(decoding: plain(text).dropLast(), as: UTF8.self)
    }

    /// Lower-cased words, each followed by a space. Hyphens stay inside words, so that
    /// "non-alcoholic" does not match "alcoholic".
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
