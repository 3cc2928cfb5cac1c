package import LedgerCore

/// The ledger attribute by which a holder's administrator releases a member's escrowed keys:
/// `escrow-MEMBER=KEY`, set on one of the holder's people and visible to all members.
package enum EscrowRelease {
    /// How the names of all these attributes begin.
    package static let prefix = "escrow-"

    /// The attribute's name.
    package static func attribute(of owner: Identifier) -> String { "\(prefix)\(owner)" }

    /// The fingerprint of the recovering party's key, which people compare out of band.
    package static func name(of key: [UInt8]) -> Digest { Domain.escrow.digest(key) }
}
