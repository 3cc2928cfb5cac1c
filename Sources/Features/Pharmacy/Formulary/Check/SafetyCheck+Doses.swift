import CairnKit

/// The rules about doses and second orders.
extension SafetyCheck {
    /// Whether `report(medicine:)` has a fatal alert, which only the rules about routes raise.
    func hasFatalRoute(_ medicine: ProposedMedicine) -> Bool {
        var report = SafetyReport(recognised: true, checkedAs: [], source: knowledge.label)
        checkDose(medicine, of: resolve(medicine), beside: [], &report) { check, limits in
            let routes = check.routes(limits)
            check.checkRoutes(routes, limits)
        }
        return report.alerts.contains(where: \.isFatal)
    }

    /// - Parameter rules: what is checked of each ingredient, given its limits.
    func checkDose(
        _ medicine: ProposedMedicine, of product: Product, beside taken: [Taken],
        _ report: inout SafetyReport,
        by rules: (inout DoseCheck, [DoseLimit]) -> Void = { $0.run($1) }
    ) {
        guard !dosed(product).isEmpty else { return }
        let dose = medicine.dose
        var tokens = Tokens(dose ?? "")
        var directions = Directions(tokens)
        let inName = Directions(product.rest)
        let isInName = product.form != "patch" && inName.parts.contains { $0.timesPerDay != nil }
        if isInName, !tokens.items.isEmpty {
            compare(inName, medicine, product, taken, &report, by: rules)
            report.skip("The medicine's name has directions too, which may differ from the dose.")
        }
        if directions.parts.allSatisfy(\.amounts.isEmpty) {
            // The name may hold the dose, as in "methotrexate 250 mg daily". Otherwise one tablet
            // is the least that can be meant.

            if tokens.items.isEmpty, isInName {
                directions = inName
            } else {
                report.skip(
                    dose.map { "The dose \($0.quoted) has no amount that could be read." }
                        ?? "No dose is given.")
                if [nil, "tablet", "capsule", "suppository"].contains(product.form),
                    product.strengths.contains(where: { $0.per == nil })
                {
                    tokens.items = ["1", "tablet", ","] + tokens.items
                }
                return compare(Directions(tokens), medicine, product, taken, &report, by: rules)
            }
        }
        var unread = directions.parts.flatMap(\.unread)
        if medicine.hasSteps, unread.contains("/") {
            // Such steps are read as one, so their amounts are not added up.
            unread.removeAll { $0 == "/" }
            report.skip("The total dose on a day when several steps apply.")
        }
        if !unread.isEmpty {
            report.skip(
                "Part of the dose could not be read: \(unread.joined(separator: " ").quoted).")
        }
        for step in directions.steps {
            for part in step.parts {
                if part.amounts.allSatisfy({ $0.measure.value == 0 }) {
                    report.skip("Part of the dose has no amount that could be read.")
                } else if part.timesPerDay == nil, part.amounts.contains(where: \.isPerDay) {
                    report.skip("The single dose: the directions give only a day's amount.")
                } else if part.timesPerDay == nil, step.dailyMax == nil {
                    report.skip("The daily dose: the directions do not say how often.")
                }
            }
        }
        if directions.steps.count > 1 {
            report.skip("The total dose on a day when one step follows another.")
        }
        compare(directions, medicine, product, taken, &report, by: rules)
    }

    /// The ingredients, or else the groups that have limits, as in "insulin 500 units".
    private func dosed(_ product: Product) -> [String] {
        guard product.ingredients.isEmpty else { return product.ingredients }
        return product.names(.group).filter { !knowledge.allLimits(of: $0).isEmpty }
    }

    private func compare(
        _ directions: Directions, _ medicine: ProposedMedicine, _ product: Product,
        _ taken: [Taken], _ report: inout SafetyReport,
        by rules: (inout DoseCheck, [DoseLimit]) -> Void
    ) {
        for ingredient in dosed(product) {
            var check = DoseCheck(
                ingredient: ingredient, product: product, directions: directions, patient: patient,
                report: report)
            check.others = taken.filter {
                $0.product.ingredients.contains(ingredient) && !$0.product.staysLocal
            }
            let limits = knowledge.allLimits(of: ingredient).filter { limit in
                limit.naiveTo.map { isNew(to: $0, medicine, product, &check.report) } ?? true
            }
            if limits.contains(where: \.needsUnitsInFull) {
                check.abbreviatesUnits = medicine.dose?.contains(/(?i)\di?u(?![a-z])/) == true
            }
            rules(&check, limits)
            report = check.report
        }
    }

    /// Whether a second order of a high-risk ingredient is neither a breakthrough dose nor a
    /// further strength that makes up one dose.
    func isRiskyDuplicate(_ medicine: ProposedMedicine, _ product: Product, of taken: Taken) -> Bool
    {
        let other = taken.entry.item
        func amounts(_ item: ProposedMedicine, _ product: Product) -> [Double] {
            let written = Directions(Tokens(item.dose ?? "")).parts.flatMap(\.amounts)
            let stated =
                product.hasStrength ? product.strengths.map(\.amount) : written.map(\.measure)
            return stated.filter(\.isSubstance).map(\.value)
        }
        return product.substances.contains { substance in
            guard taken.product.ingredients.contains(substance.name),
                !substance.tags.isDisjoint(with: knowledge.highRisk)
            else { return false }
            if !substance.tags.isDisjoint(with: knowledge.breakthrough) {
                return (medicine.isAsNeeded || medicine.isSingle)
                    == (other.isAsNeeded || other.isSingle)
            }
            guard !substance.tags.isDisjoint(with: knowledge.combined) else { return true }
            let both = [amounts(medicine, product), amounts(other, taken.product)]
            return both.contains(where: \.isEmpty) || both[0] == both[1]
        }
    }
}
