import CairnKit

extension Wallet {
    /// The Ed25519 key for another member: HKDF-SHA-256 of the default key, with the network as
    /// salt. Without the wallet nobody can tell that the two keys belong together.
    func key(at member: Identifier) throws -> WalletKey {
        WalletKey(
            try Curve25519.Signing.PrivateKey(rawRepresentation: derive("member-key", member)))
    }

    /// The person id to enrol at another member, derived likewise.
    func person(at member: Identifier) throws -> Identifier {
        let bytes = Array(derive("member-person", member)[..<Identifier.size])
        return try Identifier(field: bytes.field, of: "person")
    }

    /// An ordinary wallet for a person at another member.
    func derived(for member: Identifier, person: Identifier, server: String? = nil) throws -> Wallet
    {
        try Wallet(
            network: network, person: person, member: member, label: label, server: server,
            keys: [try key(at: member)])
    }

    private func derive(_ purpose: String, _ member: Identifier) -> [UInt8] {
        let secret =
            switch defaultKey.material {
            case .ed25519(let key): SymmetricKey(data: key.rawRepresentation)
            case .p256(let key): SymmetricKey(data: key.rawRepresentation)
            }
        return HKDF<SHA256>.deriveKey(
            inputKeyMaterial: secret, salt: network.bytes,
            info: Array("cairn/v1/\(purpose)\0".utf8) + member.bytes, outputByteCount: 32
        ).withUnsafeBytes { Array($0) }
    }
}
