import Contracts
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
        let orders = try rows.filter { $0.type == "MedicationRequest" && !$0.deleted }
            .compactMap { row in
                try records.index.found(record: row.record).flatMap {
                    $0.row.version == row.version ? $0 : nil
                }
            }
        var held = Set<Identifier>()
        for group in Dictionary(grouping: orders, by: \.data.subject).values {
            held.formUnion(try await medicationGate?.held(group.map(\.row), self) ?? [])
        }
        return held
    }

    /// Versions as applications get them.
    package func showingHolds(_ versions: [StoredVersion]) async throws -> [StoredVersion] {
        guard versions.contains(where: { $0.row.type == "MedicationRequest" }) else {
            return versions
        }
        let held = try await heldOrders(among: versions.map(\.row))
        return try versions.map { held.contains($0.row.record) ? try $0.onHold() : $0 }
    }

    /// A page of a search as applications get it.
    package func showingHolds(_ page: SearchPage) async throws -> SearchPage {
        var shown = page
        shown.versions = try await showingHolds(page.versions)
        shown.included = try await showingHolds(page.included)
        return shown
    }
}

extension StoredVersion {
    /// A MedicationRequest that is served with the status `on-hold`.
    package func onHold() throws -> StoredVersion {
        let order = try JSONDocument(parsing: content).root
        guard let status = order["status"] else { return self }
        let reason = #","statusReason":{"text":"A prescriber must review a safety alert"}"#
        let text = #""on-hold""# + (order["statusReason"] == nil ? reason : "")
        let edit = Edit(
            offset: status.range.lowerBound, deleted: status.range.count, inserted: Array(text.utf8)
        )
        var sidecar = sidecar
        sidecar.edits = (sidecar.edits + [edit]).sorted { $0.offset < $1.offset }
        return StoredVersion(row: row, sidecar: sidecar, content: content)
    }
}
