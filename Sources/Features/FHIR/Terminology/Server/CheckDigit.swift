/// Finds mistyped codes without a release. Characters other than digits are skipped.
enum CheckDigit {
    /// LOINC's scheme.
    static func passesLuhn(_ code: String) -> Bool {
        digits(code).map { $0 % 2 == 0 ? $1 : $1 * 2 % 10 + $1 / 5 }.reduce(0, +) % 10 == 0
    }

    /// SNOMED CT's scheme: a product in the dihedral group of order 10.
    static func passesVerhoeff(_ code: String) -> Bool {
        let permutation = [1, 5, 7, 6, 2, 8, 3, 0, 9, 4]
        var product = 0
        for (place, digit) in digits(code) {
            let factor = (0..<place % 8).reduce(digit) { value, _ in permutation[value] }
            let rotation = (product < 5 ? product + factor : product + 10 - factor) % 5
            product = rotation + ((product < 5) == (factor < 5) ? 0 : 5)
        }
        return product == 0
    }

    /// From the right.
    private static func digits(_ code: String) -> EnumeratedSequence<[Int]> {
        code.utf8.reversed().filter(Words.isDigit).map { Int($0 - 0x30) }.enumerated()
    }
}
