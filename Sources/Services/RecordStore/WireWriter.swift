package import LedgerCore

/// Encodes the few Protobuf messages that each request writes, without building them first.
///
/// Fields in the order of their numbers give the bytes of `Wire.encode`.
package struct WireWriter {
    package private(set) var bytes: [UInt8] = []

    package init(capacity: Int) { bytes.reserveCapacity(capacity) }

    /// Omits 0.
    package mutating func add(_ number: UInt64, _ value: UInt64) {
        guard value != 0 else { return }
        add(varint: number << 3)
        add(varint: value)
    }

    /// Omits an empty text, and so is not for repeated fields that may hold one.
    package mutating func add(_ number: UInt64, _ text: consuming String) {
        if !text.isEmpty { text.withUTF8 { add(number, raw: UnsafeRawBufferPointer($0)) } }
    }

    /// Omits `nil`.
    package mutating func add(_ number: UInt64, _ id: Identifier?) {
        if let id { withUnsafeBytes(of: id.inline) { add(number, raw: $0) } }
    }

    /// Writes bytes or a message, even if empty.
    package mutating func add(_ number: UInt64, bytes: [UInt8]) {
        bytes.withUnsafeBytes { add(number, raw: $0) }
    }

    /// Appends fields that are encoded already.
    package mutating func add(fields: [UInt8]) { bytes += fields }

    private mutating func add(_ number: UInt64, raw: UnsafeRawBufferPointer) {
        add(varint: number << 3 | 2)
        add(varint: UInt64(raw.count))
        bytes.append(contentsOf: raw)
    }

    private mutating func add(varint: UInt64) {
        var rest = varint
        while rest >= 0x80 {
            bytes.append(UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }
        bytes.append(UInt8(rest))
    }
}
