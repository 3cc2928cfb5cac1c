/// The header of an EDF, EDF+, BDF or BDF+ file (Kemp and others, 1992; Kemp and Olivan, 2003).
package struct EDFHeader: Sendable {
    /// 2 for EDF, 3 for BDF.
    package let sampleBytes: Int
    /// `EDF`, `EDF+C`, `EDF+D`, or the same with `BDF`.
    package let format: String
    package let patient: EDFPatient
    /// Local time without a zone, `2020-01-24T04:05:56`; `nil` if it is anonymised or invalid.
    package let start: String?
    /// Whole data records in the file; at least one.
    package let recordCount: Int
    /// 0 only in a file without channels.
    package let recordSeconds: Double
    package let recordBytes: Int
    package let headerBytes: Int
    /// The signals that are not annotations.
    package let channels: [EDFChannel]
    /// What is odd about a file that can be read.
    package private(set) var warnings: [String] = []
    /// Where the annotation signals lie in a data record.
    let annotationRanges: [Range<Int>]

    /// Whether there may be gaps between data records.
    package var isDiscontinuous: Bool { format.hasSuffix("+D") }
    /// Whether the file has an annotation signal.
    package var hasAnnotations: Bool { !annotationRanges.isEmpty }

    private static let biosemi: [UInt8] = [0xFF] + "BIOSEMI".utf8

    /// Whether a file begins as EDF or BDF does. It may still be malformed.
    package static func recognises(_ head: [UInt8]) -> Bool {
        if head.starts(with: biosemi) { return true }
        // Some recorders pad with NULs, or leave a line end in a text field.
        if let length = try? length(head), Fields(head).text(184, 8) == "\(length)" { return true }
        // A table of fixed width may begin with the same digit, but has line ends.
        return head.starts(with: "0       ".utf8) && head.count >= 88
            && !head.prefix(EDFLimits.blockBytes).contains { $0 == 0x0A || $0 == 0x0D }
    }

    /// The length of the whole header, by its first 256 bytes.
    package static func length(_ head: [UInt8]) throws(EDFError) -> Int {
        guard head.starts(with: biosemi) || head.first == 0x30 && Fields(head).text(0, 8) == "0"
        else { throw EDFError("the file does not begin as EDF or BDF does") }
        guard head.count >= EDFLimits.blockBytes else {
            throw EDFError("the file is truncated: it ends in the header, at byte \(head.count)")
        }
        let count = try Fields(head).integer(252, 4, "number of signals", 1...EDFLimits.signalsMax)
        return EDFLimits.blockBytes * (1 + count)
    }

    /// - Parameter head: the file's first bytes, with all of the header.
    package init(parsing head: [UInt8], fileBytes: Int) throws(EDFError) {
        let length = try Self.length(head)
        let fields = Fields(head)
        guard head.count >= length else {
            throw EDFError("the file is truncated: it ends in the header, at byte \(head.count)")
        }
        let count = length / EDFLimits.blockBytes - 1
        let stated = try fields.integer(184, 8, "header size", 0...99_999_999)
        guard stated == length else {
            throw EDFError("the header size is \(stated), but \(count) signals need \(length)")
        }
        headerBytes = length
        sampleBytes = head[0] == 0xFF ? 3 : 2
        let variant = String(fields.text(192, 5).dropFirst(3))
        format =
            (sampleBytes == 3 ? "BDF" : "EDF") + (["+C", "+D"].contains(variant) ? variant : "")
        patient = EDFPatient(fields.text(8, 80))
        start = EDFDate.start(fields.text(168, 8), fields.text(176, 8), fields.text(88, 80))
        recordSeconds = try fields.number(244, 8, "duration of a data record")
        (channels, annotationRanges, recordBytes) = try Self.signals(
            fields, count: count, sampleBytes: sampleBytes, recordSeconds: recordSeconds)

        let declared = try fields.integer(236, 8, "number of data records", -1...99_999_999)
        let present = (fileBytes - length) / recordBytes
        guard declared <= present else {
            throw EDFError(
                "the file is truncated: it has \(present) of its \(declared) data records")
        }
        recordCount = declared == -1 ? present : declared
        try check()
        let rest = fileBytes - range(ofRecords: 0..<recordCount).upperBound
        if rest > 0 { warnings.append("\(rest) bytes after the last data record are not shown") }
        if start == nil { warnings.append("the recording has no valid start date") }
        warnings += channels.filter { !$0.isCalibrated }.map {
            "channel \($0.number) has an empty range, so its values are shown as stored"
        }
    }

    /// Where data records lie in the file.
    package func range(ofRecords records: Range<Int>) -> Range<Int> {
        let first = headerBytes + records.lowerBound * recordBytes
        return first..<first + records.count * recordBytes
    }

    private func check() throws(EDFError) {
        guard recordCount > 0 else { throw EDFError("the file has no data record") }
        guard recordSeconds >= (channels.isEmpty ? 0 : 1e-6) else {
            throw EDFError("the duration of a data record is \(recordSeconds); it must be positive")
        }
        guard Double(recordCount) * recordSeconds <= EDFLimits.secondsMax else {
            throw EDFError("the recording lasts more than \(Int(EDFLimits.secondsMax)) seconds")
        }
        guard hasAnnotations || !isDiscontinuous else {
            throw EDFError(
                "the file is \(format), but has no annotation signal to time its records")
        }
    }

    private static func signals(
        _ fields: Fields, count: Int, sampleBytes: Int, recordSeconds: Double
    ) throws(EDFError) -> ([EDFChannel], [Range<Int>], Int) {
        var channels = [EDFChannel]()
        var annotations = [Range<Int>]()
        var offset = 0
        for index in 0..<count {
            // Each field stands for all signals before the next field does.
            func at(_ field: Int, width: Int = 8) -> Int { 256 + field * count + index * width }
            func number(_ field: Int, _ name: String) throws(EDFError) -> Double {
                try fields.number(at(field), 8, "\(name) of signal \(index + 1)")
            }
            let label = fields.text(at(0, width: 16), 16)
            let samples = try fields.integer(
                at(216), 8, "number of samples of signal \(index + 1)", 1...99_999_999)
            let range = offset..<offset + samples * sampleBytes
            offset = range.upperBound
            if label == "EDF Annotations" || label == "BDF Annotations" {
                annotations.append(range)
                continue
            }
            channels.append(
                try EDFChannel(
                    number: channels.count + 1, label: label, unit: fields.text(at(96), 8),
                    physical: (number(104, "physical minimum"), number(112, "physical maximum")),
                    digital: (number(120, "digital minimum"), number(128, "digital maximum")),
                    range: range, sampleBytes: sampleBytes, recordSeconds: recordSeconds))
        }
        guard offset <= EDFLimits.recordBytesMax else {
            throw EDFError(
                "a data record has \(offset) bytes; the limit is \(EDFLimits.recordBytesMax)")
        }
        return (channels, annotations, offset)
    }
}

/// Fields of fixed width, padded with spaces or, by some devices, with NULs.
struct Fields {
    private let bytes: [UInt8]

    init(_ bytes: [UInt8]) { self.bytes = bytes }

    /// The standard says ASCII, but devices write UTF-8 and Latin-1 (`µV`).
    static func text(_ bytes: ArraySlice<UInt8>) -> String {
        let decoded =
            String(validating: bytes, as: UTF8.self)
            ?? String(decoding: bytes.map(UInt16.init), as: UTF16.self)
        // Each run of spaces and control characters becomes one space.
        return decoded.unicodeScalars
            .split { $0.properties.isWhitespace || $0.properties.generalCategory == .control }
            .map { String($0) }.joined(separator: " ")
    }

    func text(_ offset: Int, _ width: Int) -> String {
        Self.text(bytes.dropFirst(offset).prefix(width))
    }

    /// No field has thousands separators, so a comma is a decimal mark.
    func number(_ offset: Int, _ width: Int, _ name: String) throws(EDFError) -> Double {
        let text = text(offset, width)
        guard let value = Double(String(text.map { $0 == "," ? "." : $0 })),
            abs(value) <= EDFLimits.magnitudeMax
        else { throw EDFError("the \(name) is \"\(text)\" at byte \(offset); expected a number") }
        return value
    }

    func integer(_ offset: Int, _ width: Int, _ name: String, _ range: ClosedRange<Int>)
        throws(EDFError) -> Int
    {
        guard let value = Int(exactly: try number(offset, width, name)), range.contains(value)
        else {
            throw EDFError(
                "the \(name) is \(text(offset, width)); expected a whole number from "
                    + "\(range.lowerBound) to \(range.upperBound)")
        }
        return value
    }
}
