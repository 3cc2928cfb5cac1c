import CairnKit

extension InsurancePlan {
    /// Applies the plan line by line. With a review, the result is never pending.
    package func adjudicate(
        _ claim: ClaimContent, _ facts: ClaimFacts = ClaimFacts(), review: OfficerReview? = nil
    ) -> Adjudication {
        var adjudicator = Adjudicator(plan: self, claim: claim, facts: facts, review: review)
        return adjudicator.run()
    }
}

/// One pass over a claim's lines, with what is left of deductible, limit and co-payment.
private struct Adjudicator {
    private let plan: InsurancePlan
    private let claim: ClaimContent
    private let facts: ClaimFacts
    private let review: OfficerReview?
    private let paidByOthers: [Int: Int64]?
    private var result: Adjudication
    private var identities: Set<String> = []
    private var authorisations: [String: Int]
    private var copayLeft: Int64
    private var benefitLeft: Int64

    /// Reasons that send a claim to an officer, beside the fraud indicators.
    private static let referrals: Set<AdjudicationReason> = [
        .needsReview, .highAmount, .primaryUnknown,
    ]

    init(plan: InsurancePlan, claim: ClaimContent, facts: ClaimFacts, review: OfficerReview?) {
        self.plan = plan
        self.claim = claim
        self.facts = facts
        self.review = review
        result = Adjudication(use: claim.use, currency: claim.currency)
        authorisations = facts.authorisations
        copayLeft = plan.copayment.amount
        benefitLeft = max(0, review?.benefitMax ?? .max)
        let cited = facts.citedRecords.filter {
            claim.isSecondary && $0["resourceType"]?.isString("ClaimResponse") == true
        }.compactMap(claim.benefits)
        paidByOthers =
            facts.paidByOthers
            ?? cited.first.map { first in
                cited.dropFirst().reduce(first) { $0.merging($1) { min($0 + $1, Money.minorMax) } }
            }
    }

    mutating func run() -> Adjudication {
        let charges = reconcileTotal()
        let services = claim.lines.map { plan.service(codes: $0.codes, categories: $0.categories) }
        let indicators = FraudIndicators(plan: plan, claim: claim, facts: facts)
        for (index, line) in claim.lines.enumerated() {
            var outcome = allow(line, services[index], charge: charges[index])
            share(&outcome, services[index], year: line.year)
            if !outcome.isAccepted { outcome.authorisation = nil }
            if let code = outcome.authorisation { authorisations[code, default: 0] -= 1 }
            outcome.reasons += indicators.raised(by: line, services[index])
            result.lines.append(outcome)
        }
        if claim.isRounded { result.claimReasons.append(.rounded) }
        if claim.isSecondary, claim.use == .claim, paidByOthers == nil {
            result.claimReasons.append(.primaryUnknown)
        }
        if result.sum(\.allowed) > plan.thresholds.amount ?? .max {
            result.claimReasons.append(.highAmount)
        }
        result.add(note: review?.note ?? "")
        result.status = status
        if result.status == .pending || claim.use != .claim { result.usage = [:] }
        return result
    }

    private var status: Adjudication.Status {
        let accepted = result.lines.filter(\.isAccepted)
        guard !accepted.isEmpty else { return .denied }
        let reasons = result.claimReasons + accepted.flatMap(\.reasons)
        if review == nil, reasons.contains(where: { $0.isIndicator || Self.referrals.contains($0) })
        {
            return .pending
        }
        let isWhole = result.lines.allSatisfy { line in
            line.reasons.contains(.noPrice)
                || line.isAccepted && line.writtenOff == 0 && line.uncovered == 0
        }
        return isWhole ? .approved : .partial
    }

    /// What each line may charge, given the claim's total.
    private mutating func reconcileTotal() -> [Int64] {
        let billed = claim.lines.map(\.billed)
        guard let total = claim.total, total != claim.linesTotal else { return billed }
        let isAssigned = total == claim.billed
        let rule = isAssigned ? .lines : plan.totalRule
        let treatment =
            switch rule {
            case _ where isAssigned: "The difference is billed on the first line without a price."
            case .lines: "The lines were adjudicated."
            case .lower: "The lower amount was adjudicated."
            case .review: "The plan leaves such a claim to an officer."
            case .deny: "The plan denies such a claim until it is corrected."
            }
        result.claimReasons += rule == .review ? [.totalMismatch, .needsReview] : [.totalMismatch]
        result.notes.append(
            "The claim's total is \(claim.money(total)), but the prices of its lines add up to "
                + "\(claim.money(claim.linesTotal)). \(treatment)")
        if rule == .deny { return billed.map { _ in 0 } }
        return rule == .lines ? billed : Money.allocate(min(total, claim.billed), by: billed)
    }

    /// Decides how much of a line the plan recognises, and who bears the rest.
    private mutating func allow(
        _ line: ClaimLine, _ service: InsurancePlan.Service, charge: Int64
    ) -> LineOutcome {
        var outcome = LineOutcome(
            sequence: line.sequence, code: line.code, display: line.display, day: line.day,
            billed: line.billed, writtenOff: line.billed)
        if let bar = bar(line) {
            outcome.reasons = [bar]
            return outcome
        }
        var allowed = line.billed
        func limit(_ amount: Int64?, _ reason: AdjudicationReason) {
            guard let amount, amount < allowed else { return }
            allowed = amount
            outcome.reasons.append(reason)
        }
        limit(charge, .totalMismatch)
        limit(line.computed, .priceMismatch)
        let charged = allowed
        let tariff = service.tariff.flatMap { ExactDecimal($0, places: 0).times(line.quantity) }
        limit(tariff?.rounded(places: 0)?.value, .aboveTariff)
        let granted = line.codes.first { authorisations[$0.code, default: 0] > 0 }?.code
        if service.needsAuthorisation, claim.use == .claim { outcome.authorisation = granted }
        let isUnauthorised = service.needsAuthorisation && granted == nil
        var isDenied = true
        if service.coverage == .excluded {
            outcome.reasons = outcome.reasons.filter { $0 != .aboveTariff } + [.notCovered]
        } else if isUnauthorised, claim.use == .claim {
            outcome.reasons.append(.authorisationRequired)
        } else {
            isDenied = false
            // A tariff names no unit, so it may be for the bottle and not for each mL in it.
            let mayExceedTariff = line.isMeasured && allowed > (service.tariff ?? Int64.max)
            if isUnauthorised || mayExceedTariff || service.coverage == .review {
                outcome.reasons.append(.needsReview)
            }
        }
        if isDenied { allowed = 0 }
        if let set = officerAmount(line), set != allowed || line.billed == 0 {
            allowed = set
            isDenied = review?.isDenial == true || review?.amounts[line.sequence] == 0
            if set == line.billed, !isDenied { outcome.reasons = [] }
            outcome.reasons.append(.officer)
        }
        outcome.allowed = allowed
        outcome.isAccepted = !isDenied && (allowed > 0 || line.billed == 0)
        if service.coverage == .excluded, review?.isNotReceived != true {
            outcome.uncovered = max(0, charged - allowed)
        }
        outcome.writtenOff = line.billed - allowed - outcome.uncovered
        return outcome
    }

    /// Returns the reason, if any, why not even an officer can approve payment of the line.
    private mutating func bar(_ line: ClaimLine) -> AdjudicationReason? {
        if claim.use == .claim {
            guard let identity = line.identity else { return .noPrice }
            if facts.duplicates.contains(line.sequence) || !identities.insert(identity).inserted {
                return .duplicate
            }
        }
        return line.billed > 0 && plan.currency ?? claim.currency != claim.currency
            ? .currency : nil
    }

    private func officerAmount(_ line: ClaimLine) -> Int64? {
        guard let review else { return nil }
        if review.isDenial { return 0 }
        let amount = review.amounts[line.sequence] ?? (review.allowsAll ? line.billed : nil)
        return amount.map { max(0, min($0, line.billed)) }
    }

    /// Divides the allowed amount between the patient and the insurers.
    private mutating func share(
        _ line: inout LineOutcome, _ service: InsurancePlan.Service, year: Int
    ) {
        let before = facts.used[year] ?? BenefitUse()
        let now = result.usage[year] ?? BenefitUse()
        if service.hasDeductible {
            let left = max(0, plan.deductible - before.deductible - now.deductible)
            line.deductible = min(line.allowed, left)
        }
        let rest = line.allowed - line.deductible
        let fixed = min(rest, service.copayment?.amount ?? copayLeft)
        if service.copayment == nil { copayLeft -= fixed }
        let points = (service.copayment ?? plan.copayment).basisPoints
        line.copay = fixed + Int64((Int128(rest - fixed) * Int128(points) + 5_000) / 10_000)
        line.benefit = rest - line.copay

        let limitLeft = plan.annualLimit.map { max(0, $0 - before.paid - now.paid) } ?? .max
        let overLimit = max(0, line.benefit - limitLeft)
        line.benefit -= overLimit
        line.uncovered += overLimit
        let credited = line.deductible
        if !line.reasons.contains(.duplicate) {
            line.credit(paidByOthers?[line.sequence] ?? 0, isSecondary: claim.isSecondary)
        }
        let cut = max(0, line.benefit - benefitLeft)
        line.benefit -= cut
        line.writtenOff += cut
        benefitLeft -= line.benefit
        if overLimit > 0 || cut > 0, line.benefit == 0, credited == 0 { line.isAccepted = false }

        let reasons: [(Bool, AdjudicationReason)] = [
            (line.deductible > 0, .deductible), (line.copay > 0, .copayment),
            (overLimit > 0, .annualLimit), (line.otherPayer > 0, .otherPayer),
            (cut > 0 && !line.reasons.contains(.officer), .officer),
        ]
        line.reasons += reasons.filter(\.0).map(\.1)
        guard credited + line.benefit > 0 else { return }
        result.usage[year] = BenefitUse(
            deductible: now.deductible + credited, paid: now.paid + line.benefit)
    }
}

extension LineOutcome {
    /// Coordination of benefits: another insurer's payment relieves the patient first, and then
    /// this insurer, so that together they never pay more than was billed. A primary insurer is
    /// relieved last.
    fileprivate mutating func credit(_ paid: Int64, isSecondary: Bool) {
        otherPayer = max(0, min(paid, billed))
        var left = otherPayer
        func take(_ share: inout Int64) {
            let part = min(left, share)
            share -= part
            left -= part
        }
        take(&uncovered)
        take(&deductible)
        take(&copay)
        if !isSecondary { take(&writtenOff) }
        take(&benefit)
        take(&writtenOff)
    }
}
