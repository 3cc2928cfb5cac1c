import CairnKit

/// Names the ciphertext that a holder of erased records may have left on IPFS.
struct IPFSRemainders: RemainderSource {
    let vault: Vault
    let member: Identifier

    func remainders(after erased: ErasedSet) throws -> [Remainder] {
        let holders = erased.erasures.values.flatMap(\.holders)
        guard holders.contains(where: { Identifier($0.member) == member }),
            try !vault.notePinningProviders().isEmpty
        else { return [] }
        let reason = "IPFS cannot promise deletion; the erasure destroys their keys"
        return [Remainder("any encrypted fragments on IPFS", because: reason)]
    }
}
