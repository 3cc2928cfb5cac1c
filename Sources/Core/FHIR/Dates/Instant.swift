import CivilTime

/// FHIR instants and milliseconds since 1970-01-01T00:00:00Z.
package enum Instant {
    /// Years that a FHIR date can name; times outside are clamped.
    private static let yearFirstMs = CivilDate(year: 1, month: 1, day: 1).startMs
    private static let yearLastMs = CivilDate(year: 10_000, month: 1, day: 1).startMs - 1

    /// `2026-01-01T00:00:00.000Z`.
    package static func format(_ ms: Int64) -> String {
        let time = CivilDateTime(ms: min(max(ms, yearFirstMs), yearLastMs))
        var out: [UInt8] = []
        out.reserveCapacity(24)
        time.appendDate(to: &out)
        out.append(UInt8(ascii: "T"))
        time.appendClock(to: &out)
        out.append(UInt8(ascii: "."))
        DecimalDigits.append(time.millisecond, width: 3, to: &out)
        out.append(UInt8(ascii: "Z"))
        return String(decoding: out, as: UTF8.self)
    }

    /// Milliseconds of an instant (full date, time with seconds, zone); digits beyond are cut off.
    package static func parse(_ text: String) -> Int64? {
        guard let value = DateTimeParser.parse(Array(text.utf8)[...]),
            value.precision >= .second, value.offsetMinutes != nil
        else { return nil }
        return value.range.lowMs
    }
}

extension CivilDateTime {
    func appendDate(to out: inout [UInt8]) {
        DecimalDigits.append(date.year, width: 4, to: &out)
        out.append(UInt8(ascii: "-"))
        DecimalDigits.append(date.month, width: 2, to: &out)
        out.append(UInt8(ascii: "-"))
        DecimalDigits.append(date.day, width: 2, to: &out)
    }

    func appendClock(to out: inout [UInt8]) {
        DecimalDigits.append(hour, width: 2, to: &out)
        out.append(UInt8(ascii: ":"))
        DecimalDigits.append(minute, width: 2, to: &out)
        out.append(UInt8(ascii: ":"))
        DecimalDigits.append(second, width: 2, to: &out)
    }
}

/// Numbers of a fixed width.
enum DecimalDigits {
    static func append(_ value: Int, width: Int, to out: inout [UInt8]) {
        var divisor = 1
        for _ in 1..<width { divisor *= 10 }
        while divisor > 0 {
            out.append(0x30 + UInt8(truncatingIfNeeded: value / divisor % 10))
            divisor /= 10
        }
    }
}
