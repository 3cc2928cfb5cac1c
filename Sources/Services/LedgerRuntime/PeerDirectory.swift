import Contracts
import Crypto
package import FoundationEssentials
package import Identity
package import LedgerCore
package import NodeSupport
import Synchronization
package import struct LedgerCore.Digest

/// Members and nodes as the ledger has them, and which of them a certificate belongs to.
package struct PeerDirectory: Sendable {
    let state: LedgerState

    package init(state: LedgerState) { self.state = state }

    /// One node of a member.
    package struct Node: Sendable {
        package let id: Identifier
        package let member: Identifier
        /// Its valid signing keys, newest first.
        package let stampKeys: [PublicKey]
        /// Each may be in its certificate; the newest first.
        package let transportKeys: [PublicKey]
        package let isRetired: Bool
        /// Height at which it was added.
        package let since: UInt64
    }

    /// One member.
    package struct Member: Sendable {
        package let id: Identifier
        package let name: String
        /// ISO 3166-1 alpha-2, or empty.
        package let jurisdiction: String
        /// Ed25519, 32 bytes.
        package let checkpointKey: [UInt8]
        /// Earlier checkpoint keys, oldest first, each with the height at which it was replaced.
        package let formerCheckpointKeys: [(key: [UInt8], until: UInt64)]
        /// SHA-256 of its authority's certificate.
        package let authorityFingerprint: Digest
        /// Height at which it was admitted.
        package let since: UInt64
        /// Height at which it was removed; `nil` if it is still a member.
        package let until: UInt64?
    }

    /// All members, including removed ones, oldest first.
    package func members() throws -> [Member] {
        try state.ids(prefix: "m").compactMap { id in
            guard let found = try state.member(id) else { return nil }
            let description = found.description_p
            return Member(
                id: id, name: description.name, jurisdiction: description.jurisdiction,
                checkpointKey: [UInt8](description.checkpointKey),
                formerCheckpointKeys: found.formerCheckpointKeys,
                authorityFingerprint: Digest.sha256([UInt8](description.authority)),
                since: found.since, until: found.isStruck ? found.until : nil)
        }.sorted { ($0.since, $0.id.description) < ($1.since, $1.id.description) }
    }

    /// Whether etcd orders, and no member's node.
    package func isOrderedByEtcd() throws -> Bool { try Consensus.etcd(state.overlay) != nil }

    /// Whether a node orders this ledger.
    ///
    /// - Parameter creator: the node that proposed a private channel; `nil` for `main`.
    package func isOrdered(by identity: NodeIdentity, creator: Identifier?) throws -> Bool {
        guard try !isOrderedByEtcd() else { return false }
        return try OrdererReplacement.newest(state.overlay).map {
            Identifier($0.node) == identity.node
        }
            ?? identity.isLeader(creator: creator)
    }

    /// All nodes, retired ones too, the oldest first.
    package func nodes() throws -> [Node] {
        try state.ids(prefix: "n").compactMap { try node($0) }
            .sorted { ($0.since, $0.id.description) < ($1.since, $1.id.description) }
    }

    /// One node as the ledger has it now, retired ones too.
    package func node(_ id: Identifier) throws -> Node? {
        guard let found = try state.node(id),
            let member = Identifier(found.description_p.member)
        else { return nil }
        return Node(
            id: id, member: member, stampKeys: try found.stampKeys.map { try PublicKey($0) },
            transportKeys: try found.transportKeys.map { try PublicKey($0) },
            isRetired: found.retired, since: found.since)
    }

    /// The node whose certificate this is: it names a node in service and holds its key, was issued
    /// by that node's member, and is valid at `time`. That the peer holds the key is TLS's matter.
    ///
    /// - Parameter following: the first block that it asks for. A removed member may still fetch
    ///   the blocks up to its removal, or a node that was off would never learn of it.
    package func peer(certificate der: [UInt8], at time: Date, following: UInt64 = .max)
        async throws -> Node
    {
        let known = PeerDirectory.validated.withLock { $0[ByteKey(der)] }
        guard let certificate = known?.certificate ?? (try? MemberCertificate(der: der)),
            let key = known?.key ?? PeerDirectory.key(of: certificate)
        else { throw PeerRefusal(.malformed, "the peer's certificate cannot be read") }
        // The key alone is not enough: another member may have registered it too. Only the named
        // node is read, since this runs on every request and nodes are unlimited.
        let named = try certificate.holder.flatMap { try self.node($0) }
        guard let node = named, node.transportKeys.contains(key) else {
            throw PeerRefusal(
                .unknownKey, "the peer's key belongs to no node on the ledger")
        }
        if let member = try state.member(node.member), member.isStruck, following > member.until {
            throw PeerRefusal(.struck, "the peer's member was removed from the network")
        }
        guard try state.overlay.value(.node(node.id), as: WireNodeState.self)?.retired == false
        else {
            throw PeerRefusal(.retired, "the peer's node was retired")
        }
        let encoded = try state.member(node.member)?.authorities ?? []
        if let known, known.authorities == encoded, known.validity.contains(time) { return node }
        let authorities = encoded.compactMap { try? MemberCertificate(der: $0) }
        guard let newest = authorities.first else {
            throw PeerRefusal(.untrusted, "the CA certificate of the peer's member cannot be read")
        }
        // A replaced authority stays valid until it is ended.
        let issuer = authorities.first { certificate.isIssued(by: $0) } ?? newest
        try await PeerDirectory.check(certificate, by: issuer, at: time)
        let start = max(certificate.notBefore, issuer.notBefore)
        let chain = ValidatedChain(
            certificate: certificate, key: key, authorities: encoded,
            validity: start...min(certificate.notAfter, issuer.notAfter))
        PeerDirectory.validated.withLock { all in
            if all.count == PeerDirectory.validatedMax { all.removeAll() }
            all[ByteKey(der)] = chain
        }
        return node
    }

    /// A certificate that was validated under a member's authorities. That takes longer than most
    /// requests, and depends on nothing else in the ledger.
    private struct ValidatedChain {
        let certificate: MemberCertificate
        let key: PublicKey
        let authorities: [[UInt8]]
        let validity: ClosedRange<Date>
    }

    /// By the certificate's bytes; emptied when it holds more than a large network has nodes.
    private static let validated = Mutex<[ByteKey: ValidatedChain]>([:])
    private static let validatedMax = 1_024

    /// The id of the key in a certificate (DER), whoever issued it.
    package static func keyID(certificate der: [UInt8]) throws -> Digest {
        guard let certificate = try? MemberCertificate(der: der), let key = key(of: certificate)
        else { throw PeerRefusal(.malformed, "the peer's certificate cannot be read") }
        return key.id
    }

    /// The key in a certificate, as the ledger registers transport keys.
    package static func key(of certificate: MemberCertificate) -> PublicKey? {
        certificate.publicKey.flatMap {
            try? PublicKey(scheme: .p256, bytes: [UInt8]($0.compressedRepresentation))
        }
    }

    /// Checks chain and time of a certificate.
    package static func check(
        _ certificate: MemberCertificate, by authority: MemberCertificate, at time: Date
    ) async throws {
        do throws(MemberCertificateError) {
            _ = try await certificate.validated(by: authority, at: time)
        } catch {
            let code: PeerRefusal.Code =
                switch error {
                case .expired: .expired
                case .notYetValid: .notYetValid
                case .malformed, .notLeaf, .hostName, .hostNameCount: .malformed
                default: .untrusted
                }
            throw PeerRefusal(code, "the peer's \(error.description)")
        }
    }
}
