/// One attribute. Its value stays in the file's bytes.
package struct DICOMElement: Sendable {
    package let tag: DICOMTag
    package var type: ValueRepresentation
    var isBigEndian: Bool
    var range: Range<Int>
    /// With its tag and length, and the delimiters of its items.
    var extent = 0..<0
    /// Of a sequence.
    package var items: [DataSet] = []
    /// Of encapsulated pixel data: the offset table, then the fragments.
    var fragments: [Range<Int>]?
}

/// Attributes in the order of their tags, each once.
package struct DataSet: Sendable {
    package let elements: [DICOMElement]

    init(_ read: [DICOMElement]) {
        var seen: Set<DICOMTag> = []
        let isOrdered = zip(read, read.dropFirst()).allSatisfy { $0.tag < $1.tag }
        elements =
            isOrdered
            ? read : read.filter { seen.insert($0.tag).inserted }.sorted { $0.tag < $1.tag }
    }

    package subscript(tag: DICOMTag) -> DICOMElement? { elements.first { $0.tag == tag } }
}

/// Finds the elements of a data set (PS3.5 section 7), and checks every length against the bytes.
struct DataSetReader {
    struct Encoding {
        var isExplicit: Bool
        var isBigEndian = false
    }

    private let bytes: [UInt8]
    private let environment: any DICOMEnvironment
    private(set) var position: Int
    /// Whether the bytes are only the start of a file, so that reading ends at `bulk`.
    var isPartial = false
    /// The pixel data, or else the top-level binary value that runs past the end. Its fragments
    /// are not read.
    private(set) var bulk: DICOMElement?
    private var count = 0
    private var hasSignedPixels = false

    private static let undefinedLength = 0xffff_ffff

    init(_ bytes: [UInt8], from position: Int, _ environment: any DICOMEnvironment) {
        self.bytes = bytes
        self.position = position
        self.environment = environment
    }

    /// The file meta information: group 2, always in explicit little endian.
    mutating func meta() throws -> DataSet {
        var elements: [DICOMElement] = []
        while position + 8 <= bytes.count, bytes[position] == 2, bytes[position + 1] == 0 {
            let encoding = Encoding(isExplicit: true)
            let tag = try tag(encoding, end: bytes.count)
            elements.append(try element(tag, encoding, end: bytes.count, depth: 0))
        }
        return DataSet(elements)
    }

    /// Everything after the file meta information.
    mutating func body(_ syntax: TransferSyntax) throws -> DataSet {
        // Some writers state one encoding and use the other, so the first element decides.
        let isExplicit =
            position + 6 <= bytes.count
            && ValueRepresentation(bytes[position + 4], bytes[position + 5]) != nil
        let encoding = Encoding(isExplicit: isExplicit, isBigEndian: syntax == .explicitBigEndian)
        return try dataSet(encoding, end: bytes.count, isDelimited: false, depth: 0)
    }

    private mutating func dataSet(
        _ encoding: Encoding, end: Int, isDelimited: Bool, depth: Int
    ) throws -> DataSet {
        var elements: [DICOMElement] = []
        var mayBePadding = depth == 0
        while isDelimited || position < end {
            if mayBePadding, bytes[position..<min(position + 4, end)].allSatisfy({ $0 == 0 }) {
                if bytes[position...].allSatisfy({ $0 == 0 }) { break }
                mayBePadding = false
            }
            let start = position
            let tag = try tag(encoding, end: end)
            if tag == .itemEnd, isDelimited {
                _ = try number(4, encoding, end: end)
                break
            }
            elements.append(try element(tag, encoding, end: end, depth: depth))
            elements[elements.count - 1].extent = start..<position
            if bulk != nil { break }
        }
        return DataSet(elements)
    }

    private mutating func element(
        _ tag: DICOMTag, _ outer: Encoding, end: Int, depth: Int
    ) throws -> DICOMElement {
        guard tag.group != 0xfffe else { throw problem("unexpected delimiter \(tag.text)") }
        var (type, length) = try header(tag, outer, end: end)
        var encoding = outer
        if type == .un {
            // Such a value is in implicit little endian, whatever the file is (PS3.5 6.2.2).
            encoding = Encoding(isExplicit: false)
            if tag.group != 2, tag.group & 1 == 0 || !outer.isExplicit {
                type = try environment.dictionary.type(of: tag, hasSignedPixels: hasSignedPixels)
            }
        }
        var element = DICOMElement(
            tag: tag, type: type, isBigEndian: encoding.isBigEndian, range: position..<position)
        let isDelimited = length == Self.undefinedLength
        if isPartial, depth == 0,
            tag == .pixelData || type.isBinary && !isDelimited && length > end - position
        {
            if isDelimited {
                element.fragments = []
            } else {
                element.range = position..<position + length
            }
            bulk = element
        } else if isDelimited, tag == .pixelData {
            element.type = .ob
            element.fragments = try fragments(encoding, end: end)
        } else if isDelimited {
            guard type == .sq || type == .un else {
                throw problem("element \(tag.text) has an undefined length but is no sequence")
            }
            element.type = .sq
            element.items = try items(encoding, end: end, isDelimited: true, depth: depth + 1)
        } else {
            element.range = try range(length, of: tag, end: end)
            if type == .sq {
                element.items = try items(
                    encoding, end: element.range.upperBound, isDelimited: false, depth: depth + 1)
            }
            position = element.range.upperBound
        }
        if tag == .pixelRepresentation, depth == 0 {
            hasSignedPixels = bytes[element.range].contains(1)
        }
        return element
    }

    private mutating func header(
        _ tag: DICOMTag, _ encoding: Encoding, end: Int
    ) throws -> (type: ValueRepresentation, length: Int) {
        guard encoding.isExplicit else { return (.un, try number(4, encoding, end: end)) }
        _ = try number(2, encoding, end: end)
        guard let type = ValueRepresentation(bytes[position - 2], bytes[position - 1]) else {
            throw problem("element \(tag.text) has an unknown value representation")
        }
        let short = try number(2, encoding, end: end)
        return (type, type.hasLongLength ? try number(4, encoding, end: end) : short)
    }

    private mutating func items(
        _ encoding: Encoding, end: Int, isDelimited: Bool, depth: Int
    ) throws -> [DataSet] {
        guard depth <= DICOMLimits.depthMax else {
            throw problem("sequences are nested more than \(DICOMLimits.depthMax) deep")
        }
        var items: [DataSet] = []
        while isDelimited || position < end, let length = try itemLength(encoding, end: end) {
            let isOpen = length == Self.undefinedLength
            let itemEnd = isOpen ? end : try range(length, of: .item, end: end).upperBound
            items.append(try dataSet(encoding, end: itemEnd, isDelimited: isOpen, depth: depth))
        }
        return items
    }

    private mutating func fragments(_ encoding: Encoding, end: Int) throws -> [Range<Int>] {
        var fragments: [Range<Int>] = []
        while let length = try itemLength(encoding, end: end) {
            fragments.append(try range(length, of: .pixelData, end: end))
            position += length
        }
        return fragments
    }

    /// `nil` at the end of the sequence.
    private mutating func itemLength(_ encoding: Encoding, end: Int) throws -> Int? {
        let tag = try tag(encoding, end: end)
        let length = try number(4, encoding, end: end)
        guard tag == .item || tag == .sequenceEnd else {
            throw problem("expected an item, but found \(tag.text)")
        }
        return tag == .item ? length : nil
    }

    private func range(_ length: Int, of tag: DICOMTag, end: Int) throws -> Range<Int> {
        guard length <= end - position else {
            throw problem(
                "element \(tag.text) is truncated: it states \(length) bytes, "
                    + "but \(end - position) remain")
        }
        return position..<position + length
    }

    private mutating func tag(_ encoding: Encoding, end: Int) throws -> DICOMTag {
        count += 1
        guard count <= DICOMLimits.elementsMax else {
            throw problem("there are more than \(DICOMLimits.elementsMax) elements")
        }
        let group = try number(2, encoding, end: end)
        return DICOMTag(integerLiteral: UInt32(group << 16 | (try number(2, encoding, end: end))))
    }

    private mutating func number(_ size: Int, _ encoding: Encoding, end: Int) throws -> Int {
        guard size <= end - position else { throw problem("the data set is truncated") }
        position += size
        return Int(bytes.word(at: position - size, size: size, isBigEndian: encoding.isBigEndian))
    }

    private func problem(_ what: String) -> DICOMError { DICOMError("\(what) (byte \(position))") }
}

extension [UInt8] {
    func word(at start: Int, size: Int, isBigEndian: Bool) -> UInt64 {
        var word: UInt64 = 0
        for place in 0..<size {
            word = word << 8 | UInt64(self[start + (isBigEndian ? place : size - 1 - place)])
        }
        return word
    }
}
