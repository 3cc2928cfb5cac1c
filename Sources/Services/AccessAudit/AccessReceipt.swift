import Contracts
package import FoundationEssentials
import Identity
package import LedgerCore
import RecordStore

/// An audit event before the journal numbers it: a `WireAccessReceipt`, encoded without field 1.
package struct NewEvent: Sendable {
    let fields: [UInt8]
    /// The reader and the note that it was made from; `nil` if it came ready-made.
    package let origin: (person: Identifier, note: AccessNote)?

    /// Most characters kept of a client's name, or of a workstation with its address and receiver.
    private static let textMax = 192

    init(_ receipt: consuming WireAccessReceipt) {
        receipt.number = 0
        fields = Wire.encode(receipt)
        origin = nil
    }

    /// The audit event for one part of a note.
    init(_ note: AccessNote, of request: AccessRequest, atMs: UInt64) {
        let caller = request.caller
        var event = WireWriter(capacity: 256 + 18 * note.records.count)
        event.add(2, atMs)
        event.add(3, caller.person)
        event.add(4, caller.member)
        for role in caller.roles { event.add(5, role.rawValue) }
        event.add(6, UInt64(caller.tier.rawValue))
        event.add(7, bytes: caller.evidence.bytes)
        event.add(8, Self.short(caller.scope?.client ?? ""))
        // Omit a patient's or guardian's address: they read at home, and others see the event.
        let isPrivate =
            note.step == .own || caller.roles.allSatisfy { $0 == .patient || $0 == .guardian }
        event.add(9, isPrivate ? "" : Self.short(request.workstation))
        event.add(10, request.purpose.rawValue)
        event.add(11, note.kind.rawValue)
        event.add(12, note.step?.rawValue ?? "")
        if let source = note.source { event.add(13, bytes: source.bytes) }
        event.add(14, note.subject)
        for record in note.records { event.add(15, record) }
        event.add(16, Self.freshSalt())
        event.add(17, note.custodian)
        fields = event.bytes
        origin = (person: caller.person, note: note)
    }

    /// The decoded event.
    package var receipt: WireAccessReceipt {
        get throws { try EncodedEvent(self, number: 0).receipt }
    }

    fileprivate static func freshSalt() -> Identifier {
        var random = SystemRandomNumberGenerator()
        return Identifier(using: &random)
    }

    private static func short(_ text: String) -> String {
        if text.utf8.count <= textMax { return text }
        return String(String.UnicodeScalarView(text.unicodeScalars.prefix(textMax)))
    }
}

extension WireAccessReceipt {
    /// A salt that keeps the reader from being guessed from their hash.
    package static func freshSalt() -> Data { NewEvent.freshSalt().bytes.field }
}

extension AccessNote {
    /// Most records in one audit event.
    package static let recordsMax = 64

    /// The note split into parts that each fit one audit event.
    var parts: [AccessNote] {
        guard records.count > AccessNote.recordsMax else { return [self] }
        return stride(from: 0, to: records.count, by: AccessNote.recordsMax).map { first in
            var part = self
            part.records = Array(records[first...].prefix(AccessNote.recordsMax))
            return part
        }
    }
}
