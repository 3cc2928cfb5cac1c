/// The most of an ingredient that some patients should get by some routes.
struct DoseLimit: Sendable {
    enum Span: String, CaseIterable { case dose, day, week }

    struct Maximum: Sendable {
        let amount: Measure
        let isPerKg: Bool
        let span: Span
    }

    let routes: [String]
    let origin: DrugKnowledge.Origin
    /// By `month`, `kg` or `egfr`. A patient must be in one band of each.
    private(set) var bands: [String: [Range<Double>]] = [:]
    var maxima: [Maximum] = []
    /// Whether it is taken on only one day of the week.
    private(set) var isWeekly = false
    /// Whether these patients should not get it at all.
    private(set) var isAvoided = false
    /// Whether these routes can kill.
    private(set) var isFatal = false
    /// Whether a bolus can kill.
    private(set) var mustBeDiluted = false
    /// Whether "U" and "IU", which are misread as digits, must not stand for its units.
    private(set) var needsUnitsInFull = false
    /// The highest rate, as of a patch.
    private(set) var perHour: Measure?
    /// The strongest solution.
    private(set) var perMillilitre: Measure?
    /// It applies only to patients who do not take this medicine or group yet.
    private(set) var naiveTo: String?

    /// - Parameter declared: the formulary's name of a medicine or group.
    init(
        routes: String, patients: String, maxima: String, _ origin: DrugKnowledge.Origin,
        declared: (String) throws -> String
    ) throws {
        self.origin = origin
        let known = Set(Vocabulary.routes.values).sorted()
        self.routes =
            ["any", "all"].contains(routes.lowercased())
            ? known
            : DrugKnowledge.list(routes.replacing("/", with: ",")).map {
                Vocabulary.routes[Tokens($0).items.filter { $0 != "by" }.joined()] ?? $0
            }
        if let route = self.routes.first(where: { !known.contains($0) }) {
            throw FormularyFault(
                "unknown route \(route.quoted); expected any, or some of "
                    + "\(known.joined(separator: ", "))"
            )
        }
        for text in DrugKnowledge.list(patients) where !["any", "all"].contains(text.lowercased()) {
            if text.lowercased().hasPrefix("new to ") {
                naiveTo = try declared(String(text.dropFirst("new to ".count)))
                continue
            }
            guard let band = Self.band(text) else {
                throw FormularyFault(
                    "\(text.quoted) is not all, or a range such as 3-12 months, 18+ years, "
                        + "0-50 kg or 30-45 eGFR"
                )
            }
            bands[band.unit, default: []].append(band.range)
        }
        try read(maxima: maxima)
    }

    private mutating func read(maxima: String) throws {
        let ungrouped =
            maxima.utf8.split(separator: 0x2c).dropFirst().contains { $0.first != 0x20 }
            ? maxima.replacing(/\b[1-9]\d{0,2}(?:,\d{3})+(?!\d| ?g)/) { $0.0.filter(\.isNumber) }
            : maxima
        for text in DrugKnowledge.list(ungrouped) {
            if text.lowercased() == "weekly" {
                isWeekly = true
                continue
            }
            var tokens = Tokens(text).canonical
            tokens.take("avoid") { _, _ in isAvoided = true }
            tokens.take("fatal") { _, _ in isFatal = true }
            tokens.take("diluted") { _, _ in mustBeDiluted = true }
            tokens.take("unit in full") { _, _ in needsUnitsInFull = true }
            tokens.take("# \(Measure.units) / hour") { perHour = Measure($0[0], $1[1]) }
            tokens.take("# \(Measure.units) / ml") { perMillilitre = Measure($0[0], $1[1]) }
            tokens.replace("# \(Measure.units)|puff / kg? /? dose|day|week") { numbers, words in
                guard numbers[0] > 0, let span = Span(rawValue: words[5]) else { return nil }
                self.maxima.append(
                    Maximum(
                        amount: Measure(numbers[0], words[1]), isPerKg: !words[3].isEmpty,
                        span: span))
                return [""]
            }
            guard tokens.items == [""] else {
                throw FormularyFault(
                    "\(text.quoted) is not a limit such as 1 g/dose, 60 mg/kg/day, weekly or avoid")
            }
        }
    }

    static func band(_ text: String) -> (unit: String, range: Range<Double>)? {
        var tokens = Tokens(text).canonical
        var band = (String, Range<Double>)?.none
        tokens.take("# -|to|+ #? month|year|years|yrs|y|kg|egfr") { numbers, words in
            let isYears = words[3].hasPrefix("y")
            let bounds = (numbers + [.infinity]).map { isYears ? $0 * 12 : $0 }
            guard bounds[0] < bounds[1], (words[1] == "+") == words[2].isEmpty else { return }
            band = (isYears ? "month" : words[3], bounds[0]..<bounds[1])
        }
        return tokens.items == [""] ? band : nil
    }

    /// The value is only asked for if there is such a band.
    func fits(_ unit: String, _ value: @autoclosure () -> Double?) -> Bool {
        guard let ranges = bands[unit] else { return true }
        return value().map { value in ranges.contains { $0.contains(value) } } ?? false
    }

    /// Whether this is a site's own limit that overrides another line's maximum, for patients to
    /// whom both apply.
    func replaces(_ maximum: Maximum, of other: DoseLimit) -> Bool {
        origin.isSites && !other.origin.isSites
            && (bands["egfr"] == nil) == (other.bands["egfr"] == nil)
            && maxima.contains {
                $0.span == maximum.span && $0.isPerKg == maximum.isPerKg
                    && $0.amount.unit == maximum.amount.unit
            }
    }

    func covers(_ route: String) -> Bool {
        routes.contains { $0 == route || route == "injected" && ["iv", "im", "sc"].contains($0) }
    }
}
