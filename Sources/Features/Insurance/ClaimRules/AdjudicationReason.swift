import CairnKit

/// Why a claim or a line was not simply paid as billed.
package enum AdjudicationReason: String, Sendable, Codable, CaseIterable {
    case duplicate
    case notCovered = "not-covered"
    case notInsured = "not-insured"
    case authorisationRequired = "authorisation-required"
    case aboveTariff = "above-tariff"
    case priceMismatch = "price-mismatch"
    case deductible, copayment
    case annualLimit = "annual-limit"
    case otherPayer = "other-payer"
    case noPrice = "no-price"
    case totalMismatch = "total-mismatch"
    case rounded, currency
    case officer = "officer-decision"
    case needsReview = "needs-review"
    case highAmount = "high-amount"
    case primaryUnknown = "primary-unknown"
    case overlap
    case unclearPeriod = "unclear-period"
    case refundOpen = "refund-open"
    case noPolicy = "no-policy"
    case noEncounter = "no-encounter"
    case afterDeath = "after-death"
    case outsideCoverage = "outside-coverage"
    case notDispensed = "not-dispensed"
    case unbundling
    case outlierVolume = "outlier-volume"

    /// The code system of the raw values.
    package static let system = "urn:cairn:adjudication-reason"

    /// Whether it is a fraud indicator, which sends a claim to an officer and denies nothing.
    package var isIndicator: Bool {
        switch self {
        case .noPolicy, .noEncounter, .afterDeath, .outsideCoverage, .notDispensed, .unbundling,
            .outlierVolume:
            true
        default: false
        }
    }

    /// Whether it sends a claim to an officer.
    package var needsOfficer: Bool {
        switch self {
        case .needsReview, .highAmount, .primaryUnknown, .overlap, .unclearPeriod, .refundOpen: true
        default: isIndicator
        }
    }

    /// A sentence that a patient can read.
    package var words: String {
        switch self {
        case .duplicate: translatable("This service has already been claimed.")
        case .notCovered: translatable("The plan does not cover this service.")
        case .notInsured:
            translatable("Days outside this policy's cover must be billed separately.")
        case .authorisationRequired:
            translatable("This service needs the insurer's approval in advance.")
        case .aboveTariff: translatable("The price is above the plan's tariff.")
        case .priceMismatch:
            translatable("The amount is more than the quantity times the unit price.")
        case .deductible: translatable("Part of the cost counts towards the yearly deductible.")
        case .copayment: translatable("The plan has a co-payment for this service.")
        case .annualLimit: translatable("The plan's yearly limit has been reached.")
        case .otherPayer: translatable("Another insurer has paid part of the cost.")
        case .noPrice: translatable("Nothing is billed for this line.")
        case .totalMismatch: translatable("The claim's total differs from the sum of its lines.")
        case .rounded: translatable("An amount was rounded to the currency's smallest unit.")
        case .currency: translatable("The claim is not in the plan's currency.")
        case .officer: translatable("An officer of the insurer set the amount.")
        case .needsReview: translatable("The insurer decides on this service case by case.")
        case .highAmount: translatable("The insurer checks every claim of this size.")
        case .primaryUnknown: translatable("The claim does not show what the first insurer paid.")
        case .overlap: translatable("The same service is also billed for some of these days.")
        case .unclearPeriod: translatable("The claim does not show on which days this was done.")
        case .refundOpen: translatable("An earlier payment for this service is yet to be refunded.")
        case .noPolicy: translatable("The insurer has no signed policy for this patient.")
        case .noEncounter: "The claim cites no visit on the day of this service."
        case .afterDeath: "The service is dated after the patient's recorded death."
        case .outsideCoverage: translatable("The service is dated outside the policy's period.")
        case .notDispensed: "The claim cites no dispense of this drug in this quantity."
        case .unbundling: "Services that have one code together are billed separately."
        case .outlierVolume: "The number of services on this day is unusually high."
        }
    }
}
