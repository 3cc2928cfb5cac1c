import CairnKit
import Foundation

extension PrivacyBudget {
    /// Of a new study.
    package static let standard = "1"
    /// A query costs this part of the budget unless the researcher says otherwise.
    private static let queriesByDefault: UInt64 = 10

    /// The default epsilon of each part of a query, in thousandths: the whole query costs a tenth
    /// of the budget, or less where that would give a part more than `limit`.
    package static func share(of budget: UInt64, parts: Int, atMost limit: UInt64) -> UInt64 {
        min(limit, max(1, budget / queriesByDefault / UInt64(max(1, parts))))
    }

    /// What a budget permits, for approvers and patients.
    ///
    /// No test tells two possibilities of even odds apart more often than e^ε / (1 + e^ε)
    /// (Kairouz, Oh and Viswanath, "The Composition Theorem for Differential Privacy", 2015).
    package static func meaning(_ thousandths: UInt64) -> String {
        let percent = Int((100 / (1 + exp(-Double(thousandths) / 1_000))).rounded(.up))

        let effect =
            percent < 100
            ? localized(
                """
                somebody who could only toss a coin about one fact in a patient's records, such \
                as a diagnosis, can guess it right at most \(percent) times in 100 from all of \
                the study's statistics
                """
            )
            : localized(
                """
                a researcher who spends it all on one fact in a patient's records, such as a \
                diagnosis, may learn it almost for certain
                """
            )
        return localized(
            """
            With a privacy budget of \(text(thousandths)), \(effect). That holds however many \
            providers have the fact on record. Each further study adds to it, and so does being \
            registered twice at one provider. Extracts are not covered.
            """
        )
    }
}
