/// Cuts a byte stream into MLLP frames: 0x0B, the message, 0x1C, 0x0D.
///
/// Bytes between frames are ignored, and a start byte inside a frame starts it again.
package struct MLLPFramer: Sendable {
    /// The content of one frame.
    package struct Frame: Sendable, Equatable {
        /// Only the start of it if it is too large.
        package var bytes: [UInt8]
        /// Whether it exceeded the limit.
        package var isTooLarge = false

        /// A frame within the limit.
        package init(bytes: [UInt8] = []) { self.bytes = bytes }
    }

    private static let start: UInt8 = 0x0B
    private static let end: UInt8 = 0x1C
    private let bytesMax: Int
    private var open: Frame?

    /// A framer at the start of a stream.
    package init(bytesMax: Int = HL7Limits.messageBytesMax) { self.bytesMax = bytesMax }

    /// A message in its frame.
    package static func framed(_ message: [UInt8]) -> [UInt8] { [start] + message + [end, 0x0D] }

    /// Takes the next bytes of the stream, and returns the frames that they complete.
    package mutating func take(_ bytes: [UInt8]) -> [Frame] {
        var frames = [Frame]()
        var rest = bytes[...]
        while let mark = rest.firstIndex(where: { $0 == Self.start || $0 == Self.end }) {
            append(rest[..<mark])
            if rest[mark] == Self.end, let open { frames.append(open) }
            open = rest[mark] == Self.start ? Frame() : nil
            rest = rest[(mark + 1)...]
        }
        append(rest)
        return frames
    }

    private mutating func append(_ bytes: ArraySlice<UInt8>) {
        guard let count = open?.bytes.count else { return }
        if count + bytes.count > bytesMax { open?.isTooLarge = true }
        open?.bytes += bytes.prefix(bytesMax - count)
    }
}
