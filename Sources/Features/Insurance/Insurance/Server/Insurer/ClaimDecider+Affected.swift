import CairnKit
import ClaimRules
import InsuranceContract

extension ClaimDecider {
    /// The decided claims whose amounts change because a claim was reversed or decided anew, oldest
    /// first. A claim that only today's rules would decide differently is not among them, nor is
    /// one that is pending already.
    ///
    /// - Parameter former: the claim's file before that change.
    func affected(by id: Identifier, former: ClaimFile) async throws -> [Identifier] {
        let (content, outcome) = try former.decided
        let result = outcome.adjudication
        // An authorisation is given in advance, so granting one changes no earlier claim.
        guard result.use == .claim || result.status != .pending else { return [] }
        let account = try await insurance.accountBook.account(former.usage.account)
        let old = AccountEntry(id: "\(id)", content, result)
        var after: [Identifier: AccountEntry] = account.claims.compactMapValues {
            $0.isCancelled ? nil : $0.entry
        }
        var before = after
        before[id] = old
        let new = after[id]
        let freed = try freedServices(of: content, result, on: account)
        var years: Set<Int> = freed.isEmpty && old.usage == (new?.usage ?? [:]) ? [] : old.years
        let hasAuthorisations = old.hasAuthorisations || new?.hasAuthorisations == true
        let (plan, cover) = try await terms(ofPolicy: outcome.policy)
        let order = account.order
        var affected = [Identifier]()
        for other in order where other != id {
            guard let known = after[other], !known.years.isEmpty,
                hasAuthorisations || !known.years.isDisjoint(with: years),
                let entry = try state.overlay.insurance(other),
                let file = try await self.file(other, entry)
            else { continue }
            let (bill, decided) = try file.decided
            let stored = decided.adjudication
            guard stored.status != .pending else { continue }
            func recalculated(_ entries: [Identifier: AccountEntry], freeing: Set<String> = [])
                -> Adjudication
            {
                var facts = cover
                facts.deathDay = file.submission.insured.deathDate ?? cover.deathDay
                facts.keep(stored, of: bill)
                facts.duplicates.subtract(freeing)
                for claim in order where claim != other {
                    if let part = entries[claim] { facts.addAmounts(of: part) }
                }
                return plan.adjudicate(bill, facts, review: file.review ?? OfficerReview())
            }
            let proposal = recalculated(after, freeing: freed)
            guard proposal.shares != stored.shares,
                entry.status == .pending || proposal.shares != recalculated(before).shares
            else { continue }
            after[other] = AccountEntry(id: "\(other)", bill, proposal)
            years.formUnion(known.years)
            if entry.status != .pending { affected.append(other) }
        }
        return affected
    }

    /// The identities that a decision accepted and that no claim holds now. Whatever was denied as
    /// their duplicate may be owed after all.
    private func freedServices(of claim: ClaimContent, _ result: Adjudication, on account: Account)
        throws -> Set<String>
    {
        let key = try store.key
        let parts = zip(claim.lines, result.lines).flatMap { $0.parts(in: $1) }
        return try Set(parts.filter(\.isAccepted).compactMap(\.line.identity)).filter {
            try state.overlay.claim(holding: account.token(of: $0, key)) == nil
        }
    }

    private func terms(ofPolicy number: String?) async throws -> (InsurancePlan, ClaimFacts) {
        if let number, let (id, entry) = try ledger.find(number, isPolicy: true),
            let policy = try await insurance.policyRegister.policy(id, entry, isInsurers: true)
        {
            return (policy.plan, policy.facts)
        }
        return (try await insurance.planCatalogue.plan("standard") ?? .standard, ClaimFacts())
    }
}

extension ClaimFacts {
    /// Takes over the duplicates and the other insurers' payments that a decision found.
    fileprivate mutating func keep(_ result: Adjudication, of claim: ClaimContent) {
        var payments: [Int: Int64] = [:]
        var originals: Set<String> = []
        for (line, outcome) in zip(claim.lines, result.lines) {
            payments[line.sequence] = outcome.otherPayer
            for day in line.days {
                guard let identity = day.identity else { continue }
                if outcome.duplicateDays?.contains(day.day) ?? outcome.reasons.contains(.duplicate)
                {
                    duplicates.insert(identity)
                    spanned.formUnion(day.identities.dropFirst())
                } else {
                    originals.insert(identity)
                }
            }
        }
        // A line that repeats another line of its own claim is found again.
        duplicates.subtract(originals)
        paidByOthers = payments
    }
}

extension Adjudication {
    /// Who pays what, line by line.
    fileprivate var shares: [[Int64]] {
        lines.map { [$0.benefit, $0.deductible, $0.copay, $0.uncovered] }
    }
}
