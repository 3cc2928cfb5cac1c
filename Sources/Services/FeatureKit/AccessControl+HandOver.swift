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
        receipt.atMs = clock()
        receipt.salt = WireAccessReceipt.freshSalt()
        receipt.member = member.bytes.field
        receipt.purpose = purpose.rawValue
        receipt.kind = AccessNote.Kind.export.rawValue
        receipt.evidence = Digest.zero.bytes.field
        receipt.subject = (subject?.bytes ?? []).field
        receipt.records = [record.bytes.field]
        try await log.keep([receipt])
    }
}
