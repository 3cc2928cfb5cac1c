package import Contracts
package import LedgerCore
package import SearchIndex

/// What the decision has to know of a record: a row of the index.
package struct AccessedData: Hashable, Sendable {
    package var record: Identifier
    package var type: String
    /// `Sidecar.patient`; `nil`: it is about nobody.
    package var subject: Identifier?
    /// Under which a copy came; `nil`: this member keeps the record.
    package var share: Digest?
    package var sensitivity = Choice<Sensitivity>.none
    /// `Sidecar.judgedIn` of the newest version.
    package var judgedIn: UInt32 = 0
    /// When what it says was so, in ms since 1970.
    package var dataMs: Int64
    /// `AccessQuestion.contexts` of an earlier version; `nil`: as the index has the newest.
    package var contexts: [Identifier]?
    /// The index entries that an earlier version had; `nil`: as the index has the newest.
    package var entries: [SearchEntry]?

    package init(record: Identifier, type: String, subject: Identifier?, dataMs: Int64) {
        self.record = record
        self.type = type
        self.subject = subject
        self.dataMs = dataMs
    }

    /// How sensitive one version of the record is: as the newest, and as it was itself, for its
    /// author may have taken out what made it so. An officer who judged the record meant all
    /// versions until then.
    package func sensitivity(of version: Sidecar) -> Choice<Sensitivity> {
        guard version.version >= judgedIn else { return sensitivity }
        return Choice(bits: sensitivity.bits | version.sensitivity.bits)
    }

    /// As the index keeps what no other column has: sensitivity (4), time (8), the version in which
    /// it was judged (4), share (32 or 0).
    package var bytes: [UInt8] {
        var bytes: [UInt8] = []
        withUnsafeBytes(of: sensitivity.bits.bigEndian) { bytes += $0 }
        withUnsafeBytes(of: dataMs.bigEndian) { bytes += $0 }
        withUnsafeBytes(of: judgedIn.bigEndian) { bytes += $0 }
        return bytes + (share?.bytes ?? [])
    }

    /// Whether a row of the index says the same.
    ///
    /// - Parameter withTime: `false` for a row of an earlier version, which read fewer dates.
    package func isStored(as bytes: [UInt8], withTime: Bool) -> Bool {
        var stored = AccessedData(record: record, type: type, subject: subject, bytes: bytes)
        if !withTime { stored?.dataMs = dataMs }
        return stored?.bytes == self.bytes
    }

    /// Reads a row of the index back; `nil` where the bytes are not what `bytes` gives.
    init?(record: Identifier, type: String, subject: Identifier?, bytes: [UInt8]) {
        let data = bytes.withUnsafeBytes {
            AccessedData(record: record, type: type, subject: subject, raw: $0)
        }
        guard let data else { return nil }
        self = data
    }

    init?(record: Identifier, type: String, subject: Identifier?, raw bytes: UnsafeRawBufferPointer)
    {
        guard bytes.count == 16 || bytes.count == 16 + Digest.size else { return nil }
        self.init(
            record: record, type: type, subject: subject,
            dataMs: bytes[4..<12].reduce(0) { $0 << 8 | Int64($1) })
        sensitivity = Choice(bits: bytes[0..<4].reduce(0) { $0 << 8 | UInt32($1) })
        judgedIn = bytes[12..<16].reduce(0) { $0 << 8 | UInt32($1) }
        share = bytes.count > 16 ? Digest(bytes[16...]) : nil
    }
}
