import CairnKit
import ClaimRules
import FoundationEssentials
import InsuranceContract

/// Adds the entries that follow a decision at the insurer: reopenings, reversals and refunds.
struct ClaimReverser: InsurancePart {
    let insurance: InsuranceService

    static let declaration = StoreDeclaration("replaced-decisions")

    /// An officer puts a decided claim back into the queue, also after its payment.
    @discardableResult
    func reopen(_ reader: RecordReader, _ id: String, note: String) async throws -> ClaimView {
        try parties.requireOfficer(reader)
        try ledger.requireReversals()
        let text = try InsuranceService.checked(note, "note")
        let event = ClaimEvent(kind: .reopened, atMs: clock(), text: text.isEmpty ? nil : text)
        try await insurance.settler.step(on: id) { id, entry, file in
            guard entry.isDecided else {
                throw ClaimDecider.conflict(entry, "only a decided claim can be reopened")
            }
            try await insurance.decider.append(
                event, to: id, file, status: .pending, by: reader.request.caller)
        }
        return try await insurance.viewer.claim(reader, id)
    }

    /// An officer records that the provider has paid money back.
    ///
    /// - Parameter amount: a decimal; `nil` for all that is owed.
    @discardableResult
    func refund(_ reader: RecordReader, _ id: String, reference: String, amount: String?)
        async throws -> ClaimView
    {
        try parties.requireOfficer(reader)
        try ledger.requireReversals()
        let text = try InsuranceService.checked(reference, "reference")
        try await book(try ledger.entry(id, isPolicy: false).0)
        try await insurance.settler.step(on: id) { id, entry, file in
            let view = try insurance.viewer.view(
                id, entry, claim: file.submission.claim.content, outcome: file.outcome)
            guard view.isRefundable, try state.overlay.openReversal(of: id) == nil,
                let owed = view.adjudication?.money(-view.due)
            else { throw ClaimDecider.conflict(entry, "no refund is due now") }
            // The answer to the first request may have been lost.
            guard !view.events.contains(where: { $0.kind == .refunded && $0.text == text }) else {
                throw ClaimDecider.conflict(entry, "a refund with this reference is recorded")
            }
            let refunded = try amount.map { typed in
                try readable { try Money(parsing: typed, currency: owed.currency) }
            }
            let minor = (refunded ?? owed).minor
            guard (1...owed.minor).contains(minor) else {
                throw NodeError(.unprocessable, "a refund must be above zero and at most \(owed)")
            }
            let event = ClaimEvent(
                kind: .refunded, atMs: clock(), text: text.isEmpty ? nil : text, amount: minor)
            try await insurance.decider.append(
                event, to: id, file, status: entry.status, by: reader.request.caller)
        }
        return try await insurance.viewer.claim(reader, id)
    }

    /// Books a claim's cancellation, unless that is done or its correction has no answer yet.
    ///
    /// The reversal is closed last, so that a restart repeats whatever was left.
    func book(_ id: Identifier) async throws {
        guard let successor = try state.overlay.openReversal(of: id) else { return }
        let cancelled = try await ledger.entry(id)
        guard ledger.isOwn(cancelled.insurer), try !ledger.isErased(cancelled) else { return }
        var carried: Int64 = 0
        if successor != id {
            let correction = try await ledger.entry(successor)
            guard try correction.status != .submitted || ledger.isErased(correction) else { return }
            let file = try await insurance.decider.file(successor, correction)
            let outcome: ClaimOutcome? = try file?.outcome.decoded()
            carried = outcome?.events.total(of: [.carried]) ?? 0
        }
        try await revisit(after: id, fileVersion: cancelled.fileVersion)
        let event = ClaimEvent(kind: .reversed, atMs: clock(), amount: carried > 0 ? carried : nil)
        try await insurance.settler.step(on: "\(id)") { id, entry, file in
            guard try state.overlay.openReversal(of: id) != nil else { return }
            try await insurance.decider.append(
                event, to: id, file, status: .cancelled,
                by: try parties.responsibleOfficer(entry.officer))
        }
    }

    /// Notes that a decision is about to be replaced, so that a restart does not lose what follows.
    func willReplace(_ id: Identifier, fileVersion: UInt32) throws {
        try insurance.replacedDecisions.update(id) { $0 = ($0 ?? []).union([fileVersion]) }
    }

    /// Reopens what rested on a replaced decision, and then drops the note of it.
    func finishReplacing(_ id: Identifier, fileVersion: UInt32) async throws {
        try await revisit(after: id, fileVersion: fileVersion)
        try insurance.replacedDecisions.update(id) { versions in
            versions?.remove(fileVersion)
            if versions?.isEmpty == true { versions = nil }
        }
    }

    /// Reopens the claims whose amounts rest on a decision that no longer stands. The caller must
    /// hold no claim's lock.
    ///
    /// - Parameter fileVersion: the version of the claim's file that has that decision.
    private func revisit(after id: Identifier, fileVersion: UInt32) async throws {
        guard try ClaimsContract.reverses(state.overlay) else { return }
        var earlier = try await ledger.entry(id)
        earlier.fileVersion = fileVersion
        guard let former = try await insurance.decider.file(id, earlier) else { return }
        for affected in try await insurance.decider.affected(by: id, former: former) {
            try await insurance.settler.step(on: "\(affected)") { other, entry, file in
                let outcome: ClaimOutcome = try file.outcome.decoded()
                guard ![.pending, .cancelled].contains(entry.status), !outcome.events.isReopened
                else { return }
                // An appeal or a dispute stays what it is, and its decision recalculates.
                try await insurance.decider.append(
                    ClaimEvent(kind: .reopened, atMs: clock()), to: other, file,
                    status: entry.isOpen ? entry.status : .pending,
                    by: try parties.responsibleOfficer(entry.officer))
            }
        }
    }
}
