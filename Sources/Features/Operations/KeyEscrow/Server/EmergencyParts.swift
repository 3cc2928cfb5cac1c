import Backup
package import BreakGlass
package import CairnKit
import FoundationEssentials
import Sharing

extension BreakGlassService {
    /// Gives another member's node, where the glass was broken, this node's part of an emergency
    /// set. Nobody is asked; the event is on the ledger, or its signature is kept.
    ///
    /// - Throws: `NodeError.forbidden` for anything but an emergency of that node's people, now.
    package func givePart(
        _ asked: [UInt8], to peer: PeerDirectory.Node, _ holdings: EscrowHoldings
    ) async throws -> [UInt8] {
        let request = try Wire.decode(
            WireEscrowRequest.self, from: asked, what: "request",
            limitBytes: EscrowLimit.messageBytes)
        let custodian = try Identifier(field: request.owner, of: "request")
        let keys = try peer.stampKeys.map { try ParsedKey($0) }
        guard let glass = try? BrokenGlass(request.glass),
            try isOwn(glass, of: peer, keys, asking: custodian), glass.untilMs > clock()
        else {
            throw NodeError(
                .forbidden, "node \(peer.id) sent a break-glass access that is not its own")
        }
        let isFinal = try await isFinal(
            glass.id, since: .now, within: BreakGlassService.silentForSet)
        guard try isFinal || keepEvidence(glass, of: peer.member) else {
            throw NodeError(
                .busy,
                "node \(peer.id) sent too many break-glass accesses that are not on the ledger",
                hint: "this one is accepted once it is on the ledger")
        }
        return try holdings.answer(request, about: glass.terms.wanted)
    }
}

extension CairnNode {
    /// Lets emergencies open what others keep for members whose node is away, until it is closed.
    package func openEmergencySets(_ connect: @escaping HolderConnection.Connect) {
        access.emergencies.opener.withLock {
            $0 = EmergencySetOpener(
                holdings: escrowHoldings, receiver: sharing.receiver, connect: connect)
        }
    }
}
