/// Writes a narrative's `div` so that it stands alone: no prefixes, comments or CDATA sections, and
/// the namespace on the root. Elements without a namespace count as XHTML.
final class XHTMLWriter: XMLHandler {
    static let namespace = "http://www.w3.org/1999/xhtml"
    private static let xmlNamespace = "http://www.w3.org/XML/1998/namespace"

    private(set) var bytes: [UInt8] = []
    private var open: [String] = []
    /// Whether the last start tag still lacks its `>`.
    private var isInTag = false

    /// Whether the root has ended.
    var isComplete: Bool { open.isEmpty }

    func start(_ tag: XMLTag) throws(XMLError) {
        guard tag.namespace ?? Self.namespace == Self.namespace else {
            throw XMLError("a narrative must be XHTML; add xmlns=\"\(Self.namespace)\" to its div")
        }
        closeTag()
        bytes.append(contentsOf: "<\(tag.name)".utf8)
        if open.isEmpty { bytes.appendAttribute("xmlns", Self.namespace.utf8) }
        for attribute in tag.attributes where !attribute.isSchemaHint {
            guard attribute.namespace ?? Self.xmlNamespace == Self.xmlNamespace else {
                throw XMLError("the attribute \(XMLError.quoted(attribute.name)) is not XHTML")
            }
            let prefix = attribute.namespace == nil ? "" : "xml:"
            bytes.appendAttribute(prefix + attribute.name, attribute.value.utf8)
        }
        open.append(tag.name)
        isInTag = true
    }

    func text(_ text: some Collection<UInt8>) {
        closeTag()
        bytes.appendEscaped(text, inAttribute: false)
    }

    func end() {
        guard let name = open.popLast() else { return }
        bytes.append(contentsOf: (isInTag ? "/>" : "</\(name)>").utf8)
        isInTag = false
    }

    private func closeTag() {
        if isInTag { bytes.append(UInt8(ascii: ">")) }
        isInTag = false
    }
}

extension XMLTag.Attribute {
    /// Whether it is for schema validators only, such as `xsi:schemaLocation`.
    var isSchemaHint: Bool { namespace == "http://www.w3.org/2001/XMLSchema-instance" }
}
