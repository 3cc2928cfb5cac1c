import CairnKit
import ClaimRules
import FoundationEssentials
import InsuranceContract

/// Receives claims at the insurer, and adjudicates them by its rules.
struct ClaimDecider: InsurancePart {
    let insurance: InsuranceService

    /// The most attempts at a decision that conflicts with another insurer's or node's.
    private static let attemptsMax = 4
    /// A transaction with fewer writes is decoded quickly.
    private static let importWritesMin = 16

    /// The file in the version that the ledger's entry names.
    func file(_ id: Identifier, _ entry: WireInsuranceEntry) async throws -> ClaimFile? {
        guard entry.fileVersion > 0, ledger.isOwn(entry.insurer), try !ledger.isErased(entry) else {
            return nil
        }
        let file: ClaimFile? = try await store.read(store.caseName(id), version: entry.fileVersion)
        return try file?.submission.evidence == nil ? file?.withoutRecords : file
    }

    func report(_ id: Identifier, _ entry: WireInsuranceEntry) async throws -> ClaimReport {
        ClaimReport(revision: entry.revision, outcome: try await file(id, entry)?.outcome)
    }

    /// Checks a provider's claim against the ledger and adjudicates it, once. While its
    /// records are on their way, the report has the revision of the submission.
    func receive(_ submission: ClaimSubmission, from provider: Identifier) async throws
        -> ClaimReport
    {
        let (id, sent) = try await insurance.calls.addressed(submission.id, by: provider)
        guard let evidence = submission.evidence else {
            throw NodeError(.unprocessable, "the claim does not list the records that it cites")
        }
        if sent.status == .submitted,
            try await !insurance.citedCopies.awaitCopies(evidence, of: sent)
        {
            return ClaimReport(revision: sent.revision)
        }
        let turn = await insurance.turns.take([id.fileName(isInsurers: true)])
        defer { turn.end() }
        let entry = try await ledger.entry(id)
        guard entry.status == .submitted else { return try await report(id, entry) }
        guard Identifier(hex: submission.claim.record) == Identifier(entry.record),
            submission.claim.version == entry.version,
            try submission.claim.secret.isEmpty || opens(submission.claim, of: provider)
        else { throw NodeError(.unprocessable, "the claim does not match its commitment") }
        let file = ClaimFile(
            submission: submission,
            verified: try submission.cited.map { try opens($0, of: provider) })
        let shared: [JSONView]
        do {
            shared = try await insurance.citedCopies.resources(
                evidence, of: entry, bill: submission.claim)
        } catch let error as NodeError where error.code != .unprocessable {
            // An earlier share has ended meanwhile, and its copies come again under this claim's.
            return ClaimReport(revision: entry.revision)
        }
        // The plan's rules also see the directory records that came with the bill.
        let cited =
            try shared
            + submission.claim.content.json.items("contained")
            + zip(submission.cited, file.verified).filter(\.1).map { try $0.0.content.json }
        return try await adjudicate(id, file.withoutRecords, citing: cited, review: nil, by: nil)
    }

    /// Whether the ledger has this content as a version that the provider wrote.
    private func opens(_ opening: Opening, of provider: Identifier) throws -> Bool {
        guard let record = Identifier(hex: opening.record),
            let secret = Digest(hex: opening.secret),
            let id = Digest(hex: opening.transaction),
            let entry = try state.record(record), Identifier(entry.custodian) == provider,
            let write = try writes(in: id).first(where: {
                $0.record == record && $0.previous &+ 1 == opening.version
            })
        else { return false }
        let content = [UInt8](opening.content)
        return write.commitment.opens(content, secret: secret) { ElementLines.visit(content, $0) }
    }

    /// What an accepted transaction wrote.
    private func writes(in id: Digest) throws -> [RecordsCommand.Write] {
        if let last = insurance.lastImport.withLock({ $0 }), last.id == id { return last.writes }
        let intent: Intent?
        do {
            intent = try records.reader.accepted(id)?.transaction.intent
        } catch let error as NodeError where error.code == .gone {
            // It lies before the snapshot that this node began with.
            return []
        }
        guard let intent, intent.contract == Contracts.Name.records.rawValue else { return [] }
        let writes = try RecordsCommand.writes(intent.command)
        if writes.count >= Self.importWritesMin {
            insurance.lastImport.withLock { $0 = (id, writes) }
        }
        return writes
    }

    /// Applies the plan and records the decision. The caller must hold the claim's lock.
    ///
    /// - Parameter officer: who reviewed it; `nil` if the rules decide.
    func adjudicate(
        _ id: Identifier, _ file: ClaimFile, citing cited: [JSONView], review: OfficerReview?,
        by officer: Caller?
    ) async throws -> ClaimReport {
        let (draft, name) = try await prepare(id, file, citing: cited, review: review, by: officer)
        return try await onAccount(name) { try await record(draft, $0) }
    }

    /// What an officer's review would come to now. Nothing is recorded.
    func preview(
        _ id: Identifier, _ file: ClaimFile, citing cited: [JSONView], review: OfficerReview
    ) async throws -> Adjudication {
        let (draft, name) = try await prepare(id, file, citing: cited, review: review, by: nil)
        let account = try await insurance.accountBook.account(name)
        var facts = draft.facts
        account.inform(&facts, besides: id)
        _ = try freeTokens(draft, on: account, noting: &facts)
        return draft.plan.adjudicate(draft.content, facts, review: review)
    }

    private func prepare(
        _ id: Identifier, _ file: ClaimFile, citing cited: [JSONView], review: OfficerReview?,
        by officer: Caller?
    ) async throws -> (draft: DecisionDraft, account: String) {
        let claim = try readable { try file.submission.claim.content.json }
        let earlier: ClaimOutcome? = file.outcome.isEmpty ? nil : try file.outcome.decoded()
        var content = try readable { try ClaimContent(claim) }
        let policy = try await insurance.policyRegister.policy(
            of: file.submission.insured, on: content.firstDay, kept: earlier?.policy)
        let plan =
            if let policy { policy.plan } else {
                try await insurance.planCatalogue.plan("standard") ?? .standard
            }
        if let currency = plan.currency, currency != content.currency {
            content = try readable { try ClaimContent(claim, defaultCurrency: currency) }
        }
        var facts = policy?.facts ?? ClaimFacts()
        facts.hasPolicy = policy != nil
        facts.deathDay = file.submission.insured.deathDate ?? facts.deathDay
        facts.paidByOthers = file.submission.paidByOthers
        if review?.isDenial == false {
            facts.paidByOthers = try await insurance.coordinator.currentGrants(
                id, content, file.submission)
        }
        facts.citedRecords = cited
        if review == nil, let policy {
            facts.spanned = try await claimed(
                content, of: file.submission.insured, besides: policy.id)
        }
        let provider = try await ledger.entry(id).member
        var carried: (from: Identifier, amount: Int64)?
        if earlier == nil {
            carried = try await payment(carriedTo: id, content)
            facts.providerClaimsThatDay = insurance.accountBook.countClaim(
                of: Hex.encode(provider), on: content.firstDay)
        }
        let name =
            policy.map { "\($0.id)" } ?? Account.name(of: file.submission.insured, at: provider)
        let draft = DecisionDraft(
            id: id, file: file, earlier: earlier, content: content, policy: policy, plan: plan,
            facts: facts, review: review,
            officer: try officer ?? parties.responsibleOfficer(policy?.entry.officer ?? Data()),
            carried: carried)
        return (draft, name)
    }

    /// What was paid on the claim that a correction replaces, if it can count towards this one.
    private func payment(carriedTo id: Identifier, _ content: ClaimContent) async throws
        -> (from: Identifier, amount: Int64)?
    {
        guard let replaced = try state.overlay.claim(correctedBy: id),
            let entry = try state.overlay.insurance(replaced),
            let file = try await self.file(replaced, entry)
        else { return nil }
        let outcome: ClaimOutcome = try file.outcome.decoded()
        guard outcome.events.paid > 0, outcome.adjudication.currency == content.currency,
            outcome.adjudication.use == content.use
        else { return nil }
        return (replaced, outcome.events.paid)
    }

    /// Adds an event to a claim, and keeps its adjudication and its tokens. A `decided` event
    /// upholds the last decision, whatever has changed on the policy since. The caller must hold
    /// the claim's lock.
    ///
    /// - Parameter status: `nil` for the adjudication's.
    func append(
        _ event: ClaimEvent, to id: Identifier, _ file: ClaimFile, status: WireInsuranceStatus?,
        by officer: Caller
    ) async throws {
        var outcome: ClaimOutcome = try file.outcome.decoded()
        outcome.events.append(event)
        if event.kind == .decided {
            outcome.officer = "\(officer.person)"
            outcome.adjudication.add(note: event.text ?? "")
        }
        _ = try await onAccount(file.usage.account) { account in
            let entry = try await ledger.entry(id)
            guard event.kind != .decided || entry.isOpen,
                (entry.status == .cancelled) == (status == .cancelled)
            else { throw Self.conflict(entry, "it awaits no decision") }
            if event.kind == .reopened {
                var facts = ClaimFacts()
                account.inform(&facts, besides: id)
                outcome.adjudication.noteOpenRefunds(of: try file.decided.0, facts)
            }
            return try await commit(
                outcome, as: status, in: file, of: (id, entry),
                holding: status == .cancelled ? [] : entry.services, account, by: officer)
        }
    }

    /// Runs `decide` under the account's lock, and retries if it returns `nil`.
    private func onAccount(_ name: String, _ decide: (Account) async throws -> ClaimReport?)
        async throws -> ClaimReport
    {
        let turn = await insurance.turns.take(["account \(name)"])
        defer { turn.end() }
        for _ in 0..<Self.attemptsMax {
            if let report = try await decide(
                try await insurance.accountBook.account(name))
            {
                return report
            }
        }
        throw NodeError(.unavailable, "other decisions keep coming first", hint: "try again")
    }

    /// One attempt; `nil` if what it was based on has changed.
    private func record(_ draft: DecisionDraft, _ account: Account) async throws -> ClaimReport? {
        let id = draft.id
        let entry = try await ledger.entry(draft.id)
        guard draft.review == nil ? entry.status == .submitted : entry.isOpen else {
            if draft.review == nil { return try await report(id, entry) }
            throw Self.conflict(entry, "it awaits no decision")
        }
        var facts = draft.facts
        account.inform(&facts, besides: id, replaced: draft.carried?.from)
        if draft.review == nil { facts.spanned.formUnion(account.overruled) }
        let tokens = try freeTokens(draft, on: account, noting: &facts)
        var result = draft.plan.adjudicate(draft.content, facts, review: draft.review)
        if try !ClaimsContract.reverses(state.overlay) {
            result = result.withFormerReasons
        } else if draft.overlooksRefund(in: result) {
            let proposal = draft.plan.adjudicate(draft.content, facts)
            if proposal.status == .pending { result = proposal }
        }
        let paid = min(draft.earlier?.events.paid ?? 0, draft.earlier?.adjudication.benefit ?? 0)
        let isOnlyAppealed =
            entry.status == .appealed && !entry.wasDisputed
            && draft.earlier?.events.isReopened != true
        guard result.benefit >= paid || !isOnlyAppealed else {
            throw NodeError(
                .conflict, "\(result.money(paid)) was paid, and an appeal cannot lower the benefit",
                hint: "decide without amounts to uphold the earlier decision")
        }
        var file = draft.file
        file.usage = Account.Usage(account: account.name)
        // A pending secondary claim leaves the primary token free for a primary claim.
        let isPending = result.status == .pending
        var services = [Data]()
        for (line, outcome) in zip(draft.content.lines, result.lines) {
            for (part, isAccepted) in line.parts(in: outcome) where isAccepted {
                var free = Array(
                    (part.identity.flatMap { tokens.first[$0] } ?? []).prefix(isPending ? 2 : .max))
                // A first day that another period holds is marked like a later one.
                for identity in part.identities.dropFirst(free.isEmpty ? 0 : 1) {
                    free += (tokens.later[identity] ?? []).prefix(isPending ? 1 : .max)
                }
                services += free.map { $0.bytes.field }
            }
        }
        return try await commit(
            draft.outcome(result, atMs: clock()), as: nil, in: file, of: (id, entry),
            holding: services, account, by: draft.officer)
    }

    /// Writes a decision to the file and to the ledger; `nil` if another came first.
    private func commit(
        _ outcome: ClaimOutcome, as status: WireInsuranceStatus?, in file: ClaimFile,
        of claim: (Identifier, WireInsuranceEntry), holding services: [Data], _ account: Account,
        by officer: Caller
    ) async throws -> ClaimReport? {
        let (id, entry) = claim
        let result = outcome.adjudication
        var file = file
        file.outcome = try JSONEncoder().encode(outcome)
        var decision = WireInsuranceDecision()
        decision.status = status ?? WireInsuranceStatus(result.status)
        let isApproval = decision.status == .approved || decision.status == .partial
        decision.isPayable =
            isApproval && result.use == .claim && result.benefit > outcome.events.paid
        guard !decision.isPayable || entry.payment != .sent else {
            throw Self.conflict(entry, "the provider must confirm the last payment first")
        }
        decision.turn = account.nextTurn(try store.key).bytes.field
        decision.services = services
        let next = try nextVersion(of: file, id, entry, by: officer)
        decision.file = next.named
        var changed = account
        try changed.read(id, from: file, version: decision.file.version)
        if let refusal = try await ledger.attempt(
            .decide(decision), on: id, for: officer.person, writing: next.records)
        {
            guard [.serviceClaimed, .caseChanged, .caseClosed].contains(refusal) else {
                throw InsuranceLedger.error(refusal)
            }
            return nil
        }
        insurance.accountBook.remember(changed)
        return ClaimReport(revision: entry.revision + 1, outcome: file.outcome)
    }

    /// A file's next version, and how a command names it.
    func nextVersion(
        of file: ClaimFile, _ id: Identifier, _ entry: WireInsuranceEntry, by officer: Caller
    ) throws -> (named: WireInsuranceFile, records: InsuranceLedger.StepRecords) {
        var named = WireInsuranceFile()
        var write = try store.file(store.caseName(id), file)
        // A file without a patient is still to be migrated, and must stay recognisable as such.
        if try !store.isUnfiled(write.id) {
            write.patient = try insurance.citedCopies.subject(
                of: file.submission.insured, at: entry.member)
        }
        let planned = try store.plan([write], by: officer)
        named.version = planned[0].sidecar.version
        named.revision = entry.revision
        named.outcome = file.outcome.commitment
        return (named, (planned, officer))
    }

    static func conflict(_ entry: WireInsuranceEntry, _ consequence: String, hint: String? = nil)
        -> NodeError
    {
        NodeError(.conflict, "the claim is \(ClaimStatus(entry)): \(consequence)", hint: hint)
    }

    /// Refuses a payment.
    static func nothingDue(_ entry: WireInsuranceEntry) -> NodeError {
        let hint: String? =
            switch ClaimStatus(entry) {
            case .paid, .settled: "its history shows the payment and the reference"
            case .pending, .appealed, .disputed: "decide on the claim first"
            default: nil
            }
        return conflict(entry, "nothing is due", hint: hint)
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
