import FHIR
import Localization
package import RecordStore

extension StoredVersion {
    /// The mark of a copy whose custodian has left text out, such as a medicine's directions or a
    /// result's comment. Whoever lists the record for a clinician MUST show it.
    package var gap: String? { sidecar.has(.incomplete) ? localized("incomplete") : nil }
}
