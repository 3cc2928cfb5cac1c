package import LedgerCore

/// How a holder's administrator lets a member's keys go: by an attribute that the ledger shows to
/// every member, `escrow-MEMBER=KEY`, on a person of the holder.
package enum EscrowRelease {
    /// How the names of all these attributes begin.
    package static let prefix = "escrow-"

    /// The attribute's name.
    package static func attribute(of owner: Identifier) -> String { "\(prefix)\(owner)" }

    /// What people call the key of whoever recovers, and compare over another channel.
    package static func name(of key: [UInt8]) -> Digest { Domain.escrow.digest(key) }
}
