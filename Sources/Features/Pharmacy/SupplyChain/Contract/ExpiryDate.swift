import CivilTime

/// The last day on which a pack may be used, in UTC.
package struct ExpiryDate: Hashable, Sendable, CustomStringConvertible {
    /// Days since 1970.
    package let day: UInt32

    /// The years that the two digits of a GS1 date stand for.
    private static let years = 2000...2099
    /// 2000-01-01.
    private static let firstDay = 10_957

    package init(day: UInt32) { self.day = day }

    /// Reads `YYMMDD`, `YYYY-MM-DD` or `YYYY-MM`. Day `00`, or none, is the month's last day.
    package init?(_ text: String) {
        let bytes = Array(text.utf8)
        func number(_ range: Range<Int>) -> Int? {
            GS1.isDigits(bytes[range]) ? bytes[range].reduce(0) { $0 * 10 + Int($1 - 48) } : nil
        }
        let dash = UInt8(ascii: "-")
        let parts: (Int?, Int?, Int?)
        switch bytes.count {
        case 6: parts = (number(0..<2).map { $0 + 2000 }, number(2..<4), number(4..<6))
        case 7 where bytes[4] == dash: parts = (number(0..<4), number(5..<7), 0)
        case 10 where bytes[4] == dash && bytes[7] == dash:
            parts = (number(0..<4), number(5..<7), number(8..<10))
        default: return nil
        }
        guard case (let year?, let month?, let day?) = parts, ExpiryDate.years.contains(year)
        else { return nil }
        let last = CivilDate.daysInMonth(year: year, month: month)
        let date = CivilDate(year: year, month: month, day: day == 0 ? last : day)
        guard date.isValid else { return nil }
        self.day = UInt32(date.dayNumber)
    }

    /// Days of use that remain after today; negative once it has expired.
    package func daysLeft(atMs: UInt64) -> Int { Int(day) - CivilDate.dayNumber(ms: atMs) }

    /// `YYMMDD`.
    package var gs1: String {
        let date = CivilDate(dayNumber: max(Int(day), ExpiryDate.firstDay))
        return [date.year % 100, date.month, date.day].map { $0 < 10 ? "0\($0)" : "\($0)" }.joined()
    }

    /// `YYYY-MM-DD`.
    package var description: String {
        let text = gs1
        return "20\(text.prefix(2))-\(text.dropFirst(2).prefix(2))-\(text.suffix(2))"
    }
}
