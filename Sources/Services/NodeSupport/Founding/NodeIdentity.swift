import FoundationEssentials
package import Identity
package import LedgerCore
import Synchronization

/// A node's network, ids and keys, read from its data directory.
package struct NodeIdentity: Sendable {
    package let genesis: Genesis
    package let node: Identifier
    package let member: Identifier
    /// How the member entered; `nil` for those that founded the network.
    package let membership: Membership?
    /// The node with which the member began: this one, unless it was added later.
    package private(set) var firstNode: Identifier
    private let held: CurrentKeys
    /// The certificate of the authority with which the member began.
    private let firstAuthority: [UInt8]

    init(
        genesis: Genesis, node: Identifier, member: Identifier, keys: NodeKeys,
        root: NodeKeysFile.Root? = nil, authority: [UInt8], membership: Membership?
    ) {
        self.genesis = genesis
        self.node = node
        firstNode = node
        self.member = member
        self.membership = membership
        held = CurrentKeys(NodeKeysFile.Opened(keys: keys, root: root))
        firstAuthority = authority
    }

    /// The node's keys as they are now: some are replaced while it runs.
    package var keys: NodeKeys { opened.keys }

    /// The certificate of the member's authority, DER.
    package var authority: [UInt8] { keys.certificate ?? firstAuthority }

    /// When that certificate expires, in ms since 1970. Peers then refuse this node.
    package var authorityEndMs: UInt64? {
        (try? MemberCertificate(der: authority)).map {
            UInt64(max(0, $0.notAfter.timeIntervalSince1970 * 1_000))
        }
    }

    /// The node's certificates, issued with its newest keys.
    ///
    /// - Parameters:
    ///   - hosts: names and addresses under which it is reached.
    ///   - clock: milliseconds since 1970.
    package func certificates(
        hosts: [String], clock: @escaping @Sendable () -> UInt64
    ) throws -> NodeCertificates {
        try NodeCertificates(node: node, hosts: hosts, clock: clock) { [self] in
            let keys = keys
            return (keys, keys.certificate ?? firstAuthority)
        }
    }

    /// The keys, and the root key that encrypts their file. Shared by all copies of this value.
    package var opened: NodeKeysFile.Opened {
        get { held.opened.withLock { $0 } }
        nonmutating set { held.opened.withLock { $0 = newValue } }
    }

    /// The founder's node, which orders transactions under `local` ordering.
    package var leader: Identifier? { genesis.body.nodes.first.flatMap { Identifier($0.id) } }

    /// Reads the identity from a data directory.
    package static func open(_ directory: DataDirectory) throws -> NodeIdentity {
        let bytes = try FileSystem.read(directory.genesis, limitBytes: WireLimit.genesisBytes)
        let genesis: Genesis
        do {
            genesis = try Genesis(bytes: bytes)
        } catch {
            throw NodeError(
                .damaged, "the genesis file \(directory.genesis) is not valid: \(error)",
                hint: "restore it from another member or a backup; it never changes")
        }
        let opened = try directory.openKeys()
        for node in genesis.body.nodes {
            guard try isOwn(node, opened.keys), let id = Identifier(node.id),
                let member = Identifier(node.member)
            else { continue }
            let description = genesis.body.members.first { $0.id == node.member }
            return NodeIdentity(
                genesis: genesis, node: id, member: member, keys: opened.keys, root: opened.root,
                authority: [UInt8](description?.authority ?? .init()), membership: nil)
        }
        if let joined = try joined(directory, genesis, opened) { return joined }
        if let added = try AddedNode.read(directory), try isOwn(added.description, opened.keys),
            let id = Identifier(added.description.id),
            let member = Identifier(added.description.member)
        {
            var identity = NodeIdentity(
                genesis: genesis, node: id, member: member, keys: opened.keys, root: opened.root,
                authority: added.authority, membership: nil)
            identity.firstNode = added.firstNode
            return identity
        }
        throw NodeError(
            .damaged, "the keys in \(directory.keys) do not belong to any node of this network",
            hint: "the keys and the genesis file must match; restore both from the same backup")
    }

    /// The identity of a node whose member joined after genesis; `nil` for any other node.
    private static func joined(
        _ directory: DataDirectory, _ genesis: Genesis, _ opened: NodeKeysFile.Opened
    ) throws -> NodeIdentity? {
        guard FileSystem.exists(directory.membership) else { return nil }
        let membership = try Membership.read(directory)
        guard membership.network == genesis.digest, let node = membership.admit.nodes.first,
            try isOwn(node, opened.keys), let id = Identifier(node.id),
            let member = Identifier(node.member)
        else { return nil }
        return NodeIdentity(
            genesis: genesis, node: id, member: member, keys: opened.keys, root: opened.root,
            authority: [UInt8](membership.admit.member.authority), membership: membership)
    }

    /// Whether a node's description names the stamp key with which this one began.
    private static func isOwn(_ node: WireNodeDescription, _ keys: NodeKeys) throws -> Bool {
        try PublicKey(node.stampKey) == SigningKey.ed25519(keys.firstStamp).publicKey()
    }
}

/// The keys that all parts of a node share.
private final class CurrentKeys: Sendable {
    let opened: Mutex<NodeKeysFile.Opened>

    init(_ opened: NodeKeysFile.Opened) { self.opened = Mutex(opened) }
}

extension NodeIdentity {
    /// The channel of an embedded network.
    package static let channel = "main"
}
