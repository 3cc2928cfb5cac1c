/// The translation of a code, a state or a name that records have in English. Any text that is not
/// a whole line of a `stored.txt` is unchanged, so this is safe for what people typed.
package func translatedTerm(_ english: String) -> String {
    localized(key: english, context: StoredText.context)
}

/// Translates, for display, sentences that Cairn composed in English because they are stored,
/// compared or sent to another member: alerts, refusals and flags. A sentence that matches no line
/// of a `stored.txt` stays English. Names and numbers are copied.
package func translated(_ english: String) -> String {
    guard Language.current != .english, english.utf8.count <= StoredText.bytesMax else {
        return english
    }
    let stop = Language.current == .hindi ? "।" : "."
    return StoredText.sentences(english).map { sentence in
        guard sentence.last == "." else { return StoredText.translate(sentence) ?? sentence }
        return StoredText.translate(String(sentence.dropLast())).map { $0 + stop } ?? sentence
    }.joined(separator: " ")
}

/// A line of a `stored.txt` that has placeholders, and its translation.
struct StoredText: Sendable {
    /// The words before, between and after the placeholders.
    private var literals: [[UInt8]] = [[]]
    private let translation: String

    static let context = "stored"
    /// Several times the longest alert.
    fileprivate static let bytesMax = 4_000
    /// Alerts nest four deep.
    private static let depthMax = 6
    private static let keyPrefix = Catalog.key("", context: context)

    private init(_ id: String, translation: String) {
        self.translation = translation
        for part in Template(id).parts {
            if case .text(let text) = part {
                literals[literals.count - 1] = Array(text.utf8)
            } else {
                literals.append([])
            }
        }
    }

    /// The patterns in a catalogue, the most specific first.
    static func patterns(in forms: [String: [String]]) -> [StoredText] {
        forms.filter { $0.key.hasPrefix(keyPrefix) && !isTerm(key: $0.key) }
            .sorted { ($0.key.utf8.count, $0.key) > ($1.key.utf8.count, $1.key) }
            .map { StoredText(String($0.trimmingPrefix(keyPrefix)), translation: $1.joined()) }
    }

    static func isTerm(key: String) -> Bool {
        key.hasPrefix(keyPrefix) && !key.utf8.contains(UInt8(ascii: "{"))
    }

    /// Splits a text into sentences. A full stop does not end one inside quotation marks, or in
    /// "A.S.A. is" or "tab. 5 mg".
    fileprivate static func sentences(_ text: String) -> [String] {
        var sentences = [String]()
        for word in text.split(separator: " ", omittingEmptySubsequences: false) {
            let continues = word == "is" || word.first == "(" || word.first?.isNumber == true
            if let last = sentences.last,
                continues || last.last != "." || last.count(where: { $0 == "\"" }) % 2 == 1
            {
                sentences[sentences.count - 1] += " " + word
            } else {
                sentences.append(String(word))
            }
        }
        return sentences
    }

    fileprivate static func translate(_ text: String, depth: Int = 0) -> String? {
        let catalog = Catalog.of(Language.current)
        func term(_ text: Substring) -> String? { catalog.forms[keyPrefix + text]?.first }
        if let whole = term(text[...]) { return whole }
        guard depth < depthMax else { return nil }
        let bytes = Array(text.utf8)
        for pattern in catalog.storedPatterns {
            guard let values = pattern.values(in: bytes) else { continue }
            let shown = zip(pattern.literals, values).map { before, value in
                let isQuoted = before.last == UInt8(ascii: "\"")
                return Local.isolated(
                    isQuoted ? value : translate(value, depth: depth + 1) ?? value)
            }
            return Template(pattern.translation).filled(shown).joined()
        }
        for separator in ["; ", ", "] {
            let items = text.split(separator: separator).map(term)
            guard items.count > 1, !items.contains(nil) else { continue }
            return Local.joined(items.compactMap(\.self), separator: separator)
        }
        return text.last?.isNumber == true || text.hasSuffix("UTC") ? Local.translated(text) : nil
    }

    /// `nil` unless the whole text matches. Each value is as short as it can be.
    private func values(in text: [UInt8]) -> [String]? {
        guard let first = literals.first, let last = literals.last,
            text.count > first.count + last.count, text.starts(with: first),
            text.suffix(last.count) == last[...]
        else { return nil }
        var rest = text.dropFirst(first.count).dropLast(last.count)
        var values = [String]()
        for literal in literals.dropFirst().dropLast() {
            let start = rest.indices.first {
                rest[$0] == literal.first && rest[$0...].starts(with: literal)
            }
            guard let start else { return nil }
            values.append(String(decoding: rest[..<start], as: UTF8.self))
            rest = rest[(start + literal.count)...]
        }
        return values + [String(decoding: rest, as: UTF8.self)]
    }
}
