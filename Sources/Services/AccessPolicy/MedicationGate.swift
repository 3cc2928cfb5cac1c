import Contracts
package import FHIR
package import LedgerCore
import NodeSupport
package import RecordStore

/// What a prescription waits for before it is dispensed or given. Its record stays as it was sent.
package enum PrescriptionWait: Equatable, Sendable {
    /// A prescriber must override a severe alert. Running treatment never waits for that.
    case override
    /// Somebody without the role practitioner wrote its newest version.
    case countersignature(isRunning: Bool)

    /// How lists show it; `nil` for a medicine that the patient already takes.
    package var caveat: String? {
        self == .countersignature(isRunning: true) ? nil : "awaiting review"
    }
}

/// The safety check, for prescriptions that were not written on the prescribing page.
package protocol MedicationGate: Sendable {
    /// Those of this member's MedicationRequests that wait, by their records.
    func waits(of orders: [VersionRow]) async throws -> [Identifier: PrescriptionWait]

    /// Checks prescriptions and doses that were just stored, and records each severe alert as a
    /// DetectedIssue. A check that fails becomes a warning too.
    func check(written orders: [VersionRow], _ writer: RecordReader) async -> [Identifier:
        [WriteWarning]]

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

    /// The prescriptions among some records that wait. Earlier versions wait for nothing.
    package func waits(among rows: [VersionRow]) async throws -> [Identifier: PrescriptionWait] {
        let orders = try rows.filter { row in
            try row.isPrescription
                && records.index.current(record: row.record)?.version == row.version
        }
        return orders.isEmpty ? [:] : try await medicationGate?.waits(of: orders) ?? [:]
    }

    package func check(written rows: [VersionRow]) async -> [Identifier: [WriteWarning]] {
        let orders = rows.filter {
            $0.isPrescription || $0.type == "MedicationAdministration" && !$0.deleted
        }
        return orders.isEmpty ? [:] : await medicationGate?.check(written: orders, self) ?? [:]
    }
}

extension VersionRow {
    fileprivate var isPrescription: Bool { type == "MedicationRequest" && !deleted }
}
