/// An element of any XML document, with all that it contains.
///
/// Parsing stays within `XMLLimits` and refuses a DOCTYPE, so no entity is expanded or fetched.
/// For a FHIR resource use `FHIRXML.json(fromXML:)`, which takes far less memory.
package struct XMLTree: Sendable {
    /// A part of an element's content. Comments and processing instructions are left out.
    package enum Content: Sendable {
        case element(XMLTree)
        case text(String)
    }

    private let tag: XMLTag
    /// By name without a prefix. Of two with one name, the one in no namespace counts.
    package var attributes: [String: String] = [:]
    /// In document order.
    package var content: [Content] = []

    fileprivate init(_ tag: XMLTag) {
        self.tag = tag
        for attribute in tag.attributes
        where attribute.namespace == nil || attributes[attribute.name] == nil {
            attributes[attribute.name] = attribute.value
        }
    }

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

    /// The URI of its namespace.
    package var namespace: String? { tag.namespace }

    /// The line of its start tag, counted from 1.
    package var line: Int { tag.line }

    /// The child elements, in order.
    package var children: [XMLTree] {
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
    package subscript(name: String) -> XMLTree? {
        for case .element(let child) in content where child.name == name { return child }
        return nil
    }

    /// The child elements of this name, in any namespace.
    package func all(_ name: String) -> [XMLTree] { children.filter { $0.name == name } }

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
                case .text(let text): try handler.text(text.utf8)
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
    /// Character data since the last tag.
    private var run: [UInt8] = []

    func start(_ tag: XMLTag) {
        endRun()
        open.append(XMLTree(tag))
    }

    func text(_ bytes: some Collection<UInt8>) { run += bytes }

    func end() {
        endRun()
        guard open.count > 1, let child = open.popLast() else { return }
        open[open.count - 1].content.append(.element(child))
    }

    private func endRun() {
        defer { run.removeAll(keepingCapacity: true) }
        guard !run.isEmpty, !open.isEmpty else { return }
        open[open.count - 1].content.append(.text(String(decoding: run, as: UTF8.self)))
    }
}
