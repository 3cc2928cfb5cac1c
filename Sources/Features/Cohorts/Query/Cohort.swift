import NodeSupport

/// The patients who meet all criteria and none of the exclusions, in canonical form.
package struct Cohort: Hashable, Codable, Sendable {
    /// Each is a pass over the index, and a member has seconds to answer.
    static let criteriaMax = 32

    /// Empty for all consenting patients.
    package private(set) var include: [Criterion] = []
    /// A patient is excluded by meeting all criteria of one list.
    package private(set) var exclude: [[Criterion]] = []

    init() {}

    package init(criteria: [String], exclude: [String]) throws {
        try Self.check(count: criteria.count + exclude.count)
        func conjunction(_ texts: [String]) throws -> [Criterion] {
            let criteria = try texts.flatMap(Criterion.all)
            try Self.check(count: criteria.count)
            return Criterion.conjunction(criteria)
        }
        include = try conjunction(criteria)
        self.exclude = Set(try exclude.map { try conjunction([$0]) })
            .sorted { $0.lexicographicallyPrecedes($1) }
    }

    /// The resource types that it looks at.
    ///
    /// - Throws: `NodeError` if it cannot be evaluated.
    package func types() throws -> Set<String> {
        let all = include + exclude.joined()
        try Self.check(count: max(all.count, exclude.count))
        return Set(try all.flatMap { try $0.compiled().types })
    }

    private static func check(count: Int) throws {
        guard count > criteriaMax else { return }
        throw NodeError(.badRequest, "a query can have at most \(criteriaMax) criteria")
    }
}
