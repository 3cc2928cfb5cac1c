import CivilTime

/// A day of the Gregorian calendar, counted from 1970-01-01.
package struct SampleDay: Sendable, Hashable, Comparable {
    /// Days since 1970-01-01.
    let number: Int

    init(number: Int) { self.number = number }

    init(_ year: Int, _ month: Int, _ day: Int) {
        number = CivilDate(year: year, month: month, day: day).dayNumber
    }

    /// `YYYY-MM-DD`, of a day that exists; nothing else.
    package init?(_ text: String) {
        let parts = text.split(separator: "-", omittingEmptySubsequences: false)
        guard parts.map(\.count) == [4, 2, 2],
            text.utf8.allSatisfy({ $0 == 0x2d || (0x30...0x39).contains($0) }),
            let year = Int(parts[0]), let month = Int(parts[1]), let day = Int(parts[2]),
            (1...12).contains(month), (1...31).contains(day)
        else { return nil }
        self.init(year, month, day)
        guard self.text == text else { return nil }
    }

    private var date: CivilDate { CivilDate(dayNumber: number) }

    /// Year, month from 1, day from 1.
    var components: (year: Int, month: Int, day: Int) {
        let date = date
        return (date.year, date.month, date.day)
    }

    /// `YYYY-MM-DD`.
    package var text: String { date.description }

    /// 0 is Monday.
    var weekday: Int { ((number + 3) % 7 + 7) % 7 }

    /// The same day, or the Monday after a weekend.
    var workday: SampleDay { weekday < 5 ? self : self + (7 - weekday) }

    /// Years since `day`, with fractions.
    func years(since day: SampleDay) -> Double { Double(number - day.number) / 365.25 }

    /// Completed years since `birth`, as people count their age.
    func age(bornOn birth: SampleDay) -> Int { date.years(since: birth.date) }

    static func + (day: SampleDay, count: Int) -> SampleDay {
        SampleDay(number: day.number + count)
    }

    static func - (day: SampleDay, count: Int) -> SampleDay { day + -count }

    package static func < (left: SampleDay, right: SampleDay) -> Bool {
        left.number < right.number
    }
}

/// Whole numbers as digits.
enum Digits {
    static func padded(_ number: Int, _ width: Int) -> String {
        let digits = "\(number)"
        return String(repeating: "0", count: max(width - digits.count, 0)) + digits
    }
}
