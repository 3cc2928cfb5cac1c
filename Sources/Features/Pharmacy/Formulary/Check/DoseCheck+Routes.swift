/// The rules about how a medicine is given, which include the NHS's never events.
extension DoseCheck {
    /// A rule about a route needs that route to be named: "injection" is none.
    mutating func checkRoutes(_ routes: Set<String>, _ all: [DoseLimit]) {
        for route in routes.sorted() {
            for limit in all where limit.routes.contains(route) {
                if limit.isFatal {
                    report.fatal(
                        "\(ingredient) can kill by the \(route) route", source: limit.origin.source)
                }
            }
        }
        if directions.isBolus, let limit = all.first(where: \.mustBeDiluted) {
            report.fatal("\(ingredient) can kill as a bolus", source: limit.origin.source)
        }
        let injected = directions.routes.intersection(Vocabulary.parenteralRoutes).min()
        // Directions that also name the mouth offer a choice of products.
        if product.route == "oral", !directions.routes.contains("oral"), let injected {
            // Among other words, "IV" may be a stage or an earlier treatment.
            if directions.parts.allSatisfy(\.unread.isEmpty) {
                report.fatal("an oral form of \(ingredient) can kill by the \(injected) route")
            } else {
                report.alert(
                    .dose, .severe,
                    "Route: \(ingredient) must not be given by the \(injected) route.")
            }
        }
        let bounds = all.filter { !$0.maxima.isEmpty }
        if directions.routes.isEmpty, [nil, "injected"].contains(product.route),
            all.contains(where: \.isFatal), !bounds.isEmpty,
            !bounds.contains(where: { $0.covers("oral") }), !directions.parts.isEmpty
        {
            report.alert(
                .dose, .severe, "Route: state how \(ingredient) is given. Some routes kill.")
        }
    }

    /// - Parameter limits: those that fit the patient and cover the route.
    mutating func checkPreparation(by route: String, _ limits: [DoseLimit]) {
        for limit in limits {
            for text in faults(by: route, limit) {
                report.alert(.dose, .severe, text, source: limit.origin.source)
            }
        }
    }

    private func faults(by route: String, _ limit: DoseLimit) -> [String] {
        var faults = [String]()
        if limit.isAvoided, !limit.bands.isEmpty {
            faults.append("Dose: \(ingredient) should not be given at this age or weight.")
        } else if limit.isAvoided, limit.routes.contains(route) {
            faults.append(
                "Route: \(ingredient) must not be given by the \(route) route." + limit.remark)
        }
        if limit.mustBeDiluted, !directions.isInfused, !directions.isBolus {
            faults.append("Route: \(ingredient) must be diluted. State the dilution and the rate.")
        }
        if limit.needsUnitsInFull, abbreviatesUnits {
            faults.append(
                "Dose: write the units of \(ingredient) in full. U and IU are read as digits.")
        }
        if let most = limit.perHour, let rate = highestRate(in: most.unit), rate.exceeds(most.value)
        {
            faults.append(
                "Dose: \(Measure(rate, most.unit).words) of \(ingredient) an hour is above the "
                    + "limit of \(most.words)." + limit.remark)
        }
        if let most = limit.perMillilitre, limit.routes.contains(route), !directions.isInfused,
            let strength = product.strength(of: ingredient), strength.per == "ml",
            strength.amount.unit == most.unit, strength.amount.value.exceeds(most.value)
        {
            faults.append(
                "Dose: \(strength.amount.words) of \(ingredient) in each mL is above the limit of "
                    + "\(most.words).")
        }
        return faults
    }

    /// By the patch's strength, or by the directions.
    func highestRate(in unit: String) -> Double? {
        let amounts = directions.parts.flatMap(\.amounts)
        let patches = amounts.filter { $0.measure.unit == "patch" }.map(\.measure.value).max() ?? 1
        let ofPatches = product.strengths.filter { $0.per == "hour" && $0.amount.unit == unit }
            .map { $0.amount.value * patches }
        let written = directions.parts.flatMap { part -> [Double] in
            let times = directions.durationHours.map { 24 / $0 } ?? part.timesPerDay ?? 0
            guard times.isFinite, times >= 24 || directions.durationHours != nil else { return [] }
            return part.amounts.filter { $0.measure.unit == unit && !$0.isPerKg && !$0.isPerDay }
                .map { $0.measure.value * times / 24 }
        }
        return (ofPatches + written).max()
    }
}

extension DoseLimit {
    /// For the end of an alert that only patients without earlier treatment get.
    var remark: String {
        naiveTo.map { " No earlier treatment with \($0) at a similar dose is recorded." } ?? ""
    }
}
