import CairnKit
import FoundationEssentials
import InsuranceContract

/// What follows the rules' decision, at the insurer.
extension InsuranceService {
    /// Runs a step on a claim that has reached this insurer, in the claim's turn.
    private func step<Result>(
        on text: String, _ body: (Identifier, WireInsuranceEntry, ClaimFile) async throws -> Result
    ) async throws -> Result {
        let (id, _) = try entry(text, isPolicy: false)
        let turn = await turns.take([id.fileName(isInsurers: true)])
        defer { turn.end() }
        let entry = try await entry(id)
        guard let file = try await file(id, entry) else { throw Self.missing(isPolicy: false) }
        return try await body(id, entry, file)
    }

    /// An officer decides on a claim that is pending, appealed or disputed.
    @discardableResult
    func decide(_ reader: RecordReader, _ id: String, _ review: OfficerReview) async throws
        -> ClaimView
    {
        try requireOfficer(reader)
        var review = review
        review.note = try Self.checked(review.note, "note")
        try await step(on: id) { id, entry, file in
            let earlier: ClaimOutcome = try file.outcome.decoded()
            let lines = earlier.adjudication.lines
            for (sequence, amount) in review.amounts {
                guard let line = lines.first(where: { $0.sequence == sequence }) else {
                    throw NodeError(.unprocessable, "the claim has no line \(sequence)")
                }
                guard amount <= line.billed else {
                    throw NodeError(
                        .unprocessable,
                        "line \(sequence) bills only \(earlier.adjudication.money(line.billed))")
                }
            }
            review.isNotReceived = review.isDenial && entry.status == .disputed
            if review.isPlain, earlier.adjudication.status != .pending {
                return try await uphold(id, file, earlier, review.note, by: reader.request.caller)
            }
            review = review.completed(by: file.review, lines: lines.map(\.sequence))
            var file = file
            file.review = review
            let cited = try await resources(
                currentEvidence(id, entry, file), of: entry, bill: file.submission.claim)
            _ = try await adjudicate(
                id, file, citing: cited, review: review, by: reader.request.caller)
        }
        return try await claim(reader, id)
    }

    /// The payer signs for the amount that is due.
    ///
    /// - Parameter amount: what the officer means to pay, as a decimal; it must be that amount.
    @discardableResult
    func pay(_ reader: RecordReader, _ id: String, reference: String = "", amount: String? = nil)
        async throws -> ClaimView
    {
        try requireOfficer(reader)
        let officer = reader.request.caller
        let text = try Self.checked(reference, "reference")
        try await step(on: id) { id, entry, file in
            var file = file
            var outcome: ClaimOutcome = try file.outcome.decoded()
            guard entry.isPayable else { throw Self.conflict(entry, "nothing is due") }
            let due = outcome.adjudication.money(outcome.adjudication.benefit - outcome.events.paid)
            if let amount,
                try readable({ try Money(parsing: amount, currency: due.currency) }) != due
            {
                throw Self.conflict(entry, "exactly \(due) is due")
            }
            outcome.events.append(
                ClaimEvent(
                    kind: .paid, atMs: clock(), text: text.isEmpty ? nil : text, amount: due.minor))
            file.outcome = try JSONEncoder().encode(outcome)
            var transfer = WireInsuranceTransfer()
            transfer.approval = entry.approval
            let nonce = try await escrow()?
                .nonce(releasing: ClaimPayment(entry, outcome), reference: text)
            let next = try nextVersion(of: file, id, entry, by: officer)
            transfer.file = next.named
            if let nonce { return try await release(transfer, on: id, nonce: nonce, next.records) }
            try await act(.pay(transfer), on: id, for: officer.person, writing: next.records)
        }
        return try await claim(reader, id)
    }

    /// Takes a patient's appeal or dispute from the provider, or from the member of their policy.
    func take(_ objection: InsuranceCall.Objection, from asker: Identifier) async throws
        -> ClaimReport
    {
        try await step(on: objection.claim) { id, entry, file in
            var file = file
            var outcome: ClaimOutcome = try file.outcome.decoded()
            if Identifier(entry.member) != asker {
                guard let policy = outcome.policy, policy == objection.policy else {
                    throw Self.missing(isPolicy: false)
                }
                _ = try await addressed(policy, by: asker, isPolicy: true)
            }
            let kind: ClaimEvent.Kind = objection.isDispute ? .disputed : .appealed
            // The answer to the first call may have been lost.
            if outcome.events.last?.kind == kind, file.statements[kind.rawValue] == objection.text {
                return try await report(id, entry)
            }
            guard objection.isDispute ? entry.isDisputable : entry.isAppealable else {
                throw Self.conflict(entry, "a decided claim can be \(kind) once")
            }
            file.statements[kind.rawValue] = try Self.checked(objection.text, "statement")
            outcome.events.append(ClaimEvent(kind: kind, atMs: clock()))
            file.outcome = try JSONEncoder().encode(outcome)
            let officer = try responsibleOfficer(entry.officer)
            let (named, written) = try nextVersion(of: file, id, entry, by: officer)
            try await act(
                objection.isDispute ? .dispute(named) : .appeal(named), on: id, for: officer.person,
                writing: written)
            return ClaimReport(revision: entry.revision + 1, outcome: file.outcome)
        }
    }
}
