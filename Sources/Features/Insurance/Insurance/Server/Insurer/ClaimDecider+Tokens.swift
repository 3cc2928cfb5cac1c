import CairnKit
import ClaimRules
import InsuranceContract

extension ClaimDecider {
    /// By identity, the tokens that each day of a claim takes if it is accepted.
    struct FreeTokens {
        /// As a day that is priced by itself, or as the first of a period that is priced once.
        var first: [String: [Digest]] = [:]
        /// As a later day of such a period. These tokens deny nothing, since one stay may begin on
        /// the day on which another ends. They send another claim for the day to an officer.
        var later: [String: [Digest]] = [:]
    }

    /// The days that other claims hold, and the lines that lack tokens, are noted in `facts`.
    func freeTokens(_ draft: DecisionDraft, on account: Account, noting facts: inout ClaimFacts)
        throws -> FreeTokens
    {
        let key = try store.key
        let all = draft.file.submission.dayTokens
        var tokens = FreeTokens()
        for line in draft.content.lines where draft.content.use == .claim && line.identity != nil {
            guard let sent = all[line.sequence] else {
                throw NodeError(.badRequest, "line \(line.sequence) has no service token")
            }
            if sent.count < line.identities.count { facts.unchecked.insert(line.sequence) }
            for (offset, identity) in line.identities.enumerated() {
                let own = account.token(of: identity, key)
                guard let pair = sent.dropFirst(offset).first else {
                    tokens.first[identity] = try isFree(own, for: draft) ? [own] : nil
                    if tokens.first[identity] == nil { facts.duplicates.insert(identity) }
                    continue
                }
                guard let primary = Digest(hex: pair.primary),
                    let secondary = Digest(hex: pair.secondary)
                else { throw NodeError(.badRequest, "a service token is malformed") }
                if try isFree(own, for: draft), let free = try take(primary, secondary, for: draft)
                {
                    tokens.first[identity] = [own] + free
                } else {
                    facts.duplicates.insert(identity)
                }
                // Every insurer of the provider derives the same two.
                tokens.later[identity] = try take(
                    Digest.sha256(primary.bytes + secondary.bytes),
                    Digest.sha256(secondary.bytes + primary.bytes), for: draft)
                if tokens.later[identity] == nil { facts.spanned.insert(identity) }
            }
        }
        return tokens
    }

    /// The identities of a primary claim that are reserved on the patient's other policies.
    func claimed(_ content: ClaimContent, of insured: Insured, besides own: Identifier)
        async throws -> Set<String>
    {
        guard content.use == .claim, !content.isSecondary else { return [] }
        let key = try store.key
        let policies = try await insurance.policyRegister.signedPolicies(of: insured)
        var found = Set<String>()
        for policy in policies where policy.id != own {
            let account = Account(name: "\(policy.id)")
            for identity in content.lines.flatMap(\.identities) {
                let holder = try state.overlay.claim(holding: account.token(of: identity, key))
                if holder != nil { found.insert(identity) }
            }
        }
        return found
    }

    /// Those of a provider's two tokens that a claim takes; `nil` if another has the one it needs.
    ///
    /// A secondary claim also takes the primary token if that is free, so that nobody pays the
    /// whole service after it.
    private func take(_ primary: Digest, _ secondary: Digest, for draft: DecisionDraft) throws
        -> [Digest]?
    {
        let free: [Digest]? = try isFree(primary, for: draft) ? [primary] : nil
        guard draft.content.isSecondary else { return free }
        return try isFree(secondary, for: draft) ? [secondary] + (free ?? []) : nil
    }

    private func isFree(_ token: Digest, for draft: DecisionDraft) throws -> Bool {
        try state.overlay.claim(holding: token) ?? draft.id == draft.id
    }
}
