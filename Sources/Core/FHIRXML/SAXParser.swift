import CLibXML2

/// A start tag, with its prefixes resolved.
package struct XMLTag: Sendable {
    /// An attribute that is no namespace declaration.
    package struct Attribute: Sendable {
        package let name: String
        package let namespace: String?
        package let value: String
    }

    package let name: String
    package let namespace: String?
    package let attributes: [Attribute]
    package let line: Int
}

/// Receives the elements and the character data of a document, in order.
protocol XMLHandler: AnyObject {
    func start(_ tag: XMLTag) throws(XMLError)
    /// One run of text may come in several pieces.
    func text(_ bytes: some Collection<UInt8>) throws(XMLError)
    func end() throws(XMLError)
}

/// libxml2's push parser, which stops at the first error.
///
/// A DOCTYPE ends the parse before its content is read, and no callback declares or resolves
/// entities. So nothing is expanded, and no file or URL is opened.
final class SAXParser {
    private typealias Text = UnsafePointer<xmlChar>

    private static let initialised: Void = xmlInitParser()

    private let handler: any XMLHandler
    private var context: xmlParserCtxtPtr?
    private var failure: XMLError?
    /// For each open element, its name and the number of namespace declarations in scope.
    private var open: [(name: String, namespaces: Int)] = []
    /// libxml2 interns names, so an address identifies one.
    private var names: [Text: String] = [:]

    private init(_ handler: any XMLHandler) { self.handler = handler }

    /// Parses UTF-8 without an XML declaration, as `XMLEncoding` gives it.
    static func parse(_ text: [UInt8], into handler: any XMLHandler) throws(XMLError) {
        try screen(text)
        initialised
        let parser = SAXParser(handler)
        var callbacks = callbacks()
        let pointer = Unmanaged.passUnretained(parser).toOpaque()
        guard let context = xmlCreatePushParserCtxt(&callbacks, pointer, nil, 0, nil) else {
            throw XMLError("there is not enough memory for a parser")
        }
        defer { xmlFreeParserCtxt(context) }
        parser.context = context
        // An attachment's base64 may pass libxml2's own limit of 10 MB; `XMLLimits` apply instead.
        xmlCtxtUseOptions(context, Int32(XML_PARSE_NONET.rawValue | XML_PARSE_HUGE.rawValue))
        let status = text.withUnsafeBytes {
            xmlParseChunk(context, $0.bindMemory(to: CChar.self).baseAddress, Int32($0.count), 1)
        }
        if let failure = parser.failure { throw failure }
        guard status == 0 else { throw XMLError(parser.reason(status)) }
    }

    /// Checks what must hold before libxml2 sees the text: that it cannot be taken for another
    /// encoding, and that no tag has too many attributes.
    private static func screen(_ text: [UInt8]) throws(XMLError) {
        guard let first = text.firstIndex(where: { !$0.isXMLSpace }) else {
            throw XMLError("the text is empty")
        }
        guard text[first] == UInt8(ascii: "<") else {
            let isJSON = text[first] == UInt8(ascii: "{")
            throw XMLError(isJSON ? "the text is JSON" : "expected `<`", line: text.line(at: first))
        }
        var isInTag = false
        var quote = UInt8(0)
        var values = 0
        for index in first..<text.count {
            let byte = text[index]
            if byte == 0 {
                throw XMLError("the text contains a zero byte", line: text.line(at: index))
            } else if byte == UInt8(ascii: "<") {
                isInTag = true
                quote = 0
                values = 0
            } else if quote != 0 {
                if byte == quote { quote = 0 }
            } else if byte == UInt8(ascii: ">") || byte == UInt8(ascii: "!") {
                isInTag = false
            } else if isInTag, byte == UInt8(ascii: "\"") || byte == UInt8(ascii: "'") {
                quote = byte
                values = values + 1
                guard values <= XMLLimits.attributesMax else {
                    throw XMLError(
                        "an element has more than \(XMLLimits.attributesMax) attributes",
                        line: text.line(at: index))
                }
            }
        }
    }

    // MARK: Callbacks

    private static func callbacks() -> xmlSAXHandler {
        var sax = xmlSAXHandler()
        sax.initialized = XML_SAX2_MAGIC
        sax.internalSubset = { pointer, _, _, _ in
            SAXParser.run(pointer) { _ throws(XMLError) in
                throw XMLError("a DOCTYPE is not allowed; remove it")
            }
        }
        sax.startElementNs = { pointer, name, _, namespace, declared, _, count, _, attributes in
            SAXParser.run(pointer) { parser throws(XMLError) in
                let fields = UnsafeBufferPointer(start: attributes, count: Int(count) * 5)
                try parser.start(name, namespace, declared: Int(declared), fields)
            }
        }
        sax.endElementNs = { pointer, _, _, _ in
            SAXParser.run(pointer) { parser throws(XMLError) in
                parser.open.removeLast()
                try parser.handler.end()
            }
        }
        sax.characters = { pointer, bytes, count in
            // Stopping frees the input, which libxml2 may still read here. The next tag stops it.
            SAXParser.run(pointer, mayStop: false) { parser throws(XMLError) in
                try parser.handler.text(UnsafeBufferPointer(start: bytes, count: Int(count)))
            }
        }
        sax.ignorableWhitespace = sax.characters
        sax.cdataBlock = sax.characters
        // The type of `error` is inferred because libxml2 2.12 made it const.
        sax.serror = { pointer, error in
            guard let pointer, let error = error?.pointee, error.level != XML_ERR_WARNING else {
                return
            }
            let parser = Unmanaged<SAXParser>.fromOpaque(pointer).takeUnretainedValue()
            parser.failure =
                parser.failure ?? XMLError(parser.reason(error.code), line: Int(error.line))
        }
        return sax
    }

    /// Runs one step, and stops the parser if this or an earlier one failed.
    private static func run(
        _ pointer: UnsafeMutableRawPointer?, mayStop: Bool = true,
        _ step: (SAXParser) throws(XMLError) -> Void
    ) {
        guard let pointer else { return }
        let parser = Unmanaged<SAXParser>.fromOpaque(pointer).takeUnretainedValue()
        do {
            if parser.failure == nil { return try step(parser) }
        } catch {
            parser.failure = error.at(line: parser.line)
        }
        if mayStop { xmlStopParser(parser.context) }
    }

    private var line: Int { Int(xmlSAX2GetLineNumber(context)) }

    /// - Parameter fields: five for each attribute: name, prefix, namespace, value, value's end.
    private func start(
        _ name: Text?, _ namespace: Text?, declared: Int, _ fields: UnsafeBufferPointer<Text?>
    ) throws(XMLError) {
        let name = string(name) ?? ""
        let namespaces = (open.last?.namespaces ?? 0) + declared
        guard open.count < XMLLimits.depthMax else {
            throw XMLError("elements are nested deeper than \(XMLLimits.depthMax) levels")
        }
        guard namespaces <= XMLLimits.namespacesMax else {
            throw XMLError("more than \(XMLLimits.namespacesMax) namespaces are declared")
        }
        open.append((name, namespaces))
        let attributes = stride(from: 0, to: fields.count, by: 5).map {
            XMLTag.Attribute(
                name: string(fields[$0]) ?? "", namespace: string(fields[$0 + 2]),
                value: Self.value(from: fields[$0 + 3], to: fields[$0 + 4]))
        }
        try handler.start(
            XMLTag(name: name, namespace: string(namespace), attributes: attributes, line: line))
    }

    private func string(_ name: Text?) -> String? {
        guard let name else { return nil }
        if let known = names[name] { return known }
        let string = String(cString: name)
        names[name] = string
        return string
    }

    /// With entity substitution off, libxml2 hands over each `&` of a value as `&#38;`.
    private static func value(from start: Text?, to end: Text?) -> String {
        guard let start, let end else { return "" }
        var rest = UnsafeBufferPointer(start: start, count: end - start)[...]
        var value = ""
        while let mark = rest.firstIndex(of: UInt8(ascii: "&")) {
            value += String(decoding: rest[...mark], as: UTF8.self)
            rest = rest[mark...].dropFirst("&#38;".utf8.count)
        }
        return value + String(decoding: rest, as: UTF8.self)
    }

    /// libxml2's own messages quote the text, and differ between versions.
    private func reason(_ code: Int32) -> String {
        let element = open.last.map { XMLError.quoted($0.name) }
        switch xmlParserErrors(UInt32(clamping: code)) {
        case XML_ERR_TAG_NAME_MISMATCH: return "expected the end tag of \(element ?? "the root")"
        case XML_ERR_DOCUMENT_END, XML_ERR_TAG_NOT_FINISHED, XML_ERR_DOCUMENT_EMPTY:
            return element.map { "the text ends inside \($0); it may be truncated" }
                ?? "expected exactly one root element"
        case XML_ERR_UNDECLARED_ENTITY, XML_WAR_UNDECLARED_ENTITY:
            return "undefined entity; use the character itself or a reference such as `&#160;`"
        case XML_ERR_ENTITYREF_SEMICOL_MISSING, XML_ERR_NAME_REQUIRED:
            return "expected a name; write `&` as `&amp;` and `<` as `&lt;`"
        case XML_ERR_LT_IN_ATTRIBUTE: return "unclosed attribute value; write `<` as `&lt;`"
        case XML_ERR_ATTRIBUTE_NOT_STARTED, XML_ERR_ATTRIBUTE_WITHOUT_VALUE:
            return "an attribute needs a value in straight quotes"
        case XML_ERR_ATTRIBUTE_NOT_FINISHED, XML_ERR_GT_REQUIRED: return "a tag is not closed"
        case XML_ERR_SPACE_REQUIRED: return "expected a space or `>` inside a tag"
        case XML_ERR_COMMENT_NOT_FINISHED, XML_ERR_HYPHEN_IN_COMMENT:
            return "a comment is not closed, or contains `--`"
        case XML_ERR_MISPLACED_CDATA_END: return "write `]]>` as `]]&gt;`"
        case XML_ERR_ATTRIBUTE_REDEFINED: return "an attribute is repeated"
        case XML_ERR_INVALID_CHAR, XML_ERR_INVALID_ENCODING:
            return "a control character, or text that is not valid UTF-8; save it as UTF-8"
        case XML_NS_ERR_UNDEFINED_NAMESPACE: return "a namespace prefix is not declared"
        default: return "the text is not well-formed (libxml2 error \(code))"
        }
    }
}
