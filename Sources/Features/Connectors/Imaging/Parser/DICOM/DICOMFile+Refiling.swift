/// A file for another patient than the one whom its header names.
extension DICOMFile {
    /// The attributes of the patient, the visit and the order, and what keeps earlier values.
    private static let identifying: [ClosedRange<DICOMTag>] = [
        0x0008_0050...0x0008_0051, 0x0008_0090...0x0008_009d, 0x0008_1048...0x0008_1049,
        0x0008_1080...0x0008_1084, 0x0008_1110...0x0008_1110, 0x0008_1120...0x0008_1125,
        0x0010_0000...0x0012_ffff, 0x0020_0010...0x0020_0010, 0x0032_0000...0x0038_ffff,
        0x0040_0009...0x0040_0009, 0x0040_0275...0x0040_0275, 0x0040_1001...0x0040_3001,
        0x0040_a370...0x0040_a370, 0x0400_0000...0x0400_ffff, 0x4ffe_0000...0x4ffe_ffff,
        0xfffa_0000...0xfffc_ffff,
    ]
    /// Of those, the ones that must be present even if they are empty.
    private static let required: [(DICOMTag, ValueRepresentation)] = [
        (.accessionNumber, .sh), (0x0008_0090, .pn), (.patientName, .pn), (.patientID, .lo),
        (.issuerOfPatientID, .lo), (.birthDate, .da), (.sex, .cs), (0x0020_0010, .sh),
    ]
    private static let texts: Set<ValueRepresentation> = [.lo, .lt, .pn, .sh, .st, .uc, .ut]
    /// Shorter names and numbers are too often something else.
    private static let wordLengthMin = 3

    /// Whether an attribute may tell of the patient. Nobody knows what a private one holds.
    package static func isIdentifying(_ tag: DICOMTag) -> Bool {
        tag.group & 1 == 1 || identifying.contains { $0.contains(tag) }
    }

    /// The file with another patient's name, id, issuer, birth date and sex, and no other
    /// identifying attribute. The former name and numbers are overwritten in all texts. UIDs and
    /// pixels stay.
    ///
    /// - Returns: `nil` if the pixels or an encapsulated document may show the patient.
    package func refiled(for patient: [DICOMTag: String]) -> [UInt8]? {
        guard text(0x0028_0301) != "YES", dataSet[0x0042_0011] == nil else { return nil }
        var source = bytes
        let words = Self.identifyingWords { dataSet[$0].map { bytes[$0.range] } }
        blank(dataSet, in: &source, words: words, isWhole: false)
        return written(from: source, for: patient, replacing: Self.isIdentifying)
    }

    /// The file with another name, id, issuer, birth date and sex of the same person. A deflated
    /// one becomes explicit little endian.
    package func renamed(to patient: [DICOMTag: String]) -> [UInt8] {
        let tags: [DICOMTag] = [.patientName, .patientID, .issuerOfPatientID, .birthDate, .sex]
        // The issuer's qualifiers describe the former id.
        let keepsID = [.patientID, .issuerOfPatientID].allSatisfy { text($0) == patient[$0] }
        return written(from: bytes, for: patient) {
            tags.contains($0) || $0 == .issuerQualifiers && !keepsID
        }
            ?? bytes
    }

    private func written(
        from source: [UInt8], for patient: [DICOMTag: String],
        replacing isReplaced: (DICOMTag) -> Bool
    ) -> [UInt8]? {
        guard let first = dataSet.elements.first?.extent.lowerBound else { return nil }
        var writer = DICOMWriter(
            syntax: syntax == .deflated ? .explicitLittleEndian : syntax,
            isExplicit: ValueRepresentation(bytes[first + 4], bytes[first + 5]) != nil)
        // Group lengths would be wrong now.
        for element in dataSet.elements
        where element.tag.element != 0 && !isReplaced(element.tag) {
            writer.set(element.tag, encoded: Array(source[element.extent]))
        }
        var characters = dataSet[.characterSet].map {
            String(decoding: bytes[$0.range].trimmed, as: UTF8.self)
        }
        if characters ?? "" == "", !patient.values.joined().allSatisfy(\.isASCII) {
            characters = "ISO_IR 192"
            writer.set(.characterSet, .cs, "ISO_IR 192")
        }
        let limit: UInt32 = characters == "ISO_IR 100" ? 0x100 : 0x80
        for (tag, type) in Self.required where isReplaced(tag) {
            let value = patient[tag] ?? ""
            let narrow = value.unicodeScalars.map { UInt8($0.value < limit ? $0.value : 0x3f) }
            writer.set(tag, type, bytes: characters == "ISO_IR 192" ? Array(value.utf8) : narrow)
        }
        return writer.file(sopClass: text(.sopClass) ?? "", instance: text(.sopInstance) ?? "")
    }

    /// A text with the words overwritten that ``refiled(for:)`` overwrites in a file.
    ///
    /// - Parameter value: gives the attributes of the former patient.
    package static func blanking(_ text: String, of value: (DICOMTag) -> String?) -> String {
        var bytes = Array(text.utf8)
        for word in identifyingWords({ value($0).map { ArraySlice($0.utf8) } }) {
            overwrite(word, in: &bytes, bytes.indices)
        }
        return String(decoding: bytes, as: UTF8.self)
    }

    /// The parts of the patient's name, the id, the birth date and the accession number.
    private static func identifyingWords(_ value: (DICOMTag) -> ArraySlice<UInt8>?) -> [[UInt8]] {
        [DICOMTag.patientName, .patientID, .birthDate, .accessionNumber].compactMap(value)
            .flatMap { $0.split { $0 == 0x5e || $0 == 0x3d }.map(\.trimmed) }
            .filter { $0.count >= wordLengthMin }.map { $0.map(lowercase) }
    }

    /// Overwrites in place, so that the lengths of sequences stay right.
    private func blank(_ set: DataSet, in bytes: inout [UInt8], words: [[UInt8]], isWhole: Bool) {
        for element in set.elements {
            let isWhole = isWhole || Self.isIdentifying(element.tag)
            let type = element.type
            if type == .sq {
                for item in element.items {
                    blank(item, in: &bytes, words: words, isWhole: isWhole)
                }
            } else if isWhole {
                let isText = !type.isBinary && type.wordBytes == 1 && type != .ui
                for place in element.range { bytes[place] = isText ? 0x20 : 0 }
            } else if Self.texts.contains(type) {
                for word in words { Self.overwrite(word, in: &bytes, element.range) }
            }
        }
    }

    private static func overwrite(_ word: [UInt8], in bytes: inout [UInt8], _ range: Range<Int>) {
        for start in range.dropLast(word.count - 1) {
            let found = start..<start + word.count
            guard bytes[found].lazy.map(lowercase).elementsEqual(word) else { continue }
            let neighbours = [start - 1, found.upperBound].filter(range.contains)
                .map { lowercase(bytes[$0]) }
            if neighbours.contains(where: {
                (0x30...0x39).contains($0) || (0x61...0x7a).contains($0)
            }) {
                continue
            }
            for place in found { bytes[place] = 0x58 }
        }
    }

    private static func lowercase(_ byte: UInt8) -> UInt8 {
        (0x41...0x5a).contains(byte) ? byte | 0x20 : byte
    }
}
