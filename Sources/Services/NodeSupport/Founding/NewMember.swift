import Contracts
import Crypto
import FoundationEssentials
package import Identity
package import LedgerCore
import Vault
package import struct LedgerCore.Digest

/// The keys of a member that founds or joins a network, with one node and one administrator.
package struct NewMember {
    package let keys: NodeKeys
    /// The administrator's key.
    package let walletKey = WalletKey.generate()
    /// The member, its node and its administrator, as the ledger is to list them.
    package private(set) var admit = WireAdmitMember()
    private let member = Identifier.random()
    private let person = Identifier.random()

    package init(name: String, jurisdiction: String, nowMs: UInt64) throws {
        keys = try NodeKeys.generate()
        let authority = try CertificateAuthority.create(
            memberName: name, key: keys.authority,
            now: Date(timeIntervalSince1970: Double(nowMs) / 1000))
        admit.member.id = member.bytes.field
        admit.member.name = name
        admit.member.jurisdiction = jurisdiction
        admit.member.authority = authority.certificate.der.field
        admit.member.checkpointKey = [UInt8](keys.checkpoint.publicKey.rawRepresentation).field
        admit.nodes = [try Founding.describe(.random(), of: member, keys)]
        // A member's kind, if it gets one, replaces the practitioner role with its own.
        var administrator = WirePersonDescription()
        administrator.id = person.bytes.field
        administrator.member = member.bytes.field
        administrator.keys = [try walletKey.signingKey.publicKey().wire]
        administrator.roles = [Role.administrator.rawValue, Role.practitioner.rawValue].sorted()
        admit.people = [administrator]
    }

    /// Writes the node's keys and the administrator's wallet.
    package func write(to directory: DataDirectory, network: Digest, passphrase: String?) throws {
        let wallet = try Wallet(
            network: network, person: person, member: member, label: "administrator", server: nil,
            keys: [walletKey])
        let isProtected = directory.newKeysProtection != .file
        try directory.keysFile.create(keys, as: directory.newKeysProtection, directory.secrets)
        if isProtected {
            try directory.noteSecretFile(directory.secrets.path)
        } else {
            try directory.deferProtection()
        }
        let path = directory.administratorWallet
        if isProtected, passphrase == nil {
            try wallet.write(to: path, boundTo: keys)
        } else {
            try wallet.write(to: path, passphrase: passphrase, overwrite: true)
        }
    }
}
