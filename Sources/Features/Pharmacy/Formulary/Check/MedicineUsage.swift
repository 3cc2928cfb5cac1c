/// How many tablets, other pieces or mL a prescription's directions use.
package struct MedicineUsage: Sendable {
    fileprivate let each: Measure
    fileprivate let timesPerDay, daysPerWeek: Double

    /// In the plural.
    package var unit: String {
        ["ml": "mL", "patch": "patches", "suppository": "suppositories"][each.unit] ?? each.unit
            + "s"
    }
    /// The number for one dose.
    package var dose: String {
        each.value < 1 ? "\((each.value * 1_000).rounded() / 1_000)" : each.value.short
    }

    var perDay: Double { each.value * timesPerDay * daysPerWeek / 7 }

    /// The number for a course, rounded up; `nil` unless it is taken daily or weekly.
    package func quantity(days: Int) -> String? {
        guard isRegular else { return nil }
        return (each.value * timesPerDay * (Double(days) * daysPerWeek / 7).rounded(.up) - 1e-9)
            .rounded(.up).short
    }

    fileprivate let isRegular: Bool

    func counts(_ unit: String) -> Bool {
        unit == each.unit || Set([unit, each.unit]) == ["tablet", "capsule"]
    }
}

extension DrugKnowledge {
    /// `nil` unless the directions are one plain amount and frequency, and the strength is known.
    package func usage(of medicine: ProposedMedicine) -> MedicineUsage? {
        let product = product(medicine.text)
        let tokens = Tokens(medicine.dose ?? "")
        let parts = Directions(tokens).parts
        guard parts.count == 1, let part = parts.first, part.amounts.count == 1,
            let amount = part.amounts.first, !amount.isPerKg, let times = part.timesPerDay
        else { return nil }
        var each = amount.measure
        if each.isSubstance {
            guard product.substances.count == 1, product.strengths.count == 1,
                let strength = product.strengths.first, strength.amount.unit == each.unit,
                strength.amount.value > 0,
                let unit = strength.per ?? product.form,
                ["ml", "tablet", "capsule", "suppository"].contains(unit)
            else { return nil }
            each = Measure(each.value / strength.amount.value, unit)
        }
        if amount.isPerDay { each.value /= times }
        // Accept only doses that can be measured, or made by splitting a tablet.
        let pieces = each.value * (each.unit == "tablet" && !product.isModifiedRelease ? 4 : 1)
        guard each.unit == "ml" ? each.value >= 0.005 : !pieces.differs(from: pieces.rounded())
        else { return nil }
        let isWeekly =
            part.daysPerWeek == 1
            && ["/", "a", "every"].contains { tokens.canonical.items.contains([$0, "week"]) }
        return MedicineUsage(
            each: each, timesPerDay: times, daysPerWeek: part.daysPerWeek,
            isRegular: part.unread.isEmpty && (part.daysPerWeek == 7 || isWeekly))
    }
}
