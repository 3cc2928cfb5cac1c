package import Contracts
package import LedgerCore
package import SearchIndex

/// The facts about a record that the access decision needs, as stored in its index row.
package struct AccessedData: Hashable, Sendable {
    package var record: Identifier
    package var type: String
    /// `Sidecar.patient`; `nil` if it has no patient.
    package var subject: Identifier?
    /// The share that brought this copy; `nil` if this member is the custodian.
    package var share: Digest?
    package var sensitivity = Choice<Sensitivity>.none
    /// `Sidecar.judgedIn` of the newest version.
    package var judgedIn: UInt32 = 0
    /// The clinical date, in ms since 1970.
    package var dataMs: Int64
    /// `AccessQuestion.contexts` of an earlier version; `nil` to use the newest version's.
    package var contexts: [Identifier]?
    /// The index entries of an earlier version; `nil` to use the newest version's.
    package var entries: [SearchEntry]?
    /// Whether a copy's unclassified parts are asked for too.
    package var isWhole = false

    package init(record: Identifier, type: String, subject: Identifier?, dataMs: Int64) {
        self.record = record
        self.type = type
        self.subject = subject
        self.dataMs = dataMs
    }

    /// The sensitivity of one version: the newest version's classes plus its own, since an author
    /// may have removed the sensitive part. An officer's relabelling overrides all earlier
    /// versions.
    package func sensitivity(of version: Sidecar) -> Choice<Sensitivity> {
        guard version.version >= judgedIn else { return sensitivity }
        return Choice(bits: sensitivity.bits | version.sensitivity.bits)
    }

    /// The index's access column: sensitivity (4 bytes), clinical date (8), `judgedIn` (4), share
    /// (32 or 0).
    package var bytes: [UInt8] {
        var bytes: [UInt8] = []
        withUnsafeBytes(of: sensitivity.bits.bigEndian) { bytes += $0 }
        withUnsafeBytes(of: dataMs.bigEndian) { bytes += $0 }
        withUnsafeBytes(of: judgedIn.bigEndian) { bytes += $0 }
        return bytes + (share?.bytes ?? [])
    }

    /// Whether an index row's access column equals this value.
    ///
    /// - Parameter withTime: `false` for a row from an earlier release, which read fewer dates.
    package func isStored(as bytes: [UInt8], withTime: Bool) -> Bool {
        var stored = AccessedData(record: record, type: type, subject: subject, bytes: bytes)
        if !withTime { stored?.dataMs = dataMs }
        return stored?.bytes == self.bytes
    }

    /// Decodes an index row's access column; `nil` if it is malformed.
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
