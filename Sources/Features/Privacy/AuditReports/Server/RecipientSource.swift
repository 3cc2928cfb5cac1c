package import LedgerCore

/// A service through which patients give records to people whom the audit log must not name.
///
/// Only the patient sees these names, and they go when the records do.
package protocol RecipientSource: Sendable {
    /// To whom a person gave each of their records, as they know the recipient.
    func recipients(ofRecordsBy person: Identifier) async throws -> [Identifier: String]
}
