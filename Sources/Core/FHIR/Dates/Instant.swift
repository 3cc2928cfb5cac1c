import CivilTime

/// FHIR instants and milliseconds since 1970-01-01T00:00:00Z.
package enum Instant {
    /// Years that a FHIR date can name; times outside are clamped.
    private static let yearFirstMs = CivilDate(year: 1, month: 1, day: 1).startMs
    private static let yearLastMs = CivilDate(year: 10_000, month: 1, day: 1).startMs - 1

    /// `2026-01-01T00:00:00.000Z`.
    package static func format(_ ms: Int64) -> String {
        let time = CivilDateTime(ms: min(max(ms, yearFirstMs), yearLastMs))
        return DateTemplate.fill("0000-00-00T00:00:00.000Z") { text in
            text.set(time.date.year, before: 4)
            text.set(time.date.month, before: 7)
            text.set(time.date.day, before: 10)
            text.setClock(time, at: 11)
            text.set(time.millisecond, before: 23)
        }
    }

    /// Milliseconds of an instant (full date, time with seconds, zone); digits beyond are cut off.
    package static func parse(_ text: String) -> Int64? {
        guard let value = DateTimeParser.parse(Array(text.utf8)[...]),
            value.precision >= .second, value.offsetMinutes != nil
        else { return nil }
        return value.range.lowMs
    }
}

/// A date's text of fixed length, whose zeros are overwritten with digits.
struct DateTemplate {
    private let bytes: UnsafeMutableBufferPointer<UInt8>

    static func fill(_ template: StaticString, _ body: (DateTemplate) -> Void) -> String {
        String(unsafeUninitializedCapacity: template.utf8CodeUnitCount) { bytes in
            let count = template.withUTF8Buffer { bytes.initialize(fromContentsOf: $0) }
            body(DateTemplate(bytes: bytes))
            return count
        }
    }

    /// Writes a number's last four digits at most, without leading zeros.
    func set(_ number: Int, before end: Int) {
        var rest = number.magnitude % 10_000
        var place = end
        while rest > 0 {
            place -= 1
            bytes[place] = UInt8(ascii: "0") + UInt8(rest % 10)
            rest /= 10
        }
    }

    func setClock(_ time: CivilDateTime, at start: Int) {
        set(time.hour, before: start + 2)
        set(time.minute, before: start + 5)
        set(time.second, before: start + 8)
    }

    func set(_ name: String, at start: Int) {
        for (offset, byte) in name.utf8.enumerated() { bytes[start + offset] = byte }
    }
}
