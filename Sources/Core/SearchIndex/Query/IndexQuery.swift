/// A search over the newest, not deleted versions of one resource type.
package struct IndexQuery: Sendable, Hashable {
    package var type: String
    /// All of them hold.
    package var clauses: [IndexClause]
    package var sort: IndexSort
    /// 1 to `IndexLimits.pageRowsMax`; others are brought into that range.
    package var limit: Int
    /// From the page before.
    package var cursor: String?
    /// Whether to count all matches too: a pass over all of them.
    package var wantsTotal: Bool
    /// Counts and gives no rows.
    package var countOnly: Bool
    /// Whether `wantsTotal` holds only below `IndexPlanning.countMax` records.
    package var countsFewOnly = false

    package init(
        type: String, clauses: [IndexClause] = [], sort: IndexSort = .creation, limit: Int = 50,
        cursor: String? = nil, wantsTotal: Bool = false, countOnly: Bool = false
    ) {
        self.type = type
        self.clauses = clauses
        self.sort = sort
        self.limit = limit
        self.cursor = cursor
        self.wantsTotal = wantsTotal
        self.countOnly = countOnly
    }
}

package enum IndexSort: Sendable, Hashable {
    /// The order in which the records first came. Stable: a page sequence gives every resource that
    /// matches throughout exactly once, whatever is written meanwhile.
    case creation
    /// A resource that changes between two pages may come again (ascending) or be missed
    /// (descending; it then stands before the first page).
    case lastUpdatedAscending
    case lastUpdatedDescending
    /// By each key in turn, then in the order of creation.
    case keys([SortKey])
}

/// A resource sorts by its lowest value, or by its highest where the order descends. One without a
/// value comes last either way.
package struct SortKey: Sendable, Hashable {
    /// The kind of values to sort by, with their search parameters.
    package enum Values: Sendable, Hashable {
        case fhirId, lastUpdated
        case ranges([String])
        /// Without case and diacritics.
        case strings([String])
        /// The codes of tokens and the targets of references.
        case codes([String])
    }

    let values: Values
    let isDescending: Bool
    /// Whether no resource has two values.
    let isSingleValued: Bool

    package init(_ values: Values, isDescending: Bool = false, isSingleValued: Bool = false) {
        self.values = values
        self.isDescending = isDescending
        self.isSingleValued = isSingleValued
    }
}

package struct IndexPage: Sendable, Hashable {
    package let rows: [IndexRow]
    /// For the page after this one; `nil` on the last.
    package let next: String?
    /// If the query asked for it.
    package let total: UInt64?
    /// The resources through which the rows matched their chains.
    package var linked: [IndexRow] = []
}
