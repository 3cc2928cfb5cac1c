import Contracts
package import FoundationEssentials
import Identity
import LedgerCore

extension WireAccessReceipt {
    /// Most characters kept of a client or workstation name.
    private static let textMax = 128

    /// The audit event for one part of a note. The journal assigns its number.
    init(_ note: AccessNote, of request: AccessRequest, atMs: UInt64) {
        self.init()
        let caller = request.caller
        self.atMs = atMs
        person = caller.person.bytes.field
        member = caller.member.bytes.field
        roles = caller.roles.map(\.rawValue)
        tier = UInt32(caller.tier.rawValue)
        evidence = caller.evidence.bytes.field
        client = WireAccessReceipt.short(caller.scope?.client ?? "")
        // Omit a patient's or guardian's address: they read at home, and others see the event.
        let isPrivate =
            note.step == .own || caller.roles.allSatisfy { $0 == .patient || $0 == .guardian }
        workstation = isPrivate ? "" : WireAccessReceipt.short(request.workstation)
        purpose = request.purpose.rawValue
        kind = note.kind.rawValue
        rule = note.step?.rawValue ?? ""
        if let source = note.source { basis = source.bytes.field }
        if let patient = note.subject { subject = patient.bytes.field }
        records = note.records.map { $0.bytes.field }
        salt = WireAccessReceipt.freshSalt()
        custodian = (note.custodian?.bytes ?? []).field
    }

    /// A salt that keeps the reader from being guessed from their hash.
    package static func freshSalt() -> Data {
        var random = SystemRandomNumberGenerator()
        return Identifier(using: &random).bytes.field
    }

    private static func short(_ text: String) -> String {
        if text.utf8.count <= textMax { return text }
        return String(String.UnicodeScalarView(text.unicodeScalars.prefix(textMax)))
    }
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
