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

    /// Whether this node orders a ledger, unless etcd does.
    ///
    /// - Parameter creator: the node that proposed a private channel; `nil` for `main`.
    package func isLeader(creator: Identifier?) -> Bool {
        creator.map { $0 == node } ?? (membership == nil)
    }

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
        /// The identity, if the description names the stamp key with which this node began.
        func own(_ node: WireNodeDescription, authority: [UInt8], membership: Membership? = nil)
            throws -> NodeIdentity?
        {
            guard
                try PublicKey(node.stampKey)
                    == SigningKey.ed25519(opened.keys.firstStamp).publicKey(),
                let id = Identifier(node.id), let member = Identifier(node.member)
            else { return nil }
            return NodeIdentity(
                genesis: genesis, node: id, member: member, keys: opened.keys, root: opened.root,
                authority: authority, membership: membership)
        }
        for node in genesis.body.nodes {
            let authority = genesis.body.members.first { $0.id == node.member }?.authority
            if let founder = try own(node, authority: [UInt8](authority ?? .init())) {
                return founder
            }
        }
        if FileSystem.exists(directory.membership) {
            let membership = try Membership.read(directory)
            let authority = [UInt8](membership.admit.member.authority)
            if membership.network == genesis.digest, let node = membership.admit.nodes.first,
                let joined = try own(node, authority: authority, membership: membership)
            {
                return joined
            }
        }
        if let added = try AddedNode.read(directory),
            var identity = try own(added.description, authority: added.authority)
        {
            identity.firstNode = added.firstNode
            return identity
        }
        throw NodeError(
            .damaged, "the keys in \(directory.keys) do not belong to any node of this network",
            hint: "the keys and the genesis file must match; restore both from the same backup")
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
