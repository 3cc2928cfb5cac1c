package import CairnKit

/// One dose that was given, or is about to be.
package struct GivenDose: Sendable {
    let medicine: ProposedMedicine
    /// When it was given.
    package let atMs: Int64
    /// The reference of its prescription.
    package let order: String?
    /// `nil` if it is not stored yet.
    let record: Identifier?

    /// - Parameters:
    ///   - medicine: a resource that names it.
    ///   - amount: such as "500 mg" or "2 tablets".
    ///   - route: a CodeableConcept. Without one, the route is that of the directions.
    package init(
        of medicine: JSONView, amount: String?, route: JSONView?, atMs: Int64, order: String?,
        record: Identifier? = nil
    ) {
        let named = ProposedMedicine(resource: medicine)
        let routes =
            route.map(Vocabulary.routes(in:)) ?? Array(Directions(Tokens(named.dose ?? "")).routes)
        self.medicine = named.with(dose: ([amount ?? ""] + routes.sorted()).joined(separator: " "))
        self.atMs = atMs
        self.order = order
        self.record = record
    }
}

extension ProposedMedicine {
    /// The names under which its doses are remembered, whatever its brand and strength. What the
    /// formulary lacks has its own words, and what is hardly absorbed is kept apart.
    package func ingredients(_ services: FeatureServices) throws -> Set<String> {
        guard !text.isEmpty || !codings.isEmpty else { return [] }
        let product = try SafetyCheck(self, MedicationProfile(nowMs: 0), services).resolve(self)
        let names =
            product.ingredients.isEmpty
            ? [product.unknownName ?? name.lowercased()] : product.ingredients
        return Set(product.staysLocal ? names.map { "local \($0)" } : names)
    }
}

extension SafetyAlert {
    /// Stands for all that doses add which the nurse may not read, and names none.
    package static let hiddenDoses = SafetyAlert(
        kind: .dose, severity: .severe,
        text: "Dose: together with doses that you may not read, this may be too much or too "
            + "soon. Ask a doctor first.")
}

/// Adds up doses by ingredient, across prescriptions and routes.
extension SafetyCheck {
    private typealias Bound = (most: Measure, span: DoseLimit.Span)
    private typealias Amount = (dose: GivenDose, value: Double)

    /// Doses under different prescriptions that are this close count as one.
    private static let togetherMs = Duration.minutes(210).signedMs

    /// `notChecked` has only the doses that could not be added.
    ///
    /// - Parameter hidden: count too, but the report says no more of them than that they matter.
    func report(
        giving dose: GivenDose, after shown: [GivenDose], hidden: [GivenDose],
        prescribed: ProposedMedicine
    ) -> SafetyReport {
        var report = totals(giving: dose, after: shown, prescribed: prescribed)
        guard !hidden.isEmpty else { return report }
        let whole = totals(giving: dose, after: shown + hidden, prescribed: prescribed)
        if whole.alerts != report.alerts || whole.notChecked != report.notChecked {
            report.alerts.append(.hiddenDoses)
        }
        return report
    }

    private func totals(
        giving dose: GivenDose, after all: [GivenDose], prescribed: ProposedMedicine
    )
        -> SafetyReport
    {
        let product = resolve(dose.medicine)
        var report = SafetyReport(
            recognised: product.isRecognised, checkedAs: product.ingredients,
            source: knowledge.label)
        guard !product.staysLocal else { return report }
        let near = all.filter { abs($0.atMs - dose.atMs) < Duration.days(7).signedMs }
            .map { (dose: $0, product: resolve($0.medicine)) }
        for (other, product) in near
        where other.order != dose.order && other.medicine.text.isEmpty && !product.isRecognised
            && abs(other.atMs - dose.atMs) < Duration.days(1).signedMs
        {
            report.skip("A recent dose names no medicine that can be read. Check the total.")
        }
        for ingredient in product.ingredients.isEmpty ? [prescribed.name] : product.ingredients {
            let same = near.filter {
                $0.dose.order == dose.order
                    || $0.product.ingredients.contains(ingredient) && !$0.product.staysLocal
            }
            var check = self.check(ingredient, product, dose.medicine)
            let limits = knowledge.allLimits(of: ingredient).filter { $0.naiveTo == nil }
            let maxima = check.routes(limits).flatMap { route in
                check.applicable(limits.filter { $0.covers(route) }, "").flatMap(\.maxima)
            }
            let bounds = bounds(maxima, self.check(ingredient, product, prescribed))
            for bound in bounds {
                compare([(dose, product)] + same, of: ingredient, with: bound, prescribed, &report)
            }
            if bounds.isEmpty, same.contains(where: { isTogether($0.dose, dose) }) {
                report.skip("Another prescription's dose of \(ingredient) was given just before.")
            }
        }
        return report
    }

    private func check(_ ingredient: String, _ product: Product, _ medicine: ProposedMedicine)
        -> DoseCheck
    {
        DoseCheck(
            ingredient: ingredient, product: product,
            directions: Directions(Tokens(medicine.dose ?? "")), patient: patient,
            report: SafetyReport(recognised: true, checkedAs: [], source: ""))
    }

    /// The formulary's limits and the prescription's own, the lowest first. A prescription that
    /// exceeds a limit has an alert of its own, so its amount takes the limit's place.
    private func bounds(_ maxima: [DoseLimit.Maximum], _ order: DoseCheck) -> [Bound] {
        var order = order
        var bounds = [Bound]()
        for maximum in maxima {
            guard let factor = maximum.isPerKg ? order.weightKg() : 1 else { continue }
            let limit = maximum.amount.value * factor * (maximum.isPerKg ? DoseCheck.rounding : 1)
            let most = max(limit, order.most(in: maximum) ?? 0)
            bounds.append((Measure(most, maximum.amount.unit), maximum.span))
        }
        for own in order.directions.steps.compactMap(\.dailyMax) {
            let strength = order.product.strength(of: order.ingredient)
            for case let unit? in [strength?.amount.unit, own.measure.unit] {
                guard let most = order.value(own, unit, kg: patient.weight?.kg) else { continue }
                bounds.append((Measure(most, unit), .day))
                break
            }
        }
        return bounds.sorted { $0.most.value < $1.most.value }
    }

    private func isTogether(_ other: GivenDose, _ dose: GivenDose) -> Bool {
        other.order != dose.order && abs(other.atMs - dose.atMs) < Self.togetherMs
    }

    /// - Parameter doses: the new one first.
    private func compare(
        _ doses: [(dose: GivenDose, product: Product)], of ingredient: String, with bound: Bound,
        _ prescribed: ProposedMedicine, _ report: inout SafetyReport
    ) {
        let (most, span) = bound
        let new = doses[0].dose
        // A scheduled round may run an hour early, but an as-needed limit is strict.
        let hours = span == .week ? 6 * 24 : prescribed.isAsNeeded ? 24 : 23
        let lengthMs = Duration.hours(hours).signedMs
        let counted =
            doses.prefix(1)
            + doses.dropFirst().filter {
                span == .dose ? isTogether($0.dose, new) : abs($0.dose.atMs - new.atMs) < lengthMs
            }
        var amounts = [Amount]()
        for (dose, product) in counted {
            var check = self.check(ingredient, product, dose.medicine)
            if let value = check.most(in: .init(amount: most, isPerKg: false, span: .dose)) {
                amounts.append((dose, value))
            } else if counted.count > 1 {
                report.skip("A dose of \(ingredient) could not be added up. Check the total.")
            }
        }
        // A dose that is recorded late also counts in the periods that end after it.
        let periods = amounts.filter { $0.dose.atMs >= new.atMs }.map { last in
            amounts.filter {
                span == .dose || (0..<lengthMs).contains(last.dose.atMs - $0.dose.atMs)
            }
        }
        func sum(_ period: [Amount]) -> Double { period.map(\.value).reduce(0, +) }
        guard let fullest = periods.max(by: { sum($0) < sum($1) }), sum(fullest).exceeds(most.value)
        else { return }
        let short = fullest.count > 1 ? "within four hours" : "in one dose"
        let period = span == .dose ? short : span == .day ? "in 24 hours" : "in a week"
        let subject = " of \(ingredient) \(period), "
        guard !report.alerts.contains(where: { $0.text.contains(subject) }) else { return }
        report.alert(
            .dose, .severe,
            "Dose: this makes \(Measure(sum(fullest), most.unit).words)\(subject)"
                + "and the limit is \(most.words).",
            fullest.compactMap(\.dose.record))
    }
}
