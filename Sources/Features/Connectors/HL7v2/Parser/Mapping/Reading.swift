/// What tells apart the results with one code under one OBR: OBX-14 and OBX-1.
///
/// Senders number the segments of each message anew, and some stamp a correction with its own
/// time. So a result whose exact key is unknown may still be a new version of a stored one.
package struct Reading: Sendable {
    /// The key of all readings of the test.
    let series: String
    let time: String
    let setID: String
    /// Whether OBX-11 says that it changes an earlier result.
    let amends: Bool

    /// The statuses of an Observation that a later result completes.
    package static let openStatuses = ["registered", "preliminary"]

    /// The keys that it shares with other readings: of its time, and of the series.
    package var keys: [String] { ["\(series)@\(time)", series] }
    var exactKey: String { "\(series)@\(time)#\(setID)" }

    /// Whether only Observations with one of `openStatuses` can match under one of `keys`.
    package func needsOpen(under key: String) -> Bool { key == series && !amends }

    /// The Observation that a result is a version of, among unclaimed ones with one of `keys`.
    package func match(_ result: FHIRValue, among stored: [FHIRValue], under key: String) -> Int? {
        func value(_ resource: FHIRValue) -> [String: FHIRValue] {
            resource.members.filter { $0.key.hasPrefix("value") }
        }
        let isSameTime = key != series
        if isSameTime, let same = stored.firstIndex(where: { value($0) == value(result) }) {
            return same
        }
        let isFinal = result["status"]?.text == "final"
        let changeable = stored.indices.filter { index in
            let status = stored[index]["status"]?.text
            return amends || status == "registered" || status == "preliminary" && isFinal
        }
        let numbered = changeable.filter { index in
            stored[index]["identifier"]?.items.contains {
                $0["value"]?.text?.hasSuffix("#\(setID)") == true
            } == true
        }
        let fitting = numbered.isEmpty && (amends || isSameTime) ? changeable : numbered
        return fitting.count == 1 ? fitting[0] : nil
    }
}
