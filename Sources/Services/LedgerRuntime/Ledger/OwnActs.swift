package import Contracts
import LedgerCore
import NodeSupport

extension LedgerEngine {
    /// The window of a node's own transaction around now, in ms.
    private static let actBeforeMs: UInt64 = 60_000
    private static let actAfterMs: UInt64 = 120_000

    /// Hands in a command of this node itself, under its stamp, and waits for the block.
    ///
    /// - Throws: `NodeError.unavailable` where the contract is paused: what a node tries again each
    ///   second until that ends would stand in all members' blocks.
    package func act(
        _ contract: Contracts.Name, _ command: [UInt8], nowMs: UInt64
    ) async throws -> CommittedTransaction {
        guard try !ContractVersions.isPaused(contract.rawValue, state.overlay) else {
            throw NodeError(
                .unavailable, "the members have paused the contract \(contract.rawValue)",
                hint: "`cairn network contracts` shows what is paused")
        }
        var random = SystemRandomNumberGenerator()
        // No block is older than the one before, also where that one's clock was hours ahead.
        let nowMs = max(nowMs, head.tip.timeMs)
        let intent = try ReceivedIntent(
            bytes: Intent(
                network: network, channel: channel, author: node,
                notBeforeMs: nowMs - LedgerEngine.actBeforeMs,
                notAfterMs: nowMs + LedgerEngine.actAfterMs, nonce: Identifier(using: &random),
                contract: contract.rawValue, contractVersion: Contracts.version, command: command
            ).bytes)
        let stamp = try EStamp(intent: intent.id, purpose: .author, signingWith: stampKey)
        return try await submit(
            UnverifiedTransaction(intent, stamps: [stamp], attachment: Attachment()))
    }
}
