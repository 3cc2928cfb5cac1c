package import LedgerCore

extension LedgerReader {
    /// The ledger's members and nodes.
    package var directory: PeerDirectory { PeerDirectory(state: state) }
}

/// What a member's signature on a checkpoint says.
package struct Cosigner: Sendable {
    package let member: PeerDirectory.Member
    /// When it cosigned, in seconds since 1970; `nil` where this checkpoint has no valid signature
    /// of it.
    package let atSeconds: UInt64?
}

extension Checkpoint {
    /// Which of the members cosigned it; signatures are checked.
    package func cosigners(_ members: [PeerDirectory.Member]) -> [Cosigner] {
        members.filter { $0.until == nil }.map { member in
            // The checkpoint may be from before a member had another key.
            let keys = [member.checkpointKey] + member.formerCheckpointKeys.map(\.key)
            let signed = keys.lazy.compactMap { key in
                NoteKey(
                    name: "\(origin)/\(member.id)", algorithm: .cosignature, publicKey: key
                ).verify(self)
            }
            return Cosigner(member: member, atSeconds: signed.first)
        }
    }
}
