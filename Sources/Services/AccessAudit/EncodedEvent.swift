package import LedgerCore
import RecordStore

/// An audit event as the journal has it. The map is built from these bytes, since decoding each
/// event and encoding its two halves again would cost more than journalling it.
package struct EncodedEvent: Sendable {
    /// The canonical encoding of a `WireAccessReceipt`.
    package let bytes: [UInt8]
    let number: UInt64

    init(_ event: NewEvent, number: UInt64) {
        var writer = WireWriter(capacity: event.fields.count + 11)
        writer.add(1, number)
        writer.add(fields: event.fields)
        bytes = writer.bytes
        self.number = number
    }

    init(_ message: UnsafeRawBufferPointer) throws {
        var rest = message
        let first = try WireField(popping: &rest)
        bytes = Array(message)
        number = if let first, first.number == 1 { first.integer } else { 0 }
    }

    /// The decoded event.
    package var receipt: WireAccessReceipt {
        get throws {
            try Wire.decode(
                WireAccessReceipt.self, from: bytes, what: "audit events",
                limitBytes: AccessListFile.receiptBytesMax)
        }
    }

    /// What `AccessChain.keys(of:)` and `digest(of:)` give for the decoded event.
    func chainEntry() throws -> (keys: [[UInt8]], digest: Digest) {
        try bytes.withUnsafeBytes { message in
            var unread = message
            var reader = [UInt8]()
            var rest = [UInt8]()
            var subject = [UInt8]()
            reader.reserveCapacity(message.count)
            rest.reserveCapacity(message.count)
            while let field = try WireField(popping: &unread) {
                switch field.number {
                // Person, roles, evidence, workstation and salt.
                case 3, 5, 7, 9, 16: reader.append(contentsOf: field.encoded)
                case 1...15:
                    rest.append(contentsOf: field.encoded)
                    if field.number == 14 { subject = Array(field.bytes) }
                default:
                    // An event that concerns another member has further fields, so decode it fully.
                    let receipt = try receipt
                    return (AccessChain.keys(of: receipt), AccessChain.digest(of: receipt))
                }
            }
            return (
                [subject.count == Identifier.size ? subject : AccessChain.key(of: subject)],
                Domain.accessReceipt.digest(Domain.accessReader.digest(reader), rest)
            )
        }
    }
}
