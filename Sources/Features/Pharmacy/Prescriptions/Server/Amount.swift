import CairnKit
import PrescriptionsContract

/// A quantity of a medicine, exact to three decimal places.
struct Amount: Equatable, Sendable, CustomStringConvertible {
    let thousandths: UInt64

    static let rule = "a number above 0 and up to 1000000000, with at most three decimal places"

    init(_ thousandths: UInt64) { self.thousandths = thousandths }

    /// `nil` unless the text follows `rule`.
    init?(text: String) {
        guard text.allSatisfy({ $0.isNumber || $0 == "." }), let number = ExactDecimal(text),
            number == number.rescaled(to: 3), let value = (number * ExactDecimal(1_000)).integer,
            (1...PrescriptionContract.quantityMax).contains(UInt64(value))
        else { return nil }
        thousandths = UInt64(value)
    }

    var description: String { "\(ExactDecimal(Int64(clamping: thousandths), places: 3).trimmed)" }

    /// With its unit, if there is one.
    func words(_ unit: String?) -> String { description + (unit.map { " \($0)" } ?? "") }
}

/// In the console.
extension Amount {
    init?(typed: String) {
        let text = Local.asciiDigits(typed)
        guard DecimalText.ambiguity(text) == nil else { return nil }
        self.init(text: ExactDecimal(typed: text)?.description ?? "")
    }

    /// Like `words`, in the reader's language.
    func shown(_ unit: String? = nil) -> String { DosageText.quantity(description, unit) }
}

extension Amount: JSONWritable {
    func write(to writer: inout JSONWriter) { writer.raw(Array(description.utf8)[...]) }
}

/// A JSON number. A Double holds the 15 digits of the largest total exactly.
extension Amount: Codable, APIDescribed {
    static var schema: JSONSchema? { APISchema.decimal }
    static var sample: Amount? { Amount(0) }

    init(from decoder: any Decoder) throws {
        thousandths = UInt64(exactly: (try Double(from: decoder) * 1_000).rounded()) ?? 0
    }

    func encode(to encoder: any Encoder) throws {
        try (Double(thousandths) / 1_000).encode(to: encoder)
    }
}
