import Crypto
package import Identity
import LedgerCore
package import Vault

/// The catalogue is signed with the node's first stamp key, under a domain of its own.
package enum CatalogueSigning {
    package static func signer(_ keys: NodeKeys) -> CatalogueSigner {
        let key = keys.firstStamp
        return CatalogueSigner(
            sign: { [UInt8](try key.signature(for: Domain.catalogue.prefix + $0)) },
            verify: verify(keys))
    }

    /// Returns a function that checks a catalogue signature, given the bytes and the signature.
    package static func verify(_ keys: NodeKeys) -> @Sendable ([UInt8], [UInt8]) -> Bool {
        let key = keys.firstStamp.publicKey
        return { bytes, signature in
            key.isValidSignature(signature, for: Domain.catalogue.prefix + bytes)
        }
    }
}
