import AccessAudit
import Contracts
import FHIRSearch
import Identity
import LedgerCore
import NodeSupport
import RecordStore
import SearchIndex

/// The identifier systems of the DetectedIssues that Cairn keeps about a prescription.
package enum AlertMark {
    /// An alert that awaits its override.
    package static let raised = "urn:cairn:alert"
    package static let overridden = "urn:cairn:override"
}

/// What the safety check needs of access control.
extension RecordReader {
    /// Whether any record may be hidden from the caller.
    package var hidesRecords: Bool { !seesAll }

    /// A copy that also reads what this member's policy keeps from the caller; `nil` if it keeps
    /// nothing. What it reads MUST NOT be shown or named to the caller.
    package var beyondRestrictions: RecordReader? {
        guard !environment.restricted.isEmpty || environment.needsRelationship else { return nil }
        var reader = beyondTreatingTeam
        reader.environment.restricted = .none
        return reader
    }

    /// A copy that also reads what patients hide; `nil` if none does. The caller MUST NOT be told
    /// anything that depends on what it reads.
    package var beyondObjections: RecordReader? {
        guard access.rules.mayForbid else { return nil }
        var reader = self
        reader.isApplication = false
        reader.steps.removeAll { $0 == .objection || $0 == .restriction }
        return reader
    }

    /// Refuses to change or delete an alert or override of Cairn's, except for a practitioner. One
    /// that was loaded under its own id is about no prescription here.
    func requirePrescriber(toChange write: PlannedWrite) throws {
        guard write.previous > 0, write.sidecar.type == "DetectedIssue",
            write.sidecar.fhirID == write.record.description, !request.caller.holds(.practitioner)
        else { return }
        let isMarked = try records.index.ask { try $0.entries(write.record) }.contains {
            guard $0.parameter == "identifier", case .token(let system, _) = $0.value else {
                return false
            }
            return system == AlertMark.raised || system == AlertMark.overridden
        }
        guard isMarked else { return }
        throw NodeError(
            .forbidden, "only a practitioner may change or delete a prescription's safety alert",
            hint: "ask a doctor to review the prescription")
    }
}
