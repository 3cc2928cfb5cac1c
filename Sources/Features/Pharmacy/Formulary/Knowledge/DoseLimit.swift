/// The most of an ingredient that some patients should get by some routes.
struct DoseLimit: Sendable {
    enum Span: String, CaseIterable { case dose, day, week }

    struct Maximum: Sendable {
        let amount: Measure
        let isPerKg: Bool
        let span: Span
    }

    let routes: [String]
    private(set) var ageMonths = 0..<Double.infinity
    private(set) var weightKg: Range<Double>?
    private(set) var maxima: [Maximum] = []
    /// Whether it is taken on only one day of the week.
    private(set) var isWeekly = false
    /// Whether these patients should not get it at all.
    private(set) var isAvoided = false

    init(routes: String, patients: String, maxima: String) throws {
        let known = Set(Vocabulary.routes.values).sorted()
        self.routes = routes == "any" ? known : DrugKnowledge.split(routes)
        if let route = self.routes.first(where: { !known.contains($0) }) {
            throw FormularyFault(
                "unknown route \(route.quoted); expected any, or some of "
                    + "\(known.joined(separator: ", "))"
            )
        }
        for band in DrugKnowledge.split(patients) where band != "all" { try add(band: band) }
        for text in DrugKnowledge.split(maxima) {
            var tokens = Tokens(
                items: Tokens(text).items.map { ["units": "unit", "puffs": "puff"][$0] ?? $0 })
            tokens.take("weekly") { _, _ in isWeekly = true }
            tokens.take("avoid") { _, _ in isAvoided = true }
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

    private mutating func add(band: String) throws {
        var tokens = Tokens(band)
        tokens.replace("# -|+ #? months|years|kg") { numbers, words in
            let bounds = (numbers + [.infinity]).map { words[3] == "years" ? $0 * 12 : $0 }
            guard bounds[0] < bounds[1], (words[1] == "+") == words[2].isEmpty else { return nil }
            if words[3] == "kg" {
                weightKg = bounds[0]..<bounds[1]
            } else {
                ageMonths = bounds[0]..<bounds[1]
            }
            return [""]
        }
        guard tokens.items == [""] else {
            throw FormularyFault(
                "\(band.quoted) is not all, or a range such as 3-12 months, 18+ years or 0-50 kg")
        }
    }

    func covers(_ route: String) -> Bool {
        routes.contains { $0 == route || route == "injected" && ["iv", "im", "sc"].contains($0) }
    }
}
