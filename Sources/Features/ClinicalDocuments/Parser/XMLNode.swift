import CLibXML2
import FHIRXML

/// An XML element with its namespace and its mixed content, which `XMLTree` does not show.
package struct XMLNode: Sendable {
    /// A part of an element's content. Comments and processing instructions are left out.
    package enum Content: Sendable {
        case element(XMLNode)
        case text(String)
    }

    /// The name without a prefix.
    package let name: String
    /// The URI of its namespace.
    package let namespace: String?
    /// By name without a prefix. Of two with one name, the one in no namespace counts.
    package internal(set) var attributes: [String: String] = [:]
    /// In document order.
    package internal(set) var content: [Content] = []
    /// Counted from 1; 0 where libxml2 does not keep it.
    package let line: Int

    /// The child elements, in order.
    package var children: [XMLNode] {
        content.compactMap { if case .element(let child) = $0 { child } else { nil } }
    }

    /// All character data inside it, in order.
    package var text: String {
        content.map {
            switch $0 {
            case .element(let child): child.text
            case .text(let text): text
            }
        }.joined()
    }

    /// The first child element of this name, in any namespace.
    package subscript(name: String) -> XMLNode? {
        for case .element(let child) in content where child.name == name { return child }
        return nil
    }

    /// The child elements of this name, in any namespace.
    package func all(_ name: String) -> [XMLNode] { children.filter { $0.name == name } }
}

extension XMLNode {
    /// Parses UTF-8, UTF-16, Latin-1 or Windows-1252 into the root element, within `XMLLimits`.
    ///
    /// - Throws: `DocumentError`, also for a DOCTYPE, so no entity is expanded or fetched.
    package init(parsing bytes: [UInt8]) throws(DocumentError) {
        guard bytes.count(where: { $0 == UInt8(ascii: "<") }) <= DocumentLimits.tagsMax else {
            throw DocumentError("the XML has more than \(DocumentLimits.tagsMax) tags")
        }
        // This pass enforces the limits and words the errors; libxml2's tree has neither.
        do { _ = try XMLTree(parsing: bytes) } catch { throw DocumentError("\(error)") }
        let whole = SavedText.utf8(bytes)
        var text = whole.drop { $0 <= 0x20 }
        if text.starts(with: "<?xml".utf8), text.dropFirst(5).first ?? 0xFF <= 0x20 {
            text = text.drop { $0 != UInt8(ascii: ">") }.dropFirst()
        }
        // Line numbers stay those of the file.
        let breaks = whole[..<text.startIndex].filter { $0 == 0x0A }
        let options = [XML_PARSE_NONET, XML_PARSE_HUGE, XML_PARSE_NOERROR, XML_PARSE_NOWARNING]
            .reduce(0) { $0 | Int32($1.rawValue) }
        let document = (Array(breaks) + text).withUnsafeBytes {
            xmlReadMemory(
                $0.bindMemory(to: CChar.self).baseAddress, Int32($0.count), nil, "UTF-8", options)
        }
        defer { xmlFreeDoc(document) }
        guard let root = xmlDocGetRootElement(document) else {
            throw DocumentError("invalid XML: the text is not well-formed")
        }
        self.init(root.pointee)
    }

    private init(_ node: xmlNode) {
        name = Self.string(node.name)
        namespace = node.ns.map { Self.string($0.pointee.href) }
        line = node.line == .max ? 0 : Int(node.line)
        var property = node.properties
        while let attribute = property?.pointee {
            let key = Self.string(attribute.name)
            if attribute.ns == nil || attributes[key] == nil {
                attributes[key] = Self.string(attribute.children?.pointee.content)
            }
            property = attribute.next
        }
        var next = node.children
        while let child = next?.pointee {
            if child.type == XML_ELEMENT_NODE {
                content.append(.element(XMLNode(child)))
            } else if child.type == XML_TEXT_NODE || child.type == XML_CDATA_SECTION_NODE {
                content.append(.text(Self.string(child.content)))
            }
            next = child.next
        }
    }

    private static func string(_ text: UnsafePointer<xmlChar>?) -> String {
        text.map { String(cString: $0) } ?? ""
    }
}
