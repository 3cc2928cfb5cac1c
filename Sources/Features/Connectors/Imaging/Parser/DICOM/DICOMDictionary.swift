/// The types and keywords of standard attributes, from a text in the format of DCMTK's `dicom.dic`.
package struct DICOMDictionary: Sendable {
    private var types: [DICOMTag: ValueRepresentation] = [:]
    /// Those that are `SS` in an image with signed pixels, and otherwise `US`.
    private var followingPixels: Set<DICOMTag> = []
    private var tags: [String: DICOMTag] = [:]

    /// Reads lines such as `(0010,0010)<tab>PN<tab>PatientName`, and skips all others.
    package init(_ text: [UInt8]) {
        let aliases: [String: ValueRepresentation] = [
            "xs": .us, "ox": .ow, "px": .ow, "lt": .ow, "up": .ul,
        ]
        for line in text.split(separator: 0x0a) where line.first == UInt8(ascii: "(") {
            let fields = line.split(separator: 0x09).map { String(decoding: $0, as: UTF8.self) }
            let numbers = fields[0].dropFirst().split(separator: ",").map { $0.prefix(4) }
            guard fields.count >= 3, let tag = DICOMTag(hex: numbers.joined()),
                let type = aliases[fields[1]] ?? .init(rawValue: fields[1].lowercased())
            else { continue }
            types[tag] = type
            tags[String(fields[2].drop(prefix: "RETIRED_"))] = tag
            if fields[1] == "xs" { followingPixels.insert(tag) }
        }
    }

    /// The attribute with a keyword such as `PatientName`.
    package func tag(named keyword: String) -> DICOMTag? { tags[keyword] }

    /// Whether a name is a keyword, whatever its case.
    package func resemblesKeyword(_ name: String) -> Bool {
        tags.keys.contains { $0.utf8.elementsEqual(name.utf8) { $0 | 0x20 == $1 | 0x20 } }
    }

    /// The type of an attribute that a file does not state.
    package func type(of tag: DICOMTag, hasSignedPixels: Bool = false) -> ValueRepresentation {
        if tag.group & 1 == 1 { return (0x10...0xff).contains(tag.element) ? .lo : .un }
        if hasSignedPixels, followingPixels.contains(tag) { return .ss }
        // Curves and overlays repeat in the groups 50xx and 60xx.
        let repeats = [0x50, 0x60].contains(tag.group >> 8)
        return types[repeats ? DICOMTag(integerLiteral: tag.value & 0xff00_ffff) : tag] ?? .un
    }
}

extension String {
    func drop(prefix: String) -> Substring { dropFirst(hasPrefix(prefix) ? prefix.count : 0) }
}

/// What the reader needs from the system's libraries.
package protocol DICOMEnvironment: Sendable {
    /// Asked only for attributes whose type the file does not state.
    var dictionary: DICOMDictionary { get throws }

    /// Decompresses a raw deflate stream (RFC 1951); `nil` if it is invalid or exceeds the limit.
    func inflate(_ bytes: ArraySlice<UInt8>, limitBytes: Int) -> [UInt8]?

    /// Decodes text in an encoding with this IANA name; `nil` if the encoding is not available.
    func decode(_ bytes: [UInt8], encoding: String) -> String?
}
