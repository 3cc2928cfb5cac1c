/// A file of one or more messages, with or without batch segments and MLLP framing.
package enum HL7File {
    private static let batchSegments = ["FHS", "BHS", "BTS", "FTS"]

    /// Whether a file starts like a message or a batch.
    package static func recognises(_ head: [UInt8]) -> Bool {
        let text = Charset.withoutMark(head).drop { $0 <= 0x20 }
        return text.starts(with: "MSH|".utf8)
            || ["MSH", "FHS", "BHS"].contains {
                (try? HL7Message.encoding(of: text, name: $0)) != nil
            }
    }

    /// The messages. A file of one message is returned byte for byte.
    package static func messages(in file: [UInt8]) -> [[UInt8]] {
        let text = Charset.withoutMark(file)
        var (ranges, isOpen, isBatch) = ([Range<Int>](), false, false)
        for whole in text.split(whereSeparator: HL7Message.isLineEnd) {
            // Files that were concatenated keep their byte order marks.
            let line = whole.dropFirst(whole.starts(with: [0xEF, 0xBB, 0xBF]) ? 3 : 0)
                .drop { $0 <= 0x20 }
            let name = String(decoding: line.prefix(3), as: UTF8.self)
            let after = Character(Unicode.Scalar(line.dropFirst(3).first ?? 0x7C))
            let isSegment = after.isPunctuation || after.isSymbol
            if line.isEmpty { continue }
            if isSegment, batchSegments.contains(name) {
                (isOpen, isBatch) = (false, true)
            } else if isOpen, !isSegment || name != "MSH", let last = ranges.last {
                ranges[ranges.count - 1] = last.lowerBound..<line.endIndex
            } else {
                ranges.append(line.indices)
                isOpen = true
            }
        }
        guard ranges.count > 1 || isBatch else { return [file] }
        return ranges.map { Array(text[$0.lowerBound..<min($0.upperBound + 1, text.endIndex)]) }
    }
}
