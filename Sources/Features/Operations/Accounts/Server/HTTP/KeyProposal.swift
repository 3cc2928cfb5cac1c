import AccessPolicy
import CairnClient
import CivilTime
import ConsoleKit
import Contracts
import FHIR
import FeatureKit
import Governance
import HTTPKit
import Hummingbird
import Identity
import LedgerCore
import LedgerRuntime
import Localization
import NodeSupport
import RecordStore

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
        guard invitation.purpose != .staff, let key = invitation.request?.key else { return nil }
        let command = change(invitation, key).bytes
        let (state, nowMs) = (node.engine.state, clock())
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

    /// Whether the ledger counts somebody's signature for a restoration proposed at that time.
    private func isSenior(_ signer: Identifier, for person: Identifier, atMs: UInt64) throws -> Bool
    {
        try Seniority.countsFromMs(signer, for: person, records.state.overlay) <= atMs
    }

    /// Refuses to start a restoration that no two members of staff could sign.
    func requireSigners(for account: Account) throws {
        let signers = try node.people.staff(and: []).filter {
            try $0.member == node.identity.member && $0.id != account.id && !$0.keys.isEmpty
                && isSenior($0.id, for: account.id, atMs: clock())
        }
        func count(_ roles: Set<Role>) -> Int {
            signers.count { !$0.knownRoles.isDisjoint(with: roles) }
        }
        let isPossible =
            account.chart == nil
            ? count([.administrator]) > 0 && count(AccountsFeature.staff) > 1
            : count([.practitioner, .nurse]) > 0 && count(AccountsFeature.inviters) > 1
        guard !isPossible else { return }
        throw account.id == call.caller?.person ? Self.soleAdministrator : Self.tooFewSigners
    }

    private static let soleAdministrator = NodeError(
        .conflict, translatable("restoring an administrator takes another one and a colleague"),
        hint: translatable(
            """
            without them, log in with the administrator's wallet file, and create a passkey \
            under Your keys
            """))

    private static let tooFewSigners = NodeError(
        .conflict,
        translatable("this takes two members of staff who have been here for three days"),
        hint: translatable(
            "without them, an administrator chooses Add a key after a delay under People"))

    /// The first signer proposes, and the second approves. An administrator enrols alone.
    func command(_ invitation: Invitation, _ key: PublicKey) throws
        -> SignatureRequest.Command
    {
        let intent = try people.intent(
            change(invitation, key), least: change(invitation, key).version,
            lasting: .milliseconds(invitation.untilMs - min(clock(), invitation.untilMs)))
        let (proposal, isLost) = (try proposal(for: invitation), invitation.purpose == .restoration)
        let atMs = proposal?.sinceMs ?? intent.notBeforeMs
        if isLost, try !isSenior(caller.person, for: invitation.person, atMs: atMs) {
            throw Self.tooFewSigners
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
