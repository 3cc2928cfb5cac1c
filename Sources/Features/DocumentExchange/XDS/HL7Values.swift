import FHIR
import FHIRAPI

/// The HL7 v2 data types in XDS metadata (ITI TF-3, 4.2.3.1.7).
enum HL7Values {
    private static let escapes = [("^", "\\S\\"), ("&", "\\T\\"), ("|", "\\F\\"), ("~", "\\R\\")]

    static func escaped(_ text: String?) -> String {
        escapes.reduce((text ?? "").replacing("\\", with: "\\E\\")) {
            $0.replacing($1.0, with: $1.1)
        }
    }

    /// One component, counted from 1 and unescaped; or one of its subcomponents.
    static func component(_ text: String, _ number: Int, _ sub: Int? = nil) -> String {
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
    static func identifier(_ cx: String) -> (system: String, value: String)? {
        let (value, authority) = (component(cx, 1), component(cx, 4, 2))
        return value.isEmpty || authority.isEmpty ? nil : (OID.system(authority), value)
    }

    /// The reverse of `identifier`.
    static func cx(_ identifier: JSONView?) -> String? {
        guard let value = identifier?["value"]?.string,
            let authority = identifier?["system"]?.string.map(OID.scheme)
        else { return nil }
        return
            "\(escaped(value))^^^&\(escaped(authority))&\(OID.isValid(authority) ? "ISO" : "URI")"
    }

    /// The HumanName of an XPN, or of an XCN, whose family name is its second component.
    static func name(_ text: String, family: Int) -> [JSONObject] {
        func parts(_ offsets: Int...) -> [String] {
            offsets.map { component(text, family + $0) }.filter { !$0.isEmpty }
        }
        let name = JSONObject([
            "family": parts(0).first, "given": parts(1, 2), "prefix": parts(4), "suffix": parts(3),
        ])
        return name.isEmptyJSON ? [] : [name]
    }

    /// The XCN of a person.
    static func xcn(_ person: JSONView) -> String? {
        guard let name = person.items("name").first else { return nil }
        let given = name.items("given").compactMap(\.string)
        let parts = [
            nil, name["family"]?.string ?? name["text"]?.string, given.first,
            given.dropFirst().joined(separator: " "), name.items("suffix").first?.string,
            name.items("prefix").first?.string,
        ]
        return parts.map(escaped).reversed().drop(while: \.isEmpty).reversed().joined(
            separator: "^")
    }

    /// A DTM with 14 digits: the first second that it covers. `nil` if it is no DTM.
    static func padded(_ dtm: String) -> String? {
        guard [4, 6, 8, 10, 12, 14].contains(dtm.utf8.count),
            dtm.utf8.allSatisfy({ (0x30...0x39).contains($0) })
        else { return nil }
        return dtm + "00000101000000".dropFirst(dtm.count)
    }

    /// The FHIR dateTime of a DTM, which is in UTC.
    static func dateTime(_ dtm: String) -> String? {
        guard let digits = padded(dtm).map(Array.init) else { return nil }
        let parts = [0..<4, 4..<6, 6..<8, 8..<10, 10..<12, 12..<14].map { String(digits[$0]) }
        let whole = "\(parts[..<3].joined(separator: "-"))T\(parts[3...].joined(separator: ":"))Z"
        guard Instant.parse(whole) != nil else { return nil }
        return dtm.count > 8 ? whole : parts[..<(dtm.count / 2 - 1)].joined(separator: "-")
    }

    /// The reverse of `dateTime`.
    static func dtm(_ dateTime: JSONView?) -> String? {
        dateTime?.string.map {
            String((Instant.parse($0).map(Instant.format) ?? $0).filter(\.isNumber).prefix(14))
        }
    }
}
