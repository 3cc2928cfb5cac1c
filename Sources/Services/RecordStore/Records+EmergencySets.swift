import FoundationEssentials
package import LedgerCore
import Synchronization
import Vault
import VaultSharing

extension Records {
    /// What stands beside copies that came out of an emergency set; `nil` for others.
    ///
    /// - Parameter id: of the emergency, and so of the share.
    package func emergencyNote(of id: Digest) throws -> WireEmergencyNote? {
        let kept = try vault.keystore.kept(id)
        return kept.flatMap { $0.hasNote ? $0.note : nil }
    }

    /// The same for the copy of a Patient, by its id here.
    package func emergencyNote(ofPatient id: String) throws -> WireEmergencyNote? {
        try index.found(type: "Patient", fhirID: id)?.data.share.flatMap { share in
            try emergencyNote(of: share)
        }
    }
}
