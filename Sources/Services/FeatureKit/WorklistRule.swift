package import LedgerCore
package import RecordStore
package import SearchIndex

/// Says which records are on a ``Worklist``. It reads with the node's own rights.
package protocol WorklistRule: Sendable {
    /// What the list holds in memory of an open record.
    associatedtype Item: Sendable

    /// Unique, such as `pending-results`. It is stored, and anybody can read it at `/readyz`.
    static var name: String { get }
    /// What the rule depends on apart from records. When it changes, the list is rebuilt.
    var revision: String { get }
    /// Whether the items from before a start are judged only once the list is read. For a long list
    /// on which no alarm depends.
    var loadsOnFirstRead: Bool { get }

    /// The records from which the list is rebuilt, as if each had just been written.
    func candidates() throws -> [IndexQuery]

    /// Whether a version that was just indexed or erased may change the list. Writes wait for the
    /// answer, so it MUST read nothing.
    ///
    /// - Parameter change: has its index entries in `data.entries`, unless it is what a record was
    ///   before it was erased or refiled.
    func follows(_ change: FoundRecord) -> Bool

    /// The records to judge after a change, which MUST include a changed record that can itself be
    /// listed. An update, deletion or erasure also affects all open items of its patient.
    ///
    /// - Parameter change: may no longer be in the index.
    func affected(by change: FoundRecord) throws -> [Identifier]

    /// Judges a record that is not deleted and may be of any type; `nil` if it is not open.
    func item(for found: FoundRecord, wasListed: Bool) async throws -> Item?

    /// What a clean stop stores of an item, so that its record need not be opened after the start.
    /// It MUST name no patient, and change only with what `affected` reports. `nil` by default.
    func summary(of item: Item) -> [UInt8]?

    /// The item again; `nil` has the record judged.
    func item(for found: FoundRecord, summary: [UInt8]) -> Item?

    /// Whether an item must be judged again although no record has changed. Each read asks this of
    /// each item, so it must be quick.
    func isStale(_ item: Item, of found: FoundRecord) throws -> Bool
}

extension FoundRecord {
    /// For `WorklistRule.follows`: false only if the change's index entries fail a clause.
    package func mayMatch(_ clauses: [IndexClause]) -> Bool {
        data.entries.map { IndexClause.all(clauses).holds(for: $0) } ?? true
    }

    /// For `WorklistRule.follows`: false only for an update of a Patient that leaves the entries of
    /// these search parameters as they were.
    package func mayChange(_ parameters: Set<String>) -> Bool {
        guard let formerEntries, let entries = data.entries else { return true }
        return Set(formerEntries).symmetricDifference(entries).contains {
            parameters.contains($0.parameter)
        }
    }
}

extension WorklistRule {
    package var revision: String { "" }
    package var loadsOnFirstRead: Bool { false }
    package func affected(by change: FoundRecord) throws -> [Identifier] { [change.row.record] }
    package func summary(of item: Item) -> [UInt8]? { nil }
    package func item(for found: FoundRecord, summary: [UInt8]) -> Item? { nil }
    package func isStale(_ item: Item, of found: FoundRecord) throws -> Bool { false }
}
