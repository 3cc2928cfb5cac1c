import CairnKit
import ClaimRules
import InsuranceContract

/// Coordinates benefits between two insurers. Only the provider knows both claims for a service, so
/// its node tells each insurer what the other has granted.
struct BenefitCoordinator: InsurancePart {
    let insurance: InsuranceService

    /// A claim that holds the other token of one day of a line.
    private struct Counterpart {
        let line: ClaimLine
        let identity: String
        let id: Identifier
        let entry: WireInsuranceEntry
    }

    private func counterparts(
        of id: Identifier, _ content: ClaimContent, _ tokens: [Int: [ClaimSubmission.Tokens]]
    ) throws -> [Counterpart] {
        let overlay = state.overlay
        var found = [Counterpart]()
        for line in content.lines {
            for (identity, pair) in zip(line.identities, tokens[line.sequence] ?? []) {
                guard let token = Digest(hex: content.isSecondary ? pair.primary : pair.secondary),
                    let holder = try overlay.claim(holding: token), holder != id,
                    let entry = try overlay.insurance(holder)
                else { continue }
                found.append(Counterpart(line: line, identity: identity, id: holder, entry: entry))
            }
        }
        return found
    }

    /// At the provider: what another insurer has granted, by line. It is `nil` if no line is in
    /// another claim, or if the primary insurer has yet to decide.
    func grants(
        beside id: Identifier, _ content: ClaimContent, _ tokens: [Int: [ClaimSubmission.Tokens]]
    ) async throws -> [Int: Int64]? {
        let others = try counterparts(of: id, content, tokens)
        guard !others.isEmpty, !(content.isSecondary && others.contains { $0.entry.isOpen })
        else { return nil }
        var known: [Identifier: [String: Int64]] = [:]
        var paid: [Int: Int64] = [:]
        for other in others {
            if known[other.id] == nil {
                known[other.id] = try await benefits(of: other.id, other.entry)
            }
            let line = other.line
            // If the other insurer's grant is no longer readable, assume it paid in full.
            let benefit = known[other.id]?[other.identity] ?? line.billed
            paid[line.sequence] = min(line.billed, paid[line.sequence, default: 0] + benefit)
        }
        return paid
    }

    /// What an insurer has granted for each service of a claim. The accepted days of a daily line
    /// share its benefit.
    private func benefits(of id: Identifier, _ entry: WireInsuranceEntry) async throws
        -> [String: Int64]
    {
        guard ledger.isOwn(entry.member), try !ledger.isErased(entry),
            let outcome: ClaimOutcome = try await insurance.worker.catchUp(claim: id)
                .outcome?.decoded()
        else { return [:] }
        let claim = try JSONDocument(
            parsing: try await insurance.submitter.submitted(entry).content
        ).root
        let result = outcome.adjudication
        var benefits: [String: Int64] = [:]
        for (line, decided) in zip(try ClaimContent(claim).lines, result.lines) {
            let parts = line.parts(in: decided)
            let shares = Money.allocate(
                result.status == .pending ? 0 : decided.benefit,
                by: parts.map { $0.isAccepted ? $0.line.billed : 0 })
            for (part, share) in zip(parts, shares) {
                guard let identity = part.line.identity else { continue }
                benefits[identity] = max(share, benefits[identity] ?? 0)
            }
        }
        return benefits
    }

    /// At the provider: answers a claim's insurer with what the other insurer has granted by now.
    func grants(_ text: String, for asker: Identifier) async throws -> InsuranceCall.Grants {
        let (id, entry) = try ledger.claim(text, sentTo: asker)
        let stored = try await insurance.submitter.submitted(entry)
        let content = try ClaimContent(try JSONDocument(parsing: stored.content).root)
        let tokens = try await insurance.sender.billing(
            stored, entry, try parties.reader(for: entry)
        ).tokens
        let paid = try await grants(beside: id, content, tokens)
        if paid != nil {
            try await insurance.discloser.noteHandOver(
                of: stored.row.record, about: stored.sidecar.patient, to: entry.insurer)
        }
        return InsuranceCall.Grants(paidByOthers: paid)
    }

    /// At the insurer: the other insurer's current grants, for an officer's approval, which may
    /// come long after the claim.
    func currentGrants(_ id: Identifier, _ content: ClaimContent, _ sent: ClaimSubmission)
        async throws -> [Int: Int64]?
    {
        let others = try counterparts(of: id, content, sent.dayTokens)
        guard !others.isEmpty else { return nil }
        if !(content.isSecondary && others.contains { $0.entry.isOpen }) {
            let answer: InsuranceCall.Grants = try await insurance.calls.ask(
                ledger.entry(id).member, .grants, "\(id)")
            if let paid = answer.paidByOthers { return paid }
        }
        throw NodeError(
            .conflict, "the primary insurer has not decided on these services yet",
            hint: "approve the claim once it has")
    }
}
