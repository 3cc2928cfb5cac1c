package import FHIR
import FHIRPath

/// The amount of one dose, or the range within which it may be chosen.
package struct DoseAmount: Sendable {
    /// As it was written: "5 mg", "5 mg to 10 mg".
    package let text: String
    /// In `unit`.
    private let bounds: ClosedRange<Double>
    private let unit: String

    /// Spellings, in lower case and in the singular, with the unit in which each is compared.
    private static let units: [String: (unit: String, factor: Double)] = [
        "g": ("mg", 1_000), "gram": ("mg", 1_000), "mg": ("mg", 1), "milligram": ("mg", 1),
        "ug": ("mg", 0.001), "µg": ("mg", 0.001), "μg": ("mg", 0.001), "mcg": ("mg", 0.001),
        "microgram": ("mg", 0.001), "l": ("ml", 1_000), "ml": ("ml", 1), "[iu]": ("unit", 1),
        "iu": ("unit", 1), "u": ("unit", 1), "tab": ("tablet", 1), "{tbl}": ("tablet", 1),
        "cap": ("capsule", 1), "patche": ("patch", 1),
    ]
    /// Absorbs the rounding of a conversion, and no difference that anybody could measure.
    private static let tolerance = 1e-9

    private init(_ value: Double, _ spelling: String, text: String) {
        let name = Self.singular(spelling)
        let scaled = value * (Self.units[name]?.factor ?? 1)
        self.init(text: text, bounds: scaled...scaled, unit: Self.units[name]?.unit ?? name)
    }

    private init(text: String, bounds: ClosedRange<Double>, unit: String) {
        self.text = text
        self.bounds = bounds
        self.unit = unit
    }

    /// Reads a number and its unit, such as "0.5 g".
    package init?(typed: String) {
        let digits = typed.prefix { $0.isNumber || $0 == "." || $0 == "," }
        let unit = typed.dropFirst(digits.count).drop(while: \.isWhitespace)
        guard !unit.isEmpty, let number = ExactDecimal(typed: String(digits)) else { return nil }
        self.init(number.double, String(unit), text: typed)
    }

    /// Reads a Quantity or a Range; `nil` if that is open on one side.
    package init?(_ json: JSONView?) {
        guard let json else { return nil }
        if let low = DoseAmount(json["low"]), let high = DoseAmount(json["high"]) {
            guard low.unit == high.unit, low.bounds.lowerBound <= high.bounds.upperBound else {
                return nil
            }
            self.init(
                text: DosageText.span(low.text, high.text) ?? high.text,
                bounds: low.bounds.lowerBound...high.bounds.upperBound, unit: low.unit)
            return
        }
        let quantity = QuantityView(json: json)
        guard quantity.comparator == nil, let value = quantity.value, value.isFinite,
            let text = quantity.displayText
        else { return nil }
        let code = quantity.code.flatMap { Self.units[Self.singular($0)] == nil ? nil : $0 }
        self.init(value, code ?? quantity.unitText ?? "", text: text)
    }

    private static func singular(_ unit: String) -> String {
        let name = unit.lowercased().replacing("(s)", with: "")
        return name.hasSuffix("s") ? String(name.dropLast()) : name
    }

    /// Whether whoever gives it must choose the amount.
    package var isRange: Bool { bounds.lowerBound < bounds.upperBound }

    /// `nil` if the units do not convert, as tablets and milligrams do not.
    func allows(_ amount: DoseAmount) -> Bool? {
        guard unit == amount.unit else { return nil }
        return amount.bounds.lowerBound >= bounds.lowerBound * (1 - Self.tolerance)
            && amount.bounds.upperBound <= bounds.upperBound * (1 + Self.tolerance)
    }
}

extension DoseAmount {
    private static let numbers: [String: Double] = ["one": 1, "two": 2, "three": 3, "four": 4]
    /// An amount within three words after one of these is a limit, and no dose.
    private static let limits: Set = ["max", "maximum", "most", "exceed", "up"]

    /// The coded dose of a FHIR Dosage.
    init?(codedIn step: JSONView?) {
        self.init(step?["doseAndRate"]?.first?.choice("dose")?.value)
    }

    /// In lower case, without the punctuation around them.
    static func words(of text: String) -> [String] {
        text.lowercased().split { $0.isWhitespace || "();:".contains($0) }.map { word in
            String(word.last == "." || word.last == "," ? word.dropLast() : word)
        }
    }

    /// The place among the words of the first dose that they name and this one does not allow.
    func contradiction(in words: [String]) -> Int? {
        words.indices.first { place in
            let word = words[place]
            let digits = word.prefix { $0.isNumber || $0 == "." || $0 == "," }
            let isGrouped = digits.dropLast(3).last == "," && digits.first != "0"
            let decimal = String(digits).replacing(",", with: isGrouped ? "" : ".")
            guard let value = Self.numbers[word] ?? Double(decimal),
                Self.limits.isDisjoint(with: words[..<place].suffix(3))
            else { return false }
            let rest = digits.isEmpty ? "" : String(word.dropFirst(digits.count))
            let unit = rest.isEmpty ? words.dropFirst(place + 1).first ?? "" : rest
            return allows(DoseAmount(value, unit.replacing("/day", with: ""), text: word)) == false
        }
    }
}
