import Crypto
import FoundationEssentials
import Identity
package import LedgerCore
import LedgerRuntime
import NodeSupport

/// A node's signed statement of where it listens. Relays pass it on, and cannot alter it.
package struct AddressAnnouncement: Codable, Sendable, Equatable {
    let url: String
    /// When the node started, in milliseconds since 1970. The later announcement wins.
    let timeMs: UInt64
    /// By the member's checkpoint key. A checkpoint has no zero byte, so that key can sign both.
    var signature = Data()

    fileprivate func signed(for node: Identifier) -> Data {
        Data("cairn/v1/address\0\(node) \(timeMs) \(url)".utf8)
    }
}

extension PeerNetwork {
    /// This node's announcement; `nil` if it does not listen.
    package func announcement(atMs timeMs: UInt64) async throws -> AddressAnnouncement? {
        guard let url = await ownURL() else { return nil }
        var announcement = AddressAnnouncement(url: url, timeMs: timeMs)
        announcement.signature = try engine.keys.identity.keys.checkpoint.signature(
            for: announcement.signed(for: engine.node))
        return announcement
    }

    /// Takes a node's address, unless its member did not sign it or a later one is known.
    ///
    /// - Parameter sender: who passed it on. A node's own word counts even if its clock was set
    ///   back.
    package func learn(
        _ announcement: AddressAnnouncement, of node: Identifier, from sender: Identifier
    ) throws {
        let known = addresses.entry(of: node)
        guard known?.url != announcement.url,
            sender == node || announcement.timeMs > known?.timeMs ?? 0,
            let member = try PeerDirectory(state: engine.state).node(node)?.member,
            let key = try engine.state.member(member)?.description_p.checkpointKey,
            try Curve25519.Signing.PublicKey(rawRepresentation: key)
                .isValidSignature(announcement.signature, for: announcement.signed(for: node))
        else { return }
        learn([(node, announcement.url)], atMs: announcement.timeMs)
    }
}
