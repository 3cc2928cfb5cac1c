import CairnKit

/// What a policy covers and how costs are shared: docs/reference/insurance-plans.md.
/// Amounts are in the minor unit of `currency`.
package struct InsurancePlan: Sendable {
    /// The patient's part of an allowed amount, after the deductible.
    struct Copayment: Sendable {
        var amount: Int64 = 0
        /// Hundredths of a percent of what the fixed amount leaves.
        var basisPoints: Int64 = 0
    }

    /// How the plan treats some services.
    struct Service: Sendable {
        var name: String?
        var codes: [ServiceCode] = []
        var categories: [ServiceCode] = []
        var coverage = Coverage.covered
        /// The most that is allowed for one unit.
        var tariff: Int64?
        /// Overrides the plan's co-payment.
        var copayment: Copayment?
        var hasDeductible = true
        var needsAuthorisation = false
        /// More units than this on a day are an outlier.
        var quantityMax: Int?
    }

    /// Whether the plan pays for a service, or an officer decides.
    package enum Coverage: String, CaseIterable, Sendable { case covered, excluded, review }

    /// What happens to a claim whose total is not the sum of its lines.
    package enum TotalRule: String, CaseIterable, Sendable { case lower, lines, review, deny }

    /// A service that includes others.
    struct Bundle: Sendable {
        let code: ServiceCode
        let parts: [ServiceCode]
    }

    /// Beyond these, a claim goes to an officer.
    struct Thresholds: Sendable {
        var amount: Int64?
        /// Units of one service on a day, drugs aside.
        var quantity = 20
        var patientClaimsPerDay = 10
        var providerClaimsPerDay: Int?
    }

    package internal(set) var id: String
    package internal(set) var name: String
    /// `nil` for a plan without amounts, which pays in any currency.
    package internal(set) var currency: String?
    /// The text from which the plan was read.
    package internal(set) var json: [UInt8]
    /// For each calendar year.
    package internal(set) var deductible: Int64 = 0
    /// The most that the insurer pays for the services of a calendar year.
    package internal(set) var annualLimit: Int64?

    var copayment = Copayment()
    var services: [Service] = []
    var otherServices = Coverage.covered
    var totalRule = TotalRule.lower
    var bundles = InsurancePlan.panels
    var thresholds = Thresholds()

    /// Covers every service at the billed price.
    package static let standard = InsurancePlan(
        id: "standard", name: "Standard", currency: nil,
        json: Array(#"{"id":"standard","name":"Standard"}"#.utf8))

    /// The bundles of a plan that lists none: the lipid and electrolyte panels.
    private static let panels = [
        ["80061", "82465", "83718", "84478"], ["80051", "82374", "82435", "84132", "84295"],
        ["57698-3", "2093-3", "2085-9", "2571-8"],
    ].map { Bundle(code: ServiceCode($0[0]), parts: $0.dropFirst().map { ServiceCode($0) }) }

    /// The first entry that names one of the codes, else one of the categories, else the default.
    func service(codes: [ServiceCode], categories: [ServiceCode]) -> Service {
        services.first { $0.codes.contains(where: codes.matches) }
            ?? services.first { $0.categories.contains(where: categories.matches) }
            ?? Service(coverage: otherServices)
    }

    /// The terms in sentences, for the patient who signs them.
    package var terms: [String] {
        var terms: [String] = []
        if deductible > 0 {
            terms.append(
                localized(
                    "The patient pays the first \(Local.number(money(deductible))) each year."))
        }
        if let words = words(copayment, isPerLine: false) {
            terms.append(localized("The patient pays \(words)."))
        }
        if let annualLimit {
            terms.append(
                localized("The insurer pays at most \(Local.number(money(annualLimit))) a year."))
        }
        terms += services.map { service in
            let names = service.codes.map(\.code) + service.categories.map { $0.code.lowercased() }
            return "\(service.name ?? names.joined(separator: ", ")): \(words(service))."
        }
        let others = services.isEmpty ? localized("All services") : localized("Other services")
        return terms + ["\(others): \(words(Service(coverage: otherServices)))."]
    }

    /// An amount in the plan's currency.
    package func money(_ minor: Int64) -> Money { Money(minor: minor, currency: currency ?? "USD") }

    func words(_ service: Service) -> String {
        guard service.coverage != .excluded else { return localized("not covered") }
        let parts: [String?] = [
            service.coverage == .review ? localized("decided case by case") : localized("covered"),
            service.tariff.map { localized("up to \(Local.number(money($0))) each") },
            service.copayment.map {
                words($0, isPerLine: true).map { localized("the patient pays \($0)") }
                    ?? localized("no co-payment")
            },
            service.hasDeductible ? nil : localized("no deductible"),
            service.needsAuthorisation ? localized("needs prior authorisation") : nil,
        ]
        return parts.compactMap { $0 }.joined(separator: ", ")
    }

    private func words(_ copayment: Copayment, isPerLine: Bool) -> String? {
        let amount = Local.number(money(copayment.amount))
        let fixed =
            isPerLine ? localized("\(amount) for each line") : localized("\(amount) for each claim")
        var percent = Money(minor: copayment.basisPoints, currency: "USD").decimalText
        if percent.hasSuffix(".00") { percent.removeLast(3) }
        let parts: [String?] = [
            copayment.amount > 0 ? fixed : nil,
            copayment.basisPoints > 0 ? localized("\(percent)% of the remaining cost") : nil,
        ]
        let words = Local.list(parts.compactMap { $0 })
        return words.isEmpty ? nil : words
    }
}
