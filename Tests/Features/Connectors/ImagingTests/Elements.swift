@testable import ImagingParser

/// The bytes of nested attributes, in explicit little endian.
enum Elements {
    static func text(_ tag: DICOMTag, _ type: ValueRepresentation, _ text: String) -> [UInt8] {
        let value = Array((text + (text.utf8.count % 2 == 0 ? "" : " ")).utf8)
        return head(tag) + Array(type.code.utf8) + word(value.count, 2) + value
    }

    static func sequence(_ tag: DICOMTag, _ contents: [[UInt8]]) -> [UInt8] {
        let value = items(contents)
        return head(tag) + Array("SQ\0\0".utf8) + word(value.count, 4) + value
    }

    static func items(_ contents: [[UInt8]]) -> [UInt8] {
        contents.flatMap { head(.item) + word($0.count, 4) + $0 }
    }

    static func encapsulated(_ fragments: [[UInt8]]) -> [UInt8] {
        let start = head(.pixelData) + Array("OB\0\0".utf8) + word(-1, 4)
        return start + items([[]] + fragments) + head(.sequenceEnd) + word(0, 4)
    }

    static func word(_ value: Int, _ size: Int) -> [UInt8] {
        (0..<size).map { UInt8(truncatingIfNeeded: value >> (8 * $0)) }
    }

    private static func head(_ tag: DICOMTag) -> [UInt8] {
        word(Int(tag.group), 2) + word(Int(tag.element), 2)
    }
}

extension SampleCT {
    /// A Key Object Selection of this study, with a title of CID 7010.
    ///
    /// - Parameter other: the study whose slices it names, if not this one.
    func note(_ title: String, slices: [Int], of other: SampleCT? = nil) -> [UInt8] {
        var writer = attributes
        let named = other ?? self
        let code = Elements.text(0x0008_0100, .sh, title) + Elements.text(0x0008_0102, .sh, "DCM")
        let uids = slices.map { Elements.text(0x0008_1155, .ui, "\(named.series).\($0)") }
        let evidence =
            Elements.sequence(0x0008_1115, [Elements.sequence(0x0008_1199, uids)])
            + Elements.text(.study, .ui, named.study)
        writer.set(.modality, .cs, "KO")
        writer.set(.series, .ui, study + ".9")
        writer.set(0x0040_a043, .sq, bytes: Elements.items([code]))
        writer.set(0x0040_a375, .sq, bytes: Elements.items([evidence]))
        return writer.file(
            sopClass: "1.2.840.10008.5.1.4.1.1.88.59", instance: "\(study).9.\(title)")
    }
}
