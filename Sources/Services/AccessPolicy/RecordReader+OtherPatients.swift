import AccessAudit
import Contracts
import LedgerCore
package import RecordStore
import SearchIndex

/// The rules of patients whom a record concerns, although it is not filed under them.
extension RecordReader {
    /// An unfiled record is hidden along with a patient's record that it refers to, except from its
    /// author, who would learn that the hidden one exists.
    func decide(unfiled found: FoundRecord, _ operation: AccessOperation) throws -> AccessDecision {
        let (own, index) = (try decide(found.data, operation), records.index)
        guard own.isPermitted, operation != .write else { return own }
        var reader = self
        reader.steps.removeAll { $0 == .scope }
        var (pending, seen) = ([found.row], Set([found.row.record]))
        while let row = pending.popLast() {
            for source in try index.found(filingSources: index.filingSources(of: row))
            where seen.insert(source.row.record).inserted {
                guard source.data.subject != nil else {
                    pending.append(source.row)
                    continue
                }
                let decision = try reader.decide(source.data, operation)
                guard decision.step == .objection || decision.step == .restriction else { continue }
                let entries = try index.ask { try $0.entries(found.row.record) }
                return RoleMark.isWritten(by: caller.person, entries) ? own : decision
            }
        }
        return own
    }

    /// Reads a Group in order to select its members. An objection then removes the patient who
    /// made it, and not the whole Group.
    package func readForSelection(group id: String) async throws -> StoredVersion {
        var reader = self
        reader.steps.removeAll { $0 == .objection }
        return try await reader.read(type: "Group", id: id)
    }

    /// Whether a record may go to another system: its patient's rules permit the export, and no
    /// other Patient that it names objects to that.
    package func mayExport(_ found: FoundRecord) throws -> Bool {
        let decision = try judge(found, .export).decision
        guard decision.isPermitted, access.rules.mayForbid, found.data.share == nil,
            let step = decision.step, !Self.stepsOverObjections.contains(step)
        else { return decision.isPermitted }
        var ids = Set<String>()
        for entry in try records.index.ask({ try $0.entries(found.row.record) }) {
            if case .reference("Patient", let id) = entry.value { ids.insert(id) }
        }
        var reader = self
        reader.steps.removeAll { $0 == .scope }
        return try ids.allSatisfy { id in
            var filed = found.data
            filed.subject = try records.index.found(type: "Patient", fhirID: id)?.data.subject
            return try filed.subject == found.data.subject
                || reader.decide(filed, .export).step != .objection
        }
    }
}
