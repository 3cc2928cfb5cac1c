import CivilTime
package import Contracts
package import LedgerCore

/// Files that several people at a member must agree to hand out: asked for, answered, given once
/// (docs/design/access-control.md).
///
/// These do not go through `Approvals`: snapshots carry all of that, and need none of this.
package enum ReleaseContract: LedgerContract {
    package static let name = Contracts.Name.release
    package static let admitsNodes = true

    /// How long a released file can be fetched where the holder's policy does not say, in ms: a
    /// day.
    static let opensMs = Duration.days(1).ms
    /// Longest time for all answers, and for fetching, in ms.
    static let longestMs = Approvals.windowMaxMs

    package static func apply(
        _ transaction: UnverifiedTransaction, _ authority: Authority, _ context: BlockContext,
        state: inout StateOverlay
    ) throws {
        let command: WireReleaseCommand = try Contracts.command(transaction.intent.command)
        if case .give(let give) = command.command {
            return try self.give(give, authority, context, &state)
        }
        // A node hands out what people agreed to, and agrees to nothing.
        guard authority.author != authority.node else { throw Refusal(.policyNotMet) }
        // Whoever else agrees says so with a transaction of their own.
        guard transaction.stamps.allSatisfy({ $0.purpose == .author }),
            // A sealed signer's key is in what they signed, where only their member can read it.
            let key = authority.isSealed ? transaction.signedID : transaction.stamps.first?.key
        else { throw Refusal(.stampNotAllowed) }
        switch command.command {
        case .ask(let ask):
            try self.ask(ask, transaction.signedID, key, authority, context, &state)
        case .answer(let answer): try self.answer(answer, key, authority, context, &state)
        case .policy(let policy):
            try set(policy, transaction.id, key, authority, context, &state)
        case .give, nil: throw Refusal(.malformed)
        }
    }

    /// Says whom a member's files take. Where that is said already, those must agree whom it names,
    /// and they answer as they do for a file.
    private static func set(
        _ policy: WireReleasePolicy, _ id: Digest, _ key: Digest, _ authority: Authority,
        _ context: BlockContext, _ state: inout StateOverlay
    ) throws {
        let next: SignaturePolicy
        do { next = try SignaturePolicy(policy.policy) } catch { throw Refusal(.policyInvalid) }
        guard policy.openMs <= longestMs else { throw Refusal(.malformed) }
        let member = authority.member
        try authority.require(.role(.administrator), at: member)
        // Nobody could ever agree to another one.
        guard try next.canBeMet(at: member, state) else { throw Refusal(.policyInvalid) }
        guard let asked = try policyAboutItself(of: member, state) else {
            return state.set(.releasePolicy(of: member), policy)
        }
        var entry = WireReleaseState()
        entry.member = member.bytes.field
        entry.person = authority.author.bytes.field
        entry.asked.holder = member.bytes.field
        entry.asked.untilMs = SignaturePolicy.end(context.timeMs, UInt32(longestMs / 1_000))
        entry.policy = asked
        entry.next = policy
        entry.sinceMs = context.timeMs
        entry.standing = .pending
        if try admits(authority, true, entry, context, state) {
            try agree(key, authority, context, &entry, &state)
        }
        state.set(.release(id), entry)
    }

    /// Whom a change of a member's policy takes: all whom it names but patients, for it is about
    /// none. `nil`: there is no policy yet.
    fileprivate static func policyAboutItself(
        of member: Identifier, _ state: StateOverlay
    ) throws -> WireReleasePolicy? {
        guard
            var found = try state.value(.releasePolicy(of: member), as: WireReleasePolicy.self)
        else { return nil }
        let policy = try SignaturePolicy(found.policy)
        found.policy = (policy.withoutPatients ?? .role(.administrator)).wire
        return found
    }

    private static func ask(
        _ ask: WireAskRelease, _ id: Digest, _ key: Digest, _ authority: Authority,
        _ context: BlockContext, _ state: inout StateOverlay
    ) throws {
        guard let holder = Identifier(ask.holder), Digest(ask.terms) != nil,
            PurposeOfUse(rawValue: ask.purpose) != nil, ask.untilMs > context.timeMs,
            ask.untilMs - context.timeMs <= longestMs
        else { throw Refusal(.malformed) }
        guard try state.takesPart(holder) else { throw Refusal(.unknownSubject) }
        guard
            let policy = try state.value(
                .releasePolicy(of: holder), as: WireReleasePolicy.self)
        else { throw Refusal(.noReleasePolicy) }
        var entry = WireReleaseState()
        entry.member = authority.member.bytes.field
        entry.person = authority.signerBytes.field
        entry.asked = ask
        entry.policy = policy
        entry.sinceMs = context.timeMs
        entry.standing = .pending
        if holder == authority.member, try admits(authority, true, entry, context, state) {
            try agree(key, authority, context, &entry, &state)
        }
        state.set(.release(id), entry)
    }

    private static func answer(
        _ answer: WireAnswerRelease, _ key: Digest, _ authority: Authority,
        _ context: BlockContext, _ state: inout StateOverlay
    ) throws {
        guard let id = Digest(answer.release), Name.isValid(answer.reason) else {
            throw Refusal(.malformed)
        }
        var entry = try found(id, state)
        let author = authority.author
        // Whoever asked may take that back.
        let isWithdrawn = !answer.approved && entry.mayBeAsked(by: authority)
        guard isWithdrawn || Identifier(entry.asked.holder) == authority.member else {
            throw Refusal(.notCustodian)
        }
        // Any patient counts here for the one concerned, and the holder's node counts again: until
        // it hands the file out, others can still answer, and so can those whose answer ended with
        // its key.
        func hasAnswered() throws -> Bool {
            try ContractVersions.isStrict(state)
                ? ballot(entry, state).approved.contains { $0.person == author }
                : entry.stamps.contains { Identifier($0.person) == author }
        }
        let isLate =
            try entry.standing == .run && entry.givenMs == 0
            && entry.stamps.count < SignaturePolicy.Limit.nodes && !hasAnswered()
        guard entry.standing == .pending || isLate else { throw Refusal(.releaseClosed) }
        guard context.timeMs <= entry.asked.untilMs else { throw Refusal(.releaseExpired) }
        guard try isWithdrawn || admits(authority, answer.approved, entry, context, state) else {
            throw Refusal(.policyNotMet)
        }
        if answer.approved {
            try agree(key, authority, context, &entry, &state)
        } else {
            // One "no" is enough.
            entry.addStamp(key, of: authority, untilMs: context.timeMs, refusal: answer.reason)
            entry.standing = .refused
            entry.decidedMs = context.timeMs
        }
        state.set(.release(id), entry)
    }

    /// A node of the holder says that it handed the file out: once, and while it is open.
    private static func give(
        _ give: WireGiveRelease, _ authority: Authority, _ context: BlockContext,
        _ state: inout StateOverlay
    ) throws {
        guard authority.author == authority.node else { throw Refusal(.policyNotMet) }
        guard let id = Digest(give.release) else { throw Refusal(.malformed) }
        var entry = try found(id, state)
        guard Identifier(entry.asked.holder) == authority.member else {
            throw Refusal(.notCustodian)
        }
        guard entry.standing == .run, entry.givenMs == 0 else { throw Refusal(.releaseClosed) }
        guard context.timeMs <= entry.openUntilMs else { throw Refusal(.releaseExpired) }
        entry.givenMs = context.timeMs
        state.set(.release(id), entry)
    }

    private static func found(_ id: Digest, _ state: StateOverlay) throws -> WireReleaseState {
        guard let entry = try state.value(.release(id), as: WireReleaseState.self) else {
            throw Refusal(.unknownRelease)
        }
        return entry
    }

    /// Adds the author's approval. Where that was the last one, it opens the file, or lets the new
    /// policy begin.
    private static func agree(
        _ key: Digest, _ authority: Authority, _ context: BlockContext,
        _ entry: inout WireReleaseState, _ state: inout StateOverlay
    ) throws {
        let author = authority.author
        let isAgain =
            entry.standing == .run && entry.stamps.contains { Identifier($0.person) == author }
        entry.addStamp(key, of: authority, untilMs: context.timeMs, refusal: nil)
        let policy = try SignaturePolicy(entry.policy.policy)
        guard try policy.standing(ballot(entry, state)) == .met else { return }
        entry.standing = .run
        // Who says it once more, by another key, gives nobody more time to fetch it.
        if !isAgain { entry.decidedMs = context.timeMs }
        guard entry.hasNext, let holder = Identifier(entry.asked.holder) else { return }
        // They agreed under a policy that is over.
        guard try policyAboutItself(of: holder, state) == entry.policy else {
            throw Refusal(.releaseClosed)
        }
        entry.givenMs = context.timeMs
        state.set(.releasePolicy(of: holder), entry.next)
    }

    /// Whether the holder's policy asks for the author's answer, which nobody gives twice.
    private static func admits(
        _ authority: Authority, _ approves: Bool, _ entry: WireReleaseState,
        _ context: BlockContext, _ state: StateOverlay
    ) throws -> Bool {
        let found =
            try authority.isSealed
            ? authority.signers.first : Authority.signer(authority.author, state)
        guard var signer = found else { throw Refusal(.unknownAuthor) }
        signer.untilMs = context.timeMs
        let ballot = try ballot(entry, state)
        let policy = try SignaturePolicy(entry.policy.policy)
        let use = policy.use(of: signer, approves: approves, ballot)
        guard use != .needless || entry.standing == .run,
            !approves || !ballot.approved.contains(where: { $0.person == signer.person })
        else { throw Refusal(.alreadyStamped) }
        return use != .stranger
    }

    private static func ballot(
        _ entry: WireReleaseState, _ state: StateOverlay
    ) throws -> SignaturePolicy.Ballot {
        guard let holder = Identifier(entry.asked.holder) else { throw Refusal(.malformed) }
        var ballot = try SignaturePolicy.Ballot(
            entry.stamps, at: holder, sinceMs: entry.sinceMs, state)
        ballot.approved += entry.sealedApprovers(at: holder)
        return ballot
    }
}

extension WireReleaseState {
    /// Until when an approved file can be fetched, in ms since 1970.
    package var openUntilMs: UInt64 {
        decidedMs + (policy.openMs == 0 ? ReleaseContract.opensMs : policy.openMs)
    }

    /// Whether it is a change of the holder's policy, and another one came first: nobody brings it
    /// about any more.
    package func isOvertaken(_ state: StateOverlay) throws -> Bool {
        guard hasNext, standing == .pending, let holder = Identifier(asked.holder) else {
            return false
        }
        return try ReleaseContract.policyAboutItself(of: holder, state) != policy
    }

    /// Whether the holder's policy asks somebody.
    package func asks(_ signer: SignaturePolicy.Signer) throws -> Bool {
        let use = try SignaturePolicy(policy.policy).use(
            of: signer, approves: true, ballot([]))
        return use == .counts
    }

    /// Whether the agreement of these people alone would do.
    package func isApproved(by signers: [SignaturePolicy.Signer]) throws -> Bool {
        try SignaturePolicy(policy.policy).standing(ballot(signers)) == .met
    }

    private func ballot(
        _ approved: [SignaturePolicy.Signer]
    ) throws -> SignaturePolicy.Ballot {
        guard let holder = Identifier(asked.holder) else { throw Refusal(.malformed) }
        return SignaturePolicy.Ballot(
            approved: approved, refused: [], member: holder, sinceMs: sinceMs)
    }
}

extension SignaturePolicy {
    /// Whether the people of one member can meet it: they alone are asked about its files.
    fileprivate func canBeMet(at house: Identifier, _ state: StateOverlay) throws -> Bool {
        switch self {
        case .role(_, let member), .attribute(_, let member): return (member ?? house) == house
        case .member(let member): return member == house
        case .person(let person):
            let known = try state.value(.person(person), as: WirePersonState.self)
            return known.flatMap { Identifier($0.member) } == house
        case .and(let parts): return try parts.allSatisfy { try $0.canBeMet(at: house, state) }
        case .or(let parts): return try parts.contains { try $0.canBeMet(at: house, state) }
        case .outOf(let count, let parts):
            return try parts.filter { try $0.canBeMet(at: house, state) }.count >= count
        case .within(_, let part): return try part.canBeMet(at: house, state)
        }
    }

    /// What is left where no patient is concerned, and so nobody speaks for one; `nil`: nothing.
    fileprivate var withoutPatients: SignaturePolicy? {
        func left(_ parts: [SignaturePolicy]) -> [SignaturePolicy] {
            parts.compactMap(\.withoutPatients)
        }
        switch self {
        case .role(.patient, _), .role(.guardian, _): return nil
        case .role, .attribute, .member, .person: return self
        case .and(let parts): return left(parts).isEmpty ? nil : .and(left(parts))
        case .or(let parts): return left(parts).isEmpty ? nil : .or(left(parts))
        case .outOf(let count, let parts):
            let rest = left(parts)
            return rest.isEmpty ? nil : .outOf(min(count, rest.count), rest)
        case .within(let seconds, let part):
            return part.withoutPatients.map { .within(seconds, $0) }
        }
    }
}

extension ReasonCodes {
    /// Why a release is refused, or its request withdrawn.
    package static let releaseRefusal = ReasonCodes([
        "not-needed", "not-for-them", "privacy", "harm", "security", "infeasible", "withdrawn",
        "other",
    ])
}

extension ReleaseContract {
    package static func reasons(in command: [UInt8]) -> [StatedReason] {
        guard case .answer(let answer) = WireReleaseCommand(command: command)?.command else {
            return []
        }
        let list = answer.approved ? ReasonCodes(["agreed", "other"]) : .releaseRefusal
        return [StatedReason(answer.reason, among: list)]
    }
}
