package import Identity
package import LedgerCore

/// Builds e-stamps with a wallet key. The message is built here, and the wallet only signs it, so
/// the private key stays in the wallet.
extension WalletKey {
    /// The scheme under which the ledger knows this key.
    package var stampScheme: StampScheme {
        switch scheme {
        case .ed25519: .ed25519
        case .p256: .p256
        }
    }

    /// Signs one intent.
    package func stamp(intent: Digest, purpose: StampPurpose) throws -> EStamp {
        var stamp = EStamp(scheme: stampScheme, purpose: purpose, key: id, signature: [])
        stamp.signature = try sign(stamp.message(intent: intent))
        return stamp
    }

    /// One signature over many intents: what `EStamp.batch` makes, for a request's header.
    func signature(over intents: [Digest]) throws -> [UInt8] {
        if intents.count == 1 {
            return try stamp(intent: intents[0], purpose: .author).signature
        }
        let root = MerkleTree(leaves: intents).root
        return try sign(EStamp.batchMessage(root: root, size: intents.count, purpose: .author))
    }
}
