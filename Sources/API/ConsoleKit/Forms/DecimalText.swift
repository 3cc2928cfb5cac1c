package import FHIR
import FHIRAPI

/// A decimal number that keeps the precision with which it was typed.
package struct DecimalText: Sendable, JSONWritable {
    /// In JSON's notation.
    package let text: String
    package let value: Double

    /// Reads "36.6" or "36,6". Refuses "1,250", which may mean two numbers a thousand times apart.
    package init?(typed: String) {
        guard let parts = typed.wholeMatch(of: /(-?)0*([0-9]{0,12})(?:([.,])([0-9]{1,12}))?/),
            typed.contains(where: \.isNumber),
            parts.3 != "," || parts.4?.count != 3 || parts.2.isEmpty
        else { return nil }
        text = "\(parts.1)\(parts.2.isEmpty ? "0" : parts.2)" + (parts.4.map { ".\($0)" } ?? "")
        guard let value = Double(text) else { return nil }
        self.value = value
    }

    package var isEmptyJSON: Bool { false }
    package func write(to writer: inout JSONWriter) { writer.raw(text.utf8) }
}
