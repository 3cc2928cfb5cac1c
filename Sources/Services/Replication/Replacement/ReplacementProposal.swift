import Contracts
package import LedgerCore
import LedgerRuntime
import NodeSupport

/// A transaction that replaces the orderer, checked against this node's ledger.
package struct ReplacementProposal: Sendable {
    package let transaction: UnverifiedTransaction
    package let command: WireReplaceOrderer
    /// The node that is to order.
    package let node: Identifier
    /// The member of each stamp's administrator.
    package let members: [Identifier]
    /// Whether the ledger would accept it with these stamps.
    package let isComplete: Bool

    /// - Throws: `NodeError` if it is wrong in any way but that signatures are missing.
    init(_ transaction: UnverifiedTransaction, _ engine: LedgerEngine, nowMs: UInt64) throws {
        guard let command = OrdererReplacement.command(transaction.intent),
            let node = Identifier(command.node), command.height < .max
        else { throw NodeError(.badRequest, "the transaction does not replace the orderer") }
        var state = engine.state.overlay
        let keys = try transaction.stamps.map { stamp in
            guard let key = try state.value(.key(stamp.key), as: WireKeyState.self),
                let signer = try Identifier(key.person).flatMap({ try Authority.signer($0, state) }
                ),
                signer.roles.contains(Role.administrator.rawValue)
            else { throw NodeError(.forbidden, "only administrators can replace the orderer") }
            return (key: try PublicKey(key.key), member: signer.member)
        }
        let context = BlockContext(
            network: engine.network, channel: engine.channel, height: command.height + 1,
            timeMs: max(nowMs, engine.head.tip.timeMs))
        do {
            let verified = try transaction.verified { id in
                try keys.first { $0.key.id == id }.map { ($0.key, try ParsedKey($0.key)) }
            }
            try Contracts.apply(
                verified, submittedBy: node, in: context, state: &state, isDuplicate: { _ in false }
            )
            isComplete = true
        } catch let refusal as Refusal {
            guard refusal.reason == .policyNotMet else {
                throw NodeError(.unprocessable, "the ledger would refuse this: \(refusal.reason)")
            }
            isComplete = false
        } catch is StampProblem {
            throw NodeError(.badRequest, "the transaction has an invalid signature")
        }
        self.transaction = transaction
        self.command = command
        self.node = node
        members = keys.map(\.member)
    }

    /// Whether it continues from this node's newest block.
    func continues(_ engine: LedgerEngine) -> Bool {
        let tip = engine.head.tip
        return command.height == tip.height && Digest(command.block) == tip.hash
    }

    /// Its transaction with the approvals of further members from another copy.
    func adding(_ other: ReplacementProposal) throws -> UnverifiedTransaction {
        var signed = Set(members)
        let news = zip(other.transaction.stamps, other.members)
            .filter { signed.insert($0.1).inserted }.map(\.0)
        return try UnverifiedTransaction(
            intentBytes: transaction.intentBytes,
            stamps: Array((transaction.stamps + news).prefix(WireLimit.stampsPerTransaction)),
            attachment: transaction.attachment)
    }
}
