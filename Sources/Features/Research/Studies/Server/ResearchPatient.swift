import AccessAudit
import AccessPolicy
import Contracts
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore
import StudiesContract

/// One of this member's patients, as a caller may deal with their research choices.
struct ResearchPatient: Sendable {
    let row: VersionRow
    let subject: Identifier
    let sensitivity: Choice<Sensitivity>
    /// Whom the caller's signature speaks for: also the other registrations of a patient who was
    /// registered twice. Empty for staff.
    let signsFor: [Identifier]

    var path: String { "/patients/\(row.fhirID)/research" }
}

extension StudyService {
    /// The Patient that a caller names. A hidden one, and another member's, is not found.
    func patient(_ text: String, _ reader: RecordReader) async throws -> ResearchPatient {
        let caller = reader.request.caller
        let row = try reader.named(text, type: "Patient")
        guard row.type == "Patient", !row.deleted,
            let data = try records.index.found(record: row.record)?.data, data.share == nil,
            let subject = data.subject
        else { throw try state.missing("Patient", text) }
        var signsFor: [Identifier] = []
        if reader.request.own.contains(subject), try await decides(caller.person, for: subject) {
            let selves = try records.patients(ofPerson: caller.person).map(\.record)
                .compactMap(records.index.subject(of:))
            signsFor = selves.contains(subject) ? selves : [subject]
        } else if !caller.roles.contains(where: PatientChoices.recorders.contains) {
            throw NodeError(
                .forbidden, "research choices are for the patient, or a guardian with no limit",
                hint: "staff can record a choice from a signed paper form")
        }
        return ResearchPatient(
            row: row, subject: subject, sensitivity: data.sensitivity, signsFor: signsFor)
    }
}
