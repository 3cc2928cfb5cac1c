import Contracts
package import FHIR
package import LedgerCore
import NodeSupport
package import RecordStore

/// The status with which an active prescription is served instead.
package enum PrescriptionHold: String, Sendable {
    case held = "on-hold"
    /// Another member's, which does not answer whether it is held.
    case unknown

    /// How lists show it.
    package var caveat: String { self == .held ? "on hold" : "status unknown" }
}

/// The safety check, for prescriptions that were not written on the prescribing page.
package protocol MedicationGate: Sendable {
    /// Those of one patient's MedicationRequests that wait for a severe alert to be overridden.
    func holds(_ orders: [VersionRow], _ reader: RecordReader) async throws -> [Identifier:
        PrescriptionHold]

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

    /// Those that are known to be held, which is enough for this member's own.
    package func heldOrders(among rows: [VersionRow]) async throws -> Set<Identifier> {
        Set(try await holds(among: rows).filter { $0.value == .held }.keys)
    }

    /// Whoever shows one of these prescriptions MUST show its hold.
    package func holds(among rows: [VersionRow]) async throws -> [Identifier: PrescriptionHold] {
        let orders = try rows.filter { $0.type == "MedicationRequest" && !$0.deleted }
            .compactMap { row in
                try records.index.found(record: row.record).flatMap {
                    $0.row.version == row.version ? $0 : nil
                }
            }
        var held = [Identifier: PrescriptionHold]()
        for group in Dictionary(grouping: orders, by: \.data.subject).values {
            held.merge(try await medicationGate?.holds(group.map(\.row), self) ?? [:]) { $1 }
        }
        return held
    }

    /// Versions as applications get them.
    package func showingHolds(_ versions: [StoredVersion]) async throws -> [StoredVersion] {
        guard versions.contains(where: { $0.row.type == "MedicationRequest" }) else {
            return versions
        }
        let held = try await holds(among: versions.map(\.row))
        return try versions.map { try held[$0.row.record].map($0.showing) ?? $0 }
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
    /// A MedicationRequest that is served with another status.
    package func showing(_ hold: PrescriptionHold) throws -> StoredVersion {
        let order = try JSONDocument(parsing: content).root
        guard let status = order["status"] else { return self }
        let cause =
            hold == .held
            ? "A prescriber must review a safety alert"
            : "Prescribed as active, but its member does not answer whether it is on hold"
        let reason = #","statusReason":{"text":"\#(cause)"}"#
        let text = #""\#(hold.rawValue)""# + (order["statusReason"] == nil ? reason : "")
        let edit = Edit(
            offset: status.range.lowerBound, deleted: status.range.count, inserted: Array(text.utf8)
        )
        var sidecar = sidecar
        sidecar.edits = (sidecar.edits + [edit]).sorted { $0.offset < $1.offset }
        return StoredVersion(row: row, sidecar: sidecar, content: content)
    }
}
