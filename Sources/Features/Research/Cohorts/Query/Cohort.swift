import CairnKit

/// The patients who meet all criteria and none of the exclusions, in canonical form.
package struct Cohort: Hashable, Codable, Sendable {
    /// Each is a pass over the index, and a member has seconds to answer.
    static let criteriaMax = 32
    /// The canonical form compares each with each.
    private static let parametersMax = 128

    /// Empty for all consenting patients.
    package private(set) var include: [Criterion] = []
    /// A patient is excluded by meeting all criteria of one list.
    package private(set) var exclude: [[Criterion]] = []

    init() {}

    package init(criteria: [String], exclude: [String]) throws {
        try Self.check(count: criteria.count + exclude.count)
        let wanted = try criteria.flatMap(Criterion.all).flatMap(\.parts)
        let unwanted = try exclude.map { try Criterion.all(of: $0).flatMap(\.parts) }
        guard (wanted + unwanted.joined()).flatMap(\.parameters).count <= Self.parametersMax else {
            throw NodeError(
                .badRequest, "a query can have at most \(Self.parametersMax) search parameters")
        }
        try (wanted + unwanted.joined()).forEach(CodeCriterion.requireSpeltOut)
        // A negation about the Patient changes sides.
        var required = wanted.filter { $0.opposite == nil }
        var lists = wanted.compactMap(\.opposite).map { [$0] }
        for list in unwanted {
            if list.count == 1, let opposite = list[0].opposite {
                required.append(opposite)
            } else {
                lists.append(list)
            }
        }
        include = Criterion.conjunction(required)
        // An exclusion need not repeat what every included patient meets.
        lists = lists.map { $0.filter { part in !required.contains { $0.implies(part) } } }
        self.exclude = Self.joined(lists.map(Criterion.conjunction)).dropping { narrow, wide in
            wide.allSatisfy { criterion in narrow.contains { $0.implies(criterion) } }
        }.sorted { $0.lexicographicallyPrecedes($1) }
    }

    /// Makes one exclusion of those that are alternatives of one parameter.
    private static func joined(_ exclusions: [[Criterion]]) -> [[Criterion]] {
        let groups = Dictionary(grouping: exclusions) { list -> [String] in
            let all = list.flatMap(\.parameters)
            guard list.count == 1, all.count == 1, all[0].alternatives != nil else { return [] }
            return [list[0].type, all[0].name]
        }
        return groups.flatMap { key, lists -> [[Criterion]] in
            let terms = Set(lists.joined().flatMap(\.parameters).flatMap { $0.alternatives ?? [] })
            guard !key.isEmpty, terms.count <= SearchCriterion.termsMax else { return lists }
            return [[Criterion(type: key[0], parameters: [.init(name: key[1], terms: terms)])]]
        }
    }

    /// Those that include and those that exclude.
    package var criteria: [Criterion] { include + exclude.joined() }

    /// The resource types that it looks at.
    ///
    /// - Throws: `NodeError` if it cannot be evaluated.
    package func types() throws -> Set<String> {
        try Self.check(count: max(criteria.count, exclude.count))
        try Criterion.requireCoarseLifeDates(in: criteria)
        return Set(try criteria.flatMap { try $0.compiled().types })
    }

    static func check(count: Int) throws {
        guard count > criteriaMax else { return }
        throw NodeError(.badRequest, "a query can have at most \(criteriaMax) criteria")
    }
}
