import FHIRXML

/// An `XMLTree` for many look-ups: its attributes are keyed, and its text is decoded and joined.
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
    /// Counted from 1.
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
        // Editors save a file as UTF-8 and leave its declaration as it was.
        let charset = String(validating: bytes, as: UTF8.self) == nil ? nil : "utf-8"
        let tree: XMLTree
        do { tree = try XMLTree(parsing: bytes, charset: charset) } catch {
            throw DocumentError("\(error)")
        }
        self.init(tree)
    }

    private init(_ tree: XMLTree) {
        (name, namespace, line) = (tree.tag.name, tree.tag.namespace, tree.tag.line)
        for attribute in tree.tag.attributes
        where attribute.namespace == nil || attributes[attribute.name] == nil {
            attributes[attribute.name] = attribute.value
        }
        var run: [UInt8] = []
        for part in tree.content {
            switch part {
            case .text(let bytes): run += bytes
            case .element(let child):
                end(&run)
                content.append(.element(XMLNode(child)))
            }
        }
        end(&run)
    }

    private mutating func end(_ run: inout [UInt8]) {
        if !run.isEmpty { content.append(.text(String(decoding: run, as: UTF8.self))) }
        run = []
    }
}
