import FHIR
package import FHIRPath
import Localization
import Synchronization

/// Decimal numbers in forms, where a point or a comma may also group thousands.
package enum DecimalText {
    /// Follows a number whose separator could be taken for thousands. The word is Spanish as well.
    private static let decimalNote = " (decimal)"
    private static let notePattern = Mutex(/(?i) *\(?decimal\)?$/)
    fileprivate static let digitsPattern = Mutex(/-?0*[0-9]{0,12}(?:[.,][0-9]{1,12})?/)

    /// Strips the "(decimal)" note. The note is ignored after a trailing zero: the decimal 1.000
    /// needs none, so it may be a thousand that was typed over a prefilled number.
    fileprivate static func withoutNote(_ typed: String) -> (digits: String, isDecimal: Bool) {
        let digits = notePattern.withLock { typed.replacing($0, with: "") }
        return (digits, digits != typed && !digits.hasSuffix("0"))
    }

    /// Whether the separator could mean either thousands or decimals in the reader's language.
    /// Spanish uses both the point and the comma for either, depending on the country. Whatever
    /// the page's language, nobody needs to write fifty as 50.000.
    private static func isAmbiguous(_ text: String) -> Bool {
        (Language.current.hasDecimalComma || text.hasSuffix(".000") || text.contains(","))
            && TypedNumber(text)?.mayBeThousands == true
    }

    /// Why a form must refuse "1.250" in this language; `nil` for a number with one meaning.
    /// `ExactDecimal(typed:)` does not ask, because it also reads stored values.
    package static func ambiguity(_ typed: String) -> String? {
        let (digits, isDecimal) = withoutNote(typed)
        guard isAmbiguous(digits), !isDecimal else { return nil }
        let whole = digits.filter { $0 != "." && $0 != "," }
        let decimal = editable(digits.replacing(",", with: "."))
        return localized("This number can be read in two ways. Enter \(whole) or \(decimal).")
    }

    /// A dose or a quantity with its unit, to be read. It never gains a zero, which is a cause of
    /// overdoses: where 3.125 could be thousands, words say that it is not.
    static func shown(_ digits: String, withUnit: (String) -> String) -> String {
        guard isAmbiguous(digits), !digits.hasSuffix("0") else { return withUnit(editable(digits)) }
        return localized("\(withUnit(digits)) (the point is decimal)")
    }

    /// A number as a field accepts it. Where a point may separate thousands, 1.500 becomes 1.5,
    /// and 3.125 becomes "3.125 (decimal)".
    package static func editable(_ digits: String) -> String {
        guard isAmbiguous(digits) else { return digits }
        return digits.hasSuffix("0") ? digits.replacing(/\.?0+$/, with: "") : digits + decimalNote
    }
}

extension ExactDecimal {
    /// Reads "36.6", "36,6" or "3.125 (decimal)". Refuses "1,250", which may mean two numbers a
    /// thousand times apart.
    package init?(typed: String) {
        let (digits, isDecimal) = DecimalText.withoutNote(typed)
        let mark = digits.contains(",") ? TypedNumber.comma : TypedNumber.point
        // A field takes no comparator, exponent or groups of thousands.
        guard DecimalText.digitsPattern.withLock({ digits.wholeMatch(of: $0) != nil }),
            let number = TypedNumber(digits),
            isDecimal || mark == TypedNumber.point || !number.mayBeThousands,
            let text = number.decimal(usual: mark)
        else { return nil }
        self.init(text)
    }
}
