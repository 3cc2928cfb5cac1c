import AccessAudit
import CivilTime
import Contracts
package import FHIR
package import LedgerCore
import NodeSupport
package import RecordStore
import SearchIndex
import Synchronization

/// The planned writes of one request that may put their author on a patient's team.
final class PlannedJoinings: Sendable {
    struct Write {
        let subject: Identifier
        /// It holds also for a visit or a booking that has yet to begin.
        let namesAuthor: Bool
        /// Whether the author was on the team without being named, and so joins only by name.
        let wasOnDuty: Bool
    }

    /// By record.
    let writes = Mutex<[Identifier: Write]>([:])
}

/// Openings for which nobody is asked a reason. The patient and the officer see them like the rest.
extension RecordReader {
    package func willStore(_ write: PlannedWrite, _ resource: JSONView) throws {
        try requireOthersWord(onStaffing: write, resource)
        let type = write.sidecar.type
        guard type == "Patient" || CareParticipant.places[type] != nil,
            environment.needsRelationship, caller.isClinical, let subject = write.sidecar.patient,
            try !records.index.records(ofSubject: subject, type: "Patient").isEmpty,
            try reason(for: subject) != nil || !treats(subject, isNamed: environment.needsNaming)
        else { return }
        let nowMs = Int64(clamping: access.clock())
        let namesAuthor = try TreatmentMark.treating(
            by: resource, subject, writtenMs: nowMs, fromMs: nowMs
        ).contains {
            try $0.isNamed
                && records.index.isMeant(
                    caller.person, holding: caller.roleNames, by: $0, atMs: nowMs)
        }
        let planned = PlannedJoinings.Write(
            subject: subject, namesAuthor: namesAuthor, wasOnDuty: try treats(subject))
        joinings.writes.withLock { $0[write.record] = planned }
    }

    package func didStore(_ rows: [VersionRow]) {
        for row in rows {
            guard let write = joinings.writes.withLock({ $0.removeValue(forKey: row.record) }),
                write.namesAuthor
                    || FailureLog.attempt(
                        "finding the team", { try treats(write.subject, isNamed: write.wasOnDuty) })
                        != false
            else { continue }
            access.openings.noteJoining(write.subject, by: caller.person, nowMs: access.clock())
            // A reason that was given is in the log already.
            if reason(for: write.subject) == nil {
                note(.joined, of: write.subject, record: row.record)
            }
        }
    }

    /// Audits that a recall list shows a record's patient, unless the caller treats her.
    package func noteRecalled(by row: VersionRow) throws {
        guard environment.needsRelationship,
            let subject = try records.index.subject(of: row.record), try !treats(subject)
        else { return }
        note(.recall, of: subject, record: row.record)
    }

    private func reason(for subject: Identifier) -> OpeningReason? {
        access.openings.reason(for: subject, by: caller.person, nowMs: access.clock())
    }

    private func treats(_ subject: Identifier, isNamed: Bool = false) throws -> Bool {
        try access.treatment(of: subject, by: caller, isNamed: isNamed) != nil
    }

    private func note(_ reason: OpeningReason, of subject: Identifier, record: Identifier) {
        var note = AccessNote(.opening, of: subject, nil)
        note.step = .relationship
        note.source = reason.basis
        trail.add(note, record: record)
    }
}

extension AccessControl {
    /// Whether a person joined a patient's team by their own entry in the last day, and has
    /// recorded no care since.
    package func hasOnlyJoined(_ person: Identifier, teamOf subject: Identifier) throws -> Bool {
        guard let sinceMs = openings.joinedMs(subject, by: person, nowMs: clock()) else {
            return false
        }
        return try !hasRecordedCare(person, of: subject, sinceMs: sinceMs)
    }

    /// Whether a person has recorded a finding, a note or a medicine, as after a real visit. What
    /// colleagues record says nothing about why this person read.
    package func hasRecordedCare(_ person: Identifier, of subject: Identifier, sinceMs: UInt64)
        throws -> Bool
    {
        // What was saved with the entry is a little older than the note of it.
        let fromMs = Int64(clamping: sinceMs) - Duration.seconds(60).signedMs
        let recent = try records.index.lastWritten(about: subject, sinceMs: fromMs, limit: .max)
        return try recent.contains { found in
            let row = found.row
            guard !row.deleted, SensitivityLabel.isClinical(row.type), row.type != "ServiceRequest"
            else { return false }
            let entries = try records.index.ask { try $0.entries(row.record) }
            return RoleMark.isWritten(by: person, entries)
        }
    }
}
