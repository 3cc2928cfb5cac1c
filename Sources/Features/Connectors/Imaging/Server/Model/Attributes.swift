import CairnKit
import ImagingParser

/// Top-level attributes in DICOM JSON.
struct Attributes: JSONWritable, Sendable {
    private(set) var byTag: [DICOMTag: JSONView] = [:]

    /// The extension in which an ImagingStudy, or one of its series, keeps what QIDO-RS returns.
    static let url = "urn:cairn:dicom-attributes"

    static let ofPatient: [DICOMTag] = [.patientName, .patientID, .issuerOfPatientID, .birthDate]
    /// PS3.18 table 10.6.3-3, with the description, age and institution.
    static let ofStudy = Set(
        ofPatient + [
            .sex, .study, .studyDate, .studyTime, .accessionNumber, .timezoneOffset,
            .studyDescription, 0x0008_0080, 0x0008_0090, 0x0010_1010, 0x0020_0010,
        ])
    /// PS3.18 table 10.6.3-4, with the date, time, body part, protocol and laterality.
    static let ofSeries: Set<DICOMTag> = [
        .modality, .series, .seriesNumber, .seriesDescription, 0x0008_0021, 0x0008_0031,
        0x0018_0015, 0x0018_1030, 0x0020_0060, 0x0040_0244, 0x0040_0245,
    ]
    /// PS3.18 table 10.6.3-5.
    static let ofInstance: Set<DICOMTag> = [
        .sopClass, .sopInstance, .instanceNumber, .rows, .columns, .bitsAllocated, .numberOfFrames,
    ]

    init(byTag: [DICOMTag: JSONView] = [:]) { self.byTag = byTag }

    init(json: [UInt8]) {
        for (key, value) in (try? JSONDocument(parsing: json))?.root.members.map({ $0 }) ?? [] {
            if let tag = key.string.flatMap({ DICOMTag(hex: $0) }) { byTag[tag] = value }
        }
    }

    init(keptIn element: JSONView?) {
        self.init(json: Array(element?.extensions(Self.url).first?["valueString"]?.utf8 ?? []))
    }

    var asExtension: JSONObject {
        JSONObject(["url": Self.url, "valueString": String(decoding: bytes, as: UTF8.self)])
    }

    /// The values as text. A name gives each of its component groups, and then all together.
    func values(_ tag: DICOMTag) -> [String] {
        (byTag[tag]?.items("Value") ?? []).flatMap { value in
            let groups = value.members.compactMap(\.value.string)
            return value.scalarText.map { [$0] }
                ?? groups + (groups.count > 1 ? [groups.joined(separator: "=")] : [])
        }
    }

    subscript(tag: DICOMTag) -> String? { values(tag).first }

    /// The first value as FHIR accepts it in a string or a code; `nil` if nothing is left.
    func line(_ tag: DICOMTag) -> String? { self[tag].flatMap { Self.line($0[...]) } }

    /// With one space for each run of whitespace and control characters, and none at the ends.
    static func line(_ text: Substring) -> String? {
        let words = text.unicodeScalars.split {
            $0.properties.isWhitespace || $0.properties.generalCategory == .control
        }
        return words.isEmpty ? nil : words.map { String($0) }.joined(separator: " ")
    }

    mutating func set(_ tag: DICOMTag, _ type: ValueRepresentation, _ values: [some JSONWritable]) {
        let attribute = JSONObject(["vr": type.code, "Value": values])
        byTag[tag] = try? attribute.parsed()
    }

    /// With the other's attributes, which win.
    func adding(_ other: Attributes) -> Attributes {
        Attributes(byTag: byTag.merging(other.byTag) { $1 })
    }

    func keeping(_ tags: Set<DICOMTag>) -> Attributes {
        Attributes(byTag: byTag.filter { tags.contains($0.key) })
    }

    var bytes: [UInt8] { jsonValue.bytes }

    func write(to writer: inout JSONWriter) {
        writer.beginObject()
        for (tag, value) in byTag.sorted(by: { $0.key < $1.key }) {
            writer.key(tag.hex)
            writer.raw(value.rawBytes)
        }
        writer.endObject()
    }
}
