/// The explicit conversions: `toInteger()` and its kin.
extension FHIRPathValue {
    /// Nil where this System value does not convert.
    func converted(to type: SystemType) -> FHIRPathValue? {
        if systemType == type { return self }
        if type == .string { return text.map { .string($0) } }
        switch (self, type) {
        case (.string(let text), _): return Self.parse(text, as: type)
        case (.boolean(let value), .integer): return .integer(value ? 1 : 0)
        case (.boolean(let value), .decimal), (.boolean(let value), .quantity):
            let number = ExactDecimal(coefficient: value ? 10 : 0, scale: 1)
            return FHIRPathValue.decimal(number).converted(to: type)
        case (_, .boolean):
            guard let number, number.isZero || number == ExactDecimal(1) else { return nil }
            return .boolean(!number.isZero)
        case (_, .decimal): return number.map { .decimal($0) }
        case (_, .quantity): return measure.map { .quantity($0) }
        case (.temporal(let value), .date) where value.type == .dateTime:
            return .temporal(value.date)
        case (.temporal(let value), .dateTime) where value.type == .date:
            return .temporal(FHIRPathTemporal(type: .dateTime, fields: value.fields))
        default: return nil
        }
    }

    private static func parse(_ text: String, as type: SystemType) -> FHIRPathValue? {
        switch type {
        case .string: return .string(text)
        case .boolean:
            if ["true", "t", "yes", "y", "1", "1.0"].contains(text.lowercased()) {
                return .boolean(true)
            }
            let isFalse = ["false", "f", "no", "n", "0", "0.0"].contains(text.lowercased())
            return isFalse ? .boolean(false) : nil
        case .integer: return checked(Int(text))
        case .decimal:
            return text.utf8.contains(where: \.isLetter)
                ? nil : checked(decimal: ExactDecimal(text))
        case .date:
            return FHIRPathTemporal(text, as: .dateTime).map { .temporal($0.date) }
        case .dateTime, .time: return FHIRPathTemporal(text, as: type).map { .temporal($0) }
        case .quantity: return checked(quantity: quantity(text))
        }
    }

    /// `4`, `4 'mg'` or `4 days`.
    private static func quantity(_ text: String) -> FHIRPathQuantity? {
        var rest = Array(text.utf8)[...]
        let digits = rest.take { $0.isDigit || "+-.".utf8.contains($0) }
        guard let value = ExactDecimal(String(utf8: digits)) else { return nil }
        _ = rest.take(while: \.isBlank)
        if rest.isEmpty { return FHIRPathQuantity(value: value, unit: "1") }
        let isQuoted = rest.skip("'")
        guard !isQuoted || (rest.popLast() == UInt8(ascii: "'") && !rest.isEmpty) else {
            return nil
        }
        let unit = String(utf8: rest)
        guard isQuoted || CalendarUnit(keyword: unit) != nil else { return nil }
        return FHIRPathQuantity(value: value, unit: unit)
    }
}
