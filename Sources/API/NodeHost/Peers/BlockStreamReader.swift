import CairnKit

/// Splits one connection's block stream into messages, and completes a block that the previous
/// connection delivered only in part.
struct BlockStreamReader {
    /// The beginning of a block's message.
    struct Partial: Sendable {
        let height: UInt64
        let bytes: [UInt8]
        let missingBytes: Int
    }

    private var resumed: Partial?
    private var buffer: [UInt8] = []
    private var messages = 0

    /// A frame begins with its length, big-endian.
    private static let lengthBytes = 4

    /// - Parameter resumed: a partly received block. Its remainder is the stream's second message,
    ///   after the first heartbeat.
    init(resuming resumed: Partial?) { self.resumed = resumed }

    /// Adds bytes as they come, and gives the messages that are whole.
    mutating func add(_ bytes: [UInt8]) throws -> [[UInt8]] {
        buffer += bytes
        var whole = [[UInt8]]()
        var start = 0
        while let (count, body) = frame(at: start) {
            guard count <= BlockMessage.bytesMax else { throw MalformedBytes("frame", .oversize) }
            guard body.count == count else { break }
            whole.append(beginning(before: count) + body)
            start = body.endIndex
            messages += 1
            if messages > 1 { resumed = nil }
        }
        buffer.removeFirst(start)
        return whole
    }

    /// The received part of an incomplete block, which the next connection need not send again.
    var partial: Partial? {
        guard messages > 0, let (count, body) = frame(at: 0) else { return resumed }
        let bytes = beginning(before: count) + body
        // Field 1 is the signed header, whose length is a varint of two bytes.
        guard bytes.count > 2 * WireLimit.headerBytes else { return nil }
        let head = bytes.prefix(3 + Int(bytes[1] & 0x7f) + Int(bytes[2]) << 7)
        return (try? BlockMessage(bytes: Array(head))).map {
            Partial(height: $0.head.header.height, bytes: bytes, missingBytes: count - body.count)
        }
    }

    private func beginning(before count: Int) -> [UInt8] {
        guard let resumed, messages == 1, count == resumed.missingBytes else { return [] }
        return resumed.bytes
    }

    /// A frame's length, and as much of it as has arrived.
    private func frame(at start: Int) -> (count: Int, body: ArraySlice<UInt8>)? {
        let end = start + Self.lengthBytes
        guard end <= buffer.count else { return nil }
        let count = buffer[start..<end].reduce(0) { $0 << 8 | Int($1) }
        return (count, buffer[end...].prefix(count))
    }
}
