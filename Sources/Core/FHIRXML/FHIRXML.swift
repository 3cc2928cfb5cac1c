package import FHIR

/// Converts resources between FHIR's XML and JSON formats (https://hl7.org/fhir/R4/xml.html).
///
/// Only what the conversion needs is checked: names, repetition, booleans and numbers. Everything
/// else is left to `ResourceValidator`. Decimals keep their digits.
package enum FHIRXML {
    /// The namespace of all FHIR elements.
    package static let namespace = "http://hl7.org/fhir"

    /// The compact JSON of a resource in XML. Elements may come in any order; comments are dropped.
    ///
    /// - Parameter charset: the encoding that the transport names, which overrides the declaration.
    /// - Throws: `XMLError`.
    package static func json(fromXML bytes: [UInt8], charset: String? = nil) throws -> [UInt8] {
        let builder = JSONBuilder()
        try SAXParser.parse(try XMLEncoding.utf8(bytes, charset: charset), into: builder)
        return builder.json
    }

    /// The XML of a resource, in UTF-8. Characters that XML cannot hold become U+FFFD, and a
    /// narrative that is not well-formed becomes the text of a `div`.
    ///
    /// - Throws: `XMLError` for members that R4 does not define or XML cannot express.
    package static func xml(fromJSON resource: JSONView, isPretty: Bool = false) throws -> [UInt8] {
        var writer = ResourceWriter(isPretty: isPretty)
        try writer.writeDocument(resource)
        return writer.bytes
    }

    /// The name of the root element if it is in FHIR's namespace. The rest is not parsed.
    package static func resourceType(ofXML bytes: [UInt8], charset: String? = nil) -> String? {
        let finder = RootFinder()
        try? SAXParser.parse(try XMLEncoding.utf8(bytes, charset: charset), into: finder)
        return finder.root?.namespace == namespace ? finder.root?.name : nil
    }
}

private final class RootFinder: XMLHandler {
    private(set) var root: XMLTag?

    func start(_ tag: XMLTag) throws(XMLError) {
        root = tag
        throw XMLError("only the root element is read")
    }

    func text(_ bytes: some Collection<UInt8>) {}
    func end() {}
}
