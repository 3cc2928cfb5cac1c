import CivilTime
import Testing

@Suite struct CivilTimeTests {
    @Test func durationsConvertToStoredIntegers() {
        #expect(Duration.days(400).ms == 34_560_000_000)
        #expect(Duration.hours(UInt32(14)).signedMs == 50_400_000)
        #expect(Duration.minutes(-2).signedMs == -120_000)
        #expect(Duration.minutes(-2).ms == 0)
        #expect(Duration.milliseconds(UInt64.max).ms == .max)
        #expect(Duration.milliseconds(UInt64.max).signedMs == .max)
        #expect(Duration.milliseconds(1_500).totalSeconds == 1.5)
    }

    @Test func wholeUnitsRoundTowardZero() {
        let almost = Duration.days(2) - .nanoseconds(1)
        #expect([almost.wholeDays, almost.wholeHours, almost.wholeMinutes] == [1, 47, 2_879])
        #expect([almost.wholeSeconds, almost.wholeMilliseconds] == [172_799, 172_799_999])
        #expect(Duration.hours(-47).wholeDays == -1)
    }

    @Test func everyDayFollowsTheOneBefore() {
        var year = 1899
        var month = 12
        var day = 31
        for number in -25_568...47_541 {
            let date = CivilDate(year: year, month: month, day: day)
            guard date.dayNumber == number, CivilDate(dayNumber: number) == date else {
                Issue.record("\(date) is not day \(number)")
                return
            }
            day += 1
            if day > CivilDate.daysInMonth(year: year, month: month) {
                (year, month, day) = month == 12 ? (year + 1, 1, 1) : (year, month + 1, 1)
            }
        }
        #expect([year, month, day] == [2100, 3, 2])
    }

    @Test func onlyDaysOfTheCalendarAreValid() {
        #expect(CivilDate(year: 2000, month: 2, day: 29).isValid)
        for (month, day) in [(2, 29), (4, 31), (0, 1), (13, 1), (1, 0)] {
            #expect(!CivilDate(year: 1900, month: month, day: day).isValid)
        }
    }

    @Test func aYearOfAgeEndsOnTheBirthday() {
        let birth = CivilDate(year: 2008, month: 2, day: 29)
        #expect(CivilDate(year: 2026, month: 2, day: 28).years(since: birth) == 17)
        #expect(CivilDate(year: 2026, month: 3, day: 1).years(since: birth) == 18)
    }

    @Test(arguments: [
        (Int64(784_111_777_000), "1994-11-06 08:49:37", 0), (0, "1970-01-01 00:00:00", 4),
        (-1, "1969-12-31 23:59:59", 3), (-62_135_596_800_000, "0001-01-01 00:00:00", 1),
    ])
    func timesSplitIntoComponents(ms: Int64, text: String, weekday: Int) {
        let time = CivilDateTime(ms: ms)
        #expect("\(time.date) \(time.clock)" == text)
        #expect(time.date.weekday == weekday)
        #expect(time.ms == ms)
    }
}
