/// XML that is being written. Text and attribute values are always escaped.
package struct Markup {
    package let xml: String

    /// An element; attributes that are `nil` are left out.
    package init(
        _ name: String, _ attributes: KeyValuePairs<String, String?> = [:], _ children: [Markup]
    ) {
        let pairs = attributes.compactMap { key, value in
            value.map { " \(key)=\"\(Self.escaped($0))\"" }
        }
        let start = "<\(name)\(pairs.joined())"
        xml = children.isEmpty ? start + "/>" : "\(start)>\(children.map(\.xml).joined())</\(name)>"
    }

    package init(_ name: String, _ attributes: KeyValuePairs<String, String?> = [:], text: String) {
        self.init(name, attributes, [Markup(escaping: text)])
    }

    private init(escaping text: String) { xml = Self.escaped(text) }

    private static func escaped(_ text: String) -> String {
        var result = String.UnicodeScalarView()
        for scalar in text.unicodeScalars {
            switch scalar {
            case "&", "<", ">", "\"", "\t", "\n", "\r":
                result.append(contentsOf: "&#\(scalar.value);".unicodeScalars)
            // XML 1.0 cannot express these.
            case "\0"..."\u{1f}", "\u{fffe}", "\u{ffff}": result.append("\u{fffd}")
            default: result.append(scalar)
            }
        }
        return String(result)
    }
}

/// The namespaces of XDS.b messages.
package enum Namespace {
    package static let soap = "http://www.w3.org/2003/05/soap-envelope"
    package static let addressing = "http://www.w3.org/2005/08/addressing"
    package static let xop = "http://www.w3.org/2004/08/xop/include"
    package static let xds = "urn:ihe:iti:xds-b:2007"
    package static let rim = "urn:oasis:names:tc:ebxml-regrep:xsd:rim:3.0"
    package static let services = "urn:oasis:names:tc:ebxml-regrep:xsd:rs:3.0"
    package static let query = "urn:oasis:names:tc:ebxml-regrep:xsd:query:3.0"
}
