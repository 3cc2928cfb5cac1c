package import AccessAudit
import Contracts
package import RecordStore

extension RecordReader {
    /// Decides about a private record as about any other, and leaves a note. For the feature that
    /// keeps it: every other way to a decision refuses it.
    package func notePrivate(_ kind: AccessNote.Kind, _ found: FoundRecord) throws -> Bool {
        let decision = try decide(found.data, .read)
        var note = AccessNote(
            decision.isPermitted ? kind : .refusal, of: found.data.subject, decision)
        note.custodian = custodian(of: found)
        trail.add(note, record: found.row.record)
        return decision.isPermitted
    }

    /// Whether `notePrivate` would permit it; leaves no note.
    package func mayReadPrivate(_ found: FoundRecord) throws -> Bool {
        try decide(found.data, .read).isPermitted
    }
}
