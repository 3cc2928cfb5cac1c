import HTTPKit

/// A builder for the console's HTML, which escapes all text and attribute values.
///
/// Element names, attribute names and raw markup are `StaticString`s, so text from a record cannot
/// become markup. A `RouteHandler` gets a builder for the page's content from `page`:
///
/// ```swift
/// return await page(title: "Allergies") { html in
///     html.element("ul", [("class", "allergies")]) { html in
///         for name in names { html.element("li", name) }
///     }
///     html.link("All patients", "/patients")
/// }
/// ```
///
/// Write links from the root, as above; the builder prepends the server's public path. Escaping
/// does not check a URL's scheme, so validate a URL from a record before linking to it. For common
/// components, use ``Form``, `table`, `tabs` and `sidePanel`.
package struct HTML {
    private(set) var bytes: [UInt8] = []

    package typealias Attribute = (name: StaticString, value: String)

    init(capacityBytes: Int = 16 * 1024) { bytes.reserveCapacity(capacityBytes) }

    /// Appends literal markup, unescaped.
    package mutating func raw(_ markup: StaticString) {
        markup.withUTF8Buffer { bytes.append(contentsOf: $0) }
    }

    package mutating func text(_ text: String) { HTML.append(escaped: text, to: &bytes) }

    /// An element with content.
    package mutating func element(
        _ name: StaticString, _ attributes: [Attribute] = [], _ content: (inout HTML) throws -> Void
    ) rethrows {
        open(name, attributes)
        try content(&self)
        raw("</")
        raw(name)
        raw(">")
    }

    /// An element with text alone.
    package mutating func element(_ name: StaticString, _ text: String) {
        element(name, []) { $0.text(text) }
    }

    /// An element with text.
    package mutating func element(_ name: StaticString, _ attributes: [Attribute], _ text: String) {
        element(name, attributes) { $0.text(text) }
    }

    /// An element without content and end tag: meta, link, input.
    package mutating func void(_ name: StaticString, _ attributes: [Attribute]) {
        open(name, attributes)
    }

    /// A labelled drop-down list.
    package mutating func select(_ label: String, _ name: String, _ options: [(String, String)]) {
        element("label") { html in
            html.text(label)
            html.element("select", [("name", name)]) { html in
                for (value, words) in options { html.element("option", [("value", value)], words) }
            }
        }
    }

    private mutating func open(_ name: StaticString, _ attributes: [Attribute]) {
        raw("<")
        raw(name)
        for attribute in attributes {
            raw(" ")
            raw(attribute.name)
            raw("=\"")
            if PublicPath.isRootRelative(attribute.value), Self.isLink(attribute.name) {
                text(PublicPath.current)
            }
            text(attribute.value)
            raw("\"")
        }
        raw(">")
    }

    private static func isLink(_ attribute: StaticString) -> Bool {
        ["href", "src", "action", "formaction"].contains(attribute.description)
    }

    /// Appends text, escaping the five characters that are special in HTML text and attributes.
    private static func append(escaped text: String, to bytes: inout [UInt8]) {
        for byte in text.utf8 {
            switch byte {
            case UInt8(ascii: "&"): bytes += Array("&amp;".utf8)
            case UInt8(ascii: "<"): bytes += Array("&lt;".utf8)
            case UInt8(ascii: ">"): bytes += Array("&gt;".utf8)
            case UInt8(ascii: "\""): bytes += Array("&quot;".utf8)
            case UInt8(ascii: "'"): bytes += Array("&#39;".utf8)
            default: bytes.append(byte)
            }
        }
    }
}
