import CairnKit
import Foundation

/// The lower-case words, numbers and signs of a text, from which patterns are taken one by one.
/// What no pattern takes is what was not understood.
struct Tokens {
    var items: [String]

    /// Far more than a label holds. The rest of a longer text becomes one unknown word.
    static let scalarsMax = 1_000

    init(items: [String]) { self.items = items }

    init(_ text: String) {
        let scalars = text.unicodeScalars.prefix(Self.scalarsMax + 1)
        let letters = Array(Self.plain(String(scalars)).lowercased())
        func isDigit(_ at: Int) -> Bool {
            letters.indices.contains(at) && letters[at].isASCII && letters[at].isNumber
        }
        func isLetter(_ at: Int) -> Bool { letters.indices.contains(at) && letters[at].isLetter }
        items = []
        var end = 0
        while end < letters.count {
            let start = end
            end += 1
            if isDigit(start) || letters[start] == "." && isDigit(end) && !isLetter(start - 1) {
                while isDigit(end) || isDigit(end + 1) && ".,".contains(letters[end])
                    || letters[end...].starts(with: " 000")
                { end += 1 }
                items.append(Self.decimal(String(letters[start..<end].filter { $0 != " " })))
            } else if isLetter(start) {
                // Single letters with full stops are one word: b.i.d.
                while isLetter(end)
                    || isLetter(end + 1) && letters[end] == "." && !isLetter(end - 2)
                        && !isLetter(end + 2)
                { end += 1 }
                items.append(String(letters[start..<end].filter(\.isLetter)))
            } else if "/-+%,;^>≥".contains(letters[start]) || letters[start].isNumber {
                items.append(String(letters[start]))
            }
        }
        if scalars.count > Self.scalarsMax { items.append("…") }
    }

    /// Without invisible characters, accents and wide forms, and with `signs` replaced.
    private static func plain(_ text: String) -> String {
        // Folding is slow, and changes nothing in ASCII.
        if text.utf8.allSatisfy({ $0 < 0x80 && !asciiSigns.contains($0) }) { return text }
        let visible = String(
            text.unicodeScalars.filter { $0.properties.generalCategory != .format })
        return visible.map { signs[$0] ?? String($0) }.joined()
            .folding(options: [.diacriticInsensitive, .widthInsensitive], locale: nil)
    }

    private static let asciiSigns = signs.keys.compactMap(\.asciiValue)
    private static let signs: [Character: String] = [
        "µ": "u", "μ": "u", "×": " x ", "*": " x ", "–": "-", "—": "-", "&": "+", "½": " 1/2 ",
        "¼": " 1/4 ", "¾": " 3/4 ", "\u{A0}": " ", "\u{202F}": " ",
    ]

    /// 1,000 is a thousand and 2,5 a decimal. 1.500 may be either, and becomes no number.
    static func decimal(_ text: String) -> String {
        guard !text.allSatisfy(\.isNumber), let number = TypedNumber(text) else { return text }
        let isDoubtful = text.contains(".") ? text.last == "0" : !number.isAmbiguous
        if number.mayBeThousands, isDoubtful { return text + "?" }
        return number.decimal(usual: TypedNumber.point) ?? text
    }

    static func number(_ token: String) -> Double? {
        guard token.first?.isLetter == false, let value = Double(token), value.isFinite else {
            return nil
        }
        return value
    }

    private typealias Element = (words: Set<String>, isOptional: Bool)
    /// Patterns are constants of the program, so this stays small.
    private static let patterns = Mutex<[String: [Element]]>([:])

    private static func elements(of pattern: String) -> [Element] {
        if let known = patterns.withLock({ $0[pattern] }) { return known }
        let elements: [Element] = pattern.split(separator: " ").map {
            (Set($0.split { "|?".contains($0) }.map(String.init)), $0.last == "?")
        }
        patterns.withLock { $0[pattern] = elements }
        return elements
    }

    /// Replaces each match of a pattern, unless `replacement` returns `nil`.
    ///
    /// - Parameters:
    ///   - pattern: elements separated by spaces. `#` is a number, `a|b` either word, and a final
    ///     `?` makes an element optional.
    ///   - replacement: gets the numbers, and one token for each element, empty if it is absent.
    mutating func replace(_ pattern: String, _ replacement: ([Double], [String]) -> [String]?) {
        let elements = Self.elements(of: pattern)
        guard
            elements.allSatisfy({
                $0.isOptional || !$0.words.isDisjoint(with: items) || $0.words.contains("#")
            })
        else { return }
        var start = 0
        while start < items.count {
            var end = start
            var matched = [String]()
            for element in elements {
                if end < items.count,
                    element.words.contains(Self.number(items[end]) == nil ? items[end] : "#")
                {
                    matched.append(items[end])
                    end += 1
                } else if element.isOptional {
                    matched.append("")
                } else {
                    break
                }
            }
            if matched.count == elements.count,
                let new = replacement(matched.compactMap(Self.number), matched)
            {
                items.replaceSubrange(start..<end, with: new)
                start += new.count
            } else {
                start += 1
            }
        }
    }

    /// Removes each match. An empty token stays, so that its neighbours form no new match.
    mutating func take(_ pattern: String, _ found: ([Double], [String]) -> Void = { _, _ in }) {
        replace(pattern) {
            found($0, $1)
            return [""]
        }
    }

    /// With synonyms and abbreviations replaced by the words that patterns use.
    var canonical: Tokens { Tokens(items: items.flatMap { Vocabulary.synonyms[$0] ?? [$0] }) }
}
