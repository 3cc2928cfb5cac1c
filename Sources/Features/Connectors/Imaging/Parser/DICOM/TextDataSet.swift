package import FHIR

/// A small data set with decoded values: a DIMSE command, a query or one of its results. Binary
/// values are left empty.
package struct TextDataSet: Sendable {
    /// The values of one attribute, or the items of a sequence.
    package struct Attribute: Sendable {
        package let type: ValueRepresentation
        package var values: [String]
        package var items: [TextDataSet]

        package init(
            _ type: ValueRepresentation, _ values: [String] = [], items: [TextDataSet] = []
        ) {
            self.type = type
            self.values = values
            self.items = items
        }

        /// The values as DICOM writes them.
        package var text: String { values.joined(separator: "\\") }

        /// Whether, as a key, it matches everything.
        package var isUniversal: Bool {
            text.allSatisfy { $0 == "*" }
                && items.allSatisfy { $0.attributes.values.allSatisfy(\.isUniversal) }
        }
    }

    package var attributes: [DICOMTag: Attribute] = [:]

    package init() {}

    /// Reads a data set that has no file meta information.
    package init(_ bytes: [UInt8], _ syntax: TransferSyntax, _ environment: any DICOMEnvironment)
        throws
    {
        let file = try DICOMFile(
            DICOMWriter.header(sopClass: "", instance: "", syntax) + bytes, environment)
        try self.init(file.dataSet, of: file, .ascii)
    }

    private init(_ set: DataSet, of file: DICOMFile, _ outer: SpecificCharacterSet) throws {
        let characters = file.characterSet(of: set) ?? outer
        for element in set.elements where element.tag.element != 0 {
            var attribute = Attribute(element.type)
            if element.type == .sq {
                attribute.items = try element.items.map { try Self($0, of: file, characters) }
            } else if !element.type.isBinary {
                attribute.values =
                    element.type.wordBytes > 1
                    ? file.numbers(element) : try file.texts(element, characters)
            }
            attributes[element.tag] = attribute
        }
    }

    /// From attributes in the DICOM JSON model.
    package init(json: [DICOMTag: JSONView]) {
        attributes = json.compactMapValues { json in
            guard let type = ValueRepresentation(rawValue: json["vr"]?.string?.lowercased() ?? "")
            else { return nil }
            guard type == .sq else { return Attribute(type, json.items("Value").map(Self.text)) }
            let items = json.items("Value").map { item in
                item.members.reduce(into: [DICOMTag: JSONView]()) { all, member in
                    if let tag = DICOMTag(hex: member.key.string ?? "") { all[tag] = member.value }
                }
            }
            return Attribute(.sq, items: items.map(Self.init(json:)))
        }
    }

    private static func text(_ value: JSONView) -> String {
        var groups = ["Alphabetic", "Ideographic", "Phonetic"].map { value[$0]?.string ?? "" }
        while groups.last == "" { groups.removeLast() }
        return value.scalarText ?? groups.joined(separator: "=")
    }

    /// The first value of an attribute.
    package subscript(tag: DICOMTag) -> String? { attributes[tag]?.values.first }

    /// The items of a sequence. Setting none leaves it out.
    package subscript(items tag: DICOMTag) -> [TextDataSet] {
        get { attributes[tag]?.items ?? [] }
        set { attributes[tag] = newValue.isEmpty ? nil : Attribute(.sq, items: newValue) }
    }

    /// With one value for each attribute, as `set` takes them.
    package init(_ values: [(DICOMTag, ValueRepresentation, String?)]) {
        for (tag, type, text) in values { set(tag, type, text) }
    }

    /// Sets one value, as one line that is cut to the length that its type allows.
    package mutating func set(_ tag: DICOMTag, _ type: ValueRepresentation, _ text: String?) {
        let line = text?.unicodeScalars.prefix([.ae, .cs, .sh].contains(type) ? 16 : 64)
            .map { $0 == "\\" || $0.properties.generalCategory == .control ? " " : $0 }
        attributes[tag] = Attribute(type, line.map { [String(String.UnicodeScalarView($0))] } ?? [])
    }

    /// In Latin-1, which older scanners read, unless it needs UTF-8 or states that character set.
    package func encoded(_ syntax: TransferSyntax) -> [UInt8] {
        var whole = self
        var highest = highestScalar
        if self[.characterSet] == "ISO_IR 192" { highest = .max }
        if highest > 0x7f || attributes[.characterSet] != nil {
            whole.set(.characterSet, .cs, highest > 0xff ? "ISO_IR 192" : "ISO_IR 100")
        }
        return whole.encoded(syntax, isUTF8: highest > 0xff)
    }

    private var highestScalar: UInt32 {
        attributes.values.flatMap {
            $0.text.unicodeScalars.map(\.value) + $0.items.map(\.highestScalar)
        }
        .max() ?? 0
    }

    private func encoded(_ syntax: TransferSyntax, isUTF8: Bool) -> [UInt8] {
        var writer = DICOMWriter(syntax: syntax, isExplicit: syntax != .implicitLittleEndian)
        for (tag, attribute) in attributes {
            var type = attribute.type
            var bytes = [UInt8]()
            for var item in attribute.items {
                item.attributes[.characterSet] = nil
                var framed = DICOMWriter(syntax: syntax, isExplicit: false)
                framed.set(.item, .un, bytes: item.encoded(syntax, isUTF8: isUTF8))
                bytes += framed.bytes
            }
            if type.wordBytes > 1 {
                bytes = attribute.values.flatMap { Self.words($0, type) }.flatMap {
                    writer.word($0, type.wordBytes)
                }
            } else if type != .sq {
                let text = attribute.text
                bytes = isUTF8 ? Array(text.utf8) : text.unicodeScalars.map { UInt8($0.value) }
            }
            // PS3.5 section 6.2.2.
            if bytes.count >= UInt16.max, !type.hasLongLength { type = .un }
            writer.set(tag, type, bytes: bytes)
        }
        return writer.bytes
    }

    private static func words(_ text: String, _ type: ValueRepresentation) -> [Int] {
        switch type {
        case .at: DICOMTag(hex: text).map { [Int($0.group), Int($0.element)] } ?? []
        case .fl: [Int((Float(text) ?? .nan).bitPattern)]
        case .fd: [Int(truncatingIfNeeded: (Double(text) ?? .nan).bitPattern)]
        default: Int128(text).map { [Int(truncatingIfNeeded: $0)] } ?? []
        }
    }
}

extension DICOMFile {
    /// Where a file's preamble and meta information end, which C-STORE does not send.
    package static func dataSetStart(in head: [UInt8], _ environment: any DICOMEnvironment) throws
        -> Int
    {
        guard hasPrefix(head) else { throw DICOMError("the prefix DICM is missing") }
        var reader = DataSetReader(head, from: prefixEnd, environment)
        _ = try reader.meta()
        return reader.position
    }
}
