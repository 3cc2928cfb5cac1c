import CairnKit
import FoundationEssentials

/// `cairn serve --join`: creates the member, sends a join request, and waits until the network has
/// admitted the member.
struct JoinRun {
    let directory: DataDirectory
    let member: String
    let hosts: [String]
    /// The snapshot from which the node starts, instead of block 0.
    let snapshot: String?
    let passphrase: () throws -> String?
    /// Whose law the member is under.
    let jurisdiction: () throws -> String

    /// The pause between polls for the member's admission.
    private static let pauseMs = 300

    /// Returns once the data directory belongs to a node of an admitted member.
    ///
    /// - Parameter link: `nil` resumes a join that an earlier start began.
    /// - Returns: whether the member was admitted during this start.
    func run(_ link: JoinLink?) async throws -> Bool {
        let isWaiting =
            FileSystem.exists(directory.membership) && !FileSystem.exists(directory.genesis)
        guard link != nil || isWaiting else { return false }
        let lock = try directory.lock()
        defer { lock.release() }
        if FileSystem.exists(directory.genesis) {
            // The original link is accepted too, since a service passes the same options at each
            // start.
            if let link { try await rejoin(link) }
            return false
        }
        let joining: Joining
        switch (try Joining.pending(directory), link) {
        case (let pending?, let link?):
            joining = try pending.with(link.invitation, url: "\(link.server)")
        case (let pending?, nil): joining = pending
        case (nil, let link?):
            joining = try Joining.begin(
                directory, url: "\(link.server)", invitation: link.invitation, member: member,
                jurisdiction: try jurisdiction(), passphrase: try passphrase(),
                nowMs: WallClock.nowMs())
        case (nil, nil): return false
        }
        try await wait(joining)
        return true
    }

    /// Stores a new address for the ordering node. The node is still authenticated by its key.
    func move(to leader: HTTPURL) throws {
        guard FileSystem.exists(directory.membership) else {
            throw CommandFailure.usage(
                "\(directory.path) did not join a network, so it follows no ordering node",
                hint: "omit --leader")
        }
        let lock = try directory.lock()
        defer { lock.release() }
        var membership = try Membership.read(directory)
        membership.url = "\(leader)"
        try membership.write(directory)
    }

    /// Updates an existing member's address for the ordering node from an invitation to the same
    /// network.
    private func rejoin(_ link: JoinLink) async throws {
        let identity = try NodeIdentity.open(directory)
        guard var membership = identity.membership, membership.network == link.invitation.network
        else {
            throw CommandFailure.usage(
                "\(directory.path) already belongs to another network",
                hint: "join with an empty data directory, or omit --join")
        }
        let isKnownNode = link.invitation.transportKey == membership.leaderKey
        // This link came from a follower node, which has already supplied the ordering node's
        // address.
        if !isKnownNode, link.invitation.secret == membership.secret { return }
        membership.url = "\(link.server)"
        if !isKnownNode {
            guard let answer = try await ask(link, identity) else { return }
            membership.secret = link.invitation.secret
            membership.leaderKey = link.invitation.transportKey
            if let url = answer.orderingAddress {
                membership = try membership.following(url, of: identity.genesis)
            }
        }
        try membership.write(directory)
    }

    /// What the inviting node says of this member; `nil` if it does not answer.
    private func ask(_ link: JoinLink, _ identity: NodeIdentity) async throws -> WireKnockAnswer? {
        let client = try Self.client(
            link.server, key: link.invitation.transportKey,
            try PeerWiring.certificates(identity, hosts: hosts))
        var answer: WireKnockAnswer?
        do {
            answer = Self.answer(try await client.get("\(Paths.joining)/\(identity.member)"))
        } catch {
            Output.error(TerminalText.escaped("--join is ignored: \(error.message)") + "\n")
        }
        await client.shutdown()
        return answer
    }

    /// A client of the node that issued an invitation.
    private static func client(
        _ server: HTTPURL, key: Digest, _ certificates: NodeCertificates
    ) throws -> PeerClient {
        try PeerClient(server: server, certificate: { certificates.current }) { der in
            guard try PeerDirectory.keyID(certificate: der) == key else {
                throw PeerRefusal(.unknownKey, "the responding node did not issue the invitation")
            }
        }
    }

    private func wait(_ joining: Joining) async throws {
        guard let server = HTTPURL(base: joining.membership.url), let member = joining.member,
            let node = joining.membership.admit.nodes.first.flatMap({ Identifier($0.id) })
        else {
            throw CommandFailure(
                .checkFailed, "damaged", "\(directory.membership) contains no valid address",
                hint: "start again with --join URL#INVITATION")
        }
        let certificates = try PeerWiring.certificates(
            keys: joining.keys, authority: [UInt8](joining.membership.admit.member.authority),
            node: node, hosts: hosts)
        let client = try Self.client(server, key: joining.membership.leaderKey, certificates)
        do {
            let (genesis, answer) = try await knockUntilAdmitted(joining, member, client)
            await client.shutdown()
            try begin(genesis)
            try joining.finish(genesis: genesis, orderingURL: answer.orderingAddress)
        } catch {
            await client.shutdown()
            throw error
        }
    }

    /// Checks the snapshot against the genesis that the invitation names, and puts it in place.
    private func begin(_ genesis: [UInt8]) throws {
        guard let snapshot else { return }
        let report = try SnapshotChecking.check(snapshot, trust: .genesis(genesis))
        let manifest = report.summary.manifest
        guard manifest.channel == CairnNode.channel else {
            throw CommandFailure.usage(
                "the snapshot is for channel \(manifest.channel)",
                hint: "use a snapshot of channel \(CairnNode.channel)")
        }
        Output.error(
            "snapshot verified: height \(manifest.height), \(report.cosigned); blocks before "
                + "\(manifest.firstBody) stay with other nodes\n")
        try FileSystem.copy(snapshot, to: directory.snapshot, mode: 0o600)
    }

    private func knockUntilAdmitted(
        _ joining: Joining, _ member: Identifier, _ client: PeerClient
    ) async throws -> (genesis: [UInt8], answer: WireKnockAnswer) {
        var genesis: [UInt8]?
        var told: String?
        func tell(_ text: String) {
            guard told != text else { return }
            for line in text.split(separator: "\n") {
                Output.error(TerminalText.escaped(String(line)) + "\n")
            }
            told = text
        }
        while true {
            do throws(PeerError) {
                let bytes: [UInt8]
                if let genesis {
                    bytes = genesis
                } else {
                    bytes = try await client.get(Paths.genesis)
                }
                if genesis == nil { try check(joining, bytes) }
                genesis = bytes
                let answer = Self.answer(try await client.post(Paths.joining, try knock(joining)))
                if let answer, answer.state == .admitted { return (bytes, answer) }
                tell(
                    "waiting to be admitted: \(joining.name), member \(member)\n"
                        + "authority \(joining.authorityFingerprint)\n"
                        + "Read this fingerprint to the administrator who invited you.")
            } catch {
                try Self.giveUp(error, server: client.server)
                tell("\(error.message); trying again")
            }
            try await Task.sleep(for: .milliseconds(JoinRun.pauseMs))
        }
    }

    private enum Paths {
        static let genesis = "/peer/v1/genesis"
        static let joining = "/peer/v1/joining"
    }

    private static func answer(_ bytes: [UInt8]) -> WireKnockAnswer? {
        try? Wire.decode(
            WireKnockAnswer.self, from: bytes, what: "join response", limitBytes: 1_024)
    }

    private func check(_ joining: Joining, _ genesis: [UInt8]) throws(PeerError) {
        do { try joining.check(genesis: genesis) } catch { throw .stranger(error) }
    }

    private func knock(_ joining: Joining) throws(PeerError) -> [UInt8] {
        do { return try joining.knock() } catch { throw .stranger(error) }
    }

    /// Throws if retrying cannot fix the error, which ends the command.
    private static func giveUp(_ error: PeerError, server: HTTPURL) throws {
        switch error {
        case .unreachable, .broken: return
        case .refused(let status, let answer) where status < 500 && status != 429:
            throw CommandFailure(.refused, answer.code, answer.message, hint: answer.hint)
        case .refused: return
        case .stranger(let refusal as PeerRefusal):
            throw CommandFailure(
                .refused, refusal.code.rawValue, "\(server): \(refusal.message)",
                hint: "check the address; ask the inviting member for a new invitation")
        case .stranger(let problem as NodeError):
            throw CommandFailure(
                .refused, "genesis-mismatch", problem.message, hint: problem.hint ?? "")
        case .stranger:
            throw CommandFailure(
                .refused, "peer-certificate-malformed",
                "\(server) presented no readable certificate",
                hint: "check the address")
        }
    }
}

extension WireKnockAnswer {
    /// The ordering node's address, if the inviting node follows one.
    fileprivate var orderingAddress: String? { HTTPURL(base: orderingURL)?.description }
}
