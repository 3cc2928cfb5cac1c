/// An amount of a medicine. Masses are in mg.
struct Measure: Sendable {
    var value: Double
    let unit: String

    /// As elements of a pattern.
    static let units = "mg|g|mcg|unit|mmol|meq"
    static let pieces = "tablet|capsule|puff|patch|suppository|sachet|spray"

    init(_ value: Double, _ unit: String) {
        let factor = ["g": 1_000, "mcg": 0.001][unit]
        self.value = value * (factor ?? 1)
        self.unit = factor == nil ? unit : "mg"
    }

    var isSubstance: Bool { ["mg", "unit", "mmol", "meq"].contains(unit) }

    var words: String {
        if unit == "mg", value < 1 { return "\((value * 1_000).short) micrograms" }
        return "\(value.short) \(["unit", "puff"].contains(unit) ? unit + "s" : unit)"
    }
}

extension Double {
    /// With at most two decimals, and no trailing zero.
    var short: String {
        let text = "\((self * 100).rounded() / 100)"
        return text.hasSuffix(".0") ? String(text.dropLast(2)) : text
    }

    /// Greater by more than a rounding error.
    func exceeds(_ other: Double) -> Bool { self > other * (1 + 1e-9) }
    func differs(from other: Double) -> Bool { exceeds(other) || other.exceeds(self) }
}

/// How much of an ingredient a product has.
struct Strength: Sendable {
    let amount: Measure
    /// `ml`, `g`, `kg`, `hour` or `%`; `nil` for one tablet, puff or other piece.
    let per: String?

    /// Those of a product's text, in order.
    static func all(in text: Tokens, isCombination: Bool) -> [Strength] {
        var tokens = text
        var found = [Strength]()
        let units = Measure.units
        if isCombination {
            // 875/125 mg, and 30/500, which is in mg unless it is inhaled.
            let usual = text.items.contains { $0.hasPrefix("inhal") } ? "mcg" : "mg"
            tokens.replace("# /|- # \(units)?") { _, words in
                let unit = words[3].isEmpty ? usual : words[3]
                return [words[0], unit, "/", words[2], unit]
            }
            tokens.replace("# \(units) /|-|+ # \(units) /|in #? ml") { _, words in
                (Array(words[...1]) + words[5...] + words[3...]).filter { !$0.isEmpty }
            }
        }
        tokens.replace("# %") { numbers, _ in ["\(numbers[0] * 10)", "mg", "/", "%"] }
        tokens.replace("# \(units) /|in #? ml|g|kg|hour|%") { numbers, words in
            let divisor = numbers.dropFirst().first ?? 1
            return divisor > 0 ? ["\(numbers[0] / divisor)", words[1], "/" + words[4]] : []
        }
        tokens.take("# \(units) /ml|/g|/kg|/hour|/%?") { numbers, words in
            // After a concentration, grams are the size of the tube.
            if words[1] == "g", words[2].isEmpty, found.last?.per != nil { return }
            let per = words[2].isEmpty ? nil : String(words[2].dropFirst())
            found.append(Strength(amount: Measure(numbers[0], words[1]), per: per))
        }
        return found
    }

    func matches(_ other: Strength) -> Bool {
        let bases = Set([per, other.per])
        return amount.unit == other.amount.unit && !amount.value.differs(from: other.amount.value)
            && (bases.count == 1 || bases == ["%", "g"] || bases == ["%", "ml"])
    }
}
