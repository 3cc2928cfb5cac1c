import Contracts
import LedgerCore

/// One member's step on a policy or a claim.
struct CaseChange {
    let id: Identifier
    let authority: Authority
    /// The person who signed, or on whose behalf the node acts.
    let person: Identifier
    var entry = WireInsuranceEntry()

    typealias Step = WireInsuranceCommand.OneOf_Command

    private var member: Identifier { authority.member }

    mutating func save(_ state: inout StateOverlay) {
        entry.revision &+= 1
        state.set(.insurance(id), entry)
    }

    /// Refuses the step unless it comes from `party`, by a person there who has one of the roles.
    private func require(_ roles: [Role], at party: some Sequence<UInt8>, _ state: StateOverlay)
        throws
    {
        guard Identifier(party) == member else { throw Refusal(.notCustodian) }
        let signer =
            try authority.isSealed ? authority.signers.first : Authority.signer(person, state)
        guard let signer, signer.member == member,
            SignaturePolicy.or(roles.map { .role($0) }).isMet(by: [signer], at: member)
        else { throw Refusal(.policyNotMet) }
    }

    private func requireOfficer(_ state: StateOverlay) throws {
        try require([.insurerOfficer], at: entry.insurer, state)
    }

    private func requireStaff(_ state: StateOverlay) throws {
        try require(Role.recordAuthors, at: entry.member, state)
    }

    private mutating func open(
        record: some Sequence<UInt8>, insurer: some Sequence<UInt8>, _ context: BlockContext,
        _ state: StateOverlay
    ) throws {
        guard let recordID = Identifier(record), let insurerID = Identifier(insurer) else {
            throw Refusal(.malformed)
        }
        guard try state.insurance(id) == nil else { throw Refusal(.alreadyExists) }
        guard try state.takesPart(insurerID) else { throw Refusal(.unknownSubject) }
        try state.requireRecord(recordID, of: member)
        entry.member = member.bytes.field
        entry.person = person.bytes.field
        entry.record = recordID.bytes.field
        entry.insurer = insurerID.bytes.field
        entry.sinceMs = context.timeMs
        try requireStaff(state)
    }

    // MARK: Policies

    mutating func request(
        _ request: WireInsuranceRequest, _ context: BlockContext, _ state: StateOverlay
    ) throws {
        guard Digest(request.terms) != nil else { throw Refusal(.malformed) }
        try open(record: request.record, insurer: request.insurer, context, state)
        entry.isPolicy = true
        entry.commitment = request.terms
    }

    mutating func applyToPolicy(_ step: Step, _ context: BlockContext, _ state: StateOverlay) throws
    {
        guard entry.endedMs == 0 else { throw Refusal(.caseClosed) }
        switch step {
        case .issue(let terms):
            try requireOfficer(state)
            guard terms == entry.commitment else { throw Refusal(.caseChanged) }
            guard entry.officer.isEmpty else { throw Refusal(.alreadyStamped) }
            entry.officer = person.bytes.field
        case .accept(let terms):
            // Only the member's own node can check that the signer is this policy's patient.
            try require([.patient, .guardian], at: entry.member, state)
            guard terms == entry.commitment else { throw Refusal(.caseChanged) }
            guard entry.holder.isEmpty else { throw Refusal(.alreadyStamped) }
            entry.holder = authority.signerBytes.field
        case .end:
            try requireParty(state)
            entry.endedMs = context.timeMs
        default: throw Refusal(.malformed)
        }
    }

    /// For a patient or guardian, their member's node names itself as the person.
    private func requireParty(_ state: StateOverlay) throws {
        if person == authority.node, Identifier(entry.member) == member,
            try SealedSigners.areActive(state)
        {
            return
        }
        do { try requireOfficer(state) } catch is Refusal {
            try require(Role.recordAuthors + [.patient, .guardian], at: entry.member, state)
        }
    }

    // MARK: Claims

    mutating func submit(
        _ submission: WireInsuranceSubmission, _ context: BlockContext, _ state: inout StateOverlay
    ) throws {
        try open(record: submission.record, insurer: submission.insurer, context, state)
        entry.version = submission.version
        if try ClaimsContract.supersedesFiles(state) { state.set(.insuranceFileKept(id), token) }
        guard !submission.replaces.isEmpty else { return }
        guard let replaced = Identifier(submission.replaces),
            let earlier = try state.insurance(replaced), !earlier.isPolicy
        else { throw Refusal(.unknownCase) }
        var change = CaseChange(id: replaced, authority: authority, person: person, entry: earlier)
        // A payment is carried over only at the insurer that made it.
        let isCorrection = try earlier.insurer == entry.insurer && ClaimsContract.reverses(state)
        if isCorrection {
            guard try state.claim(correcting: replaced) == nil else { throw Refusal(.caseClosed) }
            state.set(.insuranceSuccessor(replaced), token)
            // What was paid on a withdrawn claim is refunded, and not carried over.
            guard earlier.status != .cancelled else { return try change.requireStaff(state) }
            state.set(.insurancePredecessor(id), change.token)
            if try earlier.payments > 0 || state.carriesPayment(replaced) {
                state.set(.insuranceCarried(id), token)
            }
        }
        try change.cancel(for: isCorrection ? token : change.token, &state)
        change.save(&state)
    }

    mutating func applyToClaim(_ step: Step, _ state: inout StateOverlay) throws {
        switch step {
        case .decide(let decision): try decide(decision, &state)
        case .appeal(let file):
            try note(file, if: entry.isAppealable, state)
            entry.status = .appealed
            entry.wasAppealed = true
        case .dispute(let file):
            try note(file, if: entry.isDisputable, state)
            entry.status = .disputed
            entry.wasDisputed = true
        case .pay(let transfer):
            try note(transfer.file, if: entry.isPayable, state)
            guard transfer.approval == entry.approval else { throw Refusal(.notApproved) }
            entry.payment = .sent
            entry.payments &+= 1
        case .confirm(let approval):
            try requireStaff(state)
            guard entry.payment == .sent else { throw Refusal(.caseClosed) }
            guard approval == entry.approval else { throw Refusal(.notApproved) }
            entry.payment = .received
        case .cancel: try cancel(for: token, &state)
        default: throw Refusal(.malformed)
        }
    }

    /// - Parameter successor: the claim's correction, or else the claim itself.
    private mutating func cancel(for successor: WireInsuranceToken, _ state: inout StateOverlay)
        throws
    {
        try requireStaff(state)
        guard try entry.isCancellable(state) else { throw Refusal(.caseClosed) }
        releaseServices(&state)
        withdrawApproval()
        entry.status = .cancelled
        if entry.fileVersion > 0, try ClaimsContract.reverses(state) {
            state.set(.insuranceReversal(id), successor)
        }
    }

    /// Nothing is due any more. A payment that was sent can still be confirmed.
    private mutating func withdrawApproval() {
        if entry.payment == .due { entry.payment = entry.payments == 0 ? .nothing : .received }
    }

    /// Checks a step by the insurer, and records the new version and outcome hash of its file.
    private mutating func note(_ file: WireInsuranceFile, if isAllowed: Bool, _ state: StateOverlay)
        throws
    {
        try requireOfficer(state)
        guard Digest(file.outcome) != nil else { throw Refusal(.malformed) }
        guard isAllowed else { throw Refusal(.caseClosed) }
        guard file.revision == entry.revision else { throw Refusal(.caseChanged) }
        entry.fileVersion = file.version
        entry.commitment = file.outcome
    }

    private mutating func decide(_ decision: WireInsuranceDecision, _ state: inout StateOverlay)
        throws
    {
        let isApproval = [.approved, .partial].contains(decision.status)
        let reverses = try ClaimsContract.reverses(state)
        // A decision can keep these statuses while it adds to the file, but cannot give them.
        let restates = reverses && [.appealed, .disputed, .cancelled].contains(decision.status)
        let grantsNothing = restates || [.pending, .denied].contains(decision.status)
        guard isApproval || grantsNothing && !decision.isPayable,
            decision.status != .cancelled || decision.services.isEmpty,
            decision.services.count <= ClaimsContract.servicesMax, let turn = Digest(decision.turn)
        else { throw Refusal(.malformed) }
        let isAllowed =
            restates
            ? decision.status == entry.status
            : entry.isOpen || reverses && entry.status != .cancelled
        // No payable decision is accepted until the payee has confirmed the last payment.
        try note(
            decision.file, if: isAllowed && !(decision.isPayable && entry.payment == .sent), state)
        guard try state.claim(holding: turn) == nil else { throw Refusal(.caseChanged) }
        state.set(.insuranceToken(turn), token)
        try hold(decision.services.map { Digest($0) }, &state)
        entry.status = decision.status
        entry.officer = person.bytes.field
        if decision.isPayable {
            entry.payment = .due
            entry.approval = decision.file.outcome
        } else {
            withdrawApproval()
            if isApproval, entry.payment == .nothing, try state.carriesPayment(id) {
                entry.payment = .received
            }
        }
        if entry.status == .cancelled, try state.openReversal(of: id) != nil {
            state.remove(.insuranceReversal(id))
        }
    }

    private var token: WireInsuranceToken {
        var token = WireInsuranceToken()
        token.claim = id.bytes.field
        return token
    }

    private mutating func releaseServices(_ state: inout StateOverlay) {
        for held in entry.services.compactMap({ Digest($0) }) {
            state.remove(.insuranceToken(held))
        }
        entry.services = []
    }

    /// Reserves these service tokens for the claim. Its other tokens are released, unless
    /// `keepsServices` is set.
    private mutating func hold(_ services: [Digest?], _ state: inout StateOverlay) throws {
        if !entry.keepsServices { releaseServices(&state) }
        for service in services {
            guard let wanted = service else { throw Refusal(.malformed) }
            switch try state.claim(holding: wanted) {
            case nil:
                state.set(.insuranceToken(wanted), token)
                entry.services.append(wanted.bytes.field)
            case id: continue
            default: throw Refusal(.serviceClaimed)
            }
        }
    }
}
