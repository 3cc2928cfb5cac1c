import FHIR

/// A file of one or more messages, with or without batch segments and MLLP framing.
package enum HL7File {
    /// What a file consists of.
    enum Part: Sendable {
        case message([UInt8])
        /// FHS, BHS, BTS or FTS.
        case batchSegment(name: String, line: ArraySlice<UInt8>)
    }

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
        let parts = parts(of: file)
        let messages = parts.compactMap { if case .message(let bytes) = $0 { bytes } else { nil } }
        return parts.count > 1 || messages.count < parts.count ? messages : [file]
    }

    static func parts(of file: [UInt8]) -> [Part] {
        let text = Charset.withoutMark(file)
        var parts = [Part]()
        var open = Range<Int>?.none
        func close() {
            guard let range = exchange(&open, with: nil) else { return }
            let end = min(range.upperBound + 1, text.endIndex)
            parts.append(.message(Array(text[range.lowerBound..<end])))
        }
        for whole in text.split(whereSeparator: HL7Message.isLineEnd) {
            // Files that were concatenated keep their byte order marks.
            let line = whole.trimmingPrefix(ByteOrderMark.utf8).drop { $0 <= 0x20 }
            let name = String(decoding: line.prefix(3), as: UTF8.self)
            let after = Character(Unicode.Scalar(line.dropFirst(3).first ?? 0x7C))
            let isSegment = after.isPunctuation || after.isSymbol
            if line.isEmpty { continue }
            if isSegment, batchSegments.contains(name) {
                close()
                parts.append(.batchSegment(name: name, line: line))
            } else {
                if isSegment, name == "MSH" { close() }
                open = (open?.lowerBound ?? line.startIndex)..<line.endIndex
            }
        }
        close()
        return parts
    }
}
