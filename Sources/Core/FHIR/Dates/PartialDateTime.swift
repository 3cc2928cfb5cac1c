import CivilTime

/// A FHIR date, dateTime or instant as written: known to a year, a month, a day or a time of day.
struct PartialDateTime: Sendable, Equatable {
    enum Precision: Int, Comparable, Sendable {
        case year, month, day, minute, second, fraction

        static func < (left: Precision, right: Precision) -> Bool { left.rawValue < right.rawValue }
    }

    var precision = Precision.year
    var year = 0
    var month = 1
    var day = 1
    var hour = 0
    var minute = 0
    var second = 0
    var millisecond = 0
    /// The fraction's resolution in milliseconds: 100 for `.5`.
    var millisecondsOpen = 1
    /// Nil where no zone is written.
    var offsetMinutes: Int?

    /// First and last millisecond that the value may mean. Without a zone UTC is taken.
    var range: (lowMs: Int64, highMs: Int64) {
        let low = startMs
        switch precision {
        case .year: return (low, CivilDate(year: year + 1, month: 1, day: 1).startMs - 1)
        case .month:
            let last = CivilDate.daysInMonth(year: year, month: month)
            return (low, CivilDate(year: year, month: month, day: last + 1).startMs - 1)
        case .day: return (low, low + Self.dayMs - 1)
        case .minute: return (low, low + 59_999)
        case .second: return (low, low + 999)
        case .fraction: return (low, low + Int64(millisecondsOpen) - 1)
        }
    }

    var date: CivilDate { CivilDate(year: year, month: month, day: day) }

    private static let dayMs = Duration.days(1).signedMs

    private var startMs: Int64 {
        let minute = minute - (offsetMinutes ?? 0)
        return CivilDateTime(
            date, hour: hour, minute: minute, second: second, millisecond: millisecond
        )
        .ms
    }
}
