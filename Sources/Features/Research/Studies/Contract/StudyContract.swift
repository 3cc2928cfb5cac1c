package import Contracts
package import LedgerCore
import SwiftProtobuf

/// Studies, their approvals and privacy budgets, and patients' choices (docs/guides/studies.md).
package enum StudyContract: LedgerContract {
    package static let name = Contracts.Name.studies
    package static let admitsNodes = true
    /// Version 2 has the same commands, and caps a member's budgets in a year.
    package static let versions: ClosedRange<UInt32> = 1...YearlyBudget.version

    /// One line of a list.
    package static let titleBytesMax = 200
    /// A paragraph that patients read before they choose.
    package static let purposeBytesMax = 2_000
    /// More than FHIR R4 has.
    package static let typesMax = 160
    /// Far more than a consortium has; a study's entry is rewritten with each query.
    package static let membersMax = 256
    /// An epsilon of a million, in thousandths. It protects nobody, and sums stay far from
    /// overflow.
    package static let budgetMax: UInt64 = 1_000_000_000
    /// The end of the year 9999, beyond which FHIR has no dates.
    package static let timeMsMax: UInt64 = 253_402_300_800_000

    package static let stateKinds = [
        StateEntryKind("study", prefix: StateKey.studyPrefix, idBytes: Identifier.size) {
            (study: WireStudyState, timeMs) in
            "\(study.status(atMs: timeMs).rawValue), approved by \(study.approvers.count) of "
                + "\(study.members.count) members, \(study.spent) of \(study.terms.budget) "
                + "thousandths of epsilon spent"
        }
    ]

    /// The id of the study that a transaction proposes.
    package static func id(proposedIn transaction: Digest) -> Identifier? {
        Identifier(transaction.bytes.prefix(Identifier.size))
    }

    /// Whether a text is one line that cannot move a cursor or reverse what follows it.
    package static func isPlain(_ text: String, bytesMax: Int) -> Bool {
        (1...bytesMax).contains(text.utf8.count)
            && text.unicodeScalars.allSatisfy {
                switch $0.value {
                case 0..<0x20, 0x7f..<0xa0, 0x2028...0x202e, 0x2066...0x2069: false
                default: true
                }
            }
    }

    package static func patientRoles(
        for command: [UInt8], at member: Identifier, _ state: StateOverlay
    ) -> [Role] {
        switch WireStudyCommand(command: command)?.command {
        case .choose(let choices), .enrol(let choices):
            choices.recorder.isEmpty ? [.patient, .guardian] : []
        default: []
        }
    }

    package static func apply(
        _ transaction: UnverifiedTransaction, _ authority: Authority, _ context: BlockContext,
        state: inout StateOverlay
    ) throws {
        let command: WireStudyCommand = try Contracts.command(transaction.intent.command)
        try apply(command, transaction.id, authority, context, &state)
    }

    static func apply(
        _ command: WireStudyCommand, _ transaction: Digest, _ authority: Authority,
        _ context: BlockContext, _ state: inout StateOverlay
    ) throws {
        let nowMs = context.timeMs
        switch command.command {
        case .propose(let terms): try propose(terms, transaction, authority, nowMs, &state)
        case .decide(let decision): try decide(decision, authority, nowMs, &state)
        case .close(let close): try self.close(close, authority, nowMs, &state)
        case .spend(let spend): try self.spend(spend, authority, nowMs, &state)
        case .vote(let vote): try self.vote(vote, authority, nowMs, &state)
        case .choose(let choices): try PatientChoices.choose(choices, authority, nowMs, &state)
        case .enrol(let choices): try PatientChoices.enrol(choices, authority, nowMs, &state)
        case nil: throw Refusal(.malformed)
        }
    }

    private static func propose(
        _ terms: WireStudyTerms, _ transaction: Digest, _ authority: Authority, _ nowMs: UInt64,
        _ state: inout StateOverlay
    ) throws {
        guard let id = id(proposedIn: transaction), isValid(terms), nowMs < terms.untilMs else {
            throw Refusal(.malformed)
        }
        try authority.requireAuthor(isAnyOf: [.researcher])
        guard try state.study(id) == nil else { throw Refusal(.alreadyExists) }
        try YearlyBudget.require(terms.budget, of: authority.member, nowMs, state)
        var study = WireStudyState()
        study.terms = terms
        study.proposedMs = nowMs
        study.researcher = authority.author.bytes.field
        study.sponsor = authority.member.bytes.field
        for member in study.members {
            guard try state.takesPart(member) else { throw Refusal(.unknownSubject) }
            study.decisions.append(WireStudyDecision())
        }
        if !terms.protocolDigest.isEmpty {
            var research = try state.research()
            research.trials += 1
            study.trial = research.trials
            state.set(.research, research)
        }
        state.set(.study(id), study)
    }

    private static func isValid(_ terms: WireStudyTerms) -> Bool {
        func isTypeName(_ name: String) -> Bool {
            (1...WireLimit.nameBytes).contains(name.utf8.count)
                && name.utf8.allSatisfy { (0x41...0x5a).contains($0) || (0x61...0x7a).contains($0) }
        }
        let members = terms.members.compactMap { Identifier($0) }
        return isPlain(terms.title, bytesMax: titleBytesMax)
            && isPlain(terms.purpose, bytesMax: purposeBytesMax)
            && terms.types.count <= typesMax && terms.types.allSatisfy(isTypeName)
            && terms.types.isAscending && Choice<Sensitivity>(codes: terms.classes) != nil
            && terms.fromMs < terms.untilMs && terms.untilMs <= timeMsMax
            && (1...budgetMax).contains(terms.budget)
            && (1...membersMax).contains(members.count) && members.count == terms.members.count
            && members.isAscending
            && (terms.protocolDigest.isEmpty || Digest(terms.protocolDigest) != nil)
    }

    private static func decide(
        _ command: WireDecideStudy, _ authority: Authority, _ nowMs: UInt64,
        _ state: inout StateOverlay
    ) throws {
        var (id, study) = try open(command.study, state)
        try authority.requireAuthor(isAnyOf: [.administrator, .privacyOfficer])
        guard let place = study.members.firstIndex(of: authority.member) else {
            throw Refusal(.notParticipant)
        }
        guard nowMs < study.terms.untilMs else { throw Refusal(.studyClosed) }
        var decision = WireStudyDecision()
        switch (command.approves, study.decisions[place].verdict) {
        case (true, .approved), (false, .declined), (false, .withdrawn):
            throw Refusal(.alreadyExists)
        case (true, _): decision.verdict = .approved
        case (false, .approved): decision.verdict = .withdrawn
        case (false, _): decision.verdict = .declined
        }
        if decision.verdict == .approved, !study.wasApproved {
            let sponsor = try Identifier(field: study.sponsor, of: "sponsor")
            try YearlyBudget.charge(study.terms.budget, to: sponsor, nowMs, &state)
        }
        decision.person = authority.author.bytes.field
        decision.atMs = nowMs
        study.decisions[place] = decision
        state.set(.study(id), study)
    }

    private static func close(
        _ command: WireCloseStudy, _ authority: Authority, _ nowMs: UInt64,
        _ state: inout StateOverlay
    ) throws {
        var (id, study) = try open(command.study, state)
        guard Identifier(study.sponsor) == authority.member else { throw Refusal(.policyNotMet) }
        if Identifier(study.researcher) != authority.author {
            try authority.requireAuthor(isAnyOf: [.administrator, .privacyOfficer])
        }
        study.closedMs = nowMs
        state.set(.study(id), study)
    }

    /// Repeating a query that was paid for is free, for as long as the study may query at all.
    private static func spend(
        _ command: WireSpendBudget, _ authority: Authority, _ nowMs: UInt64,
        _ state: inout StateOverlay
    ) throws {
        guard let query = Digest(command.query), command.epsilon > 0 else {
            throw Refusal(.malformed)
        }
        var (id, study) = try open(command.study, state)
        guard authority.author == authority.node, Identifier(study.sponsor) == authority.member,
            try state.holds(study.researcher, anyOf: [.researcher], at: authority.member)
        else { throw Refusal(.policyNotMet) }
        guard study.status(atMs: nowMs) == .active else { throw Refusal(.studyNotActive) }
        if let paid = try state.value(.spend(query, of: id), as: WireSpendState.self) {
            guard paid.epsilon == command.epsilon else { throw Refusal(.spendDiffers) }
            return
        }
        guard command.epsilon <= study.remaining else { throw Refusal(.budgetExceeded) }
        study.spent += command.epsilon
        study.queries += 1
        var paid = WireSpendState()
        paid.epsilon = command.epsilon
        paid.atMs = nowMs
        state.set(.spend(query, of: id), paid)
        state.set(.study(id), study)
    }

    /// As for the network's other settings, it takes administrators of more than half of the
    /// members within 31 days. A vote for the policy in force takes a member's vote back.
    private static func vote(
        _ command: WireVoteResearchPolicy, _ authority: Authority, _ nowMs: UInt64,
        _ state: inout StateOverlay
    ) throws {
        try authority.requireAuthor(isAnyOf: [.administrator])
        guard let roll = try state.value(.roll, as: WireMembersRoll.self) else {
            throw Refusal(.policyNotMet)
        }
        var research = try state.research()
        let member = authority.member.bytes.field
        let hasVoted = research.votes.contains { $0.member == member }
        research.votes.removeAll {
            $0.member == member || !roll.members.contains($0.member)
                || $0.atMs + Approvals.windowMaxMs < nowMs
        }
        if command.isOptOut != research.isOptOut {
            var vote = WireResearchVote()
            vote.member = member
            vote.atMs = nowMs
            research.votes.append(vote)
            if research.votes.count > roll.members.count / 2 {
                research.isOptOut = command.isOptOut
                research.sinceMs = nowMs
                research.votes = []
            }
        } else if !hasVoted {
            throw Refusal(.alreadyExists)
        }
        state.set(.research, research)
    }

    private static func open(_ id: some Sequence<UInt8>, _ state: StateOverlay) throws
        -> (Identifier, WireStudyState)
    {
        guard let id = Identifier(id) else { throw Refusal(.malformed) }
        guard let study = try state.study(id) else { throw Refusal(.unknownStudy) }
        guard study.closedMs == 0 else { throw Refusal(.studyClosed) }
        return (id, study)
    }
}

extension Authority {
    /// Refuses unless the author holds one of these roles. A cosigner's role does not count.
    func requireAuthor(isAnyOf roles: [Role]) throws {
        let held = signers.first { $0.person == author }?.roles ?? []
        guard roles.contains(where: { held.contains($0.rawValue) }) else {
            throw Refusal(.policyNotMet)
        }
    }
}

extension StateOverlay {
    /// Whether a person holds one of these roles at a member.
    func holds(_ person: some Sequence<UInt8>, anyOf roles: [Role], at member: Identifier) throws
        -> Bool
    {
        guard let id = Identifier(person), let signer = try Authority.signer(id, self) else {
            return false
        }
        return signer.member == member && roles.contains { signer.roles.contains($0.rawValue) }
    }
}

extension Array where Element: Comparable {
    /// Whether it is sorted and has each element once.
    var isAscending: Bool { zip(self, dropFirst()).allSatisfy { $0 < $1 } }
}
