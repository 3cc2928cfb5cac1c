import CairnKit

/// What a consent is about, where that is a part of a patient's records.
extension Consents {
    /// Visits of the patient, and whoever writes, as terms name them. What is not there, and what
    /// is another patient's, gets the same answer.
    func contexts(_ names: [String], of scope: SharedScope) throws -> [WireTermsContext] {
        try Set(names).sorted().map { name in
            let row = try records.row(named: name, type: nil)
            let subject = try records.index.subject(of: row.record)
            guard let context = RecordContext(type: row.type),
                subject == scope.name || subject == nil && context == .author
            else { throw try records.state.missing("record", row.fhirID) }
            var wire = WireTermsContext()
            wire.record = row.record.bytes.field
            wire.type = row.type
            // Where a record does not say who wrote it, the ledger does.
            wire.person = (try records.index.people(behind: row.reference).first?.bytes ?? []).field
            return wire
        }
    }

    /// The exceptions for records that a draft names, by themselves or otherwise.
    func excepted(
        _ draft: ConsentDraft, of subject: String, _ scope: SharedScope
    ) throws -> [WireTermsProvision] {
        var exceptions: [WireTermsProvision] = []
        if !draft.exceptedRecords.isEmpty {
            let rows = try SharedScope(of: subject, records: draft.exceptedRecords, in: records)
                .rows
            var exception = WireTermsProvision()
            exception.records = Set(rows.map(\.record)).sorted().map { $0.bytes.field }
            // Whoever names a record means it, however sensitive it is.
            if draft.forbids { exception.sensitivity = Choice<Sensitivity>.all.codes }
            exceptions.append(exception)
        }
        if !draft.exceptedContexts.isEmpty {
            var exception = WireTermsProvision()
            exception.contexts = try contexts(draft.exceptedContexts, of: scope)
            exceptions.append(exception)
        }
        return exceptions
    }

    /// Whether somebody may know of all that terms name of the patient's.
    func knows(_ reader: RecordReader, _ terms: WireShareTerms) throws -> Bool {
        let named =
            terms.records + terms.contexts.map(\.record)
            + terms.exceptions.flatMap { $0.records + $0.contexts.map(\.record) }
        return try named.compactMap { Identifier($0) }.allSatisfy { record in
            // What was erased tells nothing, and what is nobody's is no secret.
            guard let found = try records.index.found(record: record), found.data.subject != nil
            else { return true }
            return try reader.knows(found)
        }
    }
}
