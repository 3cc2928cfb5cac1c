import FHIR

/// A data set in the DICOM JSON model (PS3.18 annex F).
package struct DICOMJSON: Sendable {
    /// Each `BulkDataURI` in it is a path for `DICOMFile.bulkData(at:)`.
    package let bytes: [UInt8]
    /// The offsets at which those paths begin, so that a base URL can be inserted without parsing.
    package let links: [Int]

    /// - Parameters:
    ///   - tags: the top-level attributes to write, without bulk data; `nil` for all.
    ///   - base64: encodes short binary values.
    package init(
        _ file: DICOMFile, only tags: Set<DICOMTag>? = nil, base64: @escaping ([UInt8]) -> String
    ) throws {
        var writer = AttributeWriter(file: file, hasBulkData: tags == nil, base64: base64)
        let elements = file.dataSet.elements.filter { tags?.contains($0.tag) ?? true }
        try writer.write(elements, file.characterSet(of: file.dataSet) ?? .ascii, path: "")
        bytes = writer.json.bytes
        links = writer.links
    }
}

private struct AttributeWriter {
    let file: DICOMFile
    let hasBulkData: Bool
    let base64: ([UInt8]) -> String
    var json = JSONWriter(capacityBytes: 8_192)
    var links: [Int] = []

    mutating func write(
        _ elements: [DICOMElement], _ characters: SpecificCharacterSet, path: String
    ) throws {
        json.beginObject()
        // Group lengths, file meta information and padding describe the encoding only.
        for element in elements
        where element.tag.element != 0 && element.tag.group != 2 && element.tag.group != 0xfffc {
            json.key(element.tag.hex)
            json.beginObject()
            json.member("vr", element.type.code)
            try value(element, characters, path: path)
            json.endObject()
            guard json.bytes.count <= DICOMLimits.metadataBytesMax else {
                throw DICOMError("its metadata exceeds \(DICOMLimits.metadataBytesMax >> 20) MiB")
            }
        }
        json.endObject()
    }

    private mutating func value(
        _ element: DICOMElement, _ characters: SpecificCharacterSet, path: String
    ) throws {
        let type = element.type
        let size = element.range.count
        let inlineMax =
            type.isBinary ? DICOMLimits.inlineBinaryBytesMax : DICOMLimits.inlineValueBytesMax
        if type == .sq {
            try list(element.items.enumerated().map { $0 }) { writer, item in
                try writer.write(
                    item.element.elements, writer.file.characterSet(of: item.element) ?? characters,
                    path: "\(path)\(element.tag.hex)/\(item.offset)/")
            }
        } else if size == 0, element.fragments == nil {
            return
        } else if size > inlineMax || element.tag.group == 0x7fe0 && type.isBinary {
            guard hasBulkData else { return }
            json.key("BulkDataURI")
            links.append(json.bytes.count + 1)
            json.string(path + element.tag.hex)
        } else if type.isBinary {
            json.member("InlineBinary", base64(file.littleEndian(element)))
        } else if element.tag == .characterSet {
            list(["ISO_IR 192"]) { $0.json.string($1) }
        } else if type == .at {
            let words = file.numbers(element).compactMap { UInt32($0) }
            list((0..<words.count / 2).map { words[2 * $0] << 16 | words[2 * $0 + 1] }) {
                $0.json.string(DICOMTag(integerLiteral: $1).hex)
            }
        } else if type.wordBytes > 1 {
            list(file.numbers(element)) { $0.number($1) }
        } else {
            list(try file.texts(element, characters)) { writer, text in
                switch type {
                case .ds, .is: writer.number(text)
                case _ where text.isEmpty: writer.json.raw("null".utf8)
                case .pn: writer.name(text)
                default: writer.json.string(text)
                }
            }
        }
    }

    private mutating func list<Value>(
        _ values: [Value], _ write: (inout Self, Value) throws -> Void
    ) rethrows {
        guard !values.isEmpty else { return }
        json.key("Value")
        json.beginArray()
        for value in values { try write(&self, value) }
        json.endArray()
    }

    /// DICOM allows `+1`, `.5` and `007`, which JSON does not. What is no number becomes `null`.
    private mutating func number(_ text: String) {
        let whole = Int128(text).map { String($0) }
        let number = whole ?? Double(text).flatMap { $0.isFinite ? String($0) : nil }
        json.raw((number ?? "null").utf8)
    }

    private mutating func name(_ text: String) {
        let groups = text.unicodeScalars.split(separator: "=", omittingEmptySubsequences: false)
        json.beginObject()
        for (key, group) in zip(["Alphabetic", "Ideographic", "Phonetic"], groups)
        where !group.isEmpty {
            json.member(key, String(group))
        }
        json.endObject()
    }
}
