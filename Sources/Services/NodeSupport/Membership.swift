import Crypto
import FoundationEssentials
package import LedgerCore
package import struct LedgerCore.Digest

/// `DIR/keys/membership`: how a member entered a network that another founded, and whom its node
/// follows.
package struct Membership: Sendable {
    package var url: String
    package let network: Digest
    /// Id of the transport key of the node that orders.
    package var leaderKey: Digest
    package var secret: Digest
    package let admitBytes: [UInt8]
    package let admit: WireAdmitMember

    private static let bytesMax = 128 * 1024

    package init(
        url: String, network: Digest, leaderKey: Digest, secret: Digest, admitBytes: [UInt8],
        admit: WireAdmitMember
    ) {
        self.url = url
        self.network = network
        self.leaderKey = leaderKey
        self.secret = secret
        self.admitBytes = admitBytes
        self.admit = admit
    }

    /// Reads it.
    package static func read(_ directory: DataDirectory) throws -> Membership {
        do {
            let wire = try Wire.decode(
                WireMembership.self,
                from: try FileSystem.read(directory.membership, limitBytes: bytesMax),
                what: "membership", limitBytes: bytesMax)
            let admitBytes = [UInt8](wire.admit)
            return Membership(
                url: wire.url, network: try Digest(field: wire.network, of: "membership"),
                leaderKey: try Digest(field: wire.leaderKey, of: "membership"),
                secret: try Digest(field: wire.secret, of: "membership"), admitBytes: admitBytes,
                admit: try Wire.decode(
                    WireAdmitMember.self, from: admitBytes, what: "membership",
                    limitBytes: bytesMax))
        } catch is MalformedBytes {
            throw NodeError(
                .damaged, "\(directory.membership) is damaged",
                hint: "restore your backup into a new directory, and copy this file from there")
        }
    }

    /// Writes it anew, for example with the ordering node's new address.
    package func write(_ directory: DataDirectory) throws {
        var wire = WireMembership()
        wire.url = url
        wire.network = network.bytes.field
        wire.leaderKey = leaderKey.bytes.field
        wire.secret = secret.bytes.field
        wire.admit = admitBytes.field
        try FileSystem.write(Wire.encode(wire), to: directory.membership, mode: 0o600)
    }
}
