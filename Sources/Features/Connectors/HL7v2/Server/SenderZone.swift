import Foundation

/// The time zone of the times that a sender writes without an offset.
package struct SenderZone: Sendable {
    /// `nil` for the node's own.
    private var zone: TimeZone?

    init() {}

    /// From an IANA name such as `Europe/Warsaw`, or an offset such as `-05:00` or `+0100`.
    package init?(named name: String) {
        if let match = name.wholeMatch(of: /([+-])(0\d|1[0-4]):?([0-5]\d)?/),
            let hours = Int(match.2)
        {
            let minutes = hours * 60 + (match.3.flatMap { Int($0) } ?? 0)
            zone = TimeZone(secondsFromGMT: minutes * (match.1 == "-" ? -60 : 60))
        } else {
            zone = TimeZone(identifier: name)
        }
        if zone == nil { return nil }
    }

    /// The offset from UTC at a local time.
    func offsetMinutes(_ localSeconds: Int64) -> Int {
        guard let zone else {
            var seconds = time_t(localSeconds)
            var parts = tm()
            gmtime_r(&seconds, &parts)
            parts.tm_isdst = -1
            mktime(&parts)
            return parts.tm_gmtoff / 60
        }
        let local = Date(timeIntervalSince1970: Double(localSeconds))
        return zone.secondsFromGMT(for: local - Double(zone.secondsFromGMT(for: local))) / 60
    }
}
