package import AccessAudit
import Contracts
package import RecordStore

extension RecordReader {
    /// Decides access to a private record like any other, and audits it. Only for the owning
    /// feature: every other path refuses private records.
    package func notePrivate(_ kind: AccessNote.Kind, _ found: FoundRecord) throws -> Bool {
        let decision = try decide(found.data, .read)
        var note = AccessNote(
            decision.isPermitted ? kind : .refusal, of: found.data.subject, decision)
        note.custodian = custodian(of: found)
        trail.add(note, record: found.row.record)
        return decision.isPermitted
    }
}
