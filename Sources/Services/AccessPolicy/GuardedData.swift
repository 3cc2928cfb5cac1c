package import Contracts
package import LedgerCore
package import RecordStore

/// Checks for anything that would reveal data in the classes hidden from a guardian. All are false
/// if no class is hidden.
extension AccessControl {
    /// Whether a record may have data of some classes, by its label or because a part of it is
    /// unclassified; true for an erased one.
    ///
    /// - Parameter guardian: what they wrote themselves counts by its label alone.
    package func mayHave(
        _ classes: Choice<Sensitivity>, _ record: Identifier, for guardian: Identifier? = nil
    ) throws -> Bool {
        guard !classes.isEmpty else { return false }
        return try records.index.found(record: record).map {
            try mayHave(classes, $0, for: guardian)
        } ?? true
    }

    /// The same for a record that was already looked up. A file is as sensitive as the records that
    /// reference it.
    package func mayHave(
        _ classes: Choice<Sensitivity>, _ found: FoundRecord, for guardian: Identifier? = nil
    ) throws -> Bool {
        guard !classes.isEmpty else { return false }
        let naming =
            found.row.type == "Binary" ? try records.index.found(naming: found.row) : [found]
        return try naming.isEmpty
            || naming.contains {
                try $0.data.sensitivity.isForbidden(by: classes)
                    || isUnclassified($0.data, for: guardian)
            }
    }

    /// Whether a consent or objection affects any of these classes, or names a record that has one.
    package func touches(
        _ classes: Choice<Sensitivity>, _ basis: WireOpenBasis, _ terms: WireShareTerms
    ) throws -> Bool {
        guard !classes.isEmpty else { return false }
        // What is not understood may be about anything.
        guard let rule = AccessRule(.zero, basis, terms) else { return true }
        var named = terms.records + terms.contexts.map(\.record)
        for part in terms.exceptions { named += part.records + part.contexts.map(\.record) }
        return try rule.touches(classes)
            || named.contains { try Identifier($0).map { try mayHave(classes, $0) } ?? true }
    }
}

extension AccessRule {
    /// Whether the rule affects any of these classes. A denial of all data affects them all.
    fileprivate func touches(_ classes: Choice<Sensitivity>) -> Bool {
        guard !classes.isPermitted(by: untouched) else { return false }
        let forbidding = kind == .objection ? [provision] : exceptions
        return ([provision] + exceptions).contains { $0.sensitivity.isForbidden(by: classes) }
            || forbidding.contains(where: \.sensitivity.isEmpty)
    }
}
