import CairnKit

/// The answer to a `CohortRequest`. Every interval holds the true value 19 times in 20, or more.
///
/// `withinNoise` marks a count that noise alone could have given.
struct CohortResult: Codable, Sendable {
    struct Interval<Value: Codable & Sendable>: Codable, Sendable {
        let low, high: Value
    }

    struct Mean: Codable, Sendable {
        /// `nil` where the noisy number of patients is not positive.
        let value: Double?
        let interval: Interval<Double>
        let patients: Int64
    }

    /// In JSON, its labels are members named after their breakdowns.
    struct Group: Sendable {
        let labels: [(by: Breakdown, name: String)]
        let count: Int64
        let interval: Interval<Int64>
        let withinNoise: Bool?
        var mean: Mean?
    }

    struct Bin: Codable, Sendable {
        let from, to: Double
        let count: Int64
        let interval: Interval<Int64>
        let withinNoise: Bool?
    }

    let study: String
    /// `nil` if no member answered.
    @Nullable var total: Int64? = nil
    var interval: Interval<Int64>?
    var withinNoise: Bool?
    var groups: [Group] = []
    var measure: Measure?
    var mean: Mean?
    var histogram: [Bin]?
    /// The names of the members that are counted, and of those that did not answer.
    let members, missing: [String]
    /// The names of the care providers that have not approved the study; `nil` for none.
    var notAsked: [String]?
    let privacy: QueryPrivacy
}

extension CohortResult.Group: Codable {
    private struct Key: CodingKey {
        let stringValue: String
        var intValue: Int? { nil }

        init(_ name: String) { stringValue = name }
        init?(stringValue: String) { self.stringValue = stringValue }
        init?(intValue: Int) { nil }
    }

    init(from decoder: any Decoder) throws {
        let object = try decoder.container(keyedBy: Key.self)
        labels = try Breakdown.allCases.compactMap { by in
            try object.decodeIfPresent(String.self, forKey: Key(by.rawValue)).map { (by, $0) }
        }
        count = try object.decode(Int64.self, forKey: Key("count"))
        interval = try object.decode(CohortResult.Interval<Int64>.self, forKey: Key("interval"))
        withinNoise = try object.decodeIfPresent(Bool.self, forKey: Key("withinNoise"))
        mean = try object.decodeIfPresent(CohortResult.Mean.self, forKey: Key("mean"))
    }

    func encode(to encoder: any Encoder) throws {
        var object = encoder.container(keyedBy: Key.self)
        for (by, name) in labels { try object.encode(name, forKey: Key(by.rawValue)) }
        try object.encode(count, forKey: Key("count"))
        try object.encode(interval, forKey: Key("interval"))
        try object.encodeIfPresent(withinNoise, forKey: Key("withinNoise"))
        try object.encodeIfPresent(mean, forKey: Key("mean"))
    }
}

extension CohortResult.Interval<Int64> {
    var words: String { "\(low) to \(high)" }
}

extension CohortResult {
    static let noiseMark = "within the noise"
    static let noiseMeaning =
        "A count within the noise cannot be told from zero, even if it is the largest. The more "
        + "counts a table has, the larger one can be by chance."

    static let overlapMeaning =
        "Somebody who takes part at several of these members is counted at each, so there may be "
        + "fewer people."

    /// Whether any of its counts is within the noise.
    var hasNoiseMarks: Bool {
        ([withinNoise] + groups.map(\.withinNoise) + (histogram ?? []).map(\.withinNoise))
            .contains(true)
    }

    /// A group's mean, unless the noise leaves nothing of it.
    func mean(of group: Group) -> Mean? {
        guard let mean = group.mean, let measure, group.interval.low > 0, group.withinNoise != true,
            mean.interval.low > measure.min || mean.interval.high < measure.max
        else { return nil }
        return mean
    }
}

extension CohortResult.Mean {
    /// Such as "7.12 (6.9 to 7.31)".
    var words: String {
        guard let value else { return "too few patients" }
        return "\(value.short) (\(interval.low.short) to \(interval.high.short))"
    }
}

extension Double {
    /// With three decimals at most.
    var short: String {
        let rounded = (self * 1_000).rounded() / 1_000
        return Int(exactly: rounded).map { "\($0)" } ?? "\(rounded)"
    }
}
