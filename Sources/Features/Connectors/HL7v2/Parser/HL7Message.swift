/// An HL7 version 2 message in the usual encoding (ER7, "pipe and hat").
package struct HL7Message: Sendable {
    /// In order; the first is MSH.
    package let segments: [Segment]

    /// The MSH segment.
    package var header: Segment { segments[0] }
    /// MSH-9.1, such as `ADT`.
    package var type: String { header[9].first }
    /// MSH-9.2, such as `A01`, else EVN-1.
    package var event: String {
        header[9][2].isEmpty ? self["EVN"]?[1].first ?? "" : header[9][2].text
    }

    /// The first segment of a name.
    package subscript(name: String) -> Segment? { segments.first { $0.name == name } }

    /// Its segments, each on a line.
    package var text: String {
        segments.map { segment in
            let fields = segment.fields.enumerated().filter {
                segment.name != "MSH" || $0.offset != 1
            }.map(\.element)
            return String(
                decoding: Array(fields.joined(separator: [segment.encoding.field])), as: UTF8.self)
        }.joined(separator: "\n")
    }

    /// What a resent copy has in common with the message: all but MSH-7 and the line ends.
    package var content: [UInt8] {
        var bytes = [UInt8]()
        for (index, segment) in segments.enumerated() {
            for (number, field) in segment.fields.enumerated() where index > 0 || number != 7 {
                bytes += field
                bytes.append(segment.encoding.field)
            }
            while let last = bytes.last, last == segment.encoding.field || last == 0x20 {
                bytes.removeLast()
            }
            bytes.append(0x0D)
        }
        return bytes
    }

    /// Whether a name, such as `8859/2` or `windows-1250`, is that of a supported character set.
    package static func reads(charset: String) -> Bool { Charset(name: charset) != nil }

    /// Parses one message. Segments may end with CR, LF or CRLF.
    ///
    /// - Parameter charset: applies if MSH-18 is empty or `ASCII`.
    package init(parsing input: [UInt8], charset: String = "") throws(HL7Error) {
        guard input.count <= HL7Limits.messageBytesMax else { throw HL7Message.tooLarge }
        let sent = Charset.withoutMark(input).drop { $0 <= 0x20 }
        var encoding = try HL7Message.encoding(of: sent)
        let first = try HL7Message.segment(sent.prefix { !HL7Message.isLineEnd($0) }, encoding)
        let declared = ["", "ASCII"].contains(first[18].first) ? charset : first[18].first
        encoding.charset = try Charset(declared: declared, of: sent)
        guard let text = encoding.charset == .utf8 ? sent : encoding.charset.decoded(sent)?[...]
        else { throw HL7Error("MSH-18: the message has a byte that its character set lacks") }
        var segments = [Segment]()
        for line in try HL7Message.lines(text, separator: encoding.field) {
            let segment = try HL7Message.segment(line, encoding)
            guard segment.name != "MSH" || segments.isEmpty else {
                throw HL7Error("a second MSH segment: send each message on its own")
            }
            segments.append(segment)
        }
        self.segments = segments
        guard HL7Message.isName(type.utf8) else {
            throw HL7Error("MSH-9 has no message type, such as ADT^A01")
        }
    }

    /// The MSH segment of a message that may be malformed further on, to address its rejection.
    package static func header(of input: [UInt8]) -> Segment? {
        let line = input.prefix(HL7Limits.fieldBytesMax).drop { $0 <= 0x20 }
            .prefix { !isLineEnd($0) }
        return try? segment(line, encoding(of: line))
    }

    /// Why a message above `HL7Limits.messageBytesMax` is refused.
    package static let tooLarge = HL7Error(
        "the message is larger than \(HL7Limits.messageBytesMax >> 20) MiB")

    /// Files that were captured from a connection also have MLLP's framing bytes.
    static func isLineEnd(_ byte: UInt8) -> Bool {
        byte == 0x0D || byte == 0x0A || byte == 0x0B || byte == 0x1C
    }

    private static func isName(_ bytes: some Collection<UInt8>) -> Bool {
        bytes.count == 3
            && bytes.allSatisfy { (0x41...0x5A).contains($0) || (0x30...0x39).contains($0) }
    }

    static func encoding(of text: ArraySlice<UInt8>, name: String = "MSH") throws(HL7Error)
        -> Encoding
    {
        guard text.starts(with: name.utf8), let field = text.dropFirst(3).first else {
            throw HL7Error("the message does not start with an MSH segment")
        }
        let others = Array(text.dropFirst(4).prefix(6).prefix { $0 != field && !isLineEnd($0) })
        let arePunctuation = ([field] + others).allSatisfy {
            let character = Character(Unicode.Scalar($0))
            return (0x21...0x7E).contains($0) && !character.isLetter && !character.isNumber
        }
        guard (2...5).contains(others.count), arePunctuation, Set(others).count == others.count
        else { throw HL7Error("MSH-1 and MSH-2 must be distinct separators, such as |^~\\&") }
        return Encoding(
            field: field, component: others[0], repetition: others[1],
            escape: others.count > 2 ? others[2] : 0xFF,
            subcomponent: others.count > 3 ? others[3] : 0xFF)
    }

    /// Where segments end with CR, a bare LF that no segment follows is part of a text.
    private static func lines(_ text: ArraySlice<UInt8>, separator: UInt8) throws(HL7Error)
        -> [ArraySlice<UInt8>]
    {
        let hasReturns = text.first(where: isLineEnd) == 0x0D
        var lines = [ArraySlice<UInt8>]()
        var rest = text
        while let start = rest.firstIndex(where: { $0 > 0x20 }) {
            let end = text[start...].firstIndex(where: isLineEnd) ?? text.endIndex
            let line = text[start..<end]
            if line.starts(with: [0x41, 0x44, 0x44, separator]), lines.count > 1 {
                // ADD holds the rest of the segment before it.
                lines[lines.count - 1] += line.dropFirst(4)
            } else if isName(line.prefix(3)), line.dropFirst(3).first ?? separator == separator {
                lines.append(line)
            } else if hasReturns, !lines.isEmpty, !rest[..<start].contains(0x0D) {
                lines[lines.count - 1] += rest[..<end]
            } else {
                throw HL7Error(
                    "segment \(lines.count + 1) does not start with a segment name, such as OBX; "
                        + "write a line break in a text as \\.br\\")
            }
            guard lines.count <= HL7Limits.segmentsMax else {
                throw HL7Error("the message has more than \(HL7Limits.segmentsMax) segments")
            }
            rest = text[end...]
        }
        return lines
    }

    private static func segment(_ line: ArraySlice<UInt8>, _ encoding: Encoding) throws(HL7Error)
        -> Segment
    {
        let name = String(decoding: line.prefix(3), as: UTF8.self)
        var fields = line.split(
            separator: encoding.field, maxSplits: HL7Limits.fieldsMax + 1,
            omittingEmptySubsequences: false)
        if name == "MSH" { fields.insert([encoding.field], at: 1) }
        guard fields.count <= HL7Limits.fieldsMax + 1 else {
            throw HL7Error("\(name) has more than \(HL7Limits.fieldsMax) fields")
        }
        for (number, field) in fields.enumerated()
        where field.count >= HL7Limits.repetitionsMax && (name != "OBX" || number != 5) {
            guard field.count <= HL7Limits.fieldBytesMax,
                field.count(where: { $0 == encoding.repetition }) < HL7Limits.repetitionsMax
            else {
                throw HL7Error(
                    "\(name)-\(number) has more than \(HL7Limits.fieldBytesMax >> 10) KiB or "
                        + "\(HL7Limits.repetitionsMax) repetitions")
            }
        }
        return Segment(name: name, fields: fields, encoding: encoding)
    }
}
