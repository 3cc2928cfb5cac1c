package import CairnKit

extension Measure {
    /// Its value among an Observation's search entries; `nil` if there is none in a unit that
    /// converts. The composite parameters pair each code with its quantity.
    package func value(in entries: [SearchEntry]) -> Double? {
        let matches = codes.map { code -> TokenMatch in
            let parts = code.split(separator: "|", maxSplits: 1).map(String.init)
            return parts.count == 2
                ? .exact(system: parts[0], code: parts[1]) : .anySystem(code: parts.first ?? "")
        }
        for entry in entries where entry.parameter.hasSuffix("code-value-quantity") {
            guard case .group(let pair) = entry.value,
                IndexClause.token(parameter: "0", anyOf: matches).holds(for: pair),
                case .date(let low, let high, _) = pair.value(of: "1"),
                // A value with a comparator is a range with one open end.
                let value = [low, high].map(Double.init(ordinal:)).first(where: \.isFinite)
            else { continue }
            guard let unit else { return value }
            var written = "1"
            if case .group(let quantity) = pair.value(of: "1:unit"),
                case .token(_, let named) = quantity.value(of: "c") ?? quantity.value(of: "t")
            {
                written = named
            }
            if let number = Units.convert(value, from: written, to: unit, of: loinc) {
                return number
            }
        }
        return nil
    }
}

extension [SearchEntry] {
    fileprivate func value(of parameter: String) -> SearchValue? {
        first { $0.parameter == parameter }?.value
    }
}

extension Double {
    /// The index keeps a number as an integer that sorts alike.
    fileprivate init(ordinal: Int64) {
        self.init(bitPattern: UInt64(bitPattern: ordinal < 0 ? ordinal ^ .max : ordinal))
    }
}
