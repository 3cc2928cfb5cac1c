import CivilTime
package import LedgerCore

/// Proposals: intents that wait on the ledger for approvals and run in the block in which their
/// policy is met (docs/design/ledger.md).
///
/// Outcomes depend only on the transactions' bytes and order. A signature counts as made at the end
/// of its own window, and deadlines count from the start of the proposal's, so that a replay
/// without block times gives the same result.
package enum Approvals {
    /// Longest intent that is kept on the ledger.
    static let intentBytesMax = 64 * 1024
    /// Longest time from a proposed intent's beginning to its deadline, in ms: 31 days.
    package static let windowMaxMs = Duration.days(31).ms

    static func apply(
        _ transaction: UnverifiedTransaction, _ authority: Authority, _ context: BlockContext,
        state: inout StateOverlay, isDuplicate: (Digest) throws -> Bool
    ) throws {
        let command: WireApprovalsCommand = try Contracts.command(transaction.intent.command)
        switch command.command {
        case .propose(let propose):
            let id = Intent.id(of: [UInt8](propose.intent))
            // Ledgers without the stricter rules check for a duplicate first.
            let isKnown = try !ContractVersions.isStrict(state) && isDuplicate(id)
            guard !isKnown, try state.value(.proposal(id)) == nil else {
                throw Refusal(.duplicate)
            }
            try self.propose(
                propose, id, transaction, authority, context, &state, isDuplicate: isDuplicate)
        case .approve(let approve):
            try stamp(approve.intent, nil, transaction, authority, context, &state)
        case .refuse(let refuse):
            guard Name.isValid(refuse.reason) else { throw Refusal(.malformed) }
            try stamp(refuse.intent, refuse.reason, transaction, authority, context, &state)
        case nil:
            throw Refusal(.malformed)
        }
    }

    private static func propose(
        _ propose: WirePropose, _ id: Digest, _ transaction: UnverifiedTransaction,
        _ authority: Authority, _ context: BlockContext, _ state: inout StateOverlay,
        isDuplicate: (Digest) throws -> Bool
    ) throws {
        let outer = transaction.intent
        guard propose.intent.count <= intentBytesMax,
            let intent = try? Intent(bytes: [UInt8](propose.intent))
        else { throw Refusal(.malformed) }
        try check(intent, outer, context, state)
        // Check this after the window: a node started from a snapshot cannot verify older ids.
        guard try !isDuplicate(id) else { throw Refusal(.duplicate) }
        var proposal = WireProposalState()
        if propose.hasPolicy {
            do { _ = try SignaturePolicy(propose.policy) } catch { throw Refusal(.policyInvalid) }
            proposal.policy = propose.policy
        }
        proposal.intent = propose.intent
        proposal.proposer = authority.author.bytes.field
        proposal.node = authority.node.bytes.field
        proposal.sinceMs = outer.notBeforeMs
        proposal.deadlineMs = intent.notAfterMs
        proposal.standing = .pending
        try Proposals.add(
            id, deadlineMs: intent.notAfterMs, by: authority.author, at: authority.member,
            fromMs: outer.notBeforeMs, state: &state)
        let rules = try Rules(proposal, state)
        for stamp in transaction.stamps {
            guard let person = try holder(of: stamp.key, state),
                let signer = try Authority.signer(person, state, untilMs: outer.notAfterMs)
            else { continue }
            let isAuthor = stamp.purpose == .author
            if proposal.stamps.contains(where: { Identifier($0.person) == person }) { continue }
            let ballot = try rules.ballot(proposal, state)
            guard isAuthor || rules.policy.use(of: signer, approves: true, ballot) == .counts
            else { continue }
            proposal.stamps.add(
                stamp.key, of: person, untilMs: outer.notAfterMs, refusal: nil)
        }
        try settle(&proposal, id, reason: nil, by: transaction.id, context, &state)
    }

    /// Whether an intent may be proposed: by its author, about members or people or of a
    /// `GovernedContract`, and within windows.
    private static func check(
        _ intent: Intent, _ outer: Intent, _ context: BlockContext, _ state: StateOverlay
    ) throws {
        guard intent.network == outer.network else { throw Refusal(.wrongNetwork) }
        guard intent.channel == outer.channel else { throw Refusal(.wrongChannel) }
        guard intent.author == outer.author else { throw Refusal(.stampMissing) }
        let name = try ContractVersions.active(intent, state)
        guard name.isProposable || state.governed(intent) != nil else {
            throw Refusal(.notProposable)
        }
        // `Recovery` picks trusted people by the intent's start, so limit how far it is backdated.
        guard intent.notBeforeMs <= outer.notBeforeMs, context.timeMs <= intent.notAfterMs,
            try outer.notBeforeMs - intent.notBeforeMs <= state.memo.windowMaxMs(state)
        else { throw Refusal(.outsideWindow) }
        guard intent.notAfterMs - intent.notBeforeMs <= windowMaxMs else {
            throw Refusal(.windowTooLong)
        }
    }

    /// An approval, or with `refusal` a refusal, by the transaction's author.
    private static func stamp(
        _ intent: some Sequence<UInt8>, _ refusal: String?, _ transaction: UnverifiedTransaction,
        _ authority: Authority, _ context: BlockContext, _ state: inout StateOverlay
    ) throws {
        guard let id = Digest(intent) else { throw Refusal(.malformed) }
        guard var proposal = try state.value(.proposal(id), as: WireProposalState.self) else {
            throw Refusal(.unknownProposal)
        }
        guard proposal.standing == .pending else { throw Refusal(.proposalClosed) }
        guard context.timeMs <= proposal.deadlineMs else { throw Refusal(.proposalExpired) }
        // Each further approver must sign a separate transaction.
        guard transaction.stamps.allSatisfy({ $0.purpose == .author }),
            let key = transaction.stamps.first?.key,
            let signer = try Authority.signer(
                authority.author, state, untilMs: transaction.intent.notAfterMs)
        else { throw Refusal(.stampNotAllowed) }
        let rules = try Rules(proposal, state)
        let atMs = transaction.intent.notBeforeMs
        guard try !Recovery.isOutdated(rules.intent, atMs: atMs, state) else {
            throw Refusal(.noRecovery)
        }
        let ballot = try rules.ballot(proposal, state)
        let same = refusal == nil ? ballot.approved : ballot.refused
        guard !same.contains(where: { $0.person == signer.person }) else {
            throw Refusal(.alreadyStamped)
        }
        let isProposer = Identifier(proposal.proposer) == signer.person
        switch rules.policy.use(of: signer, approves: refusal == nil, ballot) {
        case .counts: break
        case .needless where isProposer, .stranger where isProposer: break
        case .needless: throw Refusal(.alreadyStamped)
        case .stranger: throw Refusal(.stampNotAllowed)
        }
        proposal.stamps.add(key, of: signer.person, untilMs: signer.untilMs, refusal: refusal)
        if isProposer, let refusal {
            close(&proposal, .refused, by: transaction.id, reason: refusal)
            state.set(.proposal(id), proposal)
            return
        }
        try settle(&proposal, id, reason: refusal, by: transaction.id, context, &state)
    }

    private static func holder(of key: Digest, _ state: StateOverlay) throws -> Identifier? {
        guard let entry = try state.value(.key(key), as: WireKeyState.self), !entry.revoked else {
            return nil
        }
        return Identifier(entry.person)
    }

    /// Carries the intent out where its policy is met, closes it where it cannot be met any more.
    private static func settle(
        _ proposal: inout WireProposalState, _ id: Digest, reason: String?,
        by transaction: Digest, _ context: BlockContext, _ state: inout StateOverlay
    ) throws {
        let rules = try Rules(proposal, state)
        let ballot = try rules.ballot(proposal, state)
        switch rules.policy.standing(ballot) {
        case .open: break
        // After role or member changes, earlier approvals may suffice. A refusal must not run the
        // intent, or a key added by others would be valid at once.
        case .met where reason != nil: break
        case .met:
            try run(rules, proposal, ballot, context, &state)
            close(&proposal, .run, by: transaction, reason: "")
        case .refused:
            let first = proposal.stamps.first { !$0.refusal.isEmpty }?.refusal
            close(&proposal, .refused, by: transaction, reason: reason ?? first ?? "")
        }
        state.set(.proposal(id), proposal)
    }

    private static func close(
        _ proposal: inout WireProposalState, _ standing: WireProposalStanding,
        by transaction: Digest, reason: String
    ) {
        proposal.standing = standing
        proposal.decided = transaction.bytes.field
        proposal.reason = reason
        proposal.intent = [UInt8]().field
    }

    /// Runs the intent as if its author had submitted it now with the collected signatures.
    private static func run(
        _ rules: Rules, _ proposal: WireProposalState, _ ballot: SignaturePolicy.Ballot,
        _ context: BlockContext, _ state: inout StateOverlay
    ) throws {
        guard ballot.approved.contains(where: { $0.person == rules.intent.author }) else {
            throw Refusal(.keyRevoked)
        }
        guard let node = Identifier(proposal.node),
            let submitter = try state.value(.node(node), as: WireNodeState.self),
            !submitter.retired
        else { throw Refusal(.unknownNode) }
        let authority = Authority(
            author: rules.intent.author, member: rules.authorMember, node: node,
            signers: ballot.approved, keys: proposal.stamps.compactMap { Digest($0.key) })
        // Its version may have been retired or its contract paused since it was proposed.
        let name = try ContractVersions.active(rules.intent, state)
        try Contracts.govern(rules.intent, as: name, authority, context, state: &state)
    }
}

extension Proposals {
    /// Whether signatures made from `nowMs` on can still complete a pending proposal.
    ///
    /// For display only: no contract calls it, because the result depends on the clock.
    package static func isOpen(
        _ proposal: WireProposalState, atMs nowMs: UInt64, _ state: StateOverlay
    ) throws -> Bool {
        guard nowMs <= proposal.deadlineMs else { return false }
        let rules: Rules
        do {
            rules = try Rules(proposal, state)
        } catch is Refusal {
            // The policy no longer resolves: a recovery plan was withdrawn, or somebody left.
            return false
        }
        guard try !Recovery.isOutdated(rules.intent, atMs: nowMs, state) else { return false }
        return rules.policy.isReachable(try rules.ballot(proposal, state), fromMs: nowMs)
    }

    /// Whether a proposal still needs this person's approval. No contract calls it.
    package static func awaits(
        _ person: Identifier, _ proposal: WireProposalState, atMs nowMs: UInt64,
        _ state: StateOverlay
    ) throws -> Bool {
        guard proposal.standing == .pending, try isOpen(proposal, atMs: nowMs, state),
            let signer = try Authority.signer(person, state, untilMs: nowMs)
        else { return false }
        let rules = try Rules(proposal, state)
        // The ballot omits signatures by revoked keys, so those people can sign again.
        let ballot = try rules.ballot(proposal, state)
        return !(ballot.approved + ballot.refused).contains { $0.person == person }
            && rules.policy.use(of: signer, approves: true, ballot) == .counts
    }
}

/// What a pending proposal waits for.
private struct Rules {
    let intent: Intent
    let authorMember: Identifier
    /// The member that the command concerns.
    let member: Identifier
    /// The command's own policy, and the proposal's beside it: never instead of it.
    let policy: SignaturePolicy

    init(_ proposal: WireProposalState, _ state: StateOverlay) throws {
        intent = try Intent(bytes: [UInt8](proposal.intent))
        guard let author = try Authority.signer(intent.author, state) else {
            throw Refusal(.unknownAuthor)
        }
        authorMember = author.member
        let declared = try Contracts.declared(by: intent, author: author.member, state)
        member = declared.member
        policy =
            proposal.hasPolicy
            ? .and([declared.policy, try SignaturePolicy(proposal.policy)]) : declared.policy
    }

    /// The signatures whose keys are not revoked, with the signers' current roles.
    func ballot(
        _ proposal: WireProposalState, _ state: StateOverlay
    ) throws -> SignaturePolicy.Ballot {
        try SignaturePolicy.Ballot(proposal.stamps, at: member, sinceMs: proposal.sinceMs, state)
    }
}
