package import CairnKit

/// One item of a claim. Amounts are in the minor unit of the claim's currency.
package struct ClaimLine: Sendable {
    package let sequence: Int
    /// The service in words.
    package let display: String
    /// Its first day as `YYYY-MM-DD`, in the time zone in which it was written.
    package internal(set) var day: String
    /// The same as `day`, unless it bills a period.
    package internal(set) var lastDay: String
    /// Its price, or its part of the claim's total if it has none.
    package internal(set) var billed: Int64

    package let codes: [ServiceCode]
    /// The codes of the item's category, and the claim's type.
    let categories: [ServiceCode]
    package var quantity: ExactDecimal
    /// Whether the quantity is part of a pack's contents, such as mL or puffs.
    let isMeasured: Bool
    let isPriced: Bool
    /// Quantity times unit price times factor, if there is a unit price.
    var computed: Int64?
    let marks: ServiceMarks
    /// The bounds of `servicedPeriod`, as they were written.
    let period: (start: String?, end: String?)
    /// Whether the rules cannot tell on which days, or in which year, the service was given.
    var isUnclear: Bool
    /// Whether it bills the same whole number of units on each of several days.
    var isDaily = false
    /// The `identity` of each of its days. A dispense has only one.
    package var identities: [String] = []
    /// What its identities have in common.
    var kind = ""

    /// The same for every claim that bills this service: code, first day, site and repeat, without
    /// the patient. `nil` for a line that bills nothing.
    package var identity: String? { identities.first }
    /// The code that identifies the service, in capitals.
    package var code: String { codes.first?.code ?? "" }
    /// The benefit year.
    package var year: Int { Int(day.prefix(4)) ?? 0 }

    /// The quantity, in thousandths of a unit.
    var thousandths: Int64 { quantity.rounded(places: 3)?.value ?? Money.minorMax }

    var dayCount: Int {
        guard day != lastDay else { return 1 }
        return max(1, ServiceDay.date(lastDay).dayNumber - ServiceDay.date(day).dayNumber + 1)
    }

    /// Whether its period, quantity and price can be divided into days.
    var dividesByDay: Bool {
        let count = Int64(dayCount)
        return count > 1 && [period.start, period.end].allSatisfy(ServiceDay.namesDay)
            && billed >= count && thousandths > 0 && thousandths.isMultiple(of: count * 1_000)
    }

    /// A daily line as one line for each day; any other line as it is.
    package var days: [ClaimLine] {
        guard isDaily else { return [self] }
        let weights = [Int64](repeating: 1, count: identities.count)
        let prices = Money.allocate(billed, by: weights)
        let products = computed.map { Money.allocate($0, by: weights) }
        let units = ExactDecimal(Int(thousandths / 1_000) / identities.count)
        return identities.indices.map { offset in
            var line = self
            line.day = ServiceDay.adding(offset, to: day)
            line.lastDay = line.day
            line.billed = prices[offset]
            line.quantity = units
            line.computed = products?[offset]
            line.isDaily = false
            line.identities = [identities[offset]]
            return line
        }
    }

    /// Whether it is decided before another of a claim's `days`: by day, service and amount.
    func precedes(_ other: ClaimLine) -> Bool {
        guard day == other.day else { return day < other.day }
        guard code == other.code else { return code < other.code }
        guard kind == other.kind else { return kind < other.kind }
        guard billed == other.billed else { return billed < other.billed }
        guard lastDay == other.lastDay else { return lastDay < other.lastDay }
        return thousandths < other.thousandths
    }

    /// The parts in which it was decided, and whether each was accepted. Releases up to 0.8.0
    /// decided every line whole.
    package func parts(in outcome: LineOutcome) -> [(line: ClaimLine, isAccepted: Bool)] {
        let refused = Set(outcome.refusedDays ?? [])
        let parts: [ClaimLine] = outcome.lastDay == nil ? [self] : days
        return parts.map { (line: $0, isAccepted: outcome.isAccepted && !refused.contains($0.day)) }
    }
}

/// Days as `YYYY-MM-DD`, which sort as text.
package enum ServiceDay {
    private static let length = 10

    /// The first day that a FHIR date or dateTime may mean.
    package static func first(of text: String?) -> String? { day(text, filler: "0000-01-01") }

    /// The last day that it may mean.
    static func last(of text: String?) -> String? {
        day(text, filler: "0000-12-31").map { date($0).description }
    }

    /// Whether a FHIR date is more exact than a month.
    static func namesDay(_ text: String?) -> Bool { (text?.count ?? 0) >= length }

    /// Whether it has a time of day.
    static func namesTime(_ text: String?) -> Bool { (text?.count ?? 0) > length }

    static func adding(_ days: Int, to day: String) -> String {
        days == 0 ? day : CivilDate(dayNumber: date(day).dayNumber + days).description
    }

    /// A day beyond the end of its month is the month's last.
    static func date(_ day: String) -> CivilDate {
        let year = Int(day.prefix(4)) ?? 0
        let month = Int(day.dropFirst(5).prefix(2)) ?? 1
        let most = CivilDate.daysInMonth(year: year, month: month)
        return CivilDate(year: year, month: month, day: min(Int(day.suffix(2)) ?? 1, most))
    }

    private static func day(_ text: String?, filler: String) -> String? {
        guard let text, FHIRTime.range(text) != nil else { return nil }
        return String(text.prefix(length) + filler.dropFirst(text.count))
    }
}
