package import AccessPolicy
package import FHIR
package import LedgerCore
import NodeSupport
package import RecordStore

/// The safety check, for prescriptions that were not written on the prescribing page.
package protocol MedicationGate: Sendable {
    /// Those of one patient's MedicationRequests that wait for a severe alert to be overridden.
    func held(_ orders: [VersionRow], _ reader: RecordReader) async throws -> Set<Identifier>

    /// Refuses another medicine, dose or quantity from anybody but a practitioner, or with a severe
    /// alert.
    func requireSafe(_ next: JSONView, after stored: StoredVersion, _ reader: RecordReader)
        async throws
}

extension RecordReader {
    /// `nil` in a program without prescriptions.
    package var medicationGate: (any MedicationGate)? {
        access.services.all((any MedicationGate).self).first
    }

    /// Whoever shows one of these MUST show it as on hold.
    package func heldOrders(among rows: [VersionRow]) async throws -> Set<Identifier> {
        try await medicationGate?.held(rows.filter { $0.type == "MedicationRequest" }, self) ?? []
    }
}
