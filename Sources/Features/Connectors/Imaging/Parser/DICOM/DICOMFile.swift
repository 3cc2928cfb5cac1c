/// A DICOM file (PS3.10) whose structure was checked. Pixels are located, and never decoded.
package struct DICOMFile: Sendable {
    /// The file; of a deflated one, the inflated data set.
    package let bytes: [UInt8]
    package let syntax: TransferSyntax
    package let dataSet: DataSet
    let environment: any DICOMEnvironment
    /// For a `DICOMOutline`: the value that `bytes` omit, with its ranges in the whole file.
    var omitted: DICOMElement?
    /// The omitted value's offset table and the first bytes of each fragment, by their offsets.
    var excerpts: [Int: [UInt8]] = [:]

    static let prefixEnd = 132

    /// Whether bytes begin with the preamble and the prefix `DICM`.
    package static func hasPrefix(_ head: [UInt8]) -> Bool {
        head.dropFirst(prefixEnd - 4).starts(with: "DICM".utf8)
    }

    /// - Throws: `DICOMError`, or what the environment throws.
    package init(_ file: [UInt8], _ environment: any DICOMEnvironment) throws {
        let limit = DICOMLimits.instanceBytesMax
        guard file.count <= limit else { throw DICOMError("it exceeds \(limit >> 20) MiB") }
        guard Self.hasPrefix(file) else {
            throw DICOMError("the 128-byte preamble and the prefix DICM are missing")
        }
        var reader = DataSetReader(file, from: Self.prefixEnd, environment)
        let stated = try reader.meta()[.transferSyntax].map { file[$0.range].trimmed } ?? []
        guard Self.isUID(stated) else {
            throw DICOMError(
                "TransferSyntaxUID \(DICOMTag.transferSyntax.text) is missing or invalid")
        }
        syntax = TransferSyntax(String(decoding: stated, as: UTF8.self))
        if syntax == .deflated {
            guard let inflated = environment.inflate(file[reader.position...], limitBytes: limit)
            else { throw DICOMError("the deflated data is invalid or exceeds \(limit >> 20) MiB") }
            bytes = inflated
            reader = DataSetReader(inflated, from: 0, environment)
        } else {
            bytes = file
        }
        dataSet = try reader.body(syntax)
        self.environment = environment
    }

    /// Whether a text can serve as a UID. Anonymisers write letters and hyphens, so these pass.
    @inlinable package static func isUID(_ text: some Collection<UInt8>) -> Bool {
        (1...64).contains(text.count) && text.first != UInt8(ascii: ".")
            && text.allSatisfy {
                (0x30...0x39).contains($0) || (0x61...0x7a).contains($0 | 0x20) || $0 == 0x2d
                    || $0 == 0x2e
            }
    }

    /// The first value of an attribute without padding; `nil` if it is absent, empty or bulk.
    ///
    /// - Parameter item: where to look, if not at the top level.
    package func text(_ tag: DICOMTag, in item: DataSet? = nil) -> String? {
        guard let element = (item ?? dataSet)[tag],
            element.range.count <= DICOMLimits.inlineValueBytesMax
        else { return nil }
        let first =
            element.type.wordBytes > 1
            ? numbers(element).first
            : try? texts(element, characterSet(of: dataSet) ?? .ascii).first
        return first?.isEmpty == false ? first : nil
    }

    /// The first value of a top-level attribute as a whole number of 32 bits.
    package func integer(_ tag: DICOMTag) -> Int? { text(tag).flatMap { Int32($0) }.map(Int.init) }

    /// The value at a path such as `54000100/0/54001010`, in little endian. It is `nil` for what is
    /// absent, for a sequence and for encapsulated pixel data.
    package func bulkData(at path: String) -> [UInt8]? {
        element(at: path).flatMap { $0.type == .sq || $0.fragments != nil ? nil : littleEndian($0) }
    }

    /// The fragments of the encapsulated pixel data at a path, joined: a video, or an icon.
    package func bitStream(at path: String) -> [UInt8]? {
        element(at: path)?.fragments?.dropFirst().reduce(into: []) { $0 += bytes[$1] }
    }

    private func element(at path: String) -> DICOMElement? {
        var steps = path.split(separator: "/")[...]
        var current = dataSet
        while let element = steps.popFirst().flatMap({ DICOMTag(hex: $0) }).flatMap({ current[$0] })
        {
            guard let step = steps.popFirst() else { return element }
            guard let number = Int(step), element.items.indices.contains(number) else { break }
            current = element.items[number]
        }
        return nil
    }

    func characterSet(of set: DataSet) -> SpecificCharacterSet? {
        set[.characterSet].map { SpecificCharacterSet(bytes[$0.range]) }
    }

    func littleEndian(_ element: DICOMElement) -> [UInt8] {
        var value = Array(bytes[element.range])
        let size = element.type.wordBytes
        guard element.isBigEndian, size > 1 else { return value }
        for word in 0..<value.count / size { value[word * size..<(word + 1) * size].reverse() }
        return value
    }

    func texts(_ element: DICOMElement, _ characters: SpecificCharacterSet) throws -> [String] {
        // The backslash can be a byte of a multi-byte character, so decoding comes first.
        let text = Array(try characters.decode(bytes[element.range], environment).utf8)
        let values =
            element.type.isSingleText
            ? [text[...].trimmedAtEnd]
            : text.split(separator: 0x5c, omittingEmptySubsequences: false).map(\.trimmed)
        return values == [[]] ? [] : values.map { String(decoding: $0, as: UTF8.self) }
    }

    /// The values of a binary number, as decimal text.
    func numbers(_ element: DICOMElement) -> [String] {
        let size = element.type.wordBytes
        return (0..<element.range.count / size).map { place in
            let word = bytes.word(
                at: element.range.lowerBound + place * size, size: size,
                isBigEndian: element.isBigEndian)
            return switch element.type {
            case .ss: String(Int16(truncatingIfNeeded: word))
            case .sl: String(Int32(truncatingIfNeeded: word))
            case .sv: String(Int64(bitPattern: word))
            case .fl: String(Double(Float(bitPattern: UInt32(word))))
            case .fd: String(Double(bitPattern: word))
            default: String(word)
            }
        }
    }
}

extension ArraySlice<UInt8> {
    /// Without blanks and NULs at the end.
    var trimmedAtEnd: Self {
        var rest = self
        while let last = rest.last, last == 0x20 || last == 0 { rest = rest.dropLast() }
        return rest
    }

    /// The same, and without blanks at the start.
    var trimmed: Self { trimmedAtEnd.drop { $0 == 0x20 } }
}
