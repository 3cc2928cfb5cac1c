package import CairnKit

/// A Patient's names and birth details, as one member sends them to another for comparison.
package struct PatientName: Codable, Sendable {
    /// How far two Patients agree.
    package enum Likeness: Comparable, Sendable {
        /// Their records would not be shown as one patient's, even if she confirmed it.
        case different
        /// The given names may be one person's, but also those of twins.
        case similar
        /// The given names agree, and the family names do not.
        case sameGivenNames
        case same
    }

    private let demographics: Demographics

    package init(_ patient: JSONView) {
        var reduced = Demographics(patient).forOtherMembers
        reduced.numbers = []
        reduced.gender = nil
        demographics = reduced
    }

    /// Compares it with a local Patient.
    package func likeness(to patient: JSONView) -> Likeness {
        guard demographics.isWithinLimits else { return .different }
        let other = Demographics(patient)
        let comparison = Comparison(demographics, other)
        let orders = Set([demographics.birthOrder, other.birthOrder].compactMap(\.self))
        guard comparison.isPlausible, orders.count < 2 else { return .different }
        guard comparison.given == .same else { return .similar }
        return comparison.family == .same ? .same : .sameGivenNames
    }
}
