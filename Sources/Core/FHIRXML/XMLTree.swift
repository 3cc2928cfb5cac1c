/// An element of any XML document, with all that it contains. For files that wrap resources, such
/// as test vectors; it takes several times the memory of `FHIRXML.json(fromXML:)`.
package struct XMLTree: Sendable {
    /// A part of an element's content. One run of text may come in several parts.
    package enum Content: Sendable {
        case element(XMLTree)
        case text([UInt8])
    }

    package let tag: XMLTag
    package fileprivate(set) var content: [Content] = []

    fileprivate init(_ tag: XMLTag) { self.tag = tag }

    /// Parses a document into its root element.
    ///
    /// - Parameter charset: overrides the document's declaration.
    /// - Throws: `XMLError`.
    package init(parsing bytes: [UInt8], charset: String? = nil) throws {
        let builder = TreeBuilder()
        try SAXParser.parse(try XMLEncoding.utf8(bytes, charset: charset), into: builder)
        guard let root = builder.open.first else { throw XMLError("there is no root element") }
        self = root
    }

    /// The name without a prefix.
    package var name: String { tag.name }

    /// The attributes that have no prefix, by name.
    package var attributes: [String: String] {
        Dictionary(tag.attributes.filter { $0.namespace == nil }.map { ($0.name, $0.value) }) {
            first, _ in first
        }
    }

    /// The child elements, in order.
    package var children: [XMLTree] {
        content.compactMap { if case .element(let child) = $0 { child } else { nil } }
    }

    /// All character data inside it, in order.
    package var text: String {
        content.map {
            switch $0 {
            case .element(let child): child.text
            case .text(let bytes): String(decoding: bytes, as: UTF8.self)
            }
        }.joined()
    }

    /// The first child element of this name.
    package subscript(name: String) -> XMLTree? { children.first { $0.name == name } }

    /// The JSON of the resource that this element is.
    ///
    /// - Throws: `XMLError`.
    package func json() throws -> [UInt8] {
        let builder = JSONBuilder()
        try replay(into: builder)
        return builder.json
    }

    private func replay(into handler: some XMLHandler) throws(XMLError) {
        do {
            try handler.start(tag)
            for part in content {
                switch part {
                case .element(let child): try child.replay(into: handler)
                case .text(let bytes): try handler.text(bytes)
                }
            }
            try handler.end()
        } catch {
            throw error.at(line: tag.line)
        }
    }
}

private final class TreeBuilder: XMLHandler {
    /// The root stays here when it ends.
    private(set) var open: [XMLTree] = []

    func start(_ tag: XMLTag) { open.append(XMLTree(tag)) }

    func text(_ bytes: some Collection<UInt8>) {
        if !open.isEmpty { open[open.count - 1].content.append(.text(Array(bytes))) }
    }

    func end() {
        guard open.count > 1, let child = open.popLast() else { return }
        open[open.count - 1].content.append(.element(child))
    }
}
