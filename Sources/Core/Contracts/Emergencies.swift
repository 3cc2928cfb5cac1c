import CivilTime
package import LedgerCore

/// Break-glass events and their reviews (docs/design/access-control.md).
///
/// No well-formed event is refused: the contract cannot be paused, late events count, and the named
/// custodian need not exist. Unjustified access is caught by review.
package enum Emergencies: LedgerContract {
    package static let name = Contracts.Name.emergency

    /// How long break-glass access lasts after its event, in ms: a day.
    package static let lastsMs = Duration.days(1).ms
    /// What a review can come to.
    package static let findings = ["justified", "not-justified"]

    package static func apply(
        _ transaction: UnverifiedTransaction, _ authority: Authority, _ context: BlockContext,
        state: inout StateOverlay
    ) throws {
        let command: WireEmergencyCommand = try Contracts.command(transaction.intent.command)
        switch command.command {
        case .glass(let event): try note(event, transaction.id, authority, context, &state)
        case .review(let review):
            // Unlike an event, a review must be on time and signed by the reviewer alone, so that
            // nobody can review their own access under another name.
            guard context.timeMs <= transaction.intent.notAfterMs else {
                throw Refusal(.outsideWindow)
            }
            let isStrict = try ContractVersions.isStrict(state)
            let isAlone = transaction.stamps.allSatisfy {
                $0.purpose == .author || !isStrict && $0.purpose != .onBehalf
            }
            guard isAlone else { throw Refusal(.stampNotAllowed) }
            try self.review(review, authority, context, &state)
        case nil: throw Refusal(.malformed)
        }
    }

    private static func note(
        _ event: WireBreakGlass, _ id: Digest, _ authority: Authority, _ context: BlockContext,
        _ state: inout StateOverlay
    ) throws {
        guard Digest(event.terms) != nil, Name.isValid(event.reason),
            event.custodian.isEmpty || Identifier(event.custodian) != nil, event.number > 0
        else { throw Refusal(.malformed) }
        var entry = WireEmergencyState()
        entry.member = authority.member.bytes.field
        entry.person = authority.author.bytes.field
        entry.event = event
        entry.sinceMs = context.timeMs
        state.set(.emergency(id), entry)
        guard let custodian = Identifier(event.custodian), custodian != authority.member,
            try state.value(.member(custodian)) != nil
        else { return }
        var share = WireShareState()
        share.custodian = event.custodian
        share.grantee = entry.member
        share.operations = [ShareOperation.read.rawValue]
        share.purpose = PurposeOfUse.etreat.rawValue
        share.sinceMs = context.timeMs
        // A fast clock must not extend the access.
        share.untilMs = min(event.atMs, context.timeMs) + lastsMs
        share.terms = event.terms
        share.opener = entry.person
        try Sharing.add(share, id, &state)
    }

    private static func review(
        _ review: WireReviewGlass, _ authority: Authority, _ context: BlockContext,
        _ state: inout StateOverlay
    ) throws {
        guard let id = Digest(review.emergency), findings.contains(review.finding) else {
            throw Refusal(.malformed)
        }
        guard var entry = try state.value(.emergency(id), as: WireEmergencyState.self) else {
            throw Refusal(.unknownEmergency)
        }
        guard Identifier(entry.member) == authority.member else { throw Refusal(.notCustodian) }
        try authority.require(Erasure.appealed, at: authority.member)
        guard Identifier(entry.person) != authority.author else { throw Refusal(.sameOfficer) }
        guard entry.reviewer.isEmpty else { throw Refusal(.emergencyReviewed) }
        entry.reviewer = authority.author.bytes.field
        entry.finding = review.finding
        entry.reviewedMs = context.timeMs
        state.set(.emergency(id), entry)
    }
}
