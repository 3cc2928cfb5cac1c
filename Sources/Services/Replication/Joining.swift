import Crypto
import FoundationEssentials
package import Identity
package import LedgerCore
import LedgerRuntime
package import NodeSupport
package import struct LedgerCore.Digest

/// A member that is joining a network: its keys exist, and it awaits admission.
///
/// `DIR/keys/membership` is written before the request and `DIR/genesis.cairn` last. If only the
/// first exists, the next start resumes waiting.
package struct Joining: Sendable {
    package let directory: DataDirectory
    package let membership: Membership
    package let keys: NodeKeys

    /// Goes on where an earlier start left off; `nil` where none began, or where it was admitted.
    package static func pending(_ directory: DataDirectory) throws -> Joining? {
        guard FileSystem.exists(directory.membership), !FileSystem.exists(directory.genesis) else {
            return nil
        }
        return Joining(
            directory: directory, membership: try Membership.read(directory),
            keys: try directory.openKeys().keys)
    }

    /// Makes keys, authority and administrator's wallet of a new member.
    package static func begin(
        _ directory: DataDirectory, url: String, invitation: Invitation, member name: String,
        jurisdiction: String = "", passphrase: String?, nowMs: UInt64
    ) throws -> Joining {
        try directory.requireNothingCommitted()
        try directory.create()
        let member = try NewMember(name: name, jurisdiction: jurisdiction, nowMs: nowMs)
        let membership = Membership(
            url: url, network: invitation.network, leaderKey: invitation.transportKey,
            secret: invitation.secret, admitBytes: Wire.encode(member.admit), admit: member.admit)
        try member.write(to: directory, network: invitation.network, passphrase: passphrase)
        // Sign the join request now: it needs the wallet's key, which may be locked later.
        let knock = try JoinRequest.bytes(
            secret: invitation.secret, network: invitation.network, admit: membership.admitBytes,
            keys: member.keys, administrator: member.walletKey.signingKey)
        try FileSystem.write(knock, to: directory.knock, mode: 0o600)
        try membership.write(directory)
        return Joining(directory: directory, membership: membership, keys: member.keys)
    }

    /// The same member with a newer invitation to the same network.
    package func with(_ invitation: Invitation, url: String) throws -> Joining {
        guard invitation.network == membership.network else {
            throw NodeError(
                .conflict,
                "the invitation is for a different network from the one this directory is joining",
                hint: "use an empty data directory for another network")
        }
        var changed = membership
        changed.url = url
        changed.leaderKey = invitation.transportKey
        changed.secret = invitation.secret
        try changed.write(directory)
        return Joining(directory: directory, membership: changed, keys: keys)
    }

    /// The join request as signed at the beginning, with the newest invitation's secret.
    package func knock() throws -> [UInt8] {
        let bytes = try FileSystem.read(directory.knock, limitBytes: JoinRequest.bytesMax)
        var wire = try Wire.decode(
            WireKnock.self, from: bytes, what: "knock", limitBytes: JoinRequest.bytesMax)
        wire.secret = membership.secret.bytes.field
        return Wire.encode(wire)
    }

    /// The member's id and name, and the fingerprint that both administrators compare.
    package var member: Identifier? { Identifier(membership.admit.member.id) }
    package var name: String { membership.admit.member.name }
    package var authorityFingerprint: Digest {
        Digest.sha256([UInt8](membership.admit.member.authority))
    }

    /// Refuses a genesis that is not the invitation's.
    package func check(genesis bytes: [UInt8]) throws {
        guard let genesis = try? Genesis(bytes: bytes), genesis.digest == membership.network else {
            throw NodeError(
                .conflict, "genesis mismatch: that node's network is not the one in the invitation",
                hint: "ask the inviting member for a new invitation")
        }
    }

    /// The network has admitted this member: from now on the directory is a node's.
    ///
    /// - Parameter orderingURL: where the ordering node is, if the inviting node follows one.
    package func finish(genesis bytes: [UInt8], orderingURL: String? = nil) throws {
        try check(genesis: bytes)
        if let orderingURL {
            try membership.following(orderingURL, of: Genesis(bytes: bytes)).write(directory)
        }
        try FileSystem.write(bytes, to: directory.genesis, mode: 0o644)
    }
}

extension Membership {
    /// A copy that follows the founder's node at this address instead of the inviting node.
    package func following(_ orderingURL: String, of genesis: Genesis) throws -> Membership {
        var changed = self
        changed.url = orderingURL
        if let founder = genesis.body.nodes.first {
            changed.leaderKey = try PublicKey(founder.transportKey).id
        }
        return changed
    }
}
