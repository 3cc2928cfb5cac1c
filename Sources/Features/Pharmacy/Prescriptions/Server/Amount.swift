import CairnKit
import PrescriptionsContract

/// A quantity of a medicine, exact to three decimal places.
struct Amount: Equatable, Sendable, CustomStringConvertible {
    let thousandths: UInt64

    static let rule = "a number above 0 and up to 1000000000, with at most three decimal places"

    init(_ thousandths: UInt64) { self.thousandths = thousandths }

    /// `nil` unless the text follows `rule`.
    init?(text: String) {
        let parts = text.utf8.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
        guard (1...2).contains(parts.count),
            parts.allSatisfy({ !$0.isEmpty && $0.allSatisfy { (0x30...0x39).contains($0) } })
        else { return nil }
        let fraction = (parts.count == 2 ? Array(parts[1]) : []) + Array("000".utf8)
        guard fraction.dropFirst(3).allSatisfy({ $0 == 0x30 }),
            let value = UInt64(String(decoding: parts[0] + fraction.prefix(3), as: UTF8.self)),
            (1...PrescriptionContract.quantityMax).contains(value)
        else { return nil }
        thousandths = value
    }

    var description: String {
        var fraction = String(1_000 + thousandths % 1_000).dropFirst()
        while fraction.last == "0" { fraction.removeLast() }
        return "\(thousandths / 1_000)" + (fraction.isEmpty ? "" : ".\(fraction)")
    }

    /// With its unit, if there is one.
    func words(_ unit: String?) -> String { description + (unit.map { " \($0)" } ?? "") }
}

/// In the console.
extension Amount {
    init?(typed: String) {
        let text = Local.asciiDigits(typed)
        guard DecimalText.ambiguity(text) == nil else { return nil }
        self.init(text: DecimalText(typed: text)?.text ?? "")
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
