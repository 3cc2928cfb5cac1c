import CairnKit
import Governance

/// An enrolment or restoration that has its first signature: a proposal on the ledger.
struct KeyProposal {
    let id: Digest
    let sinceMs: UInt64
    let signers: [Identifier]
    /// Whether the caller's signature would count.
    let isAwaited: Bool
    /// Whether the caller signed first.
    let isOwn: Bool
}

extension AccountHandler {
    /// The open proposal to give the invited person the invitation's key.
    func proposal(for invitation: Invitation) throws -> KeyProposal? {
        guard invitation.purpose != .staff, let key = invitation.key else { return nil }
        let command = change(invitation, key).bytes
        let state = node.engine.state
        let nowMs = clock()
        for (id, proposal) in try state.proposals() where proposal.standing == .pending {
            let intent = try Intent(bytes: [UInt8](proposal.intent))
            guard intent.contract == Contracts.Name.people.rawValue, intent.command == command,
                try state.isOpen(proposal, atMs: nowMs)
            else { continue }
            return KeyProposal(
                id: id, sinceMs: intent.notBeforeMs,
                signers: proposal.stamps.compactMap { Identifier($0.person) },
                isAwaited: try state.awaits(caller.person, proposal, atMs: nowMs),
                isOwn: try Identifier(proposal.proposer) == caller.person)
        }
        return nil
    }

    private func change(_ invitation: Invitation, _ key: PublicKey) -> PeopleCommand {
        switch invitation.purpose {
        case .restoration: .recover(person: invitation.person, key: key)
        case .staff: .addKey(person: invitation.person, key: key)
        case .patient, .guardian:
            .enrol(
                person: invitation.person, member: node.identity.member, keys: [key],
                roles: [invitation.purpose.rawValue])
        }
    }

    /// The first signer proposes, and the second approves. An administrator enrols alone.
    func command(_ invitation: Invitation, _ key: PublicKey) throws
        -> SignatureRequest.Command
    {
        let intent = try people.intent(
            change(invitation, key), least: change(invitation, key).version,
            lasting: .milliseconds(invitation.untilMs - min(clock(), invitation.untilMs)))
        let proposal = try proposal(for: invitation)
        let isLost = invitation.purpose == .restoration
        let atMs = proposal?.sinceMs ?? intent.notBeforeMs
        if isLost, try !isSenior(caller.person, for: invitation.person, atMs: atMs) {
            throw NodeError(
                .conflict, Self.tooFewSigners,
                hint: translatable("ask a colleague who has been here longer"))
        }
        if let proposal {
            guard proposal.isAwaited else {
                throw FormError(
                    nil, localized("Another member of staff must give the second signature."))
            }
            return .init("approvals", Act.approve(proposal.id))
        }
        if !isLost, holds([.administrator]) { return try people.command(change(invitation, key)) }
        return .init("approvals", Act.propose(intent.bytes))
    }
}
