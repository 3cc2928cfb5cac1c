import Foundation

/// What the command line and the console say about a model.
extension FittedModel {
    /// Such as "Logistic regression, about 900 patients".
    var summary: String {
        (specification.family == .linear ? "Linear" : "Logistic")
            + " regression, about \(patients) patients"
    }

    /// The head and the rows of its estimates; empty if it has none. A comparison shows only the
    /// treatment, since the other coefficients are not adjusted for their own confounders.
    var table: [[String]] {
        var rows = coefficients.map { ($0.name, $0) }
        if specification.isComparison {
            let adjusted = coefficients.count > 2 ? [("Adjusted", coefficients[1])] : []
            rows = (crude.map { [("Crude", $0)] } ?? []) + adjusted
        }
        guard !rows.isEmpty else { return [] }
        let isLogistic = specification.family == .logistic
        let head = ["Term", "Coefficient (95% CI)", "Standard error", "From noise"]
        return [head + (isLogistic ? ["Odds ratio (95% CI)"] : [])]
            + rows.map { name, row in
                [
                    name, row.estimate.words, row.standardError.significant,
                    row.noiseError.significant,
                ]
                    + (isLogistic ? [row.oddsRatio?.words ?? ""] : [])
            }
    }

    /// Its specification and provenance.
    var facts: [(name: String, value: String)] {
        func line(_ variable: Variable) -> String {
            variable.name == variable.definition
                ? variable.name : "\(variable.name): \(variable.definition)"
        }
        var facts = [("Outcome", line(specification.outcome))]
        for (place, covariate) in specification.covariates.enumerated() {
            let isTreatment = place == 0 && specification.isComparison
            facts.append((isTreatment ? "Treatment" : "Covariate", line(covariate)))
            if isTreatment, let other = specification.comparator {
                facts.append(("Comparator", line(other)))
            }
        }
        let rounds = "\(privacy.rounds) \(privacy.rounds == 1 ? "round" : "rounds")"
        return facts + [
            ("Cohort", specification.cohort.words), ("Study", studyTitle),
            ("Members", members.joined(separator: ", ")),
            ("Privacy cost", "epsilon \(privacy.epsilon.exact) in \(rounds)"),
            ("Fitted", "\(created.prefix(10)), at block \(ledgerHeight)"), ("Model", id),
        ]
    }
}

extension FittedModel.Estimate {
    /// Such as "1.52 (1.1 to 2.09)".
    var words: String { "\(value.significant) (\(low.significant) to \(high.significant))" }
}

extension Double {
    /// With four significant digits.
    var significant: String { String(format: "%.4g", self) }
    /// As it was typed.
    var exact: String { String(format: "%.15g", self) }
}
