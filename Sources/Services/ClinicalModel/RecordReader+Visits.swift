package import AccessPolicy
import Contracts
package import FHIR
import LedgerCore
package import RecordStore

extension RecordReader {
    /// The statuses of an Encounter that has begun and not ended.
    package static let openVisitStates = ["arrived", "triaged", "in-progress", "onleave"]

    /// A Reference to a patient's open visit at this member; `nil` unless there is exactly one.
    package func openVisit(of patient: VersionRow) throws -> JSONObject? {
        let subjects =
            try [records.index.subject(of: patient.record)]
            + records.index.merged(with: patient).map(\.data.subject)
        // A record must take the label of a visit that its author may not read.
        let visits = try forReception().compartment(patient.record).latest(
            types: ["Encounter"], where: [.codes("status", Self.openVisitStates)], atMost: 10
        ).rows.filter { try subjects.contains(records.index.subject(of: $0.record)) }
        return visits.count == 1 ? .reference(visits[0].reference) : nil
    }
}
