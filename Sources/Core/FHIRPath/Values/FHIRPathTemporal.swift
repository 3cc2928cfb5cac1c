import CivilTime
import FHIR

/// A Date, DateTime or Time, known to the precision at which it was written.
package struct FHIRPathTemporal: Sendable, CustomStringConvertible {
    /// Positions in `fields`.
    static let year = 0
    static let month = 1
    static let day = 2
    static let hour = 3
    static let minute = 4
    static let second = 5
    /// Digits of a second that are kept: nanoseconds.
    private static let fractionDigitsMax = 9
    private static let separators = ["", "-", "-", "T", ":", ":"]
    private static let ranges = [1...9999, 1...12, 1...31, 0...23, 0...59, 0...60]

    var type: SystemType
    /// From the year down to the second, as far as known. A Time lies on 1970-01-01.
    var fields: [Int]
    /// The digits after the second's point.
    var fraction = ""
    var offsetMinutes: Int?

    init(type: SystemType, fields: [Int], fraction: String = "", offsetMinutes: Int? = nil) {
        self.type = type
        self.fields = fields
        self.fraction = fraction
        self.offsetMinutes = offsetMinutes
    }

    /// Reads a whole text as a value of the given type.
    init?(_ text: String, as type: SystemType) {
        var rest = Array((type == .time ? "T" + text : text).utf8)[...]
        self.init(scanning: &rest)
        guard rest.isEmpty, self.type == type || (self.type == .date && type == .dateTime) else {
            return nil
        }
        self.type = type
    }

    /// Consumes what follows the `@` of a literal.
    init?(scanning rest: inout ArraySlice<UInt8>) {
        let isTime = rest.first == UInt8(ascii: "T")
        self.init(type: isTime ? .time : .date, fields: isTime ? [1970, 1, 1] : [])
        while fields.count <= Self.second,
            let value = rest.number(
                after: Self.separators[fields.count], digits: fields.isEmpty ? 4 : 2)
        {
            guard Self.ranges[fields.count].contains(value) else { return nil }
            fields.append(value)
        }
        guard isTime ? hasTime : !fields.isEmpty else { return nil }
        if fields.count > Self.day,
            fields[2] > CivilDate.daysInMonth(year: fields[0], month: fields[1])
        {
            return nil
        }
        if fields.count > Self.second, rest.dropFirst().first?.isDigit == true, rest.skip(".") {
            fraction = String(utf8: rest.take(while: \.isDigit).prefix(Self.fractionDigitsMax))
        }
        guard !isTime, hasTime || rest.skip("T") else { return }
        type = .dateTime
        if hasTime { offsetMinutes = Self.offset(scanning: &rest) }
    }

    private static func offset(scanning rest: inout ArraySlice<UInt8>) -> Int? {
        if rest.skip("Z") { return 0 }
        for (sign, factor) in [("+", 1), ("-", -1)] {
            var ahead = rest
            if let hours = ahead.number(after: sign, digits: 2), hours <= 14,
                let minutes = ahead.number(after: ":", digits: 2), minutes < 60
            {
                rest = ahead
                return factor * (hours * 60 + minutes)
            }
        }
        return nil
    }

    /// The DateTime in UTC; nil outside the years 1 to 9999.
    init?(ms: Int64) {
        let text = Instant.format(ms)
        guard Instant.parse(text) == ms else { return nil }
        self.init(text, as: .dateTime)
    }

    /// As FHIR writes it, without the `@` of a literal.
    package var description: String {
        func padded(_ value: Int, _ width: Int = 2) -> String {
            String(repeating: "0", count: max(0, width - String(value).count)) + String(value)
        }
        let first = type == .time ? Self.hour : Self.year
        var text = ""
        for index in first..<fields.count {
            if index > first { text += Self.separators[index] }
            text += padded(fields[index], index == Self.year ? 4 : 2)
        }
        if !fraction.isEmpty { text += "." + fraction }
        guard let offset = offsetMinutes else { return text }
        if offset == 0 { return text + "Z" }
        return text + (offset < 0 ? "-" : "+") + padded(abs(offset) / 60) + ":"
            + padded(abs(offset) % 60)
    }

    var hasTime: Bool { fields.count > Self.hour }

    var nanoseconds: Int { Int((fraction + "000000000").prefix(Self.fractionDigitsMax)) ?? 0 }

    /// The Date of a DateTime, as written.
    var date: Self { Self(type: .date, fields: Array(fields.prefix(3))) }

    /// The first millisecond, reading the fields as UTC.
    var localMs: Int64 {
        var midnight = Self(type: .dateTime, fields: date.fields)
        while midnight.fields.count < 3 { midnight.fields.append(1) }
        let clock = zip(fields.dropFirst(3), Self.fieldMs.dropFirst(3)).reduce(0) {
            $0 + $1.0 * $1.1
        }
        let dayMs = FHIRTime.range(midnight.description)?.lowMs ?? 0
        return dayMs + Int64(clock + nanoseconds / 1_000_000)
    }

    // MARK: Comparison

    /// The fields in UTC if there is an offset. Seconds and their fraction are one precision.
    var comparableFields: [Int] {
        var result = fields
        if let offset = offsetMinutes, offset != 0,
            let utc = Self(ms: localMs - Duration.minutes(offset).signedMs)
        {
            result = Array(utc.fields.prefix(fields.count))
        }
        return result.count > Self.second ? result + [nanoseconds] : result
    }

    /// -1, 0 or 1; nil if precision or a missing offset makes the order indeterminate.
    func order(_ other: Self) -> Int? {
        guard hasTime, other.hasTime else { return Self.order(fields, other.fields) }
        if (offsetMinutes == nil) != (other.offsetMinutes == nil) {
            let offsets = (offsetMinutes ?? 0) - (other.offsetMinutes ?? 0)
            let distanceMs = localMs - other.localMs - Duration.minutes(offsets).signedMs
            // No time zone is further than 14 hours from UTC.
            guard abs(distanceMs) > Duration.hours(14).signedMs else { return nil }
        }
        return Self.order(comparableFields, other.comparableFields)
    }

    private static func order(_ left: [Int], _ right: [Int]) -> Int? {
        for (one, other) in zip(left, right) where one != other { return one < other ? -1 : 1 }
        return left.count == right.count ? 0 : nil
    }
}
