import Contracts
package import FoundationEssentials
import Identity
import LedgerCore

extension WireAccessReceipt {
    /// Characters of what a client calls itself, or its place of work.
    private static let textMax = 128

    /// One of the parts of what a request came to know of one patient; its number comes with its
    /// place in the journal.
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
        // Patients and guardians read at home, and others see the receipt: not where that is.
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

    /// Keeps who read from being guessed by its hash.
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
    /// Records that one receipt names.
    package static let recordsMax = 64

    /// What stands in a receipt each, so that every record is named.
    var parts: [AccessNote] {
        guard records.count > AccessNote.recordsMax else { return [self] }
        return stride(from: 0, to: records.count, by: AccessNote.recordsMax).map { first in
            var part = self
            part.records = Array(records[first...].prefix(AccessNote.recordsMax))
            return part
        }
    }
}
