import CairnKit

/// Splits names into words, and compares words.
enum Words {
    /// In UTF-8, folded.
    typealias Word = [UInt8]

    private static let fillers = Set(of("of the and in to for s"))

    /// The words of a text without case, accents or the British "ae" and "oe". "0.5mg" has two.
    /// "Type II" reads as "type 2".
    static func of(_ text: String) -> [Word] {
        let bytes = Array(IndexText.fold(text).replacingPunctuation.utf8)
        var words = [Word]()
        var word = Word()
        func end() {
            if words.last?.elementsEqual("type".utf8) == true, (1...3).contains(word.count),
                word.allSatisfy({ $0 == UInt8(ascii: "i") })
            {
                word = Array("\(word.count)".utf8)
            }
            if !word.isEmpty { words.append(word) }
            word = []
        }
        for (at, byte) in bytes.enumerated() {
            if isLetter(byte) {
                if let last = word.last, isDigit(last) { end() }
                if !isSilent(at, in: bytes) { word.append(byte) }
            } else if isDigit(byte) {
                if let last = word.last, isLetter(last) { end() }
                word.append(byte)
            } else if byte == UInt8(ascii: "."), word.last.map(isDigit) == true,
                at + 1 < bytes.count, isDigit(bytes[at + 1])
            {
                word.append(byte)
            } else {
                end()
            }
        }
        end()
        return words
    }

    /// Without words such as "of".
    static func significant(_ text: String) -> [Word] { of(text).filter { !fillers.contains($0) } }

    static func isDigit(_ byte: UInt8) -> Bool { byte >= 0x30 && byte <= 0x39 }

    private static func isLetter(_ byte: UInt8) -> Bool {
        byte >= 0x80 || byte >= 0x61 && byte <= 0x7a
    }

    /// The first vowel in "haem" and "oedema", but not in "toe" or "toes".
    private static func isSilent(_ at: Int, in bytes: [UInt8]) -> Bool {
        guard bytes[at] == UInt8(ascii: "a") || bytes[at] == UInt8(ascii: "o"),
            at + 2 < bytes.count, bytes[at + 1] == UInt8(ascii: "e"), isLetter(bytes[at + 2])
        else { return false }
        return bytes[at + 2] != UInt8(ascii: "s") || at + 3 < bytes.count && isLetter(bytes[at + 3])
    }

    /// The typing errors that a word may have. A number has none: it may be a strength.
    static func editsAllowed(in word: Word) -> Int {
        word.count < 4 || isDigit(word[0]) ? 0 : word.count < 7 ? 1 : 2
    }

    /// Whether `word` starts with `typed` after at most so many insertions, deletions,
    /// substitutions or transpositions.
    static func starts(_ word: Word, with typed: Word, edits: Int) -> Bool {
        func fits(_ left: Int, _ right: Int, _ edits: Int) -> Bool {
            var left = left
            var right = right
            while left < typed.count, right < word.count, typed[left] == word[right] {
                left = left + 1
                right = right + 1
            }
            if typed.count - left <= edits { return true }
            guard edits > 0, typed.count - left <= word.count - right + edits else { return false }
            let isSwapped =
                right + 1 < word.count && typed[left] == word[right + 1]
                && typed[left + 1] == word[right]
            return fits(left + 1, right + 1, edits - 1) || fits(left + 1, right, edits - 1)
                || fits(left, right + 1, edits - 1)
                || isSwapped && fits(left + 2, right + 2, edits - 1)
        }
        return fits(0, 0, edits)
    }
}

extension String {
    /// With spaces for typographic quotes, dashes and the like.
    fileprivate var replacingPunctuation: String {
        utf8.allSatisfy { $0 < 0x80 } ? self : String(map { $0.isASCII || $0.isLetter ? $0 : " " })
    }
}

/// What was typed into a type-ahead field.
struct TermQuery {
    /// More than it takes to single out a name. The rest are ignored.
    private static let wordsMax = 24

    let text: String
    let words: [Words.Word]
    private let sounds: [Words.Word]
    /// The typing errors to tolerate in each word.
    var edits = 0

    init(_ text: String) {
        self.text = text.split(whereSeparator: \.isWhitespace).joined(separator: " ")
        let significant = Words.significant(text)
        words = Array((significant.isEmpty ? Words.of(text) : significant).prefix(Self.wordsMax))
        sounds = words.map(Words.sound)
    }

    /// The text as the start of a code, if it could be one.
    var code: String? {
        text.utf8.contains(where: Words.isDigit) && !text.contains(" ") ? ICD10CM.dotted(text) : nil
    }

    func edits(in word: Words.Word) -> Int { min(edits, Words.editsAllowed(in: word)) }

    /// How many typed words are not whole words of a name, by spelling or, if errors are tolerated,
    /// by sound; `nil` unless each of these starts one.
    func partialWords(in name: String) -> Int? {
        let name = Words.of(name)
        var count = 0
        for (typed, sound) in zip(words, sounds) where !name.contains(typed) {
            let edits = edits(in: typed)
            if edits > 0, name.contains(where: { Words.sound(of: $0) == sound }) { continue }
            guard name.contains(where: { Words.starts($0, with: typed, edits: edits) }) else {
                return nil
            }
            count += 1
        }
        return count
    }
}
