import CFHIRTables

/// UCUM's prefixes and atoms, read from units.txt at first use, and the grammar over them.
///
/// A line is `code prefix factor`, or `code metric|plain` and, unless the atom is a base unit,
/// `factor expression`.
struct UnitTable: Sendable {
    static let shared = UnitTable()

    private var prefixes: [(code: String, factor: ExactDecimal)] = []
    private(set) var atoms: [String: (unit: UCUMUnit, isMetric: Bool)] = [:]

    /// The temperature scales: each one's offset from absolute zero, and the size of its degree.
    private static let temperatures = [
        "Cel": ("273.15", "K"), "[degF]": ("459.67", "5.K/9"), "[degRe]": ("218.52", "5.K/4"),
    ]

    private init() {
        var pending = cairn_fhir_units().rows(separator: " ")
        // A definition may use an atom that comes later. Each pass resolves at least one more.
        var countBefore = Int.max
        while pending.count < countBefore {
            countBefore = pending.count
            pending = pending.filter { !define($0) }
        }
    }

    private mutating func define(_ fields: [String]) -> Bool {
        let code = fields[0]
        var unit = UCUMUnit(exponents: [code: 1])
        if let (offset, degree) = Self.temperatures[code] {
            guard let parsed = parse(degree), let offset = ExactDecimal(offset) else {
                return false
            }
            unit = parsed
            unit.offset = offset
        } else if fields.count > 2, let factor = ExactDecimal(fields[2]) {
            if fields[1] == "prefix" {
                prefixes.append((code, factor))
                return true
            }
            guard let parsed = parse(fields[3]) else { return false }
            unit = parsed
            unit.factor = unit.factor * factor
        }
        atoms[code] = (unit, fields[1] == "metric")
        return true
    }

    func parse(_ expression: String) -> UCUMUnit? {
        var rest = Array(expression.utf8)[...]
        let unit = term(&rest)
        return rest.isEmpty ? unit : nil
    }

    private func term(_ rest: inout ArraySlice<UInt8>) -> UCUMUnit? {
        var result = rest.first == UInt8(ascii: "/") ? UCUMUnit() : component(&rest)
        while let left = result {
            let isDivision = rest.skip("/")
            guard isDivision || rest.skip(".") else { break }
            result = component(&rest).flatMap { left.times($0, power: isDivision ? -1 : 1) }
        }
        return result
    }

    private func component(_ rest: inout ArraySlice<UInt8>) -> UCUMUnit? {
        var unit: UCUMUnit? = UCUMUnit()
        if rest.skip("(") {
            unit = term(&rest)
            guard rest.skip(")") else { return nil }
        } else if rest.first != UInt8(ascii: "{") {
            var isInBrackets = false
            let symbol = rest.take { byte in
                if byte == UInt8(ascii: "[") { isInBrackets = true }
                if byte == UInt8(ascii: "]") { isInBrackets = false }
                return isInBrackets || !"./(){".utf8.contains(byte)
            }
            unit = power(symbol)
        }
        guard rest.skip("{") else { return unit }
        _ = rest.take { (0x21...0x7E).contains($0) && !"{}".utf8.contains($0) }
        return rest.skip("}") ? unit : nil
    }

    /// A number, or a unit with an optional exponent.
    private func power(_ symbol: ArraySlice<UInt8>) -> UCUMUnit? {
        guard var end = symbol.lastIndex(where: { !$0.isDigit }) else {
            guard let factor = ExactDecimal(String(utf8: symbol)), !factor.isZero else {
                return nil
            }
            return UCUMUnit(factor: factor)
        }
        if !"+-".utf8.contains(symbol[end]) { end += 1 }
        guard let unit = prefixed(String(utf8: symbol[..<end])) else { return nil }
        if end == symbol.endIndex { return unit }
        return Int8(String(utf8: symbol[end...])).flatMap { UCUMUnit().times(unit, power: Int($0)) }
    }

    private func prefixed(_ code: String) -> UCUMUnit? {
        if let atom = atoms[code] { return atom.unit }
        for prefix in prefixes where code.hasPrefix(prefix.code) {
            guard let atom = atoms[String(code.dropFirst(prefix.code.count))], atom.isMetric,
                let offset = atom.unit.offset.divided(by: prefix.factor)
            else { continue }
            return UCUMUnit(
                factor: atom.unit.factor * prefix.factor, offset: offset,
                exponents: atom.unit.exponents)
        }
        return nil
    }
}
