import AccessAudit
import AccessPolicy
import InsuranceContract
import Contracts
import FHIR
import FHIRAPI
import FoundationEssentials
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore

/// The insurer's side of a claim.
extension InsuranceService {
    /// How often a decision is made anew because another insurer or node came first.
    private static let attemptsMax = 4

    /// The file in the version that the ledger's entry names.
    func file(_ id: Identifier, _ entry: WireInsuranceEntry) async throws -> ClaimFile? {
        guard entry.fileVersion > 0, isOwn(entry.insurer), try !isErased(entry) else { return nil }
        return try await store.read(id.fileName(isInsurers: true), version: entry.fileVersion)
    }

    func report(_ id: Identifier, _ entry: WireInsuranceEntry) async throws -> ClaimReport {
        ClaimReport(revision: entry.revision, outcome: try await file(id, entry)?.outcome)
    }

    /// Checks a provider's claim against the ledger and adjudicates it, once.
    func receive(_ submission: ClaimSubmission, from provider: Identifier) async throws
        -> ClaimReport
    {
        let (id, _) = try await addressed(submission.id, by: provider)
        let turn = await turns.take([id.fileName(isInsurers: true)])
        defer { turn.end() }
        let entry = try await entry(id)
        guard entry.status == .submitted else { return try await report(id, entry) }
        guard Identifier(hex: submission.claim.record) == Identifier(entry.record),
            submission.claim.version == entry.version, opens(submission.claim, of: provider)
        else { throw NodeError(.unprocessable, "the claim does not match its commitment") }
        let file = ClaimFile(
            submission: submission, verified: submission.cited.map { opens($0, of: provider) })
        return try await adjudicate(id, file, review: nil, by: nil)
    }

    /// Whether the ledger has this content as a version that the provider wrote.
    private func opens(_ opening: Opening, of provider: Identifier) -> Bool {
        guard let record = Identifier(hex: opening.record),
            let secret = Digest(hex: opening.secret),
            let id = Digest(hex: opening.transaction),
            let entry = try? state.record(record), Identifier(entry.custodian) == provider,
            let intent = try? records.reader.accepted(id)?.transaction.intent,
            intent.contract == Contracts.Name.records.rawValue,
            let write = try? RecordsCommand.writes(intent.command).first(where: {
                $0.record == record && $0.previous &+ 1 == opening.version
            })
        else { return false }
        let content = [UInt8](opening.content)
        return write.commitment.opens(content, secret: secret) { ElementLines.visit(content, $0) }
    }

    /// Applies the plan and records the decision. The caller has the claim's turn.
    ///
    /// - Parameter officer: who reviewed it; `nil` if the rules decide.
    private func adjudicate(
        _ id: Identifier, _ file: ClaimFile, review: OfficerReview?, by officer: Caller?
    ) async throws -> ClaimReport {
        let claim = try readable { try file.submission.claim.content.json }
        let earlier: ClaimOutcome? = file.outcome.isEmpty ? nil : try file.outcome.decoded()
        var content = try readable { try ClaimContent(claim) }
        let policy = try await policy(
            of: file.submission.insured, on: content.lines[0].day, kept: earlier?.policy)
        let plan = if let policy { policy.plan } else { try await plan("standard") ?? .standard }
        if let currency = plan.currency, currency != content.currency {
            content = try readable { try ClaimContent(claim, defaultCurrency: currency) }
        }
        var facts = policy?.facts ?? ClaimFacts()
        facts.hasPolicy = policy != nil
        facts.deathDay = file.submission.insured.deathDate ?? facts.deathDay
        facts.paidByOthers = file.submission.paidByOthers
        facts.citedRecords =
            claim.items("contained")
            + zip(file.submission.cited, file.verified).filter(\.1)
            .compactMap { try? $0.0.content.json }
        let provider = Hex.encode(try await entry(id).member)
        if earlier == nil {
            facts.providerClaimsThatDay = countClaim(of: provider, on: content.lines[0].day)
        }
        let name = policy.map { "\($0.id)" } ?? "\(provider) \(file.submission.insured.pseudonym)"
        let draft = DecisionDraft(
            id: id, file: file, earlier: earlier, content: content, policy: policy, plan: plan,
            facts: facts, review: review,
            officer: try officer ?? responsibleOfficer(policy?.entry.officer ?? Data()))
        let turn = await turns.take(["account \(name)"])
        defer { turn.end() }
        for _ in 0..<Self.attemptsMax {
            if let report = try await record(draft, try await account(name)) { return report }
        }
        throw NodeError(.unavailable, "other decisions keep coming first", hint: "try again")
    }

    /// One attempt; `nil` if what it was based on has changed.
    private func record(_ draft: DecisionDraft, _ account: Account) async throws -> ClaimReport? {
        let (id, key, entry) = (draft.id, try store.key, try await entry(draft.id))
        guard draft.review == nil ? entry.status == .submitted : entry.isOpen else {
            if draft.review == nil { return try await report(id, entry) }
            throw Self.conflict(entry, "it awaits no decision")
        }
        var facts = draft.facts
        account.inform(&facts, besides: id, days: draft.content.lines.map(\.day))
        var tokens: [Int: [Digest]] = [:]
        for line in draft.content.lines where draft.content.use == .claim {
            guard let identity = line.identity else { continue }
            let own = key.token("insured-service", account.name, identity)
            tokens[line.sequence] = try freeTokens(of: line, own: own, draft)
            if tokens[line.sequence] == nil { facts.duplicates.insert(line.sequence) }
        }
        let result = draft.plan.adjudicate(draft.content, facts, review: draft.review)
        let paid = draft.earlier?.events.paid ?? 0
        guard result.benefit >= paid || entry.status == .disputed || entry.wasDisputed else {
            throw NodeError(
                .conflict, "\(result.money(paid)) was paid, and an appeal cannot lower the benefit",
                hint: "decide without amounts to uphold the earlier decision")
        }
        var file = draft.file
        file.usage = draft.usage(result, facts, account: account.name)
        file.outcome = try JSONEncoder().encode(draft.outcome(result, atMs: clock()))
        var decision = WireInsuranceDecision()
        decision.status = WireInsuranceStatus(result.status)
        decision.isPayable = result.use == .claim && result.benefit > paid
        guard !decision.isPayable || entry.payment != .sent else {
            throw Self.conflict(entry, "the provider must confirm the last payment first")
        }
        decision.turn = account.nextTurn(key).bytes.field
        decision.services = result.lines.filter(\.isAccepted)
            .flatMap { tokens[$0.sequence] ?? [] }.map { $0.bytes.field }
        decision.file = try await write(file, id, entry, by: draft.officer)
        if let refusal = try await attempt(.decide(decision), on: id, for: draft.officer.person) {
            guard [.serviceClaimed, .caseChanged, .caseClosed].contains(refusal) else {
                throw LedgerProblem.error(refusal.rawValue)
            }
            return nil
        }
        var account = account
        account.claims[id] = (decision.file.version, file.usage)
        remember(account)
        return ClaimReport(revision: entry.revision + 1, outcome: file.outcome)
    }

    /// The tokens that a line takes if it is accepted; `nil` for a duplicate.
    ///
    /// A secondary claim also takes the primary token if that is free, so that nobody pays the
    /// whole service after it.
    private func freeTokens(of line: ClaimLine, own: Digest, _ draft: DecisionDraft) throws
        -> [Digest]?
    {
        guard let sent = draft.file.submission.tokens[line.sequence],
            let primary = Digest(hex: sent.primary), let secondary = Digest(hex: sent.secondary)
        else { throw NodeError(.badRequest, "line \(line.sequence) has no service token") }
        let overlay = state.overlay
        func isFree(_ token: Digest) throws -> Bool {
            try overlay.claim(holding: token) ?? draft.id == draft.id
        }
        guard try isFree(own) else { return nil }
        if draft.content.isSecondary {
            guard try isFree(secondary) else { return nil }
            return [own, secondary] + (try isFree(primary) ? [primary] : [])
        }
        let holder = try overlay.claim(holding: primary)
        return try holder == draft.id || holder == nil && isFree(secondary) ? [own, primary] : nil
    }

    private func write(
        _ file: ClaimFile, _ id: Identifier, _ entry: WireInsuranceEntry, by officer: Caller
    ) async throws -> WireInsuranceFile {
        var named = WireInsuranceFile()
        named.version = try await store.write(
            [try store.file(id.fileName(isInsurers: true), file)], by: officer)
        (named.revision, named.outcome) = (entry.revision, file.outcome.commitment)
        return named
    }

    static func conflict(_ entry: WireInsuranceEntry, _ consequence: String) -> NodeError {
        NodeError(.conflict, "the claim is \(ClaimStatus(entry)): \(consequence)")
    }

    // MARK: Later steps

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
            // A decision without amounts upholds an officer's earlier one.
            if review == OfficerReview(note: review.note), var upheld = file.review {
                upheld.note = review.note
                review = upheld
            }
            var file = file
            file.review = review
            _ = try await adjudicate(id, file, review: review, by: reader.request.caller)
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
        let (officer, text) = (reader.request.caller, try Self.checked(reference, "reference"))
        try await step(on: id) { id, entry, file in
            var (file, outcome): (ClaimFile, ClaimOutcome) = (file, try file.outcome.decoded())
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
            transfer.file = try await write(file, id, entry, by: officer)
            try await act(.pay(transfer), on: id, for: officer.person)
        }
        return try await claim(reader, id)
    }

    /// Takes a patient's appeal or dispute from the provider, or from the member of their policy.
    func take(_ objection: InsuranceCall.Objection, from asker: Identifier) async throws
        -> ClaimReport
    {
        try await step(on: objection.claim) { id, entry, file in
            var (file, outcome): (ClaimFile, ClaimOutcome) = (file, try file.outcome.decoded())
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
            let named = try await write(file, id, entry, by: officer)
            try await act(
                objection.isDispute ? .dispute(named) : .appeal(named), on: id, for: officer.person)
            return ClaimReport(revision: entry.revision + 1, outcome: file.outcome)
        }
    }
}

/// All of a decision that does not depend on other claims.
private struct DecisionDraft {
    let id: Identifier
    let file: ClaimFile
    let earlier: ClaimOutcome?
    let content: ClaimContent
    let policy: Policy?
    let plan: InsurancePlan
    let facts: ClaimFacts
    let review: OfficerReview?
    let officer: Caller

    func outcome(_ result: Adjudication, atMs nowMs: UInt64) -> ClaimOutcome {
        let event = ClaimEvent(
            kind: review == nil ? .adjudicated : .decided, atMs: nowMs,
            text: review?.note.isEmpty == false ? review?.note : nil)
        return ClaimOutcome(
            salt: InsuranceService.salt(), patientName: file.submission.insured.name,
            policy: policy.map { "\($0.id)" }, planName: plan.name, officer: "\(officer.person)",
            adjudication: result, events: (earlier?.events ?? []) + [event])
    }

    /// An authorisation serves one claim for each of its lines.
    func usage(_ result: Adjudication, _ facts: ClaimFacts, account: String) -> Account.Usage {
        var usage = Account.Usage(account: account, benefits: result.usage)
        for line in result.lines where line.isAccepted {
            if result.use == .claim {
                usage.services[line.day, default: []].append(line.code)
                if facts.authorisedCodes.contains(line.code) {
                    usage.authorisations[line.code] = -1
                }
            } else if result.use == .preauthorization, result.status != .pending {
                usage.authorisations[line.code, default: 0] += 1
            }
        }
        return usage
    }
}

extension WireInsuranceStatus {
    fileprivate init(_ status: Adjudication.Status) {
        self =
            switch status {
            case .approved: .approved
            case .partial: .partial
            case .denied: .denied
            case .pending: .pending
            }
    }
}
