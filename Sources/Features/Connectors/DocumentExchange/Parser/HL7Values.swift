import FHIR

/// The HL7 v2 data types in XDS metadata (ITI TF-3, 4.2.3.1.7).
package enum HL7Values {
    private static let escapes = [("^", "\\S\\"), ("&", "\\T\\"), ("|", "\\F\\"), ("~", "\\R\\")]

    /// The text with its delimiters escaped.
    package static func escaped(_ text: String?) -> String {
        escapes.reduce((text ?? "").replacing("\\", with: "\\E\\")) {
            $0.replacing($1.0, with: $1.1)
        }
    }

    /// One component, counted from 1 and unescaped; or one of its subcomponents.
    package static func component(_ text: String, _ number: Int, _ sub: Int? = nil) -> String {
        func piece(_ text: String, _ separator: Character, _ number: Int) -> String {
            let pieces = text.split(separator: separator, omittingEmptySubsequences: false)
            return String(pieces.dropFirst(number - 1).first ?? "")
        }
        let whole = piece(text, "^", number)
        return escapes.reduce(sub.map { piece(whole, "&", $0) } ?? whole) {
            $0.replacing($1.1, with: $1.0)
        }.replacing("\\E\\", with: "\\").trimmed
    }

    /// A CX, `id^^^&authority&ISO`; `nil` if the id or the authority is missing.
    package static func identifier(_ cx: String) -> (system: String, value: String)? {
        let value = component(cx, 1)
        let authority = component(cx, 4, 2)
        return value.isEmpty || authority.isEmpty ? nil : (OID.system(authority), value)
    }

    /// A DTM with 14 digits: the first second that it covers. `nil` if it is no DTM.
    package static func padded(_ dtm: String) -> String? {
        guard [4, 6, 8, 10, 12, 14].contains(dtm.utf8.count),
            dtm.utf8.allSatisfy({ (0x30...0x39).contains($0) })
        else { return nil }
        return dtm + "00000101000000".dropFirst(dtm.count)
    }

    /// The FHIR dateTime of a DTM, which is in UTC.
    package static func dateTime(_ dtm: String) -> String? {
        guard let digits = padded(dtm).map(Array.init) else { return nil }
        let parts = [0..<4, 4..<6, 6..<8, 8..<10, 10..<12, 12..<14].map { String(digits[$0]) }
        let whole = "\(parts[..<3].joined(separator: "-"))T\(parts[3...].joined(separator: ":"))Z"
        guard Instant.parse(whole) != nil else { return nil }
        return dtm.count > 8 ? whole : parts[..<(dtm.count / 2 - 1)].joined(separator: "-")
    }
}
