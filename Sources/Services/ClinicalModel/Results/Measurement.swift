import FHIR
import LedgerCore
import Localization
import RecordStore

/// One value of an Observation, or a blood pressure's two, as the chart shows it.
package struct Measurement {
    package let reference: String
    /// The same for all values of one test, in any unit: a LOINC code, or else its codes and name.
    package private(set) var test: String
    package private(set) var title: String
    /// With its comparator and all its digits.
    package private(set) var value: String
    package let unit: String
    /// What the true value can be: a single number, unless it has a comparator.
    package private(set) var bounds: ClosedRange<Double>?
    package private(set) var interpretation: Interpretation
    /// As written.
    package let time: String?
    /// The time of storage, if it is undated.
    package let timeMs: Int64
    package let status: String
    private let subject: Identifier?
    private var spread: String?
    private let isPatientReported: Bool
    private let gap: String?

    package static let systolic = "8480-6"
    package static let diastolic = "8462-4"
    package static let pressure = "85354-9"
    package static let panels = [pressure, "55284-4", "35094-2"]

    package var day: String { Local.calendarDay(time ?? "") }
    package var when: String { time.map(Local.date) ?? localized("undated") }
    package var isCancelled: Bool { status == "cancelled" }
    package var valueWithUnit: String { unit.isEmpty ? value : "\(value) \(unit)" }
    /// The status if it is preliminary, amended or corrected, else a mean's minimum and maximum. A
    /// note follows if the value is patient-reported, or its record incomplete.
    package var remark: String? {
        let told = [
            translatable("preliminary"), translatable("amended"), translatable("corrected"),
        ]
        let note = told.contains(status) ? localized(key: status) : spread
        let notes = [note, isPatientReported ? localized("patient-reported") : nil, gap]
            .compactMap(\.self)
        return notes.isEmpty ? nil : Local.joined(notes)
    }

    /// Its `bounds` in another unit; `nil` if it has none, or they do not convert.
    package func bounds(in other: String) -> ClosedRange<Double>? {
        func convert(_ end: Double) -> Double? {
            Units.convert(end.isFinite ? end : 1, from: unit, to: other, of: test)
                .map { end.isFinite ? $0 : end }
        }
        guard let bounds, let low = convert(bounds.lowerBound),
            let high = convert(bounds.upperBound), low <= high
        else { return nil }
        return low...high
    }

    /// The values of Observations, newest first, and of simultaneous ones the gravest.
    ///
    /// - Parameter parents: as `Cultures.organisms(among:)` gives them.
    static func all(
        in observations: some Sequence<(StoredVersion, JSONView)>, parents: [String: String],
        _ interpret: (JSONView) -> Interpretation
    ) -> [Measurement] {
        var all = [Measurement]()
        for (stored, resource) in observations {
            let whole = interpret(resource)
            if let mean = mean(resource, stored, whole) {
                all.append(mean)
                continue
            }
            var values = resource.items("component").enumerated().compactMap { place, part in
                let own = whole.components.dropFirst(place).first ?? Interpretation()
                return Measurement(part, of: resource, stored, own)
            }
            values = pairingPressures(values)
            // A sender may flag the panel instead of its components.
            let own = Measurement(resource, of: resource, stored, whole)
            if own == nil, values.allSatisfy({ $0.interpretation.level < whole.level }) {
                for place in values.indices where whole.level > .normal {
                    values[place].interpretation.level = whole.level
                    values[place].interpretation.word =
                        values.count > 1 ? "Panel: \(whole.word)" : whole.word
                }
            }
            let parent = parents[stored.row.reference] ?? Reading(resource: resource).parentResult
            all += ([own].compactMap(\.self) + values).map { value in
                guard let parent else { return value }
                var value = value
                value.title = "\(value.title) (\(parent))"
                value.test = "\(value.test)|\(parent)"
                return value
            }
        }
        return pairingPressures(all).sorted {
            ($0.timeMs, $0.interpretation.level) > ($1.timeMs, $1.interpretation.level)
        }
    }

    /// A monitor's summary as a single mean value. Its sum and count are not measurements.
    private static func mean(_ resource: JSONView, _ stored: StoredVersion, _ whole: Interpretation)
        -> Measurement?
    {
        let extremes = ["minimum", "maximum"].compactMap { code in
            resource.items("component").first { $0["code"]?.hasCode([code]) == true }?
                .quantity("valueQuantity")?.digits
        }
        guard resource["method"]?.hasCode(["average"]) == true, extremes.count == 2,
            var mean = Measurement(resource, of: resource, stored, whole)
        else { return nil }
        if let number = mean.bounds?.lowerBound, number >= 10 {
            mean.value = "\((number * 10).rounded() / 10)"
        }
        mean.spread = localized("mean of \(extremes.joined(separator: "–"))")
        return mean
    }

    /// `nil` if the Observation or component has no value.
    private init?(
        _ part: JSONView, of resource: JSONView, _ stored: StoredVersion,
        _ interpretation: Interpretation
    ) {
        let reading = Reading(resource: resource)
        isPatientReported = reading.isPatientReported
        let quantity = part.quantity("valueQuantity")
        // HL7 v2's "120/80" arrives as a ratio.
        let ratio = part["code"]?.hasCode(Set(Self.panels)) == true ? part["valueRatio"] : nil
        let halves = ["numerator", "denominator"].compactMap { ratio?.quantity($0) }
        status = resource["status"]?.string ?? ""
        let isCancelled = status == "cancelled"
        let numbers = (halves.count == 2 ? halves : [quantity].compactMap(\.self))
            .compactMap { one in one.digits.map { (one.comparator ?? "") + $0 } }
        let number = numbers.isEmpty ? nil : numbers.joined(separator: "/")
        guard let value = isCancelled ? localized("Cancelled") : number ?? reading.value(of: part)
        else {
            return nil
        }
        reference = stored.row.reference
        subject = stored.sidecar.patient
        gap = stored.gap
        self.value = value
        title = translatedTerm(reading.name(of: part["code"]) ?? reading.title)
        test =
            part.codes("code", in: "http://loinc.org").first.map { Units.equivalents(of: $0)[0] }
            ?? part.codes("code").first(where: [Self.systolic, Self.diastolic].contains)
            ?? (part.codes("code") + [title.lowercased()]).joined(separator: "|")
        unit = QuantityView.plain((quantity ?? halves.first)?.unitText ?? "")
        self.interpretation = isCancelled ? Interpretation() : interpretation
        time = reading.time.start
        timeMs = time.flatMap(FHIRTime.range)?.lowMs ?? stored.row.lastUpdatedMs
        guard !isCancelled, let limit = quantity?.value, limit.isFinite else { return }
        switch quantity?.comparator?.first {
        case "<": bounds = -Double.infinity...limit
        case ">": bounds = limit...Double.infinity
        default: bounds = limit...limit
        }
    }

    /// Joins a systolic and a diastolic value if they are the only ones of their moment. HL7 v2
    /// sends them as two Observations.
    private static func pairingPressures(_ values: [Measurement]) -> [Measurement] {
        let halves = values.filter { $0.test == systolic || $0.test == diastolic }
        return values.compactMap { value in
            guard value.test == systolic || value.test == diastolic else { return value }
            let pair = halves.filter {
                ($0.timeMs, $0.subject, $0.unit) == (value.timeMs, value.subject, value.unit)
            }
            guard pair.count == 2, let other = pair.first(where: { $0.test != value.test }) else {
                return value
            }
            guard value.test == systolic else { return nil }
            var joined = other.interpretation.level > value.interpretation.level ? other : value
            // One normal half does not make a normal pressure.
            if joined.interpretation.level == .normal {
                joined = pair.first { $0.interpretation.level == .unknown } ?? joined
            }
            joined.test = pressure
            joined.title = localized("Blood pressure")
            joined.value = "\(value.value)/\(other.value)"
            joined.bounds = nil
            joined.interpretation.range = nil
            return joined
        }
    }
}
