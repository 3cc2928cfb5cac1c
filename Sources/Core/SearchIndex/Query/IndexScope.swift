package import LedgerCore

/// The rows that a caller may see. A query checks each match before it is counted, listed or ends a
/// page, so hidden rows change no response.
package struct IndexScope: Sendable {
    /// The rows of the caller's patients, so that a query need not look at the others.
    package struct Reach: Sendable {
        package let clause: IndexClause
        /// Whether every admitted row of the query matches it. If not, it has only some patients.
        package let isComplete: Bool

        package init(_ clause: IndexClause, isComplete: Bool = true) {
            self.clause = clause
            self.isComplete = isComplete
        }
    }

    /// Lists the caller's patients, and may stop once they are more than so many; `nil` if they
    /// cannot be listed. It is called within the query.
    package typealias Listing = @Sendable (_ patientsMax: Int) throws -> Reach?
    /// Gives a query's listing at no cost; `nil` if none would help. It is called within the query.
    package typealias Bound = @Sendable (IndexQuery) throws -> Listing?

    /// `nil` admits everything.
    private let judge: (@Sendable (IndexRow) throws -> Bool)?
    /// It changes what a query costs, and never what it finds.
    package var bound: Bound?
    /// Gives the only undeleted records of a patient and a type that may be refused, so that a
    /// count need not read the others; `nil` if any may be. It is called within the query.
    package var exceptions: (@Sendable (Identifier, String) throws -> [Identifier]?)?
    /// `IndexQuery.countsFewOnly` gives no total if the admitted matches are about more patients.
    package var countedPatientsMax = Int.max

    /// Admits everything: for internal work and unrestricted callers.
    package static let whole = IndexScope(judge: nil)

    private init(judge: (@Sendable (IndexRow) throws -> Bool)?) { self.judge = judge }

    /// - Parameter admits: called within the query. It may use the lookups marked as callable from
    ///   a scope, and sees the same commit.
    package init(_ admits: @escaping @Sendable (IndexRow) throws -> Bool) {
        self.init(judge: admits)
    }

    /// Whether rows need not be looked at to be counted.
    package var isWhole: Bool { judge == nil }

    /// Whether the caller may see a row.
    package func admits(_ row: IndexRow) throws -> Bool { try judge?(row) ?? true }
}
