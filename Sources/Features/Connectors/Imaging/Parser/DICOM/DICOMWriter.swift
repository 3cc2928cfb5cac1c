/// Writes a DICOM file, by default in explicit little endian.
package struct DICOMWriter: Sendable {
    private var elements: [DICOMTag: [UInt8]] = [:]
    private var syntax = TransferSyntax.explicitLittleEndian
    private var isExplicit = true

    private static let implementation = "2.25.302514880178451276402819371552706243041"

    package init() {}

    init(syntax: TransferSyntax, isExplicit: Bool) {
        self.syntax = syntax
        self.isExplicit = isExplicit
    }

    /// Takes a whole element that is encoded in this writer's syntax.
    mutating func set(_ tag: DICOMTag, encoded element: [UInt8]) { elements[tag] = element }

    /// Sets an attribute to a text, or to the number that the text spells if the type is `US`.
    package mutating func set(_ tag: DICOMTag, _ type: ValueRepresentation, _ text: String) {
        set(tag, type, bytes: type == .us ? word(Int(text) ?? 0, 2) : Array(text.utf8))
    }

    /// Sets an attribute to an encoded value, which is padded to an even length.
    package mutating func set(_ tag: DICOMTag, _ type: ValueRepresentation, bytes: [UInt8]) {
        let padding: [UInt8] = bytes.count % 2 == 0 ? [] : [type == .ui || type.isBinary ? 0 : 0x20]
        let length = bytes.count + padding.count
        var element = word(Int(tag.group), 2) + word(Int(tag.element), 2)
        if isExplicit {
            element += type.code.utf8
            element += type.hasLongLength ? [0, 0] + word(length, 4) : word(length, 2)
        } else {
            element += word(length, 4)
        }
        elements[tag] = element + bytes + padding
    }

    /// The file of an instance with these attributes.
    package func file(sopClass: String, instance: String) -> [UInt8] {
        var body = self
        body.set(.sopClass, .ui, sopClass)
        body.set(.sopInstance, .ui, instance)
        return Self.header(sopClass: sopClass, instance: instance, syntax) + body.bytes
    }

    /// The preamble and the meta information, which precede a file's data set.
    package static func header(sopClass: String, instance: String, _ syntax: TransferSyntax)
        -> [UInt8]
    {
        var length = DICOMWriter()
        var meta = DICOMWriter()
        meta.set(0x0002_0001, .ob, bytes: [0, 1])
        meta.set(0x0002_0002, .ui, sopClass)
        meta.set(0x0002_0003, .ui, instance)
        meta.set(.transferSyntax, .ui, syntax.uid)
        meta.set(0x0002_0012, .ui, Self.implementation)
        length.set(0x0002_0000, .ul, bytes: meta.word(meta.bytes.count, 4))
        let prefix = [UInt8](repeating: 0, count: 128) + "DICM".utf8
        return prefix + length.bytes + meta.bytes
    }

    var bytes: [UInt8] {
        elements.sorted { $0.key < $1.key }.reduce(into: []) { $0 += $1.value }
    }

    func word(_ value: Int, _ size: Int) -> [UInt8] {
        let little = (0..<size).map { UInt8(truncatingIfNeeded: value >> (8 * $0)) }
        return syntax == .explicitBigEndian ? little.reversed() : little
    }
}
