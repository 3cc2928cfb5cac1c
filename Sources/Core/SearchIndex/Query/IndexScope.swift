/// What of the index somebody may know of. A query asks it about each row that matches, before the
/// row is counted, listed or ends a page: what is hidden changes no answer.
package struct IndexScope: Sendable {
    /// `nil` admits everything.
    private let judge: (@Sendable (IndexRow) throws -> Bool)?

    /// For the node's own work, and for whom nothing is hidden.
    package static let whole = IndexScope(judge: nil)

    private init(judge: (@Sendable (IndexRow) throws -> Bool)?) { self.judge = judge }

    /// - Parameter admits: is called within the query. It may look things up in the index, by what
    ///   says so, and sees the same commit.
    package init(_ admits: @escaping @Sendable (IndexRow) throws -> Bool) {
        self.init(judge: admits)
    }

    /// Whether rows need not be looked at to be counted.
    package var isWhole: Bool { judge == nil }

    /// Whether somebody may know of a row.
    package func admits(_ row: IndexRow) throws -> Bool { try judge?(row) ?? true }
}
