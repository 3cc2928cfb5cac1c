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

/// What the writer of a prescription is told.
package struct PrescriptionWarning: Sendable {
    /// Has no patient data, so that a header can carry it.
    package let summary: String
    /// The alert, if the writer may read the records that it quotes.
    let detail: String?

    package init(_ summary: String, detail: String? = nil) {
        self.summary = summary
        self.detail = detail
    }

    package var text: String { summary + (detail.map { " " + $0 } ?? "") }
    package var issue: Issue { Issue(.businessRule, severity: .warning, text) }
}

/// The safety check, for prescriptions that were not written on the prescribing page.
package protocol MedicationGate: Sendable {
    /// Those of this member's MedicationRequests that wait, by their records.
    func waits(of orders: [VersionRow]) async throws -> [Identifier: PrescriptionWait]

    /// Checks prescriptions and doses that were just stored, and records each severe alert as a
    /// DetectedIssue. A check that fails becomes a warning too.
    func check(written orders: [VersionRow], _ writer: RecordReader) async -> [Identifier:
        [PrescriptionWarning]]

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

    /// Every path that writes a client's resources calls this afterwards, and passes the warnings
    /// on.
    package func checkPrescriptions(in outcomes: [WriteOutcome]) async -> [Identifier:
        [PrescriptionWarning]]
    {
        let orders = outcomes.filter { $0.effect != .unchanged }.compactMap(\.row)
            .filter { $0.isPrescription || $0.type == "MedicationAdministration" && !$0.deleted }
        return orders.isEmpty ? [:] : await medicationGate?.check(written: orders, self) ?? [:]
    }
}

extension VersionRow {
    fileprivate var isPrescription: Bool { type == "MedicationRequest" && !deleted }
}
