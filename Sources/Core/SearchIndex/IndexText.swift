import Foundation

/// How strings are compared in searches.
package enum IndexText {
    /// ASCII replacements for letters and typographic marks that diacritic folding leaves alone.
    private static let plain: [Unicode.Scalar: String] = [
        "æ": "ae", "đ": "d", "ð": "d", "ħ": "h", "ı": "i", "ĳ": "ij", "ł": "l", "ŋ": "n", "ø": "o",
        "œ": "oe", "ß": "ss", "þ": "th", "ŧ": "t", "‘": "'", "’": "'", "ʼ": "'", "‐": "-", "‑": "-",
    ]

    /// Without case and diacritics, in plain letters: "Müller" and "MULLER" fold to "muller",
    /// "Wałęsa" to "walesa". The index holds what comes out: a change needs a migration.
    package static func fold(_ text: String) -> String {
        var isASCII = true
        var isFolded = true
        for byte in text.utf8 {
            if byte >= 0x80 { isASCII = false }
            if byte >= 0x41 && byte <= 0x5A { isFolded = false }
        }
        if isASCII { return isFolded ? text : text.lowercased() }
        let folded = text.decomposedStringWithCanonicalMapping.folding(
            options: [.caseInsensitive, .diacriticInsensitive], locale: nil)
        return folded.unicodeScalars.reduce(into: "") { $0 += plain[$1] ?? String($1) }
    }

    /// The folded suffixes of a name that start at each later word: "darrow" in "O'Vell-Darrow".
    package static func laterWords(of name: String) -> [String] {
        guard name.utf8.contains(where: { $0 >= 0x80 || !isInWord($0) }) else { return [] }
        let folded = Array(fold(name).utf8)
        let starts = folded.indices.dropFirst().lazy.filter {
            !isInWord(folded[$0 - 1]) && isInWord(folded[$0])
        }
        return starts.prefix(wordsMax).map { String(decoding: folded[$0...], as: UTF8.self) }
    }

    /// More words than any name has. Bounded, because each suffix repeats the rest of the text.
    private static let wordsMax = 16

    /// Whether a byte of folded text is part of a word: a letter, a digit or non-ASCII.
    private static func isInWord(_ byte: UInt8) -> Bool {
        byte >= 0x80 || (0x61...0x7A).contains(byte) || (0x30...0x39).contains(byte)
    }

    /// Whether `part` occurs in a folded text, anywhere or at a word start. In scripts without
    /// spaces, any character starts a word.
    static func finds(_ part: [UInt8], in text: UnsafeRawBufferPointer, atWord: Bool) -> Bool {
        guard let first = part.first else { return true }
        guard let start = text.baseAddress, text.count >= part.count else { return false }
        let atWord = atWord && isInWord(first) && first < 0xE0
        for place in 0...text.count - part.count where text[place] == first {
            if atWord, place > 0, isInWord(text[place - 1]) { continue }
            if memcmp(start + place, part, part.count) == 0 { return true }
        }
        return false
    }
}
