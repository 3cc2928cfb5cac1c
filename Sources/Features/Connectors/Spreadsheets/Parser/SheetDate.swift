import CivilTime
import FHIR

/// The order of day, month and year.
package enum DateOrder: String, Sendable {
    case dmy, mdy, ymd

    /// Also from a pattern such as `DD/MM/YYYY`.
    package init?(pattern: String) {
        var seen: Set<Character> = []
        let letters = pattern.lowercased().filter { "dmy".contains($0) && seen.insert($0).inserted }
        self.init(rawValue: letters)
    }
}

/// A time of day, with its offset from UTC if the cell has one.
package struct ClockTime: Sendable, Equatable {
    package let hour: Int
    package let minute: Int
    package let second: Int
    /// `Z` or `±hh:mm`.
    package let zone: String?

    /// `hh:mm:ss`.
    package var text: String { [hour, minute, second].map(twoDigits).joined(separator: ":") }

    /// 14:30, 2:30:15 PM, 14:30:00.000+01:00.
    init?(_ cell: some StringProtocol) {
        var text = cell.lowercased().filter { $0 != " " }[...]
        let digits = text.prefix { $0.isASCII && ($0.isNumber || $0 == ":") }
        let parts = digits.split(separator: ":", omittingEmptySubsequences: false).map {
            Int($0) ?? 99
        }
        text = text.dropFirst(digits.count)
        if text.first == "." { text = text.dropFirst().drop(while: \.isNumber) }
        guard (2...3).contains(parts.count), parts[0] < 24, parts.allSatisfy({ $0 < 60 }) else {
            return nil
        }
        var hour = parts[0]
        if text.hasPrefix("am") || text.hasPrefix("pm") {
            guard (1...12).contains(hour) else { return nil }
            hour = hour % 12 + (text.first == "p" ? 12 : 0)
            text = text.dropFirst(2)
        }
        let zone = Self.zone(String(text))
        guard text.isEmpty || zone != nil else { return nil }
        self.hour = hour
        minute = parts[1]
        second = parts.dropFirst(2).first ?? 0
        self.zone = zone
    }

    /// `Z` or `±hh:mm` from UTC, Z, +01, +0100 or +01:00.
    package static func zone(_ text: String) -> String? {
        if ["z", "utc", "gmt"].contains(text.lowercased()) { return "Z" }
        let digits = text.utf8.dropFirst().filter { $0 != UInt8(ascii: ":") }
        guard let sign = text.first, "+-".contains(sign), [2, 4].contains(digits.count),
            digits.allSatisfy(\.isDigit), let number = Int(String(decoding: digits, as: UTF8.self))
        else { return nil }
        let hhmm = digits.count == 2 ? number * 100 : number
        guard hhmm <= 1400, hhmm % 100 < 60 else { return nil }
        return "\(sign)\(twoDigits(hhmm / 100)):\(twoDigits(hhmm % 100))"
    }
}

private func twoDigits(_ number: Int) -> String { number < 10 ? "0\(number)" : "\(number)" }

/// A date as people write it, before the order of its parts is known.
struct SheetDate {
    /// One way to read it. A year below 100 lacks its century.
    struct Day: Equatable {
        var year: Int
        let month: Int?
        let day: Int?

        /// As FHIR writes it.
        var text: String {
            (["\(year)"] + [month, day].compactMap { $0.map(twoDigits) }).joined(separator: "-")
        }

        var exists: Bool {
            var full = self
            if year < 100 { full.year += 2000 }
            return full.year >= 1850 && FHIRTime.range(full.text) != nil
        }
    }

    /// The days that it can mean. Those without an order hold in any file.
    private(set) var readings: [(order: DateOrder?, day: Day)] = []
    private(set) var time: ClockTime?

    private static let bytesMax = 60
    /// Day 25569 of a spreadsheet is 1 January 1970.
    private static let serialOfEpoch = 25_569
    /// Names in English, German, French and Spanish, which may be cut to three letters or more.
    private static let months = [
        "january januar janvier enero", "february februar février febrero",
        "march märz mrz mars marzo", "april avril abril", "may mai mayo", "june juni juin junio",
        "july juli juillet julio", "august août agosto", "september septembre septiembre",
        "october oktober octobre octubre", "november novembre noviembre",
        "december dezember décembre diciembre",
    ].map { $0.split(separator: " ") }

    /// `nil` for other text.
    init?(_ cell: String) {
        guard cell.utf8.count <= Self.bytesMax else { return nil }
        var text = cell[...]
        if let colon = text.firstIndex(of: ":") {
            let hour = text[..<colon].reversed().prefix(while: \.isNumber).count
            let start = text.index(colon, offsetBy: -hour)
            guard let time = ClockTime(text[start...]) else { return nil }
            self.time = time
            text = text[..<start]
            if text.last == "T" { text = text.dropLast() }
        }
        let words = text.lowercased().split { " ./-,–年月日".contains($0) }.filter { $0 != "de" }
        let named = words.indices.compactMap { at in Self.month(words[at]).map { (at, $0) } }
        if let (at, month) = named.first {
            read(words.indices.filter { $0 != at }.map { words[$0] }, month: month)
        } else {
            read(words, isDashed: text.contains("-"))
        }
        readings.removeAll { !$0.day.exists }
        if readings.isEmpty { return nil }
    }

    /// Whether it means several days.
    var isAmbiguous: Bool { readings.contains { $0.day != readings[0].day } }
    /// The order of day, month and year that this date proves, if it has only one reading.
    var order: DateOrder? { readings.count == 1 ? readings[0].order : nil }

    func day(in order: DateOrder?) -> Day? {
        guard let order else { return isAmbiguous ? nil : readings[0].day }
        return readings.first { $0.order == nil || $0.order == order }?.day
    }

    /// Whether a cell looks like what a spreadsheet makes of 2823-3 or 5-10: `Mar-23`, `10. Mai`,
    /// `2823-03` or a whole date.
    static func isConversion(_ cell: String) -> Bool {
        let words = cell.lowercased().split { " ./-".contains($0) }
        let numbers = words.compactMap(number)
        guard !numbers.isEmpty else { return false }
        guard words.count == 2 else {
            // A range such as 3.5-10 has two kinds of separator.
            return words.count > 2 && !(cell.contains(".") && cell.contains("-"))
                && SheetDate(cell) != nil
        }
        if numbers.count == 2 { return numbers[0] >= 1900 && cell.dropFirst(4).dropLast() == "-0" }
        return words.contains { month($0) != nil || otherMonths.contains($0) }
    }

    /// Whether a number is the day that a spreadsheet makes of a LOINC code.
    static func isDayOfLOINC(_ cell: String) -> Bool {
        guard cell.first != "0", let serial = number(cell[...]),
            (100_000..<2_958_466).contains(serial)
        else { return false }
        let parts = "\(CivilDate(dayNumber: serial - serialOfEpoch))".split(separator: "-")
            .compactMap(number)
        return parts.count == 3 && parts[2] == 1 && Measure.isLOINC("\(parts[0])-\(parts[1])")
    }

    /// Short names in Polish, Italian, Dutch, Portuguese and Russian.
    private static let otherMonths = """
        sty lut kwi maj cze lip sie wrz paź lis gru gen mag giu lug set ott mrt mei fev out \
        янв фев мар апр май июн июл авг сен окт ноя дек
        """.split(separator: " ")

    private static func month(_ word: Substring) -> Int? {
        guard word.utf8.first?.isDigit == false, word.count >= 3 else { return nil }
        let found = months.indices.filter { months[$0].contains { $0.hasPrefix(word) } }
        return found.count == 1 ? found[0] + 1 : nil
    }

    private static func number(_ word: Substring) -> Int? {
        word.utf8.count <= 8 && word.utf8.allSatisfy(\.isDigit) ? Int(word) : nil
    }

    private mutating func add(_ order: DateOrder?, _ year: Int, _ month: Int?, _ day: Int?) {
        readings.append((order, Day(year: year, month: month, day: day)))
    }

    /// 31 Jan 2024, January 31st, 2024, 31-Jan-24, Jan 2024.
    private mutating func read(_ words: [Substring], month: Int) {
        let numbers = words.compactMap { word in
            Self.number(
                ["st", "nd", "rd", "th"].contains(word.suffix(2)) ? word.dropLast(2) : word)
        }
        guard numbers.count == words.count, let first = numbers.first else { return }
        if numbers.count == 1, first > 999 { add(nil, first, month, nil) }
        guard numbers.count == 2 else { return }
        first > 999 ? add(nil, first, month, numbers[1]) : add(nil, numbers[1], month, first)
    }

    private mutating func read(_ words: [Substring], isDashed: Bool) {
        let numbers = words.compactMap(Self.number)
        guard numbers.count == words.count else { return }
        switch words.map(\.utf8.count) {
        case [4]: add(nil, numbers[0], nil, nil)
        case [5]:
            let day = "\(CivilDate(dayNumber: numbers[0] - Self.serialOfEpoch))"
            read(day.split(separator: "-"), isDashed: true)
        case [8]: add(nil, numbers[0] / 10_000, numbers[0] / 100 % 100, numbers[0] % 100)
        case [4, 2]: add(nil, numbers[0], numbers[1], nil)
        case let sizes where sizes.count == 3 && sizes[0] == 4:
            add(nil, numbers[0], numbers[1], numbers[2])
        case let sizes where sizes.count == 3 && [2, 4].contains(sizes[2]):
            add(.dmy, numbers[2], numbers[1], numbers[0])
            add(.mdy, numbers[2], numbers[0], numbers[1])
            if sizes == [2, 2, 2], isDashed { add(.ymd, numbers[0], numbers[1], numbers[2]) }
        default: break
        }
    }
}
