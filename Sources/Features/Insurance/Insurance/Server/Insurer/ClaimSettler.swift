import CairnKit
import ClaimRules
import FoundationEssentials
import InsuranceContract

/// Settles a claim at the insurer after automatic adjudication: review, objection and payment.
struct ClaimSettler: InsurancePart {
    let insurance: InsuranceService

    /// Runs a step on a claim that has reached this insurer, under the claim's lock.
    func step<Result>(
        on text: String, _ body: (Identifier, WireInsuranceEntry, ClaimFile) async throws -> Result
    ) async throws -> Result {
        let (id, _) = try ledger.entry(text, isPolicy: false)
        let turn = await insurance.turns.take([id.fileName(isInsurers: true)])
        defer { turn.end() }
        let entry = try await ledger.entry(id)
        guard let file = try await insurance.decider.file(id, entry) else {
            throw InsuranceLedger.missing(isPolicy: false)
        }
        return try await body(id, entry, file)
    }

    /// An officer decides on a claim that is pending, appealed or disputed.
    @discardableResult
    func decide(_ reader: RecordReader, _ id: String, _ review: OfficerReview) async throws
        -> ClaimView
    {
        try parties.requireOfficer(reader)
        var review = review
        review.note = try InsuranceService.checked(review.note, "note")
        try await insurance.follower.awaitStanding(of: id)
        let replaced = try await step(on: id) { id, entry, file -> CaseEntry? in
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
            guard entry.isOpen else { throw ClaimDecider.conflict(entry, "it awaits no decision") }
            review.isNotReceived = review.isDenial && entry.status == .disputed
            if review.isPlain, earlier.events.isReopened {
                review.benefitMax = file.review?.benefitMax
            } else if review.isPlain, earlier.adjudication.status != .pending {
                let note = review.note.isEmpty ? nil : review.note
                try await insurance.decider.append(
                    ClaimEvent(kind: .decided, atMs: clock(), text: note), to: id, file,
                    status: nil, by: reader.request.caller)
                return nil
            }
            review = review.completed(by: file.review, lines: lines.map(\.sequence))
            var file = file
            file.review = review
            let cited = try await self.cited(id, entry, file)
            try insurance.reverser.willReplace(id, fileVersion: entry.fileVersion)
            _ = try await insurance.decider.adjudicate(
                id, file, citing: cited, review: review, by: reader.request.caller)
            return (id, entry)
        }
        if let replaced {
            let version = replaced.entry.fileVersion
            // The decision stands. The worker tries again, and reports what fails.
            do {
                try await insurance.reverser.finishReplacing(replaced.id, fileVersion: version)
            } catch {
                insurance.jobs.add(.revisit(replaced.id, fileVersion: version))
            }
        }
        return try await insurance.viewer.claim(reader, id)
    }

    /// What `decide` would grant without amounts; `nil` if the file says that already, or if the
    /// claim cannot be approved now.
    func proposal(_ id: Identifier, _ entry: WireInsuranceEntry, _ file: ClaimFile) async throws
        -> Adjudication?
    {
        let earlier: ClaimOutcome = try file.outcome.decoded()
        let lines = earlier.adjudication.lines
        let isReopened = earlier.events.isReopened
        guard entry.isOpen, earlier.adjudication.use != .preauthorization,
            isReopened || earlier.adjudication.status == .pending
        else { return nil }
        let review = OfficerReview(benefitMax: isReopened ? file.review?.benefitMax : nil)
            .completed(by: file.review, lines: lines.map(\.sequence))
        do {
            let result = try await insurance.decider.preview(
                id, file, citing: cited(id, entry, file), review: review)
            let shares = [result.lines, lines].map { $0.map { [$0.benefit, $0.patientShare] } }
            return shares[0] == shares[1] ? nil : result
        } catch is NodeError {
            // The claim must stay readable. An approval meets the same error, and reports it.
            return nil
        }
    }

    private func cited(_ id: Identifier, _ entry: WireInsuranceEntry, _ file: ClaimFile)
        async throws -> [JSONView]
    {
        try await insurance.citedCopies.resources(
            insurance.citedCopies.currentEvidence(id, entry, file), of: entry,
            bill: file.submission.claim)
    }

    /// The payer signs for the amount that is due.
    ///
    /// - Parameter amount: what the officer means to pay, as a decimal; it must be that amount.
    /// - Parameter order: the payment as the officer saw it in a form.
    @discardableResult
    func pay(
        _ reader: RecordReader, _ id: String, reference: String = "", amount: String? = nil,
        as order: PaymentOrder? = nil
    ) async throws -> ClaimView {
        try parties.requireOfficer(reader)
        do {
            try await recordPayment(
                on: id, reference: reference, amount: amount, as: order, by: reader.request.caller)
        } catch let error as NodeError where error.code == .conflict {
            // A repeated request must not be told that the claim is paid before that is final.
            try await insurance.payments.settle([try ledger.entry(id, isPolicy: false).1])
            throw error
        }
        try await insurance.payments.settle([try ledger.entry(id, isPolicy: false).1])
        return try await insurance.viewer.claim(reader, id)
    }

    /// Like `pay`, for a caller who is known to be an officer, and without waiting for finality.
    func recordPayment(
        on id: String, reference: String, amount: String? = nil, as order: PaymentOrder?,
        by officer: Caller
    ) async throws {
        let text = try InsuranceService.checked(reference, "reference")
        try await insurance.follower.awaitStanding(of: id)
        try await step(on: id) { id, entry, file in
            var file = file
            var outcome: ClaimOutcome = try file.outcome.decoded()
            guard entry.isPayable else { throw ClaimDecider.nothingDue(entry) }
            let due = outcome.adjudication.money(outcome.adjudication.benefit - outcome.events.paid)
            if let amount,
                try readable({ try Money(parsing: amount, currency: due.currency) }) != due
            {
                throw ClaimDecider.conflict(entry, "exactly \(due) is due")
            }
            if let order, (order.paid, order.due) != (outcome.events.paid, due.minor) {
                throw ClaimDecider.conflict(
                    entry, "it has changed since the form was opened, and \(due) is due now",
                    hint: "open the claim to pay that amount")
            }
            outcome.events.append(
                ClaimEvent(
                    kind: .paid, atMs: clock(), text: text.isEmpty ? nil : text, amount: due.minor))
            file.outcome = try JSONEncoder().encode(outcome)
            var transfer = WireInsuranceTransfer()
            transfer.approval = entry.approval
            let nonce = try await insurance.escrowPayments.escrow()?
                .nonce(releasing: ClaimPayment(entry, outcome), reference: text)
            let next = try insurance.decider.nextVersion(of: file, id, entry, by: officer)
            transfer.file = next.named
            if let nonce {
                return try await insurance.escrowPayments.release(
                    transfer, on: id, nonce: nonce, next.records)
            }
            try await ledger.act(.pay(transfer), on: id, for: officer.person, writing: next.records)
        }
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
                    throw InsuranceLedger.missing(isPolicy: false)
                }
                _ = try await insurance.calls.addressed(policy, by: asker, isPolicy: true)
            }
            let kind: ClaimEvent.Kind = objection.isDispute ? .disputed : .appealed
            // The answer to the first call may have been lost.
            if outcome.events.last?.kind == kind, file.statements[kind.rawValue] == objection.text {
                return try await insurance.decider.report(id, entry)
            }
            guard objection.isDispute ? entry.isDisputable : entry.isAppealable else {
                throw ClaimDecider.conflict(entry, "a decided claim can be \(kind) once")
            }
            file.statements[kind.rawValue] = try InsuranceService.checked(
                objection.text, "statement")
            outcome.events.append(ClaimEvent(kind: kind, atMs: clock()))
            file.outcome = try JSONEncoder().encode(outcome)
            let officer = try parties.responsibleOfficer(entry.officer)
            let (named, written) = try insurance.decider.nextVersion(
                of: file, id, entry, by: officer)
            try await ledger.act(
                objection.isDispute ? .dispute(named) : .appeal(named), on: id, for: officer.person,
                writing: written)
            return ClaimReport(revision: entry.revision + 1, outcome: file.outcome)
        }
    }
}
