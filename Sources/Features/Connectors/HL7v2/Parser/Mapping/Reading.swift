/// What tells apart the results with one code under one OBR: OBX-14 and OBX-1.
///
/// Senders number the segments of each message anew, and some stamp a correction with its own
/// time. So a result whose exact key is unknown may still be a new version of a stored one.
package struct Reading: Sendable {
    /// The key of all readings of the test.
    package internal(set) var series: String
    package let time: String
    package let setID: String
    /// Whether OBX-11 says that it changes an earlier result.
    package let amends: Bool

    /// The keys that it shares with other readings: of its time, and of the series.
    package var keys: [String] { ["\(series)@\(time)", series] }
    var exactKey: String { "\(series)@\(time)#\(setID)" }
}

extension Reading {
    /// From the keys of a stored Observation.
    package init?(keys: [String], amends: Bool) {
        guard keys.count >= 3 else { return nil }
        self.init(
            series: keys[2], time: String(keys[1].dropFirst(keys[2].count + 1)),
            setID: String(keys[0].dropFirst(keys[1].count + 1)), amends: amends)
    }
}
