import CivilTime
package import Contracts
package import LedgerCore
package import LedgerRuntime
import NodeSupport
import Synchronization

/// `DIR/keys/invitations`: this node's invitations, and the join requests made with them.
///
/// Only digests of the secrets are kept. An invitation is bound to its first user, who alone may
/// use it again.
package final class Invitations: Sendable {
    private let path: String
    private let network: Digest
    private let transportKey: @Sendable () throws -> Digest
    private let state: LedgerState
    private let clock: @Sendable () -> UInt64
    private let list: Mutex<WireInvitationList>

    /// How long an invitation is good for.
    package static let lifetimeMs = Duration.days(1).ms
    /// How long one is kept after its end, so that it can be named as expired or used.
    private static let keptMs = Duration.days(30).ms
    /// Invitations kept at once.
    private static let countMax = 1_000
    private static let fileBytesMax = 16 * 1024 * 1024

    package init(
        path: String, network: Digest, transportKey: @escaping @Sendable () throws -> Digest,
        state: LedgerState,
        clock: @escaping @Sendable () -> UInt64
    ) throws {
        self.path = path
        self.network = network
        self.transportKey = transportKey
        self.state = state
        self.clock = clock
        var list = WireInvitationList()
        if FileSystem.exists(path) {
            do {
                list = try Wire.decode(
                    WireInvitationList.self,
                    from: try FileSystem.read(path, limitBytes: Invitations.fileBytesMax),
                    what: "invitations", limitBytes: Invitations.fileBytesMax)
            } catch is MalformedBytes {
                throw NodeError(
                    .damaged, "the invitations file \(path) is damaged",
                    hint: "move it away and invite again; members that have joined are not affected"
                )
            }
        }
        self.list = Mutex(list)
    }

    /// Makes an invitation, durable before it is given out.
    ///
    /// - Parameter kind: what the invited member is to be admitted as.
    package func make(_ kind: MemberKind? = nil) throws -> Invitation {
        let version = MemberKind.membersVersion
        guard try kind == nil || ContractVersions.isActive("members", version, state.overlay) else {
            throw NodeError(
                .conflict, "kinds of member need version \(version) of the members contract",
                hint: "upgrade every member's node, then run cairn network activate")
        }
        var random = SystemRandomNumberGenerator()
        let bytes = Identifier(using: &random).bytes + Identifier(using: &random).bytes
        guard let secret = Digest(bytes) else {
            throw NodeError(.damaged, "cannot generate an invitation secret")
        }
        let invitation = Invitation(
            network: network, transportKey: try transportKey(), secret: secret)
        let now = clock()
        try list.withLock { list in
            var changed = list
            changed.entries.removeAll { $0.expiresMs + Invitations.keptMs < now }
            guard changed.entries.count < Invitations.countMax else {
                throw NodeError(.busy, "this node has too many open invitations")
            }
            var entry = WireInvitationEntry()
            entry.secretDigest = invitation.secretDigest.bytes.field
            entry.expiresMs = now + Invitations.lifetimeMs
            entry.kind = kind?.rawValue ?? ""
            changed.entries.append(entry)
            try save(changed)
            list = changed
        }
        return invitation
    }

    /// Forgets a member's join request, and the invitation that it came with.
    package func withdraw(_ member: Identifier) throws {
        try list.withLock { list in
            var changed = list
            changed.entries.removeAll { Identifier($0.admit.member.id) == member }
            try save(changed)
            list = changed
        }
    }

    private func save(_ list: WireInvitationList) throws {
        try FileSystem.write(Wire.encode(list), to: path, mode: 0o600)
    }

    /// A member that wants to join.
    package struct Request: Sendable {
        package let member: Identifier
        package let name: String
        /// SHA-256 of its authority's certificate: compared over another channel before admitting.
        package let authorityFingerprint: Digest
        /// Digest of the secret of the invitation that it came with.
        package let invitation: Digest
        /// Exact bytes of `AdmitMember`, with the kind and roles that the invitation gives.
        package let admit: [UInt8]
        package let kind: MemberKind?
    }

    /// Join requests that are not yet admitted, in the order of their invitations. Of one
    /// applicant's, the newest counts, so another invitation corrects a wrong kind.
    package func requests() throws -> [Request] {
        var requests: [Request] = []
        for entry in list.withLock(\.entries) where entry.hasAdmit {
            guard let member = Identifier(entry.admit.member.id), try state.member(member) == nil
            else { continue }
            let kind = MemberKind(rawValue: entry.kind)
            requests.removeAll { $0.member == member }
            requests.append(
                Request(
                    member: member, name: entry.admit.member.name,
                    authorityFingerprint: Digest.sha256([UInt8](entry.admit.member.authority)),
                    invitation: try Digest(field: entry.secretDigest, of: "invitations"),
                    admit: Wire.encode(kind.map(entry.admit.with) ?? entry.admit), kind: kind))
        }
        return requests
    }

    /// Handles a join request.
    ///
    /// - Parameter transportKey: the key that TLS proved.
    /// - Returns: the applicant's member id, and whether the ledger has admitted it.
    /// - Throws: ``PeerRefusal``: `invitation-…`, `knock-invalid`.
    package func knock(
        _ knock: JoinRequest, transportKey: PublicKey
    ) throws -> (member: Identifier, isAdmitted: Bool) {
        let now = clock()
        let secretDigest = Digest.sha256(knock.secret.bytes).bytes.field
        return try list.withLock { list in
            guard let index = list.entries.firstIndex(where: { $0.secretDigest == secretDigest })
            else {
                throw PeerRefusal(.invitationWrong, "this invitation was not issued by this node")
            }
            let entry = list.entries[index]
            if entry.hasAdmit {
                guard Wire.encode(entry.admit) == knock.admitBytes else {
                    throw PeerRefusal(
                        .invitationUsed,
                        "another member has already requested to join with this invitation")
                }
            } else {
                guard now < entry.expiresMs else {
                    throw PeerRefusal(.invitationExpired, "this invitation has expired")
                }
            }
            try knock.check(network: network, transportKey: transportKey)
            if !entry.hasAdmit {
                var changed = list
                changed.entries[index].admit = knock.admit
                try save(changed)
                list = changed
            }
            return (knock.member, try state.member(knock.member) != nil)
        }
    }
}
