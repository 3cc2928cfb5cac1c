import AccessAudit
import Contracts
import LedgerCore
package import RecordStore
import SearchIndex
import Synchronization

/// The rules of patients whom a record concerns, although it is not filed under them.
extension RecordReader {
    /// An unfiled record is hidden along with a patient's record that it refers to, except from its
    /// author, who would learn that the hidden one exists. One that names an unknown patient is
    /// decided as that of a patient whom nobody treats.
    func decide(unfiled found: FoundRecord, _ operation: AccessOperation) throws -> AccessDecision {
        let own = try decide(found.data, operation)
        let index = records.index
        guard own.isPermitted, operation != .write else { return own }
        var reader = self
        reader.steps.removeAll { $0 == .scope }
        var pending = [found.row]
        var seen = Set([found.row.record])
        func unlessAuthor(_ refusal: AccessDecision) throws -> AccessDecision {
            let entries = try index.ask { try $0.entries(found.row.record) }
            return RoleMark.isWritten(by: caller.person, entries) ? own : refusal
        }
        while let row = pending.popLast() {
            if environment.needsRelationship || hidesUnknown,
                try !index.patientIdentifiers(of: row).isEmpty
            {
                var data = found.data
                data.subject = row.record
                let decision = try reader.decide(
                    data, operation, needsRelationship: hidesUnknown ? true : nil)
                if !decision.isPermitted { return try unlessAuthor(decision) }
            }
            for source in try index.found(filingSources: index.filingSources(of: row))
            where seen.insert(source.row.record).inserted {
                guard source.data.subject != nil else {
                    pending.append(source.row)
                    continue
                }
                let decision = try reader.decide(source.data, operation)
                guard decision.step == .objection || decision.step == .restriction else { continue }
                return try unlessAuthor(decision)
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

/// Denials follow all links, and permits only merges. An objection is a person's, so it must not
/// lapse when staff merge the Patient that carries it, or when the same person's records arrive as
/// copies.
extension RecordReader {
    /// The refusal by an objection on another of this member's Patients of the same person, or on
    /// another Patient of a joint record.
    ///
    /// - Parameter decision: about the record by its own Patient's rules.
    func linkedRefusal(
        of data: AccessedData, _ operation: AccessOperation, despite decision: AccessDecision
    ) throws -> AccessDecision? {
        guard mayHide, decision.isPermitted, steps.contains(.objection),
            let step = decision.step, !RecordReader.stepsOverObjections.contains(step)
        else { return nil }
        var subjects = try objectingSubjects(linkedTo: data)
        for other in access.rules.mayForbid ? try access.otherPatients(of: data) : [] {
            subjects += try objectingSubjects(linkedTo: other) + [other.subject].compactMap(\.self)
        }
        for subject in subjects {
            // Decide as if the record were filed under that Patient, so that whatever overrides the
            // objection there also overrides it here.
            var filed = data
            filed.subject = subject
            filed.share = nil
            let there = try access.decide(
                filed, operation, for: request, caller, at: environment, since: moment,
                steps: RecordReader.stepsOverObjections + [.objection])
            if there.step == .objection { return there }
        }
        return nil
    }

    /// The permit that a refused record gets as one of a Patient that was merged with its own.
    func mergedPermit(
        for data: AccessedData, despite decision: AccessDecision,
        _ decide: (AccessedData) throws -> AccessDecision
    ) throws -> (data: AccessedData, decision: AccessDecision)? {

        guard !decision.isPermitted, decision.step != .objection else { return nil }
        for subject in try mergedSubjects(with: data) {
            var filed = data
            filed.subject = subject
            let there = try decide(filed)
            if there.isPermitted { return (filed, there) }
        }
        return nil
    }

    /// The subjects of the Patients that were merged with a record's.
    func mergedSubjects(with data: AccessedData) throws -> [Identifier] {
        // The links are cached, and most patients have none.
        guard data.share == nil, let subject = data.subject, linkSource != nil,
            try !localSubjects(linkedTo: subject, data).isEmpty
        else { return [] }
        return try records.index.merged(with: subject)
    }

    static let stepsOverObjections: [AccessStep] = [.emergency, .duty, .own, .order]

    /// The subjects of this member's linked Patients that may forbid the caller something.
    func objectingSubjects(linkedTo data: AccessedData) throws -> [Identifier] {
        guard mayHide, let subject = data.subject, access.rules.mayForbid, linkSource != nil else {
            return []
        }
        return try localSubjects(linkedTo: subject, data).filter {
            try access.rules.rules(of: $0, for: caller, since: moment).contains(where: \.mayForbid)
        }
    }

    private func localSubjects(
        linkedTo subject: Identifier, _ data: AccessedData
    ) throws -> [Identifier] {
        if let known = linkCache.state.withLock({ $0.localSubjects[subject] }) { return known }
        let all = try patient(of: subject, data).map(links) ?? []
        let local = all.filter { !$0.rank.isCopy }.compactMap(\.subject).filter { $0 != subject }
        linkCache.state.withLock { state in
            if state.localSubjects.count >= LinkCache.entriesMax { state.localSubjects.removeAll() }
            state.localSubjects[subject] = local
        }
        return local
    }

    /// The record of the Patient whom a record is about. This runs within queries, where only
    /// single look-ups are possible.
    private func patient(of subject: Identifier, _ data: AccessedData) throws -> Identifier? {
        guard data.type != "Patient" else { return data.record }
        let index = records.index
        for entry in try index.ask({ try $0.entries(data.record) }) {
            guard case .reference("Patient"?, let id) = entry.value,
                let found = try index.found(type: "Patient", fhirID: id),
                found.data.subject == subject
            else { continue }
            return found.row.record
        }
        // The record is filed by an identifier, or through a record that it references.
        let start = VersionPlace(height: 0, locator: nil)
        return try index.versions(ofSubject: subject, records: [], after: start, limit: .max)
            .first { $0.row.type == "Patient" }?.row.record
    }
}
