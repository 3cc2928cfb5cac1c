import AccessAudit
package import AccessPolicy
package import Contracts
package import LedgerCore

extension AccessControl {
    /// Records in a patient's audit log that a record was disclosed to a member without a share.
    package func logHandOver(
        of record: Identifier, about subject: Identifier?, to member: Identifier,
        for purpose: PurposeOfUse
    ) async throws {
        var receipt = WireAccessReceipt()
        (receipt.atMs, receipt.salt) = (clock(), WireAccessReceipt.freshSalt())
        (receipt.member, receipt.purpose) = (member.bytes.field, purpose.rawValue)
        (receipt.kind, receipt.evidence) = (
            AccessNote.Kind.export.rawValue, Digest.zero.bytes.field
        )
        (receipt.subject, receipt.records) = ((subject?.bytes ?? []).field, [record.bytes.field])
        try await log.keep([receipt])
    }
}
