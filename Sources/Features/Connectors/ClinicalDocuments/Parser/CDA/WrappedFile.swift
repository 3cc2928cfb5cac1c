import FHIR
import FHIRXML
import LedgerCore

/// A file within a CDA document: a value of the data type ED.
package struct WrappedFile: Sendable {
    /// What the document calls it.
    package let title: String?
    /// The ID by which the narrative refers to it.
    package let id: String?
    /// As the sender declares it, without parameters.
    package let mediaType: String
    /// A code of HL7's CompressionAlgorithm.
    package let compression: String?
    /// Whether it is the document's whole content.
    package let isBody: Bool
    /// Still compressed; `nil` if its base64 is damaged.
    package let bytes: [UInt8]?

    /// `nil` for plain text, and for a reference to a file elsewhere.
    init?(_ node: XMLTree, in parent: XMLTree? = nil) {
        let type =
            node.attribute("mediaType")?.lowercased().prefix { $0 != ";" && $0 != " " }
            ?? "text/plain"
        let isBase64 = node.attribute("representation")?.uppercased() == "B64"
        guard isBase64 || type != "text/plain" && parent?.name != "section" else { return nil }
        // Without the text of its thumbnail.
        let text = node.content.flatMap { part -> [UInt8] in
            if case .text(let text) = part { Array(text.utf8) } else { [] }
        }
        guard text.contains(where: { $0 > 0x20 }) else { return nil }
        let isType = type.wholeMatch(of: /[a-z]{1,20}\/[a-z0-9.+-]{1,100}/) != nil
        mediaType = isType ? String(type) : "application/octet-stream"
        title = parent?["code"]?.attribute("displayName")
        id = parent?.attribute("ID")
        compression = node.attribute("compression")?.uppercased()
        isBody = parent?.name == "nonXMLBody"
        // Some senders leave out the representation of a binary file.
        bytes =
            isBase64
            ? Self.decoded(text) : type.hasPrefix("text/") ? text : Self.decoded(text) ?? text
    }

    /// Its content, if that is text which a resource can hold.
    var text: String? {
        guard mediaType == "text/plain", compression == nil, let bytes,
            bytes.count <= DocumentLimits.textMax, bytes.contains(where: { $0 > 0x20 }),
            bytes.allSatisfy({ $0 >= 0x20 || [0x09, 0x0a, 0x0d].contains($0) })
        else { return nil }
        return String(validating: bytes, as: UTF8.self)
    }

    /// Decodes base64, which senders may pad once, not at all, or after each piece.
    private static func decoded(_ text: [UInt8]) -> [UInt8]? {
        var bytes: [UInt8] = []
        for piece in text.filter({ $0 > 0x20 }).split(separator: UInt8(ascii: "=")) {
            let padding = String(repeating: "=", count: (4 - piece.count % 4) % 4)
            guard let more = Base64.decode(String(decoding: piece, as: UTF8.self) + padding) else {
                return nil
            }
            bytes += more
        }
        return bytes
    }
}
