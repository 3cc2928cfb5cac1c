import ChainStore
import Contracts
package import FeatureKit
import Identity
package import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore

/// A vote is what administrators of several members have signed. What one member or a patient
/// decides alone is none, and never waits for the others.
extension ChannelLedger {
    /// Waits until the vote that a submitted item has decided, now or earlier, is final.
    func settle(voteIn item: SubmittedItem) async throws {
        guard let vote = try vote(in: item) else { return }
        try await settle(
            vote, "the vote", warning: "do not rely on its result",
            hint: "it is recorded; `cairn network proposals` and Votes show when it is final")
    }

    /// Whether a proposal was carried out by a vote that is not final yet.
    package func isUnconfirmed(_ proposal: WireProposalState) throws -> Bool {
        try vote(on: proposal).map { try !isSettled($0) } ?? false
    }

    private func vote(in item: SubmittedItem) throws -> Decision? {
        let received = try item.intent.get()
        let state = engine.state
        switch Contracts.Name(rawValue: received.intent.contract) {
        case .records, .emergency: return nil
        case .approvals:
            let command = try? Wire.command(
                WireApprovalsCommand.self, from: received.intent.command)
            let id: Digest? =
                switch command?.command {
                case .propose(let propose): Intent.id(of: [UInt8](propose.intent))
                case .approve(let approve): Digest(approve.intent)
                case .refuse, nil: nil
                }
            return try id.flatMap(state.proposal).flatMap(vote(on:))
        default:
            let signers = try item.stamps.compactMap { try state.keyState($0.key)?.person }
            return try vote(received.id, by: signers.map { Identifier($0) })
        }
    }

    private func vote(on proposal: WireProposalState) throws -> Decision? {
        guard proposal.standing == .run, let id = Digest(proposal.decided) else { return nil }
        return try vote(id, by: proposal.stamps.map { Identifier($0.person) })
    }

    private func vote(_ transaction: Digest, by signers: [Identifier?]) throws -> Decision? {
        let state = engine.state
        let administrators = try signers.compactMap { try $0.flatMap(state.person) }
            .filter { try state.roles(of: $0).contains(.administrator) }
        // A member that has voted for its own removal gets no more checkpoints.
        guard Set(administrators.map(\.member)).count > 1,
            try state.overlay.takesPart(engine.keys.identity.member),
            let height = try state.store.transaction(transaction)?.height
        else { return nil }
        return Decision(at: .height(height), isOwn: false)
    }
}
