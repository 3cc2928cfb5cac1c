import FHIR

/// Turns a file as it was saved into UTF-8, so that limits are checked on the bytes that libxml2
/// parses, and libxml2 loads no converters.
enum XMLEncoding {
    /// The text in UTF-8, with blanks in place of its XML declaration.
    ///
    /// The first bytes decide the encoding, then `charset`, then the declaration, which editors do
    /// not update when they re-encode a file.
    static func utf8(_ bytes: [UInt8], charset: String?) throws(XMLError) -> [UInt8] {
        guard bytes.count <= XMLLimits.sizeBytesMax else {
            throw XMLError("the text is larger than \(XMLLimits.sizeBytesMax >> 20) MiB")
        }
        let marked = ByteOrderMark.charset(of: bytes)
        var text = ByteOrderMark.dropped(
            ByteOrderMark.isUTF16(bytes) ? try convert(bytes, from: marked ?? "") : bytes)
        let declared = removeDeclaration(&text)
        guard marked == nil else { return text }
        switch (charset ?? declared ?? "utf-8").lowercased() {
        // Text in UTF-16 was recognised above.
        case "utf-8", "utf8", "us-ascii", "ascii", "utf-16", "utf-16le", "utf-16be": return text
        case "iso-8859-1", "latin1", "latin-1", "windows-1252", "cp1252":
            return try convert(text, from: SavedText.windows)
        case let other:
            throw XMLError(
                "the encoding \(XMLError.quoted(other)) is not supported; save the text as UTF-8",
                line: 1)
        }
    }

    private static func convert(_ bytes: [UInt8], from name: String) throws(XMLError) -> [UInt8] {
        guard let text = Iconv.utf8(bytes, from: name) else {
            throw XMLError("the text is not valid \(name)")
        }
        return text
    }

    /// Blanks the XML declaration, keeping its line breaks. Returns the encoding that it names.
    private static func removeDeclaration(_ text: inout [UInt8]) -> String? {
        let rest = text.drop(while: \.isXMLSpace)
        guard rest.starts(with: "<?xml".utf8), rest.dropFirst(5).first?.isXMLSpace == true,
            let end = rest.firstIndex(of: UInt8(ascii: ">"))
        else { return nil }
        let words = rest[..<end].split(maxSplits: 8) { $0.isXMLSpace || "=\"'".utf8.contains($0) }
        let name = words.drop { !$0.elementsEqual("encoding".utf8) }.dropFirst().first
        let encoding = name.map { String(decoding: $0, as: UTF8.self) }
        for index in rest.startIndex...end where !text[index].isXMLSpace { text[index] = 0x20 }
        return encoding
    }
}

extension UInt8 {
    var isXMLSpace: Bool { self == 0x20 || self == 0x0A || self == 0x09 || self == 0x0D }
}

extension [UInt8] {
    /// The line of an offset, counted from 1.
    func line(at offset: Int) -> Int { self[..<offset].count { $0 == 0x0A } + 1 }

    /// Appends UTF-8 as character data or as an attribute's value, in which a parser would turn
    /// line breaks and tabs into spaces.
    mutating func appendEscaped(_ text: some Collection<UInt8>, inAttribute: Bool) {
        for byte in text {
            switch byte {
            case UInt8(ascii: "&"): append(contentsOf: "&amp;".utf8)
            case UInt8(ascii: "<"): append(contentsOf: "&lt;".utf8)
            case UInt8(ascii: ">"): append(contentsOf: "&gt;".utf8)
            case UInt8(ascii: "\""): append(contentsOf: "&quot;".utf8)
            case 0x0A, 0x09:
                if inAttribute { append(contentsOf: "&#\(byte);".utf8) } else { append(byte) }
            case 0x0D: append(contentsOf: "&#13;".utf8)
            case 0..<0x20: append(contentsOf: "\u{FFFD}".utf8)
            // U+FFFE and U+FFFF are not allowed either.
            case 0xBE...0xBF: append(suffix(2).elementsEqual([0xEF, 0xBF]) ? 0xBD : byte)
            default: append(byte)
            }
        }
    }

    /// Appends ` name="value"`.
    mutating func appendAttribute(_ name: String, _ value: some Collection<UInt8>) {
        append(contentsOf: " \(name)=\"".utf8)
        appendEscaped(value, inAttribute: true)
        append(UInt8(ascii: "\""))
    }
}
