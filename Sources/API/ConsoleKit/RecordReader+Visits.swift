package import AccessPolicy
package import FHIR
import LedgerCore
package import RecordStore
import SearchIndex

extension RecordReader {
    /// The statuses of an Encounter that has begun and not ended.
    package static let openVisitStates = ["arrived", "triaged", "in-progress", "onleave"]

    /// A Reference to a patient's open visit at this member; `nil` unless there is exactly one.
    package func openVisit(of patient: VersionRow) throws -> JSONObject? {
        guard let subject = try records.index.subject(of: patient.record) else { return nil }
        let open = IndexClause.token(
            parameter: "status", anyOf: Self.openVisitStates.map(TokenMatch.anySystem))
        let visits = try find(
            "Encounter", [.subject(anyOf: [subject]), open, CopyMark.absent], limit: 2)
        return visits.count == 1 ? .reference(visits[0].row.reference) : nil
    }
}
