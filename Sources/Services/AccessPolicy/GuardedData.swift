package import Contracts
package import LedgerCore
package import RecordStore

/// What tells of data that a guardian does not see: each of these is about the classes that their
/// scope excepts, and about nothing where it excepts none.
extension Records {
    /// Whether a record has data of some classes, or had: of one that is erased nobody can say. A
    /// file is as sensitive as the records that name it.
    package func mayHave(_ classes: Choice<Sensitivity>, _ record: Identifier) throws -> Bool {
        guard !classes.isEmpty else { return false }
        return try index.found(record: record).map { try mayHave(classes, $0) } ?? true
    }

    /// The same of a record that was found.
    package func mayHave(_ classes: Choice<Sensitivity>, _ found: FoundRecord) throws -> Bool {
        guard !classes.isEmpty, found.row.type == "Binary" else {
            return found.data.sensitivity.isForbidden(by: classes)
        }
        let naming = try index.found(naming: found.row)
        return naming.isEmpty
            || naming.contains { $0.data.sensitivity.isForbidden(by: classes) }
    }

    /// Whether what was said of a patient permits or forbids anything about some classes, or names
    /// a record that has one.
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
    /// What it says of a class stops when it ends: so one that forbids all data touches all.
    fileprivate func touches(_ classes: Choice<Sensitivity>) -> Bool {
        guard !classes.isPermitted(by: untouched) else { return false }
        let forbidding = kind == .objection ? [provision] : exceptions
        return ([provision] + exceptions).contains { $0.sensitivity.isForbidden(by: classes) }
            || forbidding.contains(where: \.sensitivity.isEmpty)
    }
}
