import CairnKit
import Studies

/// The statistics that answer a request.
struct QueryPlan {
    let total: Statistic
    private var groups: Statistic
    private let measure: Measure?
    private let bins: Int
    private let milliEpsilon: Int
    /// Finds the large regions, where the request needs them and names none.
    let regionQuestion: CohortQuestion?

    /// - Parameter budget: the study's, from which the default cost follows.
    init(_ request: CohortRequest, budget: UInt64, day: String) throws {
        let cohort = try Cohort(criteria: request.criteria ?? [], exclude: request.exclude ?? [])
        total = Statistic(kind: .count, cohort: cohort)
        groups = total
        groups.by = try Breakdown.all(named: request.by ?? [])
        if groups.by.contains(.ageBand) { groups.day = day }
        groups.regions = Self.canonical(request.regions ?? [])
        guard groups.regions.isEmpty || groups.by.contains(.region) else {
            throw NodeError(
                .badRequest, "regions require the breakdown by region",
                hint: "to count one region alone, add a criterion such as Patient?address-state=MA")
        }
        measure = try request.resolvedMeasure()
        bins = request.bins ?? Measure.binsDefault
        let needsRegions = groups.by.contains(.region) && groups.regions.isEmpty
        let parts =
            Self.statistics(total, groups, measure, bins: bins).count + (needsRegions ? 1 : 0)
        func share(atMost limit: UInt64) -> Int {
            Int(PrivacyBudget.share(of: budget, parts: parts, atMost: limit))
        }
        milliEpsilon =
            try request.milliEpsilon() ?? share(atMost: Statistic.milliEpsilonDefaultMax)
        let ofRegions = max(milliEpsilon, share(atMost: UInt64(Statistic.milliEpsilonMax)))
        regionQuestion =
            needsRegions
            ? CohortQuestion(statistics: [Statistic(kind: .regions)], milliEpsilon: ofRegions) : nil
    }

    private static func canonical(_ regions: [String]) -> [String] {
        Set(regions.map(Demographics.tidy)).subtracting(["", "other"]).sorted()
    }

    /// Takes as many of the regions that members named as the limit on groups allows.
    mutating func take(regions: [String]) {
        let room = min(Statistic.regionsMax, Statistic.groupsMax / groups.groupCount - 1)
        let valid = Self.canonical(regions).filter { $0.utf8.count <= Statistic.regionBytesMax }
        groups.regions = Array(valid.prefix(room))
    }

    var question: CohortQuestion {
        CohortQuestion(
            statistics: Self.statistics(total, groups, measure, bins: bins),
            milliEpsilon: milliEpsilon)
    }

    private static func statistics(
        _ total: Statistic, _ groups: Statistic, _ measure: Measure?, bins: Int
    ) -> [Statistic] {
        var statistics = groups.by.isEmpty ? [total] : [total, groups]
        if let measure {
            statistics += statistics.map { $0.with(.mean(measure)) }
            statistics.append(total.with(.histogram(measure, bins: bins)))
        }
        return statistics
    }
}

extension Statistic {
    fileprivate func with(_ kind: Kind) -> Statistic {
        Statistic(kind: kind, cohort: cohort, by: by, regions: regions, day: day)
    }
}
