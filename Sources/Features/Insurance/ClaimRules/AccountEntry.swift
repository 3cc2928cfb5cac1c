/// A line, or one day of a daily line, as other lines are compared with it.
struct BilledService: Sendable {
    let code, kind, day, lastDay: String
    let identity, lastIdentity: String?
    let thousandths: Int64

    init(_ line: ClaimLine) {
        code = line.code
        kind = line.kind
        day = line.day
        lastDay = line.lastDay
        identity = line.identity
        lastIdentity = line.identities.last
        thousandths = line.thousandths
    }

    func sharesDay(with line: ClaimLine) -> Bool { day <= line.lastDay && line.day <= lastDay }

    /// Whether a line may bill this service again. Between single days, the identity decides.
    func overlaps(_ line: ClaimLine) -> Bool {
        guard day != lastDay || line.day != line.lastDay else { return identity == line.identity }
        return identity == line.identity || kind == line.kind && sharesDay(with: line)
    }
}

/// What one decided claim or authorisation means for the other claims on its policy.
package struct AccountEntry: Sendable {
    /// What it uses of the deductible and the limit, by year.
    package let usage: [Int: BenefitUse]
    /// The years in which it bills.
    package private(set) var years: Set<Int> = []
    private(set) var accepted: [BilledService] = []
    private(set) var refused: [BilledService] = []
    private(set) var grants: [Authorisations.Grant] = []
    private(set) var requested: Set<String> = []
    private(set) var draws: [Authorisations.Use] = []
    private(set) var unnamedDraws: [Authorisations.UnnamedDraw] = []

    /// - Parameter id: the number by which claims name it, if it is an authorisation.
    package init(id: String, _ claim: ClaimContent, _ result: Adjudication) {
        usage = result.usage
        for (line, outcome) in zip(claim.lines, result.lines) {
            if result.use == .claim {
                add(line, outcome)
            } else if result.use == .preauthorization, result.status == .pending {
                requested.insert(line.code)
            } else if result.use == .preauthorization, outcome.isAccepted {
                let amount = line.billed > 0 ? outcome.allowed : .max
                grants.append(
                    Authorisations.Grant(
                        id: id, line: line.sequence, code: line.code,
                        firstDay: ServiceDay.first(of: line.period.start),
                        lastDay: ServiceDay.last(of: line.period.end),
                        thousandths: line.thousandths, amount: amount,
                        whole: (line.thousandths, amount)))
            }
        }
    }

    /// Whether it grants or uses an authorisation.
    package var hasAuthorisations: Bool {
        !(grants.isEmpty && draws.isEmpty && unnamedDraws.isEmpty)
    }

    /// Whether it bills a line's service, accepted or not.
    func bills(_ line: ClaimLine) -> Bool { (accepted + refused).contains { $0.overlaps(line) } }

    private mutating func add(_ line: ClaimLine, _ outcome: LineOutcome) {
        for (part, isAccepted) in line.parts(in: outcome) where part.billed > 0 {
            years.insert(part.year)
            if isAccepted {
                accepted.append(BilledService(part))
            } else {
                refused.append(BilledService(part))
            }
        }
        draws += (outcome.draws ?? []).map { Authorisations.Use(draw: $0, line: line) }
        if outcome.draws == nil, let code = outcome.authorisation {
            unnamedDraws.append(
                Authorisations.UnnamedDraw(
                    code: code, thousandths: line.thousandths, amount: outcome.allowed))
        }
    }
}

extension ClaimFacts {
    /// Whether an earlier payment for a line's service is yet to be refunded.
    func awaitsRefund(_ line: ClaimLine) -> Bool { unrefunded.contains { $0.bills(line) } }

    /// Takes another claim on the policy into account. Add the oldest first.
    package mutating func add(_ entry: AccountEntry) {
        addAmounts(of: entry)
        requested.formUnion(entry.requested)
        for service in entry.accepted { services[service.code, default: []].append(service) }
        duplicates.formUnion(entry.accepted.compactMap(\.identity))
        for day in Set(entry.accepted.map(\.day)) { patientClaims[day, default: 0] += 1 }
    }

    /// Like `add`, but only for the deductible, the limit and the authorisations.
    package mutating func addAmounts(of entry: AccountEntry) {
        for (year, use) in entry.usage {
            let sum = used[year] ?? BenefitUse()
            used[year] = BenefitUse(
                deductible: min(sum.deductible + use.deductible, Money.minorMax),
                paid: min(sum.paid + use.paid, Money.minorMax))
        }
        for var use in entry.draws {
            use.earlierGrants = grants.count
            draws.append(use)
        }
        grants += entry.grants
        unnamedDraws += entry.unnamedDraws
    }
}
