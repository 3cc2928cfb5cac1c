package import LedgerCore

/// One field of a Protobuf message, read in place, for the few messages that each read decodes.
///
/// Unlike `Wire.decode`, it does not check that the encoding is canonical, so it is only for what
/// this member wrote and has authenticated.
package struct WireField {
    package let number: UInt64
    /// A varint's value, or the length of `bytes`.
    package let integer: UInt64
    /// The content of a length-delimited field.
    package let bytes: UnsafeRawBufferPointer
    /// The whole field, with its tag.
    package let encoded: UnsafeRawBufferPointer

    /// The error for a field that its message cannot have.
    package static let invalid = MalformedBytes("stored message", .badField)

    /// Takes the first field off a message; `nil` at its end.
    package init?(popping rest: inout UnsafeRawBufferPointer) throws(MalformedBytes) {
        guard !rest.isEmpty else { return nil }
        var start = 0
        let tag = try WireField.varint(rest, &start)
        let value = try WireField.varint(rest, &start)
        let isDelimited = tag & 7 == 2
        guard isDelimited ? value <= rest.count - start : tag & 7 == 0 else {
            throw WireField.invalid
        }
        let end = isDelimited ? start + Int(value) : start
        number = tag >> 3
        integer = value
        bytes = UnsafeRawBufferPointer(rebasing: rest[start..<end])
        encoded = UnsafeRawBufferPointer(rebasing: rest[..<end])
        rest = UnsafeRawBufferPointer(rebasing: rest[end...])
    }

    private static func varint(
        _ bytes: UnsafeRawBufferPointer, _ place: inout Int
    ) throws(MalformedBytes) -> UInt64 {
        var value: UInt64 = 0
        var shift: UInt64 = 0
        while place < bytes.count, shift < 64 {
            let byte = bytes[place]
            place += 1
            value |= UInt64(byte & 0x7f) << shift
            if byte < 0x80 { return value }
            shift += 7
        }
        throw invalid
    }

    var text: String { String(decoding: bytes, as: UTF8.self) }
    var uint32: UInt32 { UInt32(truncatingIfNeeded: integer) }

    func identifier() throws(MalformedBytes) -> Identifier {
        guard let identifier = Identifier(raw: bytes) else { throw WireField.invalid }
        return identifier
    }
}
