/// Messages between FHS or BHS and their trailers, and the batch that acknowledges them (HL7 v2,
/// chapter 2, "HL7 batch protocol").
package struct HL7Batch: Sendable {
    /// A header that has had no trailer yet.
    private struct Level {
        let trailer: String
        let separator: UInt8
        /// The number of batches received in a file, or of messages in a batch.
        var received = 0
        var answered = 0
    }

    private let parts: [HL7File.Part]

    /// Whether the content of a frame is a batch.
    package static func recognises(_ frame: [UInt8]) -> Bool {
        let text = Charset.withoutMark(frame).drop { $0 <= 0x20 }
        return text.starts(with: "BHS".utf8) || text.starts(with: "FHS".utf8)
    }

    /// Cuts a batch into its messages, which are not parsed yet.
    package init(parsing frame: [UInt8]) throws(HL7Error) {
        parts = HL7File.parts(of: frame)
        guard parts.count <= HL7Limits.batchPartsMax else {
            throw HL7Error(
                "the batch has more than \(HL7Limits.batchPartsMax) messages and batch segments")
        }
    }

    /// In order.
    package var messages: [[UInt8]] {
        parts.compactMap { if case .message(let bytes) = $0 { bytes } else { nil } }
    }

    /// The response: the same headers with sender and receiver swapped, around the answers.
    ///
    /// - Parameters:
    ///   - acknowledgements: those of each message.
    ///   - controlID: unique, and at most 15 characters.
    package func response(_ acknowledgements: [[[UInt8]]], controlID: String, nowMs: Int64)
        -> [UInt8]
    {
        var bytes = [UInt8]()
        var open = [Level]()
        var rest = acknowledgements[...]
        func close(_ trailer: String, sent: ArraySlice<UInt8> = []) {
            guard let depth = open.lastIndex(where: { $0.trailer == trailer }) else { return }
            while open.count > depth, let level = open.popLast() {
                bytes += Self.trailer(level, sent: open.count == depth ? sent : [])
            }
        }
        func count(in trailer: String, answered: Int) {
            guard open.last?.trailer == trailer else { return }
            open[open.count - 1].received += 1
            open[open.count - 1].answered += answered
        }
        for (index, part) in parts.enumerated() {
            switch part {
            case .message:
                let answers = rest.popFirst() ?? []
                bytes += answers.joined()
                count(in: "BTS", answered: answers.count)
            case .batchSegment(let name, let line) where name == "FHS" || name == "BHS":
                close("BTS")
                if name == "FHS" { close("FTS") } else { count(in: "FTS", answered: 1) }
                let separator = line.dropFirst(3).first ?? Encoding().field
                bytes += Self.header(
                    line, separator, controlID: "\(controlID)\(index)", nowMs: nowMs)
                open.append(Level(trailer: name == "FHS" ? "FTS" : "BTS", separator: separator))
            case .batchSegment(let name, let line): close(name, sent: line)
            }
        }
        if let outermost = open.first { close(outermost.trailer) }
        return bytes
    }

    /// Field 12 refers to the control id of the header that is answered.
    private static func header(
        _ line: ArraySlice<UInt8>, _ separator: UInt8, controlID: String, nowMs: Int64
    ) -> [UInt8] {
        let sent = line.split(separator: separator, maxSplits: 11, omittingEmptySubsequences: false)
        func field(_ number: Int) -> [UInt8] { Array(sent.dropFirst(number - 1).first ?? []) }
        let fields =
            [1, 2, 5, 6, 3, 4].map(field)
            + [HL7Time.text(ms: nowMs), "", "", "", controlID].map { Array($0.utf8) } + [field(11)]
        return fields.joined(separator: [separator]) + [0x0D]
    }

    /// A trailer, whose comment tells the sender if their own count was different.
    private static func trailer(_ level: Level, sent: ArraySlice<UInt8>) -> [UInt8] {
        let stated = sent.dropFirst(4).prefix { $0 != level.separator }
        var fields = [level.trailer, "\(level.answered)"]
        if let count = Int(String(decoding: stated, as: UTF8.self)), count != level.received {
            fields.append("Your trailer counts \(count) but \(level.received) arrived")
        }
        return fields.map(\.utf8).joined(separator: [level.separator]) + [0x0D]
    }
}
