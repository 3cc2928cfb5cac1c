import CairnKit
import FoundationEssentials
import Sharing

/// Submissions on their way to insurers, by claim.
struct Outbox: Sendable {
    /// In one call, which has to be answered within seconds.
    static let claimsMax = 128
    /// Half of what a call holds, which leaves room for base64.
    private static let bytesMax = 2 << 20
    /// A line's tokens, or its outcome.
    private static let lineBytes = 400

    /// By insurer, oldest first.
    var waiting: [Data: [ClaimSubmission]] = [:]
    var answers: [String: Result<ClaimReport, any Error>] = [:]
    /// Unanswered claims and policies whose hand-over is in the access log.
    var audited = Set<Identifier>()
    /// Unanswered claims that may be waiting for the patient's consent.
    var held = Set<Identifier>()

    /// Takes a waiting submission, and as many others as fit its call.
    mutating func batch(with id: String, for insurer: Data) -> [ClaimSubmission] {
        let all = waiting[insurer] ?? []
        var batch = all.filter { $0.id == id }
        guard let own = batch.first else { return [] }
        var rest = [ClaimSubmission]()
        var bytes = Self.size(own)
        for other in all where other.id != id {
            bytes += Self.size(other)
            if batch.count < Self.claimsMax, bytes <= Self.bytesMax {
                batch.append(other)
            } else {
                rest.append(other)
            }
        }
        waiting[insurer] = rest.isEmpty ? nil : rest
        return batch
    }

    private static func size(_ submission: ClaimSubmission) -> Int {
        let days = submission.dayTokens.values.map(\.count).reduce(0, +)
        let lines = days + (submission.evidence?.cited.count ?? 0)
        return ([submission.claim] + submission.cited).reduce(lines * lineBytes) {
            $0 + $1.content.count + lineBytes
        }
    }
}

/// Batches the claims that a provider sends to an insurer.
///
/// Members have few connections to each other, and an answer takes two blocks. So the claims that
/// arrive during one call are sent together in the next.
struct ClaimBatcher: InsurancePart {
    let insurance: InsuranceService

    /// Sends a submission in the next batch. The caller must hold the claim's lock.
    func send(_ submission: ClaimSubmission, to insurer: Data) async throws -> ClaimReport {
        insurance.outbox.withLock { $0.waiting[insurer, default: []].append(submission) }
        let turn = await insurance.turns.take(["call \(Hex.encode(insurer))"])
        defer { turn.end() }
        let batch = insurance.outbox.withLock { $0.batch(with: submission.id, for: insurer) }
        let unanswered = NodeError(.conflict, "the insurer could not adjudicate the claim")
        if !batch.isEmpty {
            var reports: [ClaimReport?] = []
            var failure: any Error = unanswered
            do {
                try await handOverShares(of: batch, to: insurer)
                reports = try await insurance.calls.ask(insurer, .submit, batch)
            } catch { failure = error }
            insurance.outbox.withLock { [reports, failure] outbox in
                for (place, sent) in batch.enumerated() {
                    let report = place < reports.count ? reports[place] : nil
                    outbox.answers[sent.id] = report.map { .success($0) } ?? .failure(failure)
                }
            }
        }
        let answer = insurance.outbox.withLock { $0.answers.removeValue(forKey: submission.id) }
        return try (answer ?? .failure(unanswered)).get()
    }

    /// Sends the records of all new shares ahead of their claims. If that fails, the exchange
    /// brings them one by one, and reports what it cannot.
    ///
    /// - Throws: `unavailable` if the insurer does not answer at all.
    private func handOverShares(of batch: [ClaimSubmission], to insurer: Data) async throws {
        let named = batch.flatMap { $0.evidence?.shares ?? [] }.compactMap { Digest(hex: $0) }
        let new = try insurance.exchange.unsent(Set(named))
        guard !new.isEmpty else { return }
        let question = InsuranceCall.NewShares(
            ids: new.map { "\($0)" }, height: records.committer.engine.head.tip.height)
        var progress: ShareExchange.Progress?
        do {
            let answer: ShareExchange.Progress = try await insurance.calls.ask(
                insurer, .shares, question)
            progress = answer
            let batches = try await insurance.exchange.batches(
                after: answer, for: try Identifier(field: insurer, of: "insurer"))
            let _: Bool = try await insurance.calls.ask(insurer, .copies, batches)
        } catch let error as NodeError where progress != nil || error.code != .unavailable {
            if error.code == .damaged { FailureLog.note("sending a claim's records", error) }
        }
    }

    /// At the insurer, once its ledger has the shares.
    func progress(_ shares: InsuranceCall.NewShares, from provider: Identifier) async throws
        -> ShareExchange.Progress
    {
        _ = await records.committer.engine.heads.wait(
            above: max(1, shares.height) - 1, atMostMs: InsuranceLedger.lagMax.wholeMilliseconds)
        return try insurance.exchange.progress(
            of: shares.ids.compactMap { Digest(hex: $0) }, from: provider)
    }

    /// Adjudicates claims side by side; `nil` for one that the provider has to send again.
    func receive(_ batch: [ClaimSubmission], from provider: Identifier) async throws
        -> [ClaimReport?]
    {
        guard batch.count <= Outbox.claimsMax else {
            throw NodeError(.tooLarge, "a call has more than \(Outbox.claimsMax) claims")
        }
        return await batch.concurrentMap { submission in
            await logged("adjudicating a claim", expecting: .notFound, .badRequest, .unprocessable)
            {
                try await self.insurance.decider.receive(submission, from: provider)
            }
        }
    }
}
