import ClientKit

/// Cuts a file of HL7 v2 messages into requests, between messages, without holding it in memory.
struct MessagePieces {
    /// Whole messages. Only a piece of one message can exceed the limit on bytes.
    struct Piece: Equatable, Sendable {
        var bytes: Range<Int>
        /// Their numbers in the file, from 1.
        var messages: Range<Int>
    }

    private let bytesMax: Int
    private var pieces: [Piece] = []

    /// Messages are stored one after the other, and a request should be answered within seconds.
    private static let messagesMax = 1_000
    private static let header = Array("MSH".utf8)

    static func of(_ file: OpenFile, bytesMax: Int) throws -> [Piece] {
        var cut = MessagePieces(bytesMax: bytesMax)
        var offset = 0
        var line = 0
        var message = 0
        // How much of `header` the line has begun with; `nil` if it is another segment.
        var matched = Int?(0)
        var isFirst = true
        while case let chunk = try file.read(at: offset, max: FileChunks.sizeBytes), !chunk.isEmpty
        {
            for byte in chunk {
                offset += 1
                // CR, LF, and the framing of MLLP.
                if byte == 0x0d || byte == 0x0a || byte == 0x0b || byte == 0x1c {
                    line = offset
                    matched = 0
                    continue
                }
                // Padding and a byte order mark may come first.
                guard let count = matched, count > 0 || 0x21..<0x80 ~= byte else { continue }
                matched = count < header.count && byte == header[count] ? count + 1 : nil
                let separator = Character(Unicode.Scalar(byte))
                guard count == header.count, separator.isPunctuation || separator.isSymbol else {
                    continue
                }
                if !isFirst {
                    cut.add(message..<line)
                    message = line
                }
                isFirst = false
            }
        }
        cut.add(message..<offset)
        return cut.pieces
    }

    private init(bytesMax: Int) { self.bytesMax = bytesMax }

    private mutating func add(_ message: Range<Int>) {
        let number = pieces.last?.messages.upperBound ?? 1
        var piece = Piece(bytes: message, messages: number..<number + 1)
        if let last = pieces.last, last.messages.count < Self.messagesMax,
            last.bytes.count + message.count <= bytesMax
        {
            piece.bytes = last.bytes.lowerBound..<message.upperBound
            piece.messages = last.messages.lowerBound..<number + 1
            pieces.removeLast()
        }
        pieces.append(piece)
    }
}
