import BreakGlass
package import CairnKit

extension CairnNode {
    /// What members share.
    package var sharing: ShareExchange { services[ShareExchange.self] }

    /// Answers another member's node that says how far it has come with what is shared with it.
    package func share(
        _ progress: [UInt8], with peer: PeerDirectory.Node
    ) async throws -> [UInt8] {
        if let sealed = sealedRecords { throw sealed }
        return try await sharing.sender.give(progress, to: peer)
    }

    /// Takes what another member's node shares with this one, and says how far this one has come.
    package func takeShared(
        _ batch: [UInt8], from peer: PeerDirectory.Node
    ) async throws -> [UInt8] {
        do {
            return try await sharing.receiver.take(batch, from: peer.member)
        } catch let fault as KeyringFault {
            throw NodeError(.forbidden, "\(fault): the shared batch is refused")
        }
    }
}

extension ShareExchange {
    /// Moves whenever copies have come from another member.
    package var arrivedCopies: HeadSignal { receiver.emergencies.arrivals }
}
