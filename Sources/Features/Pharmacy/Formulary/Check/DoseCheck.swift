import CairnKit

/// Compares directions with the limits of one ingredient.
struct DoseCheck {
    let ingredient: String
    let product: Product
    let directions: Directions
    let patient: MedicationProfile
    var report: SafetyReport
    /// The weight's record, once it has been used.
    var used: [Identifier] = []
    /// The current medicines that have the ingredient too.
    var others: [SafetyCheck.Taken] = []
    /// Whether the directions have an amount such as "10U".
    var abbreviatesUnits = false

    /// The adult age whose limits still apply to a child for whom the formulary has none.
    private static let adultMonths = 30.0 * 12
    /// A dose by weight is rounded to what can be measured.
    static let rounding = 1.1
    /// Times `heaviestKg`: a weight above this is taken for an error, such as pounds for kg.
    private static let implausible = 1.25

    mutating func run(_ all: [DoseLimit]) {
        let hasBounds = all.contains { !$0.maxima.isEmpty }
        let routes = routes(all)
        checkRoutes(routes, all)
        for route in routes.sorted() {
            let limits = applicable(
                all.filter { $0.covers(route) }, hasBounds ? " by the \(route) route" : "")
            checkPreparation(by: route, limits)
            for step in directions.steps { compare(step, with: limits) }
            if !others.isEmpty { compareSum(with: limits.flatMap(\.maxima)) }
        }
    }

    /// Those that the directions and the name give, or else the usual one.
    mutating func routes(_ all: [DoseLimit]) -> Set<String> {
        var routes = directions.routes.union([product.route].compactMap(\.self))
        if routes.count > 1 { routes.remove("injected") }
        guard routes.isEmpty else { return routes }
        let bounds = all.filter { !$0.maxima.isEmpty }
        let usual = bounds.first.flatMap { $0.covers("oral") ? nil : $0.routes.first } ?? "oral"
        let age = patient.ageMonths ?? Self.adultMonths
        // Nobody leaves out a spinal route.
        let likely = bounds.filter { !Set($0.routes).isSubset(of: ["intrathecal", "epidural"]) }
        if likely.contains(where: { $0.fits("month", age) && !$0.covers(usual) }) {
            report.skip("No route is given. Only the \(usual) limits of \(ingredient) were used.")
        }
        return [usual]
    }

    /// Adds what the patient already takes, unless the new order is too much by itself.
    private mutating func compareSum(with maxima: [DoseLimit.Maximum]) {
        let subject = "The total of \(ingredient) with"
        if maxima.allSatisfy({ $0.span == .dose }) {
            report.skip("\(subject) the current medicines: there is no daily limit.")
        }
        for maximum in maxima where maximum.span != .dose {
            guard let factor = maximum.isPerKg ? weightKg() : 1, var sum = most(in: maximum)
            else { continue }
            let limit = Measure(maximum.amount.value * factor, maximum.amount.unit)
            let tolerated = limit.value * (maximum.isPerKg ? Self.rounding : 1)
            if sum.exceeds(tolerated) { return }
            var counted = [MedicationProfile.Entry]()
            for (entry, product) in others {
                var other = DoseCheck(
                    ingredient: ingredient, product: product,
                    directions: Directions(entry.item.dose.map { Tokens($0) } ?? product.rest),
                    patient: patient, report: report)
                other.report.notChecked = []
                let amount = other.most(in: maximum)
                if amount == nil || !other.report.notChecked.isEmpty
                    || other.directions.parts.contains(where: {
                        $0.timesPerDay == nil || !$0.unread.isEmpty
                    })
                {
                    report.skip(
                        "\(subject) \(entry.name.quoted), whose dose could not be read in full.")
                }
                guard let amount else { continue }
                sum += amount
                counted.append(entry)
            }
            guard sum.exceeds(tolerated) else { continue }
            let names = counted.map(\.name.quoted).sorted().joined(separator: " and ")
            return report.alert(
                .dose, .severe,
                "Dose: together with \(names), \(Measure(sum, limit.unit).words) of \(ingredient) "
                    + "a \(maximum.span) is above the limit of \(limit.words).",
                used + counted.map(\.record))
        }
    }

    /// The most that any step gives in a limit's span and unit.
    mutating func most(in maximum: DoseLimit.Maximum) -> Double? {
        directions.steps.compactMap {
            total($0, maximum.span, maximum.amount.unit, kg: patient.weight?.kg)
        }.max()
    }

    mutating func applicable(_ limits: [DoseLimit], _ byRoute: String) -> [DoseLimit] {
        guard !limits.isEmpty else {
            report.skip("The formulary has no dose limit for \(ingredient)\(byRoute).")
            return []
        }
        if patient.ageMonths == nil {
            report.skip("The patient's exact age is not known. Only adult dose limits were used.")
        }
        let kidneys = patient.facts.first { $0.factor == PatientFact.eGFR }
        let fitting = limits.filter {
            $0.fits("month", patient.ageMonths ?? Self.adultMonths)
                && $0.fits("egfr", kidneys?.value) && $0.fits("kg", weightKg())
        }
        if let kidneys, fitting.contains(where: { $0.bands["egfr"] != nil }) {
            used += kidneys.records
            report.alert(
                .contraindication, .moderate,
                "Caution with \(ingredient): a lower dose limit applies. \(kidneys.sentence).",
                kidneys.records)
        }
        let found = fitting.map { limit in
            var kept = limit
            kept.maxima.removeAll { maximum in fitting.contains { $0.replaces(maximum, of: limit) }
            }
            return kept
        }
        if found.allSatisfy({ $0.maxima.isEmpty && $0.perHour == nil }) {
            report.skip("The formulary has no dose limit for \(ingredient) at this age or weight.")
        }
        guard !found.flatMap(\.maxima).contains(where: { !$0.isPerKg }) else { return found }
        return found
            + limits.filter {
                $0.fits("month", Self.adultMonths) && $0.bands.keys.allSatisfy { $0 == "month" }
                    && !$0.isAvoided
            }
    }

    /// More than nearly any child of this age weighs: it finds gross errors without a weight.
    private var heaviestKg: Double? {
        patient.ageMonths.flatMap { $0 < 12 * 12 ? min(6 + $0, 10 + $0 / 2) : nil }
    }

    /// The newest weight. Asking for it notes if it is missing or old.
    mutating func weightKg() -> Double? {
        guard let weight = patient.weight else {
            report.skip("Dose by weight: there is no weight in the records that you may read.")
            return nil
        }
        if patient.isWeightImplausible {
            report.alert(
                .dose, .severe,
                "Dose by weight: \(weight.kg.short) kg does not fit the child's age or "
                    + "height. Weigh again.",
                [weight.record])
            return nil
        }
        if let heaviestKg, weight.kg > heaviestKg * Self.implausible {
            report.skip("Dose by weight: \(weight.kg.short) kg is implausible at this age.")
            return nil
        }
        let months = patient.ageMonths ?? 0
        let validity = months < 12 ? Duration.days(30) : months < 18 * 12 ? .days(180) : .days(365)
        if weight.atMs.map({ abs(patient.nowMs - $0) > validity.signedMs }) ?? true {
            let day = weight.atMs.map(FHIRTime.day) ?? "an unknown day"
            report.skip("Dose by weight: \(weight.kg.short) kg, of \(day), is out of date.")
        }
        if !used.contains(weight.record) { used.append(weight.record) }
        return weight.kg
    }

    private mutating func compare(_ step: Directions.Step, with limits: [DoseLimit]) {
        let timed = step.parts.filter {
            $0.timesPerDay != nil || $0.amounts.contains(where: \.isPerDay)
        }
        if limits.contains(where: \.isWeekly), timed.map(\.daysPerWeek).reduce(0, +) > 1 {
            report.alert(
                .dose, .severe,
                "Dose: \(ingredient) is taken once a week, and these directions give it more often."
            )
        }
        let maxima = limits.flatMap { limit in limit.maxima.map { ($0, limit.remark) } }
        // Of the limits that are exceeded, the lowest for each span.
        for span in DoseLimit.Span.allCases {
            var exceeded = [(most: Double, text: String, remark: String)]()
            for (maximum, remark) in maxima where maximum.span == span {
                let unit = maximum.amount.unit
                let amounts = step.parts.flatMap(\.amounts)
                guard !amounts.isEmpty else { continue }
                let kg = maximum.isPerKg || amounts.contains(where: \.isPerKg) ? weightKg() : nil
                // Two amounts per kg compare without a weight.
                let isRelative = kg == nil && maximum.isPerKg && amounts.allSatisfy(\.isPerKg)
                guard let factor = maximum.isPerKg && !isRelative ? kg ?? heaviestKg : 1,
                    let given = total(step, span, unit, kg: isRelative ? 1 : kg),
                    given.exceeds(
                        maximum.amount.value * factor * (maximum.isPerKg ? Self.rounding : 1))
                else { continue }
                let most = Measure(maximum.amount.value * factor, unit)
                let per = isRelative ? "/kg" : ""
                let even = kg == nil ? ", even" : ""
                let basis =
                    maximum.isPerKg && !isRelative
                    ? " (\(maximum.amount.words)/kg\(even) at \(factor.short) kg)"
                    : ""
                exceeded.append(
                    (
                        most.value,
                        "\(Measure(given, unit).words)\(per) of \(ingredient) a \(span) "
                            + "is above the limit of \(most.words)\(per)\(basis)", remark
                    ))
            }
            if let lowest = exceeded.min(by: <) {
                return report.alert(.dose, .severe, "Dose: \(lowest.text)." + lowest.remark, used)
            }
        }
    }

    /// The most that a step gives in a span; without a frequency, the least.
    private mutating func total(
        _ step: Directions.Step, _ span: DoseLimit.Span, _ unit: String, kg: Double?
    ) -> Double? {
        let cap = step.dailyMax.flatMap { value($0, unit, kg: kg) }
        var totals = [Double]()
        for part in step.parts {
            let values = part.amounts.compactMap { amount -> Double? in
                guard let value = value(amount, unit, kg: kg) else { return nil }
                if span == .dose {
                    return amount.isPerDay ? part.timesPerDay.map { value / $0 } : value
                }
                let daily =
                    amount.isPerDay ? value : part.timesPerDay.map { $0 * value } ?? cap ?? value
                let days =
                    span == .week && (part.timesPerDay != nil || amount.isPerDay)
                    ? part.daysPerWeek : 1
                return max(value, min(daily, cap ?? daily)) * days
            }
            guard let most = values.max() else { continue }
            // Equal amounts in one unit may add up; "2 tablets (1 g)" says one thing twice.
            if values.contains(where: most.differs)
                || Set(part.amounts.map(\.measure.unit)).count < values.count
            {
                report.skip("The directions give several amounts. Only the largest dose was used.")
            }
            totals.append(most)
        }
        return span == .dose || totals.isEmpty ? totals.max() : totals.reduce(0, +)
    }

    mutating func value(_ amount: Directions.Amount, _ unit: String, kg: Double?) -> Double? {
        var measure = amount.measure
        if !Measure(1, unit).isSubstance { return measure.unit == unit ? measure.value : nil }
        // A combination's tablet goes by its first strength or their sum: 500/125 is 500 or 625 mg.
        let strengths = product.strengths.map(\.amount.value)
        if product.ingredients.count > 1, measure.unit == "mg", !amount.isPerKg,
            let first = strengths.first,
            ![first, strengths.reduce(0, +)].allSatisfy(measure.value.differs)
        {
            measure = Measure(1, "tablet")
        }
        if !measure.isSubstance {
            guard let strength = product.strength(of: ingredient), measure.unit != "drop",
                strength.per == (measure.unit == "ml" ? "ml" : nil)
            else {
                report.skip(
                    "The dose of \(ingredient): the medicine's name gives "
                        + "no strength per \(measure.unit)."
                )
                return nil
            }
            measure = Measure(measure.value * strength.amount.value, strength.amount.unit)
        } else if product.ingredients.count > 1 {
            report.skip(
                "The dose of a combination: give its strengths, and the dose in tablets or mL.")
            return nil
        }
        guard measure.unit == unit else {
            report.skip(
                "The dose of \(ingredient) is in \(measure.unit), and its limit in \(unit).")
            return nil
        }
        return amount.isPerKg ? kg.map { $0 * measure.value } : measure.value
    }
}
