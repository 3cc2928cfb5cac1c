/// A day of the proleptic Gregorian calendar, computed without time zones or Foundation
/// (Howard Hinnant, "chrono-Compatible Low-Level Date Algorithms").
package struct CivilDate: Hashable, Sendable, CustomStringConvertible {
    /// The length of a day in Unix time.
    static let dayMs: Int64 = 86_400_000

    package let year: Int
    /// From 1.
    package let month: Int
    /// From 1.
    package let day: Int

    /// Takes the components unchecked. Check `isValid` if they come from input.
    package init(year: Int, month: Int, day: Int) {
        self.year = year
        self.month = month
        self.day = day
    }

    /// The day with this number, counted from 1970-01-01.
    package init(dayNumber: Int) {
        // Years begin in March here, so that the leap day is the last.
        let shifted = dayNumber + 719_468
        let era = (shifted >= 0 ? shifted : shifted - 146_096) / 146_097
        let dayOfEra = shifted - era * 146_097
        let yearOfEra = (dayOfEra - dayOfEra / 1460 + dayOfEra / 36_524 - dayOfEra / 146_096) / 365
        let dayOfYear = dayOfEra - (365 * yearOfEra + yearOfEra / 4 - yearOfEra / 100)
        let marchMonth = (5 * dayOfYear + 2) / 153
        month = marchMonth < 10 ? marchMonth + 3 : marchMonth - 9
        year = yearOfEra + era * 400 + (month <= 2 ? 1 : 0)
        day = dayOfYear - (153 * marchMonth + 2) / 5 + 1
    }

    /// The day in UTC of a time in milliseconds since 1970.
    package init(ms: Int64) { self.init(dayNumber: Self.dayNumber(ms: ms)) }

    /// Days from 1970-01-01 to the day in UTC of a time; negative before 1970.
    package static func dayNumber(ms: Int64) -> Int { Int(ms / dayMs - (ms % dayMs < 0 ? 1 : 0)) }

    /// Days from 1970-01-01 to the day in UTC of a ledger time.
    package static func dayNumber(ms: UInt64) -> Int { Int(ms / UInt64(dayMs)) }

    /// Days since 1970-01-01.
    package var dayNumber: Int {
        let marchYear = month <= 2 ? year - 1 : year
        let era = (marchYear >= 0 ? marchYear : marchYear - 399) / 400
        let yearOfEra = marchYear - era * 400
        let dayOfYear = (153 * (month + (month > 2 ? -3 : 9)) + 2) / 5 + day - 1
        let dayOfEra = yearOfEra * 365 + yearOfEra / 4 - yearOfEra / 100 + dayOfYear
        return era * 146_097 + dayOfEra - 719_468
    }

    /// Its first millisecond in UTC, since 1970.
    package var startMs: Int64 { Int64(dayNumber) * Self.dayMs }

    /// 0 is Sunday.
    package var weekday: Int { ((dayNumber + 4) % 7 + 7) % 7 }

    /// True if the calendar has this month and day.
    package var isValid: Bool {
        (1...12).contains(month) && day >= 1 && day <= Self.daysInMonth(year: year, month: month)
    }

    /// The length of a month.
    package static func daysInMonth(year: Int, month: Int) -> Int {
        switch month {
        case 2: year % 4 == 0 && (year % 100 != 0 || year % 400 == 0) ? 29 : 28
        case 4, 6, 9, 11: 30
        default: 31
        }
    }

    /// Completed years, as ages are counted.
    package func years(since birth: CivilDate) -> Int {
        year - birth.year - ((month, day) < (birth.month, birth.day) ? 1 : 0)
    }

    /// `YYYY-MM-DD`.
    package var description: String { "\(padded(year, 4))-\(padded(month))-\(padded(day))" }
}

func padded(_ number: Int, _ width: Int = 2) -> String {
    let digits = String(number)
    return String(repeating: "0", count: max(0, width - digits.utf8.count)) + digits
}
