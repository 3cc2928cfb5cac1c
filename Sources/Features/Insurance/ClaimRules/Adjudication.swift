package import CairnKit

/// What a policy has used of one calendar year's deductible and limit.
package struct BenefitUse: Sendable, Equatable, Codable {
    package var deductible: Int64
    package var paid: Int64

    package init(deductible: Int64 = 0, paid: Int64 = 0) {
        self.deductible = deductible
        self.paid = paid
    }
}

/// What the insurer knows beside the claim. Lines are named by their sequence.
package struct ClaimFacts: Sendable {
    package var hasPolicy = true
    /// The policy's period, as FHIR dates.
    package var coverageStart: String?
    package var coverageEnd: String?
    /// The patient's date of death. One in a cited Patient is also taken into account.
    package var deathDay: String?
    /// The claim's contained resources, and the records that came with it with valid proofs.
    package var citedRecords: [JSONView] = []
    /// The identities of the services that other claims have reserved, each for one day.
    package var duplicates: Set<String> = []
    /// The identities of the later days of other claims' periods that are priced once.
    package var spanned: Set<String> = []
    /// Lines whose later days could not be compared with the claims to other insurers.
    package var unchecked: Set<Int> = []
    /// Claims on which more was paid than is owed, and not yet refunded.
    package var unrefunded: [AccountEntry] = []
    /// What other insurers have granted; for a secondary claim, by default what cited responses
    /// say.
    package var paidByOthers: [Int: Int64]?
    /// The benefit used in each year, excluding this claim.
    package var used: [Int: BenefitUse] = [:]
    /// The number of the patient's other claims, by day of service.
    package var patientClaims: [String: Int] = [:]
    /// The provider's other claims for this one's first day.
    package var providerClaimsThatDay = 0
    /// What the patient's other claims bill, by `ClaimLine.code`.
    var services: [String: [BilledService]] = [:]
    /// The policy's authorisations, oldest first, and what other claims have taken from them.
    package var grants: [Authorisations.Grant] = []
    var draws: [Authorisations.Use] = []
    /// The codes for which a request for authorisation awaits an officer.
    var requested: Set<String> = []
    var unnamedDraws: [Authorisations.UnnamedDraw] = []

    package init() {}
}

/// An officer's decision on a claim in the queue, or on an appeal. Without arguments it accepts
/// what the rules propose. It never pays a duplicate or exceeds the annual limit.
package struct OfficerReview: Sendable, Equatable, Codable {
    /// Allowed amounts by line, before the deductible and co-payment.
    package var amounts: [Int: Int64]
    /// The most that the insurer pays for the claim.
    package var benefitMax: Int64?
    /// Whether lines without an amount are allowed as billed, whatever the plan says.
    package var allowsAll: Bool
    /// Whether every line is denied.
    package var isDenial: Bool
    /// Whether the denial upholds a dispute, so that the patient owes nothing either.
    package var isNotReceived = false
    package var note: String

    package init(
        amounts: [Int: Int64] = [:], benefitMax: Int64? = nil, allowsAll: Bool = false,
        isDenial: Bool = false, note: String = ""
    ) {
        self.amounts = amounts
        self.benefitMax = benefitMax
        self.allowsAll = allowsAll
        self.isDenial = isDenial
        self.note = note
    }

    /// Whether it sets no amount, and so accepts a proposal or upholds a decision.
    package var isPlain: Bool { self == OfficerReview(note: note) }

    /// Returns this review, plus an earlier review's decisions on the lines that this one omits.
    package func completed(by earlier: OfficerReview?, lines: [Int]) -> OfficerReview {
        guard let earlier, !isDenial, !allowsAll else { return self }
        var review = self
        review.allowsAll = earlier.allowsAll
        let denied = earlier.isDenial && !amounts.isEmpty ? lines.map { ($0, Int64(0)) } : []
        review.amounts.merge(denied) { new, _ in new }
        review.amounts.merge(earlier.amounts) { new, _ in new }
        return review
    }
}

/// Who bears a line's cost: `billed` = `benefit` + `patientShare` + `otherPayer` + `writtenOff`.
package struct LineOutcome: Sendable, Equatable, Codable {
    package let sequence: Int
    package var code: String
    package var display: String
    /// Its first day.
    package let day: String
    package let billed: Int64
    /// `nil` for a line of one day.
    package var lastDay: String?
    /// A decimal number; `nil` for one unit.
    package var quantity: String?
    /// The days that were claimed before, if its other days were not.
    package internal(set) var duplicateDays: [String]?
    /// The days that were not accepted, duplicates included, if its other days were.
    package internal(set) var refusedDays: [String]?
    /// What the plan recognises, before cost sharing.
    package internal(set) var allowed: Int64 = 0
    package internal(set) var benefit: Int64 = 0
    package internal(set) var deductible: Int64 = 0
    package internal(set) var copay: Int64 = 0
    /// Excluded, or beyond the annual limit.
    package internal(set) var uncovered: Int64 = 0
    package internal(set) var otherPayer: Int64 = 0
    /// What nobody owes the provider.
    package internal(set) var writtenOff: Int64 = 0
    /// Whether the plan accepts the service, or authorises it.
    package internal(set) var isAccepted = false
    /// The code of the authorisation that it uses.
    package var authorisation: String?
    /// What it takes from authorisations.
    package var draws: [Draw]?
    /// Fraud indicators included.
    package internal(set) var reasons: [AdjudicationReason] = []

    /// What the patient owes the provider.
    package var patientShare: Int64 { deductible + copay + uncovered }

    fileprivate var addsUp: Bool {
        let shares = [benefit, deductible, copay, uncovered, otherPayer, writtenOff]
        return (shares + [billed, allowed]).allSatisfy((0...Money.minorMax).contains)
            && shares.reduce(0, +) == billed
    }
}

/// The result of applying a plan to a claim. While it is pending, its lines are a proposal.
package struct Adjudication: Sendable, Equatable, Codable {
    /// Cost sharing alone does not make an approval partial.
    package enum Status: String, Sendable, Codable { case approved, partial, denied, pending }

    package let use: ClaimContent.Use
    package let currency: String
    package var status = Status.pending
    package var lines: [LineOutcome] = []
    /// The reasons that concern the whole claim.
    package internal(set) var claimReasons: [AdjudicationReason] = []
    /// Sentences on the whole claim: how its total was treated, and the officer's note.
    package internal(set) var notes: [String] = []
    /// What it adds to the policy's use, by year; nothing while pending or for an authorisation.
    package internal(set) var usage: [Int: BenefitUse] = [:]

    /// Every reason, once.
    package var reasons: [AdjudicationReason] {
        let all = Set(claimReasons + lines.flatMap(\.reasons))
        return AdjudicationReason.allCases.filter(all.contains)
    }

    /// The fraud indicators among the reasons.
    package var indicators: [AdjudicationReason] { reasons.filter(\.isIndicator) }
    /// A copy without the fraud indicators.
    package var withoutIndicators: Adjudication {
        var copy = self
        for index in lines.indices { copy.lines[index].reasons.removeAll(where: \.isIndicator) }
        return copy
    }

    /// A copy that release 0.8.0 can decode: it has `needsReview` for each newer reason.
    package var withFormerReasons: Adjudication {
        let newer: Set<AdjudicationReason> = [.overlap, .unclearPeriod, .refundOpen, .notInsured]
        var copy = self
        for (index, line) in lines.enumerated() where !newer.isDisjoint(with: line.reasons) {
            copy.lines[index].reasons.removeAll { newer.contains($0) || $0 == .needsReview }
            copy.lines[index].reasons.append(.needsReview)
        }
        return copy
    }

    /// Marks the duplicates whose original was paid and is yet to be refunded.
    package mutating func noteOpenRefunds(of claim: ClaimContent, _ facts: ClaimFacts) {
        for (index, line) in zip(lines.indices, claim.lines)
        where lines[index].reasons.contains(.duplicate) {
            lines[index].reasons.removeAll { $0 == .refundOpen }
            if line.days.contains(where: facts.awaitsRefund) {
                lines[index].reasons.append(.refundOpen)
            }
        }
    }

    /// Keeps an officer's note, if there is one.
    package mutating func add(note: String) {
        if !note.isEmpty { notes.append("Officer's note: \(note)") }
    }

    /// The sum of the lines.
    package var billed: Int64 { sum(\.billed) }
    /// What the insurer is to pay; nothing while pending.
    package var benefit: Int64 { status == .pending ? 0 : sum(\.benefit) }
    /// What the patient owes; nothing while pending.
    package var patientShare: Int64 { status == .pending ? 0 : sum(\.patientShare) }

    /// An amount in the claim's currency.
    package func money(_ minor: Int64) -> Money { Money(minor: minor, currency: currency) }

    /// The total of one amount over all lines.
    package func sum(_ part: (LineOutcome) -> Int64) -> Int64 { lines.reduce(0) { $0 + part($1) } }

    /// The outcome in plain words.
    package var summary: String {
        let why = reasons.filter { !$0.isIndicator && $0 != .noPrice }.map(\.words)
        switch (status, use) {
        case (.pending, .preauthorization): return "Waiting for an officer of the insurer."
        case (.pending, _) where reasons.contains(.noPolicy):
            return "Waiting for an officer of the insurer. " + AdjudicationReason.noPolicy.words
        case (.pending, _):
            return "Waiting for an officer of the insurer. Of \(money(billed)) billed, the rules "
                + "propose that the insurer pays \(money(sum(\.benefit)))."
        case (.denied, _):
            return (["Denied."] + (why.isEmpty ? ["Nothing is billed."] : why)).joined(
                separator: " ")
        case (_, .preauthorization):
            return status == .approved ? "Authorised." : "Authorised in part."
        default:
            let pays = use == .claim ? "pays" : "would pay"
            let others = sum(\.otherPayer)
            return (status == .approved ? "Approved. " : "Approved in part. ")
                + "Of \(money(billed)) billed, the insurer \(pays) \(money(benefit))"
                + (others > 0 ? ", another insurer \(money(others))" : "")
                + " and the patient \(money(patientShare))."
        }
    }
}

extension Adjudication {
    /// Refuses amounts whose sums could overflow, since a provider decodes this from another
    /// member.
    package init(from decoder: any Decoder) throws {
        let values = try decoder.container(keyedBy: CodingKeys.self)
        self.init(
            use: try values.decode(ClaimContent.Use.self, forKey: .use),
            currency: try values.decode(String.self, forKey: .currency),
            status: try values.decode(Status.self, forKey: .status),
            lines: try values.decode([LineOutcome].self, forKey: .lines),
            claimReasons: try values.decode([AdjudicationReason].self, forKey: .claimReasons),
            notes: try values.decode([String].self, forKey: .notes),
            usage: try values.decode([Int: BenefitUse].self, forKey: .usage))
        guard lines.count <= ClaimContent.linesMax, lines.allSatisfy(\.addsUp) else {
            throw DecodingError.dataCorruptedError(
                forKey: .lines, in: values, debugDescription: "the shares do not add up")
        }
    }
}
