import FHIR

/// Dates, numbers and lists in the current language. Digits are always 0 to 9, as in the records'
/// own text and on the packs of medicines.
package enum Local {
    /// A FHIR date or dateTime in its written precision and zone, like `FHIRTime.words`.
    package static func date(_ text: String) -> String { translated(FHIRTime.words(text)) }

    /// The day of a moment, in UTC: "3 March 2021".
    package static func day(_ ms: Int64) -> String { translated(FHIRTime.day(ms)) }

    /// A moment in UTC, which the page's script shows in the reader's time zone.
    package static func minute(_ ms: Int64) -> String { translated(FHIRTime.minute(ms)) }

    /// A number with the language's decimal sign. Its digits are neither rounded nor grouped, so
    /// a comma never stands for thousands. Not for doses and results, which keep their point.
    package static func number(_ value: some CustomStringConvertible) -> String {
        let text = value.description
        return Language.current.hasDecimalComma ? text.replacing(".", with: ",") : text
    }

    /// Typed text with the digits of any script, and the Arabic decimal sign, in ASCII.
    package static func asciiDigits(_ text: String) -> String {
        text.unicodeScalars.map { scalar in
            guard scalar.properties.numericType == .decimal,
                let digit = scalar.properties.numericValue
            else { return scalar == "\u{66b}" ? "." : String(scalar) }
            return String(Int(digit))
        }.joined()
    }

    /// "A, B and C".
    package static func list(_ items: [String]) -> String {
        guard items.count > 1, let last = items.last else { return items.first ?? "" }
        return localized("\(joined(items.dropLast())) and \(last)")
    }

    /// Independent items on one line, in reading order, each in its own direction.
    package static func joined(_ items: [String], separator: String = ", ") -> String {
        guard items.count > 1, Language.current.isRightToLeft else {
            return items.joined(separator: separator)
        }
        return "\u{200f}"
            + items.map(isolated).joined(separator: separator == ", " ? "، " : separator)
    }

    /// Keeps right-to-left text around a value from reordering it (Unicode's UAX #9).
    package static func isolated(_ value: String) -> String {
        Language.current.isRightToLeft && !value.isEmpty ? "\u{2068}\(value)\u{2069}" : value
    }

    private static let months = [
        translatable("January"), translatable("February"), translatable("March"),
        translatable("April"), translatable("May"), translatable("June"), translatable("July"),
        translatable("August"), translatable("September"), translatable("October"),
        translatable("November"), translatable("December"),
    ]

    private static let monthFormat = translatable("{0} {1}", context: "month year")
    private static let dayFormat = translatable("{0} {1} {2}", context: "day month year")
    private static let timeFormat = translatable("{0}, {1}", context: "date, time")

    static func translated(_ english: String) -> String {
        guard Language.current != .english else { return english }
        let halves = english.split(separator: ", ", maxSplits: 1).map(String.init)
        var words = halves.first?.split(separator: " ").map(String.init) ?? []
        let month = words.count - 2
        guard (0...1).contains(month), months.contains(words[month]) else { return english }
        words[month] = localized(key: words[month])
        let format =
            month == 0
            ? localized(key: monthFormat, context: "month year")
            : localized(key: dayFormat, context: "day month year")
        let date = Template(format).filled(words).joined()
        guard halves.count == 2 else { return date }
        return Template(localized(key: timeFormat, context: "date, time"))
            .filled([date, halves[1]]).joined()
    }
}
