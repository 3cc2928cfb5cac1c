import ArgumentParser
package import ClientKit
package import Identity
package import LedgerCore

extension ConsentContractCommand {
    /// Signs it, with the witness's wallet too if given, and submits it. Returns the transaction
    /// id.
    package func submit(
        _ client: CairnHTTPClient, _ wallet: Wallet, witness: String?, _ channel: String
    ) async throws -> Digest {
        try await receipt(client, wallet, witness: witness, channel).transaction
    }

    /// The same, but returns the node's receipt.
    package func receipt(
        _ client: CairnHTTPClient, _ wallet: Wallet, witness: String?, _ channel: String
    ) async throws -> WriteReceipt {
        var act = CollectedAct(
            StampedIntent.intent(
                contract: "basis", command: bytes, channel: channel, wallet: wallet,
                nowMs: await client.stampClock(channel)(), nonce: Fresh.identifier()))
        try act.stamp(with: wallet)
        if let witness { try act.stamp(with: try WalletOpening.openOther(witness)) }
        return try await client.submit([StampedIntent(act)], channel: channel)[0]
    }
}
