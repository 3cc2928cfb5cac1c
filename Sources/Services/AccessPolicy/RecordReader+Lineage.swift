import AccessAudit
import Contracts
import LedgerCore
import LedgerRuntime
import RecordStore
import SearchIndex

/// A derived record is readable only by those who may read its sources.
extension RecordReader {
    /// Whether records of this patient, type and label may be decided by their sources.
    ///
    /// Results are many, and take their sources' labels. So only a label or an objection makes them
    /// differ.
    func mayFollowSources(_ data: AccessedData) throws -> Bool {
        switch Lineage.relation(ofType: data.type) {
        case .quotes: return true
        case .derives where mayHide:
            return try !data.sensitivity.isEmpty
                || access.rules.mayForbid
                    && access.rules(about: data.subject, for: caller, since: moment, granted: [])
                        .contains(where: \.mayForbid)
        case .fulfils where data.type == "MedicationAdministration": return access.rules.mayForbid
        default: return false
        }
    }

    /// The refusal of a source, for a record that the caller could otherwise have.
    func sourceRefusal(
        of found: FoundRecord, _ operation: AccessOperation, despite own: AccessDecision
    ) throws -> AccessDecision? {
        guard own.isPermitted, try mayFollowSources(found.data) else { return nil }
        if try quotesSomebodyElse(found) { return .shareOver }
        let isPatient = own.step == .own && found.data.subject.flatMap { request.unseen[$0] } == nil
        if isPatient || own.step == .emergency || own.step == .duty { return nil }
        var reader = withoutRoleLimits()
        reader.steps.removeAll { $0 == .scope }
        let isCopy = found.data.share != nil
        for (id, source) in try records.index.lineage.sources(of: found.row) {
            guard let source else {
                // Erased, or a copy that was withdrawn. For a copy's sources, its custodian
                // decides; but a stop report's source is a third member's.
                if !isCopy || found.row.type == "MedicationStatement",
                    Lineage.relation(ofType: found.row.type) == .quotes,
                    try records.state.isGone(id, nil)
                {
                    return .shareOver
                }
                continue
            }
            let read = try reader.decide(source.data, .read)
            // Whoever was given only the derived record, as by a travel pass, has no basis for a
            // copy here.
            // A dose is a record in its own right, which only an objection to its order hides.
            let needsBasis =
                source.data.subject != nil && Lineage.relation(ofType: found.row.type) != .fulfils
                && (source.data.share == nil || !isCopy && caller.member == access.member)
            if !read.isPermitted, needsBasis || read.step == .objection { return read }
            if operation == .export, case let export = try reader.decide(source.data, .export),
                export.step == .objection
            {
                return export
            }
        }
        return nil
    }

    /// Whether one of Cairn's own alerts quotes a record that is no longer this person's, as after
    /// a wrong merge. A client's may name another patient's on purpose.
    private func quotesSomebodyElse(_ found: FoundRecord) throws -> Bool {
        guard found.row.type == "DetectedIssue", found.data.share == nil,
            let subject = found.data.subject
        else { return false }
        let others = Set(
            try records.index.lineage.sources(of: found.row).compactMap { $0.found?.data.subject }
        ).subtracting([subject])
        guard !others.isEmpty, try !others.isSubset(of: access.subjects(ofPersonWith: subject))
        else { return false }
        return try records.index.ask { try $0.entries(found.row.record) }.contains { entry in
            guard entry.parameter == "identifier", case .token(let system?, _) = entry.value else {
                return false
            }
            return [AlertMark.raised, AlertMark.overridden].contains(system)
        }
    }
}
