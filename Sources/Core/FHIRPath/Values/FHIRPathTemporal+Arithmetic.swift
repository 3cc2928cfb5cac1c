import CivilTime

/// Calendar arithmetic, precision and boundaries.
extension FHIRPathTemporal {
    private static let dayMs = Duration.days(1).wholeMilliseconds
    /// The length of each field when a finer duration is converted to it.
    static let fieldMs = [
        Duration.days(365), .days(30), .days(1), .hours(1), .minutes(1), .seconds(1),
    ].map(\.wholeMilliseconds)
    /// Longer than the range of years in any unit, and short enough not to overflow.
    private static let durationMsMax = 20_000 * 365 * dayMs

    /// Adds whole units; what is finer than the value's precision is dropped. Nil outside the
    /// years 1 to 9999.
    func adding(_ quantity: FHIRPathQuantity) throws -> Self? {
        guard let unit = quantity.calendarUnit, type != .time || unit.lengthMs < Self.dayMs else {
            throw FHIRPathError.evaluation(
                "a \(type.rawValue) cannot be moved by this unit; expected a calendar duration "
                    + "such as \(type == .time ? "1 hour" : "1 month")")
        }
        guard let count = quantity.value.integer, abs(count) < Self.durationMsMax / unit.lengthMs
        else { return nil }
        if unit == .year || unit == .month {
            return adding(months: count * (unit == .year ? 12 : 1))
        }
        let stepMs = fraction.isEmpty ? Self.fieldMs[fields.count - 1] : 1
        let steps = count * unit.lengthMs / stepMs
        if fields.count <= Self.day { return adding(months: steps * (fields.count == 1 ? 12 : 1)) }
        var ms = Int(localMs) + steps * stepMs
        if type == .time { ms = (ms % Self.dayMs + Self.dayMs) % Self.dayMs }
        guard let moved = Self(ms: Int64(ms)) else { return nil }
        var result = self
        result.fields = Array(moved.fields.prefix(fields.count))
        if !fraction.isEmpty { result.fraction = moved.fraction + fraction.dropFirst(3) }
        return result
    }

    private func adding(months: Int) -> Self? {
        var result = self
        if fields.count == 1 {
            result.fields[Self.year] += months / 12
        } else {
            let total = fields[Self.year] * 12 + fields[Self.month] - 1 + months
            result.fields[Self.year] = total / 12
            result.fields[Self.month] = total % 12 + 1
        }
        guard (1...9999).contains(result.fields[Self.year]) else { return nil }
        if fields.count > Self.day {
            let last = CivilDate.daysInMonth(
                year: result.fields[Self.year], month: result.fields[Self.month])
            result.fields[Self.day] = min(fields[Self.day], last)
        }
        return result
    }

    /// The number of digits written.
    var precision: Int { fields.count * 2 + 2 + fraction.count - (type == .time ? 8 : 0) }

    /// The earliest or latest value that this may stand for, written with so many digits.
    func boundary(isHigh: Bool, digits: Int?) -> Self? {
        let finest = type == .date ? 8 : 17
        let digits = digits.map { $0 + (type == .time ? 8 : 0) } ?? finest
        guard [4, 6, 8, 10, 12, 14, 17].contains(digits), digits <= finest,
            type != .time || digits > 8
        else { return nil }
        var result = self
        // FHIR has no dateTime of hour precision; HL7's test suite reads T08 as T08:00.
        if type == .dateTime, fields.count == Self.minute { result.fields.append(0) }
        while result.fields.count <= Self.second {
            let known = result.fields
            let lastDay =
                known.count > 1 ? CivilDate.daysInMonth(year: known[0], month: known[1]) : 31
            let ends = isHigh ? [0, 12, lastDay, 23, 59, 59] : [0, 1, 1, 0, 0, 0]
            result.fields.append(ends[known.count])
        }
        result.fields = Array(result.fields.prefix(digits / 2 - 1))
        result.fraction =
            digits == 17 ? String((fraction + (isHigh ? "999" : "000")).prefix(3)) : ""
        if type == .dateTime {
            let extreme = isHigh ? -12 * 60 : 14 * 60
            result.offsetMinutes = result.hasTime ? offsetMinutes ?? extreme : nil
        }
        return result
    }
}
