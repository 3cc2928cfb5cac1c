import CivilTime

/// A point in time, to the second, in UTC.
struct Snapshot: Sendable, Hashable, Comparable {
    /// Since 1970.
    let seconds: Int

    init(seconds: Int) { self.seconds = seconds }

    init(_ day: SampleDay, _ hour: Int, _ minute: Int) {
        seconds = (Duration.days(day.number) + .hours(hour) + .minutes(minute)).wholeSeconds
    }

    var day: SampleDay { SampleDay(number: CivilDate.dayNumber(ms: ms)) }

    private var ms: Int64 { Int64(seconds) * 1000 }

    /// FHIR's dateTime and instant.
    var text: String { "\(day.text)T\(clockText(separator: ":"))Z" }

    /// `hh:mm`.
    var hourText: String { String(clockText(separator: ":").prefix(5)) }

    /// Hours, minutes and seconds, two digits each.
    func clockText(separator: String) -> String {
        let clock = CivilDateTime(ms: ms)
        return [clock.hour, clock.minute, clock.second].map { Digits.padded($0, 2) }
            .joined(separator: separator)
    }

    static func + (moment: Snapshot, minutes: Int) -> Snapshot {
        Snapshot(seconds: moment.seconds + minutes * 60)
    }

    static func < (left: Snapshot, right: Snapshot) -> Bool { left.seconds < right.seconds }
}
