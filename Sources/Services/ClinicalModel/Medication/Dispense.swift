package import FHIR
import LedgerCore
package import RecordStore

/// A completed MedicationDispense.
package struct Dispense: Sendable {
    package let stored: StoredVersion
    package let json: JSONView
    /// When it was handed over, or else recorded.
    package let atMs: Int64

    /// Whether it is another product than the prescribed one.
    package var isSubstitute: Bool { json["substitution"]?["wasSubstituted"]?.bool == true }

    /// The completed ones by the reference of their prescription, the oldest first.
    package static func byPrescription(_ versions: [StoredVersion]) throws -> [String?: [Dispense]]
    {
        var all = [String?: [Dispense]]()
        for stored in versions {
            let json = try stored.parsed()
            guard json["status"]?.string == "completed" else { continue }
            let time = (json["whenHandedOver"] ?? json["whenPrepared"])?.string
            let atMs = time.flatMap(FHIRTime.range)?.highMs ?? stored.sidecar.lastUpdatedMs
            let orders = json.references("authorizingPrescription").map(\.literal)
            for order in orders.isEmpty ? [nil] : orders {
                all[order, default: []].append(Dispense(stored: stored, json: json, atMs: atMs))
            }
        }
        return all.mapValues { $0.sorted { $0.atMs < $1.atMs } }
    }

    /// When it was handed over. The time of an import starts no course.
    var handedOverMs: Int64? { json["whenHandedOver"] ?? json["whenPrepared"] == nil ? nil : atMs }
}
