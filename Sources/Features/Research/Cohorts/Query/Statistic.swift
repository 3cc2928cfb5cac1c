import CairnKit
import Foundation

/// One vector that members compute, add noise to and are paid for. Equal statistics on unchanged
/// data share one answer, whichever query needs them.
struct Statistic: Hashable, Codable, Sendable {
    enum Kind: Hashable, Codable, Sendable {
        /// The names of the regions in which a member has many patients; no numbers.
        case regions
        /// For each group, its patients.
        case count
        /// For each group, the patients with a value and the sum of their values.
        case mean(Measure)
        /// For each bin, its patients.
        case histogram(Measure, bins: Int)
    }

    /// More would hold little but noise.
    static let groupsMax = 5_000
    static let regionsMax = 200
    static let regionBytesMax = 100
    /// Above this, a single answer says too much about one patient.
    static let milliEpsilonMax = 1_000
    /// With three members, a count is then within 20 of the truth 19 times in 20.
    static let milliEpsilonDefaultMax: UInt64 = 500

    /// One patient's region passes it at any of the members with a probability below 10^-6.
    static func regionThreshold(milliEpsilon: Int, members: Int) -> Int64 {
        2 + Int64(Double(1_000 * members) * log(1e6 * Double(members)) / Double(milliEpsilon))
    }

    let kind: Kind
    var cohort = Cohort()
    var by: [Breakdown] = []
    /// The groups of `Breakdown.region`.
    var regions: [String] = []
    /// The day on which ages are taken, for `Breakdown.ageBand`.
    var day: String?

    /// The groups of each breakdown. In the vector, the last breakdown varies fastest.
    var domains: [[String]] { by.map { $0.groups(regions: regions) } }

    var groupCount: Int {
        domains.reduce(1) { min($0 * $1.count, Self.groupsMax + 1) }
    }

    var length: Int {
        switch kind {
        case .regions: 0
        case .count: groupCount
        case .mean: 2 * groupCount
        case .histogram(_, let bins): bins
        }
    }

    /// The noise of a place in its vector. Counts and sums of a mean get half the loss each.
    func noise(at place: Int, milliEpsilon: Int) -> DiscreteLaplace {
        var sensitivity: Int64 = 1
        if case .mean = kind { sensitivity = place % 2 == 0 ? 2 : 2 * Measure.stepsMax }
        return DiscreteLaplace(sensitivity: sensitivity, milliEpsilon: milliEpsilon)
    }

    /// Its exact vector with a member's noise.
    func noisy(
        _ exact: [Int64], milliEpsilon: Int, _ share: NoiseShare,
        _ random: inout some RandomNumberGenerator
    ) -> [Int64] {
        exact.enumerated().map {
            $1 + noise(at: $0, milliEpsilon: milliEpsilon).sample(share, using: &random)
        }
    }

    /// The resource types that it looks at.
    ///
    /// - Throws: `NodeError` if it cannot be computed.
    func types() throws -> Set<String> {
        guard regions.count <= Self.regionsMax,
            regions.allSatisfy({ $0.utf8.count <= Self.regionBytesMax })
        else {
            throw NodeError(
                .badRequest,
                "expected at most \(Self.regionsMax) regions of \(Self.regionBytesMax) bytes each")
        }
        guard by.count <= Breakdown.allCases.count, groupCount <= Self.groupsMax else {
            throw NodeError(
                .badRequest, "the breakdowns make more than \(Self.groupsMax) groups",
                hint: "use fewer breakdowns")
        }
        let types = try cohort.types().union(by.map(\.resourceType))
        switch kind {
        case .regions: return ["Patient"]
        case .count: return types
        case .mean(let measure): try measure.validate()
        case .histogram(let measure, let bins):
            try measure.validate()
            guard (1...Measure.binsMax).contains(bins) else {
                throw NodeError(.badRequest, "bins must be from 1 to \(Measure.binsMax)")
            }
        }
        return types.union(["Observation"])
    }
}
