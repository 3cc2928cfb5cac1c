import CivilTime

/// Dates of HTTP headers such as Last-Modified (RFC 9110, section 5.6.7: IMF-fixdate).
package enum HTTPDate {
    private static let weekdays = ["Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"]
    private static let months = [
        "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec",
    ]

    /// `Sun, 06 Nov 1994 08:49:37 GMT`, from milliseconds since 1970.
    package static func format(_ ms: Int64) -> String {
        let time = CivilDateTime(ms: ms)
        return DateTemplate.fill("Sun, 00 Jan 0000 00:00:00 GMT") { text in
            text.set(weekdays[time.date.weekday], at: 0)
            text.set(time.date.day, before: 7)
            text.set(months[time.date.month - 1], at: 8)
            text.set(time.date.year, before: 16)
            text.setClock(time, at: 17)
        }
    }
}
