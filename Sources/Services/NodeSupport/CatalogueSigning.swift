import Crypto
package import Identity
import LedgerCore
import Synchronization
package import Vault

/// The catalogue is signed with the node's first stamp key, under a domain of its own.
package enum CatalogueSigning {
    package static func signer(_ keys: NodeKeys) -> CatalogueSigner {
        let key = keys.firstStamp
        let verify = verify(keys)
        let own = OwnSignatures()
        return CatalogueSigner(
            sign: { bytes in
                let signature = [UInt8](try key.signature(for: Domain.catalogue.prefix + bytes))
                own.add(signature, over: bytes)
                return signature
            },
            verify: { own.contains($1, over: $0) || verify($0, $1) })
    }

    /// Returns a function that checks a catalogue signature, given the bytes and the signature.
    package static func verify(_ keys: NodeKeys) -> @Sendable ([UInt8], [UInt8]) -> Bool {
        let key = keys.firstStamp.publicKey
        return { bytes, signature in
            key.isValidSignature(signature, for: Domain.catalogue.prefix + bytes)
        }
    }
}

/// The signatures that this process made last. A record is read back soon after it is written, and
/// comparing a digest costs far less than verifying Ed25519.
private final class OwnSignatures: Sendable {
    /// About 200 kB. Older signatures are verified as usual.
    private static let countMax = 1_024
    /// The digest of what each signature covers.
    private let signed = Mutex<[ByteKey: LedgerCore.Digest]>([:])

    func add(_ signature: [UInt8], over bytes: [UInt8]) {
        let digest = LedgerCore.Digest.sha256(bytes)
        signed.withLock { signed in
            if signed.count >= Self.countMax { signed.removeAll() }
            signed[ByteKey(signature)] = digest
        }
    }

    func contains(_ signature: [UInt8], over bytes: [UInt8]) -> Bool {
        signed.withLock { $0[ByteKey(signature)] }.map { $0 == .sha256(bytes) } ?? false
    }
}
