/// The Number and Type of an INFO or FORMAT key (VCF 4.3, section 1.4).
struct FieldDefinition: Equatable {
    static let types = ["Integer", "Float", "Flag", "Character", "String"]

    /// A count, `A`, `R`, `G` or a dot.
    let number: String
    let type: String

    /// Table 1 of the specification. It leaves out SB, which callers define in several ways.
    static let reservedInfo = table([
        ("1", "String", "AA"), ("A", "Integer", "AC"), ("R", "Integer", "AD ADF ADR"),
        ("A", "Float", "AF"), ("1", "Integer", "AN DP END MQ0 NS"), ("1", "Float", "BQ MQ"),
        ("A", "String", "CIGAR"), ("0", "Flag", "DB H2 H3 SOMATIC VALIDATED 1000G"),
    ])

    /// Table 2 of the specification.
    static let reservedFormat = table([
        ("R", "Integer", "AD ADF ADR"), ("1", "Integer", "DP GQ MQ PQ PS"), ("A", "Integer", "EC"),
        ("1", "String", "FT GT"), ("G", "Float", "GL GP"), ("2", "Integer", "HQ"),
        ("G", "Integer", "PL PP"),
    ])

    /// Reserved keys that are counts, frequencies or positions.
    private static let unsigned: Set = [
        "AC", "AD", "ADF", "ADR", "AF", "AN", "DP", "EC", "END", "MQ0", "NS", "PS",
    ]

    private static func table(_ rows: [(number: String, type: String, keys: String)])
        -> [String: FieldDefinition]
    {
        rows.reduce(into: [:]) { table, row in
            for key in row.keys.split(separator: " ") {
                table[String(key)] = FieldDefinition(number: row.number, type: row.type)
            }
        }
    }

    static func isKey(_ key: Bytes) -> Bool {
        guard let first = key.first, first.isLetter || first == UInt8(ascii: "_") else {
            return key.text == "1000G"
        }
        return key.allSatisfy {
            $0.isLetter || $0.isDigit || $0 == UInt8(ascii: "_") || $0 == UInt8(ascii: ".")
        }
    }

    /// A Float as VCF writes it. Swift would read hexadecimal too.
    static func float(_ value: Bytes) -> Double? {
        value.has(anyOf: "xX(") ? nil : Double(value.text)
    }

    /// Checks the value of a key in a record.
    ///
    /// - Parameters:
    ///   - alternates: 0 where ALT is missing, which fixes no count.
    ///   - ploidy: `nil` where it is unknown.
    func check(_ value: Bytes, of key: String, in column: String, alternates: Int, ploidy: Int?)
        throws(VCFProblem)
    {
        guard !value.isMissing else { return }
        guard type != "Flag" else {
            return try require(
                value.natural ?? 2 < 2, "\(column) \(key) is a flag, but has \(value.quoted)")
        }
        let items = value.fields(",")
        if let count = count(alternates: alternates, ploidy: ploidy) {
            try require(
                items.count == count,
                "\(column) \(key) must have Number=\(number), here \(count), but has \(items.count)"
            )
        }
        for item in items where !item.isMissing {
            guard let expected = expectation(missedBy: item, of: key) else { continue }
            throw VCFProblem("\(column) \(key) is \(item.quoted); expected \(expected)")
        }
    }

    private func count(alternates: Int, ploidy: Int?) -> Int? {
        guard Int(number) == nil, alternates > 0 else { return Int(number) }
        switch (number, ploidy) {
        case ("A", _): return alternates
        case ("R", _): return alternates + 1
        case ("G", let ploidy?):
            // The multisets of alleles. No line holds as many values as the bound.
            return (1...ploidy).reduce(1) { min($0 * (alternates + $1) / $1, 1 << 31) }
        default: return nil
        }
    }

    private func expectation(missedBy item: Bytes, of key: String) -> String? {
        switch type {
        case "Integer":
            // BCF reserves the eight lowest values.
            guard let value = Int32(item.text), value >= .min + 8 else { return "a 32-bit integer" }
            return value < 0 && Self.unsigned.contains(key) ? "0 or more" : nil
        case "Float":
            guard let value = Self.float(item) else { return "a number" }
            if key == "GP", value < 0 || value > 1 { return "a probability from 0 to 1" }
            return value < 0 && Self.unsigned.contains(key) ? "0 or more" : nil
        case "Character": return item.text.count == 1 ? nil : "one character"
        default:
            let isValid = key != "CIGAR" || item.text.wholeMatch(of: /([0-9]+[MIDNSHPX=])+/) != nil
            return isValid ? nil : "a CIGAR string"
        }
    }
}
