import CivilTime
import FHIR
import FHIRPath
import Foundation
import SearchIndex

/// Values with a prefix: dates, numbers and quantities.
extension Terms {
    static let prefixes: [String: DateMatch.Comparison] = [
        "eq": .equal, "ne": .notEqual, "gt": .greater, "lt": .less, "ge": .greaterOrEqual,
        "le": .lessOrEqual, "sa": .startsAfter, "eb": .endsBefore, "ap": .approximately,
    ]
    /// The prefixes of FHIR's first release, which the Python client fhirclient still sends.
    private static let signs: [(String, DateMatch.Comparison)] = [
        (">=", .greaterOrEqual), ("<=", .lessOrEqual), (">", .greater), ("<", .less),
    ]
    /// The distance of `near` where none is given.
    private static let nearKilometres = 10.0
    private static let kilometresPerDegree = 111.195

    /// The comparison, and the rest. An unescaped `+` of a zone or an exponent arrives as a blank.
    private func prefixed(_ text: String) throws(SearchError) -> (DateMatch.Comparison, String) {
        let text = text.replacing(" ", with: "+")
        if let (sign, comparison) = Self.signs.first(where: { text.hasPrefix($0.0) }) {
            return (comparison, String(text.dropFirst(sign.count)))
        }
        guard text.first?.isLetter == true else { return (.equal, text) }
        guard let comparison = Self.prefixes[String(text.prefix(2))] else {
            throw SearchError(
                .unsupportedPrefix, name,
                "expected a date or number, perhaps after a prefix such as ge")
        }
        return (comparison, String(text.dropFirst(2)))
    }

    /// A date without a time means the day as the resource wrote it, whatever its zone.
    func dates() throws(SearchError) -> [DateMatch] {
        try texts.map { text throws(SearchError) in
            let (comparison, rest) = try prefixed(text)
            guard let span = FHIRTime.span(Array(rest.utf8)[...]) else {
                throw malformed("not a date; expected YYYY-MM-DD")
            }
            let reachMs =
                comparison == .approximately
                ? Self.reachMs(around: span.lowMs...span.highMs, hasTime: span.hasTime) : 0
            return DateMatch(
                comparison, lowMs: span.lowMs - reachMs, highMs: span.highMs + reachMs,
                isWallClock: !span.hasTime)
        }
    }

    /// The tolerance of `ap`: a tenth of the time between the date and now, as FHIR recommends, and
    /// at least a day, or an hour for a value with a time. "Now" is the whole current day, so that
    /// all pages of a search use the same range.
    private static func reachMs(around span: ClosedRange<Int64>, hasTime: Bool) -> Int64 {
        let dayMs = Duration.days(1).signedMs
        let todayMs = Int64(Date().timeIntervalSince1970 * 1_000) / dayMs * dayMs
        let gapMs = max(todayMs - span.upperBound, span.lowerBound - todayMs - dayMs)
        return max(gapMs / 10, hasTime ? Duration.hours(1).signedMs : dayMs)
    }

    func numbers() throws(SearchError) -> [DateMatch] {
        try texts.map { text throws(SearchError) in try number(text).match { $0 } }
    }

    /// `value`, `value|system|code` or `value||code`.
    func quantities(_ entry: String, isSought: Bool) throws(SearchError) -> [IndexClause] {
        try fields.map { parts throws(SearchError) in
            guard parts.count == 1 || parts.count == 3 else {
                throw malformed("expected a number, number|system|code or number||code")
            }
            let number = try number(parts[0])
            let written = number.match { $0 }
            var sought = IndexClause.date(parameter: entry, anyOf: [written])
            guard parts.count == 3, parts[1] + parts[2] != "" else { return sought }
            let system = parts[1]
            let code = parts[2]
            var within: IndexClause
            if system == UCUM.system, let scale = UnitScale(code) {
                let canonical = [number.match(scale.canonical)]
                sought = .date(parameter: entry + EntrySuffix.canonical, anyOf: canonical)
                within = .date(parameter: QuantityPart.canonical(scale), anyOf: canonical)
            } else {
                let short = QuantityPart.short(system: system)
                let unit: TokenMatch =
                    system.isEmpty
                    ? .anySystem(code: code)
                    : code.isEmpty ? .system(short) : .exact(system: short, code: code)
                within = .all([
                    .date(parameter: QuantityPart.value, anyOf: [written]),
                    .any(
                        [QuantityPart.code, QuantityPart.text].map {
                            .token(parameter: $0, anyOf: [unit])
                        }),
                ])
            }
            within = .group(parameter: entry + EntrySuffix.unit, within)
            return isSought ? .all([sought, within]) : within
        }
    }

    /// `near=latitude|longitude|distance|unit`.
    func positions(_ entry: String) throws(SearchError) -> [IndexClause] {
        try fields.map { parts throws(SearchError) in
            let parts = parts + Array(repeating: "", count: max(0, 4 - parts.count))
            let distance = parts[2].isEmpty ? Self.nearKilometres : Double(parts[2])
            guard parts.count == 4, let latitude = Double(parts[0]), abs(latitude) <= 90,
                let longitude = Double(parts[1]), abs(longitude) <= 180,
                let distance, distance.isFinite, distance >= 0,
                let unit = UnitScale(parts[2].isEmpty || parts[3].isEmpty ? "km" : parts[3]),
                unit.baseUnits == "m"
            else {
                throw malformed("expected latitude|longitude|distance|unit, such as 52.5|13.4|5|km")
            }
            let degrees = min(180, unit.canonical(distance) / 1_000 / Self.kilometresPerDegree)
            return .group(parameter: entry, Self.circle(latitude, longitude, radius: degrees))
        }
    }

    /// Bands of latitude that cover a circle, all in degrees, each as wide as the haversine formula
    /// allows within it. They reach at most 3 % beyond the radius.
    private static func circle(_ latitude: Double, _ longitude: Double, radius: Double)
        -> IndexClause
    {
        func haversine(_ degrees: Double) -> Double { pow(sin(degrees * .pi / 360), 2) }
        func cosine(_ degrees: Double) -> Double { cos(min(abs(degrees), 90) * .pi / 180) }
        func between(_ low: Double, _ high: Double) -> DateMatch {
            DateMatch(.equal, lowMs: low.ordinal, highMs: high.ordinal)
        }
        let bands = (-32..<32).map { band in
            let south = radius * Double(band) / 32
            let north = radius * Double(band + 1) / 32
            let rest = haversine(radius) - min(haversine(south), haversine(north))
            let scale = cosine(latitude) * min(cosine(latitude + south), cosine(latitude + north))
            let east = asin(min(1, max(0, rest / scale)).squareRoot()) * 360 / .pi
            let longitudes = [-360.0, 0, 360].map {
                between(longitude + $0 - east, longitude + $0 + east)
            }
            return IndexClause.all([
                .date(parameter: "latitude", anyOf: [between(latitude + south, latitude + north)]),
                .date(parameter: "longitude", anyOf: longitudes),
            ])
        }
        return .any(bands)
    }

    /// Parses a number: equality uses the range of its precision, ordering its exact value.
    private func number(_ text: String) throws(SearchError) -> NumberRange {
        let (comparison, rest) = try prefixed(text)
        let parts = rest.lowercased().split(separator: "e", omittingEmptySubsequences: false)
        let decimals = parts[0].drop { $0 != "." }.dropFirst().count
        guard rest.utf8.count <= 64, rest.allSatisfy("0123456789+-.eE".contains),
            let value = Double(rest), value.isFinite,
            let exponent = parts.count > 1 ? Int16(parts[1]) : 0,
            let digits = ExactDecimal(parts[0].filter { $0 != "." && $0 != "+" } + "0")
        else { throw malformed("not a number") }
        func bound(_ half: Int) -> Double {
            Double("\(digits + ExactDecimal(half))e\(Int(exponent) - decimals - 1)") ?? value
        }
        switch comparison {
        case .equal, .notEqual:
            return NumberRange(comparison: comparison, low: bound(-5), high: bound(5), isOpen: true)
        case .approximately:
            let reach = abs(value) / 10
            return NumberRange(
                comparison: comparison, low: min(value - reach, bound(-5)),
                high: max(value + reach, bound(5)))
        default: return NumberRange(comparison: comparison, low: value, high: value)
        }
    }
}

private struct NumberRange {
    let comparison: DateMatch.Comparison
    let low: Double
    let high: Double
    /// Whether `high` is exclusive.
    var isOpen = false

    func match(_ convert: (Double) -> Double) -> DateMatch {
        let low = convert(low).ordinal
        let high = convert(high).ordinal
        return switch comparison {
        // Shift by one, so that an interval that only touches the number matches.
        case .greaterOrEqual: DateMatch(.greater, lowMs: low - 1, highMs: high - 1)
        case .lessOrEqual: DateMatch(.less, lowMs: low + 1, highMs: high + 1)
        default: DateMatch(comparison, lowMs: low, highMs: isOpen && high > low ? high - 1 : high)
        }
    }
}
