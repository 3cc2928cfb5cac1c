package import AccessAudit
package import AccessPolicy
import FHIR
import FeatureKit
import Identity
import LedgerCore
import NodeSupport
package import RecordStore
import Vault

/// Writes that take a record from a patient: nothing that comes later tells them of it.
extension AccessControl {
    /// A record that is somebody else's from now on, or one's own Patient that names one no more or
    /// is deleted; `nil` for all other writes.
    package func news(
        of one: LedgerEventCache.One, taking found: FoundRecord, from request: AccessRequest
    ) async throws -> PatientNotification? {
        guard found.row.version > 1 else { return nil }
        let versions = try records.index.places(of: found.row.record)
        guard let place = versions.firstIndex(where: { $0.place.transaction == one.transaction }),
            place + 1 < versions.count
        else { return nil }
        let before = versions[place + 1].row
        let notice = Notice(kind: .written, atMs: one.atMs, about: "\(before.record)")
        // The keys of a version stay with whom it was filed.
        var former: Identifier?
        do {
            former = try records.vault.keystore.slot(before.locator)?.compartment.patient
        } catch VaultError.damaged {
            // One damaged key slot must not stop every patient's notices.
        }
        if let former, former != found.data.subject, request.own.contains(former) {
            let isHidden = try tellsTooMuch(.written, notice.about, of: former, to: request)
            return isHidden ? nil : PatientNotification(notice: notice, subject: former)
        }
        let person = request.caller.person
        guard before.type == "Patient", request.caller.holds(.patient),
            try records.patients(ofPerson: person).isEmpty,
            try await wasOwn(before, of: person)
        else { return nil }
        // They are no patient here by now, and hear of it all the same.
        return PatientNotification(notice: notice, subject: nil)
    }

    /// Whether a version of a Patient names a person; one that does not open holds up nobody.
    private func wasOwn(_ version: VersionRow, of person: Identifier) async throws -> Bool {
        do {
            return try await records.open(version, for: .rule).parsed().identifiers.contains {
                $0.person == person
            }
        } catch is NodeError {
            return false
        }
    }
}
