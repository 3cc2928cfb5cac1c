import Crypto
package import FoundationEssentials
import Identity
package import LedgerCore
package import NodeSupport
import Vault

/// Encrypts who signed, so that only the signer's own member can read it.
///
/// The key is derived from the storage root key, which a member's nodes share, its backups need and
/// a rotation keeps. Each value has a fresh nonce, so no two of them can be linked.
package struct SignerSeal: Sendable {
    /// Transactions are padded to a multiple of this, so that wallets and passkeys look alike.
    private static let paddingBytes = 1_024
    /// The byte between a transaction and its padding of zeros.
    private static let endMark: UInt8 = 0x80

    private let identity: NodeIdentity

    package init(_ identity: NodeIdentity) { self.identity = identity }

    var member: Identifier { identity.member }

    /// A person's id as a field that only this member can read.
    package func seal(person: Identifier) throws -> Data { try seal(person.bytes).field }

    func seal(_ signed: UnverifiedTransaction) throws -> SealedSigner {
        var padded = signed.bytes + [Self.endMark]
        while padded.count % Self.paddingBytes != 0 { padded.append(0) }
        return SealedSigner(
            intent: signed.id, person: try seal(signed.intent.author.bytes),
            transaction: try seal(padded))
    }

    func open(_ signer: SealedSigner) -> UnverifiedTransaction? {
        guard let padded = open(signer.transaction), let end = padded.lastIndex(of: Self.endMark),
            let signed = try? UnverifiedTransaction(bytes: Array(padded[..<end]))
        else { return nil }
        return signed.id == signer.intent ? signed : nil
    }

    func open(_ sealed: [UInt8]) -> [UInt8]? {
        let keys = identity.keys
        for root in [keys.storageRoot] + keys.earlierStorageRoots {
            if let value = SealedValue.open(sealed, under: key(root), binding: []) { return value }
        }
        return nil
    }

    private func seal(_ value: [UInt8]) throws -> [UInt8] {
        try SealedValue.seal(value, under: key(identity.keys.storageRoot), binding: [])
    }

    private func key(_ root: SymmetricKey) -> SymmetricKey {
        HMACKey.unsalted.extract(root).key(info: Domain.signerKey.prefix)
    }
}
