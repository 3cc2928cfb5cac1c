import FHIR
import SearchIndex

/// The texts that `_text` and `_content` search.
struct FullText {
    static let narrative = "_text"
    /// Without the narrative, so that it is not stored twice.
    static let content = "_content"

    private static let technical: KeySet = [
        "system", "reference", "url", "resourceType", "id", "meta", "data", "valueBase64Binary",
    ]

    private var narrative: [String] = []
    private var content: [String] = []
    private var known: Set<String> = []

    static func entries(of resource: JSONView) -> [SearchEntry] {
        var text = FullText()
        text.content.reserveCapacity(24)
        text.known.reserveCapacity(24)
        text.collect(resource)
        return [(narrative, text.narrative), (content, text.content)].compactMap { name, parts in
            guard !parts.isEmpty else { return nil }
            return SearchEntry(name, .text(parts.joined(separator: "\n")))
        }
    }

    private mutating func collect(_ view: JSONView) {
        switch view.kind {
        case .object:
            for (key, value) in view.members {
                if key.isString("div") {
                    narrative.append(IndexText.fold(Self.withoutMarkup(value.utf8)))
                } else if !Self.technical.contains(key) {
                    collect(value)
                }
            }
        case .array: for element in view.elements { collect(element) }
        case .string:
            let bytes = view.utf8
            guard !Self.isURI(bytes),
                bytes.count < "2000-01-01".utf8.count || FHIRTime.span(bytes) == nil,
                let text = view.string, known.insert(text).inserted
            else { return }
            content.append(IndexText.fold(text))
        default: return
        }
    }

    private static func isURI(_ bytes: ArraySlice<UInt8>) -> Bool {
        (bytes.starts(with: "http".utf8) || bytes.starts(with: "urn:".utf8))
            && bytes.contains(UInt8(ascii: ":")) && !bytes.contains(UInt8(ascii: " "))
    }

    /// The words of XHTML, with one blank for each run of tags and white space.
    private static func withoutMarkup(_ xhtml: ArraySlice<UInt8>) -> String {
        var text: [UInt8] = []
        var rest = xhtml
        while let byte = rest.popFirst() {
            if byte == UInt8(ascii: "<") {
                rest = rest.drop { $0 != UInt8(ascii: ">") }.dropFirst()
            } else if byte == UInt8(ascii: "&"),
                let end = rest.prefix(10).firstIndex(of: UInt8(ascii: ";"))
            {
                text += character(named: String(decoding: rest[..<end], as: UTF8.self)).utf8
                rest = rest[(end + 1)...]
                continue
            } else if byte > 0x20 {
                text.append(byte)
                continue
            }
            if text.last ?? 0x20 != 0x20 { text.append(0x20) }
        }
        return String(decoding: text, as: UTF8.self)
    }

    private static func character(named name: String) -> String {
        let isHex = name.hasPrefix("#x")
        guard name.hasPrefix("#") else {
            return ["amp": "&", "lt": "<", "gt": ">", "quot": "\"", "apos": "'"][name] ?? " "
        }
        return UInt32(name.dropFirst(isHex ? 2 : 1), radix: isHex ? 16 : 10)
            .flatMap(Unicode.Scalar.init).map(String.init) ?? " "
    }
}
