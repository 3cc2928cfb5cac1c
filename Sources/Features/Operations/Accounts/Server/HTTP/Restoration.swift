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

/// A restoration that has its first signature: a proposal on the ledger.
struct Restoration {
    let id: Digest
    let signers: [Identifier]
    /// Whether the caller's signature would count.
    let isAwaited: Bool
    /// Whether the caller signed first.
    let isOwn: Bool
}

extension AccountHandler {
    /// The open proposal to give the invited person the invitation's key.
    func restoration(by invitation: Invitation) throws -> Restoration? {
        guard invitation.purpose == .restoration, let key = invitation.request?.key else {
            return nil
        }
        let command = PeopleCommand.recover(person: invitation.person, key: key).bytes
        let (state, nowMs) = (node.engine.state, clock())
        for (id, proposal) in try state.proposals() where proposal.standing == .pending {
            let intent = try Intent(bytes: [UInt8](proposal.intent))
            guard intent.contract == Contracts.Name.people.rawValue, intent.command == command,
                try state.isOpen(proposal, atMs: nowMs)
            else { continue }
            return Restoration(
                id: id, signers: proposal.stamps.compactMap { Identifier($0.person) },
                isAwaited: try state.awaits(caller.person, proposal, atMs: nowMs),
                isOwn: try Identifier(proposal.proposer) == caller.person)
        }
        return nil
    }

    /// The first signer proposes, and the second approves.
    func restorationCommand(_ invitation: Invitation, _ key: PublicKey) throws
        -> SignatureRequest.Command
    {
        if let proposal = try restoration(by: invitation) {
            guard proposal.isAwaited else {
                throw FormError(
                    nil, localized("Another member of staff must give the second signature."))
            }
            return .init("approvals", Act.approve(proposal.id))
        }
        let intent = try people.intent(
            .recover(person: invitation.person, key: key), least: StaffSignatures.version,
            lasting: .milliseconds(invitation.untilMs - min(clock(), invitation.untilMs)))
        return .init("approvals", Act.propose(intent.bytes))
    }
}
