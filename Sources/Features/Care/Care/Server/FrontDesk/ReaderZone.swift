import CairnKit
import Foundation

/// The time zone that the reader's browser reports. Without one, times keep their own offsets.
struct ReaderZone {
    private let zone: TimeZone?

    init(_ call: Call) {
        zone = SessionCookie(name: "cairn-zone").value(call.head.headerFields, bytesMax: 64)
            .flatMap { $0.contains(".") ? nil : TimeZone(identifier: $0) }
    }

    var isKnown: Bool { zone != nil }

    func local(_ time: LocalTime) -> LocalTime {
        guard let zone else { return time }
        let seconds = zone.secondsFromGMT(for: Date(timeIntervalSince1970: Double(time.ms) / 1_000))
        return LocalTime(ms: time.ms, offsetMinutes: seconds / 60)
    }

    /// The same time of day, also across a change of the clocks.
    func adding(days: Int, to time: LocalTime) -> LocalTime {
        let later = local(time.adding(.days(days)))
        return later.adding(.minutes(local(time).offsetMinutes - later.offsetMinutes))
    }
}
