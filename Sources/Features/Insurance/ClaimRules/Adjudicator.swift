import CairnKit

extension InsurancePlan {
    /// Applies the plan day by day, in an order that does not depend on how the lines are listed or
    /// split. With a review, the result is never pending.
    package func adjudicate(
        _ claim: ClaimContent, _ facts: ClaimFacts = ClaimFacts(), review: OfficerReview? = nil
    ) -> Adjudication {
        var adjudicator = Adjudicator(plan: self, claim: claim, facts: facts, review: review)
        return adjudicator.run()
    }
}

/// One pass over a claim's lines, with what is left of deductible, limit and co-payment.
private struct Adjudicator {
    /// One of `ClaimLine.days`, with its part of the amounts that are given for more than a day.
    private struct Unit {
        let line: ClaimLine
        let service: InsurancePlan.Service
        let bar: AdjudicationReason?
        let charge: Int64
        let isInsured: Bool
        /// What an officer allows.
        var allowed: Int64?
        var paidByOthers: Int64 = 0
    }

    private let plan: InsurancePlan
    private let claim: ClaimContent
    private let facts: ClaimFacts
    private let review: OfficerReview?
    private let paidByOthers: [Int: Int64]?
    private var result: Adjudication
    /// The identities of each line or day so far.
    private var periods: Set<[String]> = []
    /// The services of other claims, and of this one so far, by code.
    private var billed: [String: [BilledService]]
    /// The outcome of each of `ClaimLine.days` so far.
    private var days: [LineOutcome] = []
    private var authorisations: Authorisations
    /// Whether an officer must decide even if the rules accept nothing.
    private var isReferred = false
    private var copayLeft: Int64
    private var benefitLeft: Int64

    init(plan: InsurancePlan, claim: ClaimContent, facts: ClaimFacts, review: OfficerReview?) {
        self.plan = plan
        self.claim = claim
        self.facts = facts
        self.review = review
        result = Adjudication(use: claim.use, currency: claim.currency)
        billed = facts.services
        authorisations = Authorisations(facts)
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
        let indicators = FraudIndicators(plan: plan, claim: claim, facts: facts)
        let units = orderedUnits(indicators)
        for unit in units {
            let outcome = decide(unit, indicators)
            days.append(outcome)
        }
        let outcomes: [Int: [LineOutcome]] = Dictionary(grouping: days) { $0.sequence }
        result.lines = claim.lines.map { LineOutcome($0, days: outcomes[$0.sequence] ?? []) }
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

    /// The days of all lines, in the order in which they are decided.
    private mutating func orderedUnits(_ indicators: FraudIndicators) -> [Unit] {
        let parts: [ClaimLine] = claim.lines.flatMap(\.days).sorted { $0.precedes($1) }
        let charges = reconcileTotal(billed: parts.map(\.billed))
        var units = [Unit]()
        for (part, charge) in zip(parts, charges) {
            let reason = bar(part)
            units.append(
                Unit(
                    line: part,
                    service: plan.service(codes: part.codes, categories: part.categories),
                    bar: reason, charge: charge,
                    isInsured: claim.use == .preauthorization || indicators.isInsured(part)))
        }
        let places: [Int: [Int]] = Dictionary(grouping: parts.indices) { parts[$0].sequence }
        for line in claim.lines {
            spreadAmounts(of: line, over: &units, at: places[line.sequence] ?? [])
        }
        return units
    }

    /// Divides what an officer allows for a line, and what others paid for it, among its days.
    private func spreadAmounts(of line: ClaimLine, over units: inout [Unit], at places: [Int]) {
        let own: [Unit] = places.map { units[$0] }
        let payable: [Int64] = own.map { $0.bar == .duplicate ? 0 : $0.line.billed }
        let insured: [Int64] = zip(payable, own).map { $1.isInsured ? $0 : 0 }
        func spread(_ amount: Int64, over prices: [Int64]) -> [Int64] {
            Money.allocate(max(0, min(amount, prices.reduce(0, +))), by: prices)
        }
        // An officer's amount reaches the other days only once the insured ones are paid in full.
        let set = officerAmount(line).map { amount -> [Int64] in
            let others: [Int64] = zip(payable, insured).map { $0 - $1 }
            let rest = spread(max(0, amount) - insured.reduce(0, +), over: others)
            return zip(spread(amount, over: insured), rest).map { $0 + $1 }
        }
        let paid = spread(paidByOthers?[line.sequence] ?? 0, over: payable)
        for (index, place) in places.enumerated() {
            units[place].allowed = set?[index]
            units[place].paidByOthers = paid[index]
        }
    }

    /// Decides a day as a line of its own.
    private mutating func decide(_ unit: Unit, _ indicators: FraudIndicators) -> LineOutcome {
        let part = unit.line
        var outcome = LineOutcome(
            sequence: part.sequence, code: part.code, display: part.display, day: part.day,
            billed: part.billed, writtenOff: part.billed)
        if let reason = unit.bar {
            outcome.reasons = [reason]
        } else {
            allow(
                &outcome, part, unit.service, charge: unit.charge, set: unit.allowed,
                isInsured: unit.isInsured)
        }
        share(&outcome, unit.service, year: part.year, paidByOthers: unit.paidByOthers)
        if outcome.isAccepted, claim.use == .claim {
            outcome.reasons += doubts(about: part)
            billed[part.code, default: []].append(BilledService(part))
        }
        draw(&outcome)
        outcome.reasons += indicators.raised(by: part, unit.service)
        return outcome
    }

    /// What the rules cannot judge about a payable line's days.
    private func doubts(about line: ClaimLine) -> [AdjudicationReason] {
        let isOverlap =
            line.identities.contains { facts.duplicates.contains($0) || facts.spanned.contains($0) }
            || billed[line.code, default: []].contains { $0.overlaps(line) }
        let doubts: [(Bool, AdjudicationReason)] = [
            (isOverlap, .overlap),
            (line.isUnclear || facts.unchecked.contains(line.sequence), .unclearPeriod),
            (facts.awaitsRefund(line), .refundOpen),
        ]
        return doubts.filter(\.0).map(\.1)
    }

    /// Takes from the authorisations what an accepted line uses, which an officer may have lowered.
    private mutating func draw(_ line: inout LineOutcome) {
        var draws: [Draw] = line.isAccepted ? line.draws ?? [] : []
        var left = line.allowed
        for index in draws.indices {
            draws[index].amount = min(draws[index].amount, left)
            left -= draws[index].amount
        }
        authorisations.take(draws)
        line.draws = draws
        line.authorisation = draws.first.flatMap(authorisations.code(of:))
    }

    private var status: Adjudication.Status {
        if review == nil, isReferred { return .pending }
        let accepted = days.filter(\.isAccepted)
        guard !accepted.isEmpty else { return .denied }
        let reasons = result.claimReasons + accepted.flatMap(\.reasons)
        if review == nil, reasons.contains(where: \.needsOfficer) { return .pending }
        let isWhole = days.allSatisfy { line in
            line.reasons.contains(.noPrice)
                || line.isAccepted && line.writtenOff == 0 && line.uncovered == 0
        }
        return isWhole ? .approved : .partial
    }

    /// What may be charged of each billed amount, given the claim's total.
    private mutating func reconcileTotal(billed: [Int64]) -> [Int64] {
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
    ///
    /// - Parameter set: the amount that an officer allows.
    private mutating func allow(
        _ outcome: inout LineOutcome, _ line: ClaimLine, _ service: InsurancePlan.Service,
        charge: Int64, set: Int64?, isInsured: Bool
    ) {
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
        var isDenied = service.coverage == .excluded
        if isDenied {
            outcome.reasons = outcome.reasons.filter { $0 != .aboveTariff } + [.notCovered]
        } else {
            // A tariff names no unit, so it may be for the bottle and not for each mL in it.
            let mayExceedTariff = line.isMeasured && allowed > (service.tariff ?? Int64.max)
            var needsReview =
                mayExceedTariff || service.coverage == .review
                || line.billed > 0 && line.thousandths == 0
            let draws =
                service.needsAuthorisation
                ? authorisations.draws(for: line, allowed: allowed, named: claim.preAuthRefs) : []
            if service.needsAuthorisation, claim.use == .claim {
                let authorised: Int64 = draws.map(\.amount).reduce(0, +)
                // A period that is priced once does not say which units fall on authorised days.
                let possible = authorisations.draws(
                    for: line, allowed: allowed, named: claim.preAuthRefs, inPart: true)
                let mayBeMore = possible.map(\.amount).reduce(0, +) > authorised
                let isRequested = line.codes.contains { facts.requested.contains($0.code) }
                let isOpen =
                    mayBeMore || isRequested && authorised < allowed
                    || !claim.preAuthRefs.allSatisfy(authorisations.knows)
                outcome.draws = mayBeMore ? possible : draws
                limit(authorised, .authorisationRequired)
                isReferred = isReferred || isOpen
                needsReview = isOpen || needsReview && !draws.isEmpty
            } else if service.needsAuthorisation {
                // A request is never granted by the rules, since that would add to what is left.
                needsReview = needsReview || claim.use == .preauthorization || draws.isEmpty
            }
            if needsReview { outcome.reasons.append(.needsReview) }
            if !isInsured, allowed > 0 {
                limit(0, .notInsured)
                isReferred = true
            }
        }
        if isDenied { allowed = 0 }
        if let set, set != allowed || line.billed == 0 {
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
    }

    /// Returns the reason, if any, why not even an officer can approve payment of the line.
    private mutating func bar(_ line: ClaimLine) -> AdjudicationReason? {
        if claim.use == .claim {
            guard line.identity != nil else { return .noPrice }
            if !periods.insert(line.identities).inserted || isClaimed(line) { return .duplicate }
        }
        return line.billed > 0 && plan.currency ?? claim.currency != claim.currency
            ? .currency : nil
    }

    /// Whether another claim has the same service for the same period.
    private func isClaimed(_ line: ClaimLine) -> Bool {
        guard line.identity.map(facts.duplicates.contains) == true else { return false }
        let known = facts.services[line.code, default: []].filter { $0.identity == line.identity }
        // Of a claim on another account, only the tokens are known.
        return known.isEmpty
            ? line.identities.dropFirst().allSatisfy(facts.spanned.contains)
            : known.contains { $0.lastIdentity == line.identities.last }
    }

    private func officerAmount(_ line: ClaimLine) -> Int64? {
        guard let review else { return nil }
        if review.isDenial { return 0 }
        return review.amounts[line.sequence] ?? (review.allowsAll ? line.billed : nil)
    }

    /// Divides the allowed amount between the patient and the insurers.
    private mutating func share(
        _ line: inout LineOutcome, _ service: InsurancePlan.Service, year: Int, paidByOthers: Int64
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
        line.credit(paidByOthers, isSecondary: claim.isSecondary)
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
    /// The sum of the outcomes of a line's days.
    fileprivate init(_ line: ClaimLine, days: [LineOutcome]) {
        self.init(
            sequence: line.sequence, code: line.code, display: line.display, day: line.day,
            billed: line.billed)
        func daysWhere(_ test: (LineOutcome) -> Bool) -> [String]? {
            let found = days.filter(test).map(\.day)
            return found.isEmpty || found.count == days.count ? nil : found
        }
        lastDay = line.lastDay == line.day ? nil : line.lastDay
        quantity = line.quantity == ExactDecimal(1) ? nil : line.quantity.description
        duplicateDays = daysWhere { $0.reasons.contains(.duplicate) }
        refusedDays = daysWhere { !$0.isAccepted }
        for day in days {
            allowed += day.allowed
            benefit += day.benefit
            deductible += day.deductible
            copay += day.copay
            uncovered += day.uncovered
            otherPayer += day.otherPayer
            writtenOff += day.writtenOff
            isAccepted = isAccepted || day.isAccepted
            authorisation = authorisation ?? day.authorisation
            for reason in day.reasons where !reasons.contains(reason) { reasons.append(reason) }
        }
        let all: [Draw] = days.flatMap { $0.draws ?? [] }
        draws = all.isEmpty ? nil : all
    }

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
