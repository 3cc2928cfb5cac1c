import FoundationEssentials
package import LedgerCore
import Vault

/// The context of a keyring sent to another node. HPKE binds all fields, so the keyring decrypts in
/// no other context.
package struct KeyringPlace: Hashable, Sendable {
    package var network: LedgerCore.Digest
    package var channel: String
    /// The handle of the key scope or grant.
    package var handle: Identifier
    package var epoch: UInt32
    /// The node that it is sealed to.
    package var recipient: Identifier
    /// The share that authorises the recipient.
    package var basis: LedgerCore.Digest

    package init(
        network: LedgerCore.Digest, channel: String, handle: Identifier, epoch: UInt32,
        recipient: Identifier, basis: LedgerCore.Digest
    ) {
        self.network = network
        self.channel = channel
        self.handle = handle
        self.epoch = epoch
        self.recipient = recipient
        self.basis = basis
    }

    /// The context that a keyring declares; `nil` if a field has a wrong length.
    init?(_ wire: WireSealedKeyring) {
        guard let network = LedgerCore.Digest(wire.network), let handle = Identifier(wire.handle),
            let recipient = Identifier(wire.recipient), let basis = LedgerCore.Digest(wire.basis)
        else { return nil }
        self.init(
            network: network, channel: wire.channel, handle: handle, epoch: wire.epoch,
            recipient: recipient, basis: basis)
    }

    var wire: WireSealedKeyring {
        var wire = WireSealedKeyring()
        wire.network = network.bytes.field
        wire.channel = channel
        wire.handle = handle.bytes.field
        wire.epoch = epoch
        wire.recipient = recipient.bytes.field
        wire.basis = basis.bytes.field
        return wire
    }

    /// HPKE's info: the domain, and the encoding of these fields alone.
    var info: Data { Data(Domain.sealedKeyring.prefix + Wire.encode(wire)) }

    /// Refuses a keyring that declares another context or an older epoch.
    func check(_ found: KeyringPlace) throws(KeyringFault) {
        guard found.network == network else { throw .otherNetwork }
        guard found.channel == channel else { throw .otherChannel }
        guard found.recipient == recipient else { throw .otherRecipient }
        guard found.basis == basis else { throw .otherBasis }
        guard found.handle == handle else { throw .otherHandle }
        guard found.epoch >= epoch else { throw .replayed }
    }
}

/// Why a keyring, a grant or a slot that came from another node is refused.
package enum KeyringFault: String, Error, Hashable, Sendable, CaseIterable,
    CustomStringConvertible
{
    /// It does not decode, or a part of it is missing.
    case malformed = "keyring-malformed"
    /// No node of the custodian has signed it.
    case unsigned = "keyring-unsigned"
    case otherNetwork = "keyring-other-network"
    case otherChannel = "keyring-other-channel"
    /// It is sealed to another node.
    case otherRecipient = "keyring-other-recipient"
    /// It was given under another share.
    case otherBasis = "keyring-other-basis"
    case otherHandle = "keyring-other-handle"
    /// The terms in it are not those that the ledger commits to.
    case otherTerms = "keyring-other-terms"
    /// A newer one came before.
    case replayed = "keyring-replayed"
    /// A slot is of another epoch than the keyring.
    case otherEpoch = "keyring-other-epoch"
    /// This node does not accept the HPKE cipher suite.
    case suiteNotTaken = "keyring-suite-not-taken"
    /// The context matches, but decryption failed.
    case altered = "keyring-altered"
    /// A slot does not open under the keyring that came with it.
    case slotAltered = "slot-altered"

    package var description: String { rawValue }
}
