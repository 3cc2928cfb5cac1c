import CairnKit

/// Signs that an officer should look at a claim.
struct FraudIndicators {
    /// A visit's or a dispense's time is widened by this, since the claim may count days in another
    /// time zone.
    private static let toleranceMs = Duration.days(1).signedMs

    private typealias Period = (startMs: Int64, endMs: Int64)

    private let plan: InsurancePlan
    private let claim: ClaimContent
    private let facts: ClaimFacts
    private let deathDay: String?
    private let visits: [Period]
    private let supplies: [(codes: [ServiceCode], quantity: ExactDecimal?, period: Period)]
    /// The billed days of this claim that no other claim has.
    private let own: [ClaimLine]
    /// Those and the services of the patient's other claims, by code.
    private let billed: [String: [BilledService]]

    init(plan: InsurancePlan, claim: ClaimContent, facts: ClaimFacts) {
        self.plan = plan
        self.claim = claim
        self.facts = facts
        func cited(_ types: String...) -> [JSONView] {
            facts.citedRecords.filter { types.contains($0.resourceType ?? "") }
        }
        deathDay = ServiceDay.last(
            of: facts.deathDay ?? cited("Patient").first.flatMap { Death(of: $0) }?.time)
        visits = cited("Encounter").filter(\.counts).map { visit in
            let period = visit.period("period")
            let start = period?.start.flatMap(FHIRTime.range)
            let isOver = visit["status"]?.isString("finished") == true
            return (start?.lowMs ?? .min, period?.endMs ?? (isOver ? start?.highMs : nil) ?? .max)
        }
        supplies = cited("MedicationDispense", "MedicationAdministration").filter {
            $0["status"]?.isString("completed") == true
        }.map { supply in
            let time = supply["whenHandedOver"]?.string.flatMap(FHIRTime.range)
            return (
                ServiceCode.all(in: supply["medicationCodeableConcept"]),
                supply.quantity("quantity")?.digits.flatMap { ExactDecimal(amount: $0) },
                (time?.lowMs ?? .min, time?.highMs ?? .max)
            )
        }
        let own = claim.lines.flatMap(\.days).filter { line in
            line.identity.map { !facts.duplicates.contains($0) } ?? false
        }
        var billed = facts.services
        for line in own { billed[line.code, default: []].append(BilledService(line)) }
        self.own = own
        self.billed = billed
    }

    /// - Parameter line: one of `ClaimLine.days`.
    func raised(by line: ClaimLine, _ service: InsurancePlan.Service) -> [AdjudicationReason] {
        guard line.billed > 0 || claim.use != .claim else { return [] }
        let isDrug = claim.type == "pharmacy" || line.codes.contains(where: \.isDrug)
        let isDone = claim.use == .claim
        // A period that is priced once does not say on which of its inner days she was seen.
        let isVisited = [line.day, line.lastDay].allSatisfy { day in
            visits.contains { Self.isNear($0, day) }
        }
        let signs: [(Bool, AdjudicationReason)] = [
            (!facts.hasPolicy, .noPolicy),
            (isDone && !isDrug && !isVisited, .noEncounter),
            (isAfterDeath(line), .afterDeath), (!isCovered(line), .outsideCoverage),
            (isDone && isDrug && !isSupplied(line), .notDispensed),
            (isUnbundled(line), .unbundling),
            (isOutlier(line, service, isDrug: isDrug), .outlierVolume),
        ]
        return signs.filter(\.0).map(\.1)
    }

    /// Whether the patient was alive and insured on all of a line's days.
    func isInsured(_ line: ClaimLine) -> Bool { isCovered(line) && !isAfterDeath(line) }

    private func isAfterDeath(_ line: ClaimLine) -> Bool { line.lastDay > deathDay ?? line.lastDay }

    private func isCovered(_ line: ClaimLine) -> Bool {
        line.day >= ServiceDay.first(of: facts.coverageStart) ?? line.day
            && line.lastDay <= ServiceDay.last(of: facts.coverageEnd) ?? line.lastDay
    }

    private static func isNear(_ period: Period, _ day: String) -> Bool {
        guard let (low, high) = FHIRTime.range(day) else { return false }
        return period.startMs <= high + toleranceMs && period.endMs >= low - toleranceMs
    }

    private func isSupplied(_ line: ClaimLine) -> Bool {
        let supplies = supplies.filter { Self.isNear($0.period, line.day) }
        let named = supplies.filter { $0.codes.contains(where: line.codes.matches) }
        guard !named.isEmpty else {
            // The line may be a fee, or a drug that the dispense names only by reference.
            let isNamed = line.codes.contains(where: \.isDrug)
            return supplies.contains { !isNamed || $0.codes.isEmpty }
        }
        let thousandths = named.map { $0.quantity?.rounded(places: 3)?.value ?? Money.minorMax }
        let supplied = thousandths.reduce(0) { min($0 + $1, Money.minorMax) }
        return line.quantity.rounded(places: 3)?.value ?? .max <= supplied
    }

    /// A part is billed on one day with its bundle, or with another part.
    private func isUnbundled(_ line: ClaimLine) -> Bool {
        plan.bundles.contains { bundle in
            let members = [bundle.code] + bundle.parts
            guard members.contains(where: line.codes.matches) else { return false }
            let near = own.filter { BilledService($0).sharesDay(with: line) }
            let found = members.filter { member in
                near.contains { $0.codes.matches(member) }
                    || facts.services[member.code, default: []].contains {
                        $0.sharesDay(with: line)
                    }
            }
            return found.count > 1
        }
    }

    private func isOutlier(_ line: ClaimLine, _ service: InsurancePlan.Service, isDrug: Bool)
        -> Bool
    {
        let limits = plan.thresholds
        if facts.patientClaims[line.day, default: 0] >= limits.patientClaimsPerDay
            || facts.providerClaimsThatDay >= limits.providerClaimsPerDay ?? .max
        {
            return true
        }
        guard let most = service.quantityMax ?? (isDrug ? nil : limits.quantity) else {
            return false
        }
        // A line counts as at least one unit, and a period that is priced once on its first day.
        let units = billed[line.code, default: []].filter { $0.day == line.day }
            .reduce(Int64(0)) { min($0 + max(1_000, $1.thousandths), Money.minorMax) }
        return ExactDecimal(max(units, line.thousandths), places: 3) > ExactDecimal(most)
    }
}
