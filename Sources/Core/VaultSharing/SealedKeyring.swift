package import Crypto
import FoundationEssentials
package import LedgerCore
import Vault

/// A node's public key for sealing keyrings to it.
package enum SealingRecipient: Sendable {
    /// X-Wing, a post-quantum hybrid KEM.
    case xWing([UInt8])
    case x25519([UInt8])
}

/// The private keys with which a node decrypts keyrings.
package struct SealingKeys: Sendable {
    let xWing: XWingMLKEM768X25519.PrivateKey
    /// `nil` where the node is not configured for it.
    let x25519: Curve25519.KeyAgreement.PrivateKey?

    package init(
        xWing: XWingMLKEM768X25519.PrivateKey, x25519: Curve25519.KeyAgreement.PrivateKey? = nil
    ) {
        self.xWing = xWing
        self.x25519 = x25519
    }

    /// The X25519 public key that senders use instead of the key on the ledger, if configured.
    package var ownRecipient: [UInt8]? { x25519.map { [UInt8]($0.publicKey.rawRepresentation) } }
}

/// The key of a key scope's newest epoch, or of a grant: what slots are sealed under.
package struct Ring: Sendable {
    let keyring: Keyring

    package var handle: Identifier { keyring.compartment.handle }
    package var epoch: UInt32 { keyring.compartment.epoch }

    init(_ keyring: Keyring) { self.keyring = keyring }

    /// Creates a ring outside any keystore from a 32-byte key.
    package init(handle: Identifier, key: [UInt8]) {
        keyring = Keyring(
            KeyScope(
                patient: nil, sensitivityClass: 0, subject: handle, handle: handle, epoch: 1),
            [1: SymmetricKey(data: key)])
    }

    /// Creates a ring received from another node.
    fileprivate init(key: SymmetricKey, place: KeyringPlace) {
        keyring = Keyring(
            KeyScope(
                patient: nil, sensitivityClass: 0, subject: place.handle, handle: place.handle,
                epoch: place.epoch), [place.epoch: key])
    }

    private static let x25519 = HPKE.Ciphersuite(
        kem: .Curve25519_HKDF_SHA256, kdf: .HKDF_SHA256, aead: .AES_GCM_256)

    /// Seals the key to one node by HPKE (RFC 9180, base mode). However much is sealed under it,
    /// this is all that sharing costs for each recipient.
    ///
    /// - Parameter terms: travel with the key.
    package func sealed(
        to recipient: SealingRecipient, place: KeyringPlace, terms: [UInt8]
    ) throws -> WireSealedKeyring {
        guard let key = keyring.ringKeys[epoch], place.handle == handle, place.epoch == epoch else {
            throw VaultError.refused("a keyring can only be encrypted for its own key scope")
        }
        var contents = WireKeyringContents()
        contents.key = key.bytes.field
        contents.terms = terms.field
        var sender: HPKE.Sender
        var wire = place.wire
        switch recipient {
        case .xWing(let bytes):
            wire.suite = .xWing
            sender = try HPKE.Sender(
                recipientKey: XWingMLKEM768X25519.PublicKey(rawRepresentation: bytes),
                ciphersuite: .XWingMLKEM768X25519_SHA256_AES_GCM_256, info: place.info)
        case .x25519(let bytes):
            wire.suite = .x25519
            sender = try HPKE.Sender(
                recipientKey: Curve25519.KeyAgreement.PublicKey(rawRepresentation: bytes),
                ciphersuite: Self.x25519, info: place.info)
        }
        wire.encapsulated = sender.encapsulatedKey
        wire.sealed = try sender.seal(Wire.encode(contents))
        return wire
    }

    /// Opens what another node sealed to this one.
    ///
    /// - Parameters:
    ///   - place: the expected context; its epoch is the newest received, 0 for none.
    ///   - terms: what the ledger commits to.
    package static func open(
        _ wire: WireSealedKeyring, with keys: SealingKeys, place: KeyringPlace,
        terms: LedgerCore.Digest
    ) throws(KeyringFault) -> (ring: Ring, terms: WireShareTerms) {
        guard let found = KeyringPlace(wire) else { throw .malformed }
        try place.check(found)
        let opened: Data
        switch wire.suite {
        case .xWing:
            opened = try open(wire) {
                try HPKE.Recipient(
                    privateKey: keys.xWing,
                    ciphersuite: .XWingMLKEM768X25519_SHA256_AES_GCM_256, info: found.info,
                    encapsulatedKey: wire.encapsulated)
            }
        case .x25519:
            guard let key = keys.x25519 else { throw .suiteNotTaken }
            opened = try open(wire) {
                try HPKE.Recipient(
                    privateKey: key, ciphersuite: x25519, info: found.info,
                    encapsulatedKey: wire.encapsulated)
            }
        case .unspecified, .UNRECOGNIZED: throw .suiteNotTaken
        }
        let contents = try? Wire.decode(
            WireKeyringContents.self, from: [UInt8](opened), what: "keyring",
            limitBytes: WireLimit.intentBytes)
        guard let contents, contents.key.count == LedgerCore.Digest.size else { throw .malformed }
        let bytes = [UInt8](contents.terms)
        guard Domain.shareTerms.digest(bytes) == terms else { throw .otherTerms }
        let read = try? Wire.decode(
            WireShareTerms.self, from: bytes, what: "terms", limitBytes: WireLimit.intentBytes)
        guard let read else { throw .malformed }
        return (Ring(key: SymmetricKey(data: contents.key), place: found), read)
    }

    private static func open(
        _ wire: WireSealedKeyring, _ recipient: () throws -> HPKE.Recipient
    ) throws(KeyringFault) -> Data {
        do {
            var recipient = try recipient()
            return try recipient.open(wire.sealed)
        } catch {
            throw .altered
        }
    }
}

extension WireSignedKeyring {
    /// The largest encoding: terms with as many records as an intent has writes.
    package static let bytesMax = WireLimit.intentBytes

    /// Signs an encrypted keyring with the e-stamp key of the custodian's node.
    package init(_ keyring: WireSealedKeyring, node: Identifier, signingWith key: SigningKey) throws
    {
        self.init()
        let bytes = Wire.encode(keyring)
        self.keyring = bytes.field
        self.node = node.bytes.field
        signature = try key.sign(Domain.sealedKeyring.prefix + bytes).field
    }

    /// Whether that node's key signed it.
    package func isSigned(by key: ParsedKey) -> Bool {
        key.verifies([UInt8](signature), over: Domain.sealedKeyring.prefix + [UInt8](keyring))
    }

    /// Verifies the signature and decodes the keyring.
    package func read(key: ParsedKey) throws(KeyringFault) -> WireSealedKeyring {
        guard isSigned(by: key) else { throw .unsigned }
        do {
            return try Wire.decode(
                WireSealedKeyring.self, from: [UInt8](keyring), what: "keyring",
                limitBytes: WireSignedKeyring.bytesMax)
        } catch {
            throw .malformed
        }
    }
}
