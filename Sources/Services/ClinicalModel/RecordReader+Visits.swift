package import AccessPolicy
import Contracts
import FHIR
import LedgerCore
package import RecordStore

extension RecordReader {
    /// The statuses of an Encounter that has begun and not ended.
    package static let openVisitStates = ["arrived", "triaged", "in-progress", "onleave"]

    /// The times that a patient's open visit at this member offers, if she has exactly one.
    package func visitTime(of patient: VersionRow, nowMs: Int64) async throws -> VisitTime {
        let subjects =
            try [records.index.subject(of: patient.record)]
            + records.index.merged(with: patient).map(\.data.subject)
        // A record must take the label of a visit that its author may not read.
        let desk = forReception()
        let visits = try desk.compartment(patient.record).latest(
            types: ["Encounter"], where: [.codes("status", Self.openVisitStates)], atMost: 10
        ).rows.filter { try subjects.contains(records.index.subject(of: $0.record)) }
        let visit = visits.count == 1 ? try await desk.opened(visits[0]) : nil
        return try VisitTime(visit, records.index, nowMs: nowMs)
    }
}
