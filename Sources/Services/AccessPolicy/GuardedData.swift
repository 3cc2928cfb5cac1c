package import Contracts
package import LedgerCore
package import RecordStore

/// Checks for anything that would reveal data in the classes hidden from a guardian. All are false
/// if no class is hidden.
extension RecordIndex {
    /// Whether a record may have data of some classes; true for an erased one. A file is as
    /// sensitive as the records that reference it.
    package func mayHave(_ classes: Choice<Sensitivity>, _ record: Identifier) throws -> Bool {
        guard !classes.isEmpty else { return false }
        return try found(record: record).map { try mayHave(classes, $0) } ?? true
    }

    /// Whether a record that was already looked up may have data of some classes.
    package func mayHave(_ classes: Choice<Sensitivity>, _ found: FoundRecord) throws -> Bool {
        guard !classes.isEmpty, found.row.type == "Binary" else {
            return found.data.sensitivity.isForbidden(by: classes)
        }
        let naming = try self.found(naming: found.row)
        return naming.isEmpty
            || naming.contains { $0.data.sensitivity.isForbidden(by: classes) }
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
