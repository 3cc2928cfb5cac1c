import CivilTime

/// Time ranges and display text for FHIR dates.
package enum FHIRTime {
    /// First and last millisecond since 1970 that a date, dateTime or instant may mean.
    package static func range(_ text: String) -> (lowMs: Int64, highMs: Int64)? {
        DateTimeParser.parse(Array(text.utf8)[...])?.range
    }

    /// Like `range`, plus the offset from UTC in minutes (0 if absent) and whether the text has a
    /// time of day.
    package static func span(
        _ text: ArraySlice<UInt8>
    ) -> (lowMs: Int64, highMs: Int64, offsetMinutes: Int16, hasTime: Bool)? {
        guard let value = DateTimeParser.parse(text) else { return nil }
        let (low, high) = value.range
        return (low, high, Int16(value.offsetMinutes ?? 0), value.precision >= .minute)
    }

    /// Formats a date in its written precision and zone: "3 March 2021, 14:02", "March 2021" or
    /// "2021". Invalid text is returned unchanged.
    package static func words(_ text: String) -> String {
        guard let value = DateTimeParser.parse(Array(text.utf8)[...]) else { return text }
        var words = "\(value.year)"
        if value.precision >= .month { words = "\(months[value.month - 1]) \(words)" }
        if value.precision >= .day { words = "\(value.day) \(words)" }
        if value.precision >= .minute {
            words += ", \(two(value.hour)):\(two(value.minute))"
        }
        return words
    }

    /// The day of a moment, in UTC: "3 March 2021".
    package static func day(_ ms: Int64) -> String {
        let day = CivilDate(ms: ms)
        return "\(day.day) \(months[day.month - 1]) \(day.year)"
    }

    /// A moment in UTC: "3 March 2021, 14:02 UTC".
    package static func minute(_ ms: Int64) -> String {
        let time = CivilDateTime(ms: ms)
        return "\(day(ms)), \(two(time.hour)):\(two(time.minute)) UTC"
    }

    /// Completed years between two FHIR dates.
    package static func years(from birth: String, to date: String) -> Int? {
        guard let birth = DateTimeParser.parse(Array(birth.utf8)[...]),
            let date = DateTimeParser.parse(Array(date.utf8)[...])
        else { return nil }
        return date.date.years(since: birth.date)
    }

    /// The day of a moment as FHIR writes it, in UTC.
    package static func date(_ ms: Int64) -> String { CivilDate(ms: ms).description }

    private static let months = [
        "January", "February", "March", "April", "May", "June", "July", "August", "September",
        "October", "November", "December",
    ]

    private static func two(_ number: Int) -> String { number < 10 ? "0\(number)" : "\(number)" }
}
