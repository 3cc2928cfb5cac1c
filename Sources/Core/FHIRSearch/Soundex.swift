import SearchIndex

/// American Soundex, by which `phonetic` compares names.
enum Soundex {
    /// The digit of each letter from a to z; 0 for a vowel, `-` for h and w.
    private static let digits = Array("0123012-02245501262301-202".utf8)

    /// One code for each word. A word in another script stands for itself.
    static func codes(of text: String) -> [String] {
        IndexText.fold(text).split { $0.isWhitespace || $0 == "-" }.map { word in
            let letters = word.utf8.filter { (0x61...0x7A).contains($0) }
            guard let first = letters.first else { return String(word) }
            var code = [first]
            var previous = digits[Int(first) - 0x61]
            for letter in letters.dropFirst() {
                let digit = digits[Int(letter) - 0x61]
                guard digit != UInt8(ascii: "-") else { continue }
                if digit != previous, digit != UInt8(ascii: "0") { code.append(digit) }
                previous = digit
            }
            return String(decoding: (code + "000".utf8).prefix(4), as: UTF8.self)
        }
    }
}
