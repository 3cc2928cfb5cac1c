package import ClientKit
import FoundationEssentials
package import Identity
package import LedgerCore
package import NodeSupport

/// Connects the node, which has no networking code, to the peer client.
package enum PeerWiring {
    /// The certificates of a node that is not on the ledger yet.
    package static func certificates(
        keys: NodeKeys, authority: [UInt8], node: Identifier, hosts: [String]
    ) throws -> NodeCertificates {
        try NodeCertificates(
            keys: keys, authority: authority, node: node, hosts: names(hosts),
            clock: WallClock.nowMs)
    }

    private static func names(_ hosts: [String]) -> [String] {
        let names = hosts.filter { $0 != "0.0.0.0" && $0 != "::" }
        return names.isEmpty ? ["localhost"] : names
    }

    /// A node's certificates, issued with its current keys.
    package static func certificates(_ identity: NodeIdentity, hosts: [String]) throws
        -> NodeCertificates
    {
        try identity.certificates(hosts: names(hosts), clock: WallClock.nowMs)
    }

    /// Converts a connection error to an error for the node's status.
    package static func words(_ error: PeerError) -> NodeError {
        switch error {
        case .stranger(let refusal as PeerRefusal):
            NodeError(
                .unavailable, "\(refusal.code.rawValue): \(refusal.message)", hint: refusal.hint)
        case .refused(_, let answer):
            NodeError(.unavailable, "\(answer.code): \(answer.message)", hint: answer.hint)
        default: NodeError(.unavailable, error.message)
        }
    }
}
