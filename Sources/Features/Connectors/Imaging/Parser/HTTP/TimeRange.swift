import FHIR

/// A key of the type `DA`, `TM` or `DT`: one value, or a range (PS3.4 section C.2.2.2.5).
struct TimeRange: Sendable {
    private struct Moment {
        /// Without punctuation, and as precise as stated. Empty for an open end.
        var digits: String
        var offsetSeconds: Int64?

        init?(_ text: Substring, _ type: ValueRepresentation) {
            let body = type == .dt ? text.prefix { $0 != "+" && $0 != "-" } : text
            let zone = text[body.endIndex...]
            // ACR-NEMA wrote 1999.12.31 and 23:59:59.
            digits = body.filter { $0 != "." && $0 != ":" }
            let (least, whole) = type == .da ? (8, 8) : type == .tm ? (2, 6) : (4, 14)
            let count = digits.utf8.count
            let fits =
                count > whole ? type != .da && body.contains(".") : count >= least && count % 2 == 0
            guard text.isEmpty || fits, digits.utf8.allSatisfy({ 0x30...0x39 ~= $0 }) else {
                return nil
            }
            guard !zone.isEmpty else { return }
            guard zone.count == 5, let offset = Int64(zone), (-1_200...1_400).contains(offset)
            else { return nil }
            offsetSeconds = (offset / 100 * 60 + offset % 100) * 60
        }

        /// This value's start in another value's time zone, with that value's precision.
        func digits(like other: Moment, _ type: ValueRepresentation) -> String {
            let start = type == .tm ? "000000000000" : "00000101000000000000"
            var all = Array(digits + start.dropFirst(digits.count))
            if let own = offsetSeconds, let wanted = other.offsetSeconds {
                let parts = [0..<4, 4..<6, 6..<8, 8..<10, 10..<12].map { String(all[$0]) }
                let text = "\(parts[0])-\(parts[1])-\(parts[2])T\(parts[3]):\(parts[4]):00Z"
                if let ms = FHIRTime.range(text)?.lowMs {
                    let shifted = Instant.format(ms + (wanted - own) * 1_000)
                    all.replaceSubrange(0..<12, with: shifted.filter(\.isNumber).prefix(12))
                }
            }
            return String(all.prefix(other.digits.count))
        }
    }

    private let type: ValueRepresentation
    private let low, high: Moment

    /// `nil` if it is malformed.
    init?(_ text: String, _ type: ValueRepresentation) {
        // A hyphen may also begin an offset from UTC.
        let readings =
            [(text[...], text[...])]
            + text.indices.filter { text[$0] == "-" }.map { (text[..<$0], text[$0...].dropFirst()) }
        for (from, to) in readings {
            guard let low = Moment(from, type), let high = Moment(to, type) else { continue }
            self.type = type
            self.low = low
            self.high = high
            return
        }
        return nil
    }

    /// A range of days that begins and ends at times; `nil` unless both have the same form.
    init?(days: TimeRange, times: TimeRange) {
        let ends = [(days.low.digits, times.low.digits), (days.high.digits, times.high.digits)]
        guard ends.allSatisfy({ $0.isEmpty == $1.isEmpty }), ends[0].0 != ends[1].0 else {
            return nil
        }
        var low = days.low
        var high = days.high
        low.digits += times.low.digits
        high.digits += times.high.digits
        type = .dt
        self.low = low
        self.high = high
    }

    var isReversed: Bool { low.digits(like: high, type) > high.digits }

    /// A shorter value stands for its start, and an upper bound for all that begins with it.
    func contains(_ value: String) -> Bool {
        let text = type == .da ? value.filter { $0 != "-" } : value
        guard !text.isEmpty, let moment = Moment(text[...], type) else { return false }
        return moment.digits(like: low, type) >= low.digits
            && moment.digits(like: high, type) <= high.digits
    }
}
