import CivilTime
package import Contracts
package import LedgerCore
import NodeSupport

extension LedgerEngine {
    /// The window of a node's own transaction around now, in ms.
    private static let actBeforeMs = Duration.minutes(1).ms
    private static let actAfterMs: UInt64 = 120_000

    /// Submits a command signed by this node itself, and waits for the block.
    ///
    /// - Throws: `NodeError.unavailable` if the contract is paused, or the node's retries would
    ///   fill all members' chains with refusals.
    package func act(
        _ contract: Contracts.Name, _ command: [UInt8], nowMs: UInt64
    ) async throws -> CommittedTransaction {
        try await submit(transaction(contract, command, nonce: nil, nowMs: nowMs))
    }

    /// The transaction that `act` submits.
    ///
    /// - Parameter nonce: `nil` for a random one.
    package func transaction(
        _ contract: Contracts.Name, _ command: [UInt8], nonce: Identifier?, nowMs: UInt64
    ) throws -> UnverifiedTransaction {
        let intent = try ownIntent(contract, command, nonce: nonce, nowMs: nowMs)
        let stamp = try EStamp(intent: intent.id, purpose: .author, signingWith: stampKey)
        onBehalf.recent.add(LastValidSignature(own: stamp, intent: intent.id))
        return try UnverifiedTransaction(intent, stamps: [stamp], attachment: Attachment())
    }

    /// The intent of that transaction, still to be signed.
    package func ownIntent(
        _ contract: Contracts.Name, _ command: [UInt8], nonce: Identifier?, nowMs: UInt64
    ) throws -> ReceivedIntent {
        guard try !ContractVersions.isPaused(contract.rawValue, state.overlay) else {
            throw NodeError(
                .unavailable, "the members have paused the contract \(contract.rawValue)",
                hint: "`cairn network contracts` shows what is paused")
        }
        var random = SystemRandomNumberGenerator()
        // Block times never decrease, even if the last block's clock was hours ahead.
        let nowMs = max(nowMs, head.tip.timeMs)
        return try ReceivedIntent(
            bytes: Intent(
                network: network, channel: channel, author: node,
                notBeforeMs: nowMs - LedgerEngine.actBeforeMs,
                notAfterMs: nowMs + LedgerEngine.actAfterMs,
                nonce: nonce ?? Identifier(using: &random),
                contract: contract.rawValue, contractVersion: Contracts.version, command: command
            ).bytes)
    }
}
