import CivilTime
import Contracts
import Crypto
import FoundationEssentials
import Identity
import LedgerCore
package import NodeSupport

/// Rotation of the keys that identify this node and its member. They take effect once an
/// administrator puts them on the ledger; the node asks for each command in turn
/// (docs/design/ledger.md).
extension NodeSecrets {
    /// Time after which anything signed with the previous key is decided or has timed out.
    private static let settledMs = UInt64(EngineLimit.decisionWaitMs)
    /// Time for reachable nodes to receive the block with a new key, which they need before they
    /// check its certificate.
    private static let spreadMs: UInt64 = 2_000
    /// Time for other nodes to deliver what they encrypted to an older key.
    private static let sealedMs = Duration.days(60).ms

    /// The ledger's entries for this node and its member; `nil` until the local ledger has them.
    private func described() throws -> (node: WireNodeState, member: WireMemberState)? {
        guard let node = try ledger.node(identity.node),
            let member = try ledger.member(identity.member)
        else { return nil }
        return (node, member)
    }

    /// Activates pending keys that the ledger now names.
    func takeUpNamed() throws {
        for next in keys.next {
            guard let sinceMs = try namedMs(next) else { continue }
            let isShown = next.kind == .transport || next.kind == .authority
            guard !isShown || clock() >= sinceMs + NodeSecrets.spreadMs else { continue }
            try change { keys in
                try keys.takeUp(next, nowMs: clock())
                return true
            }
        }
    }

    /// When this process first saw a pending key on the ledger; `nil` if it is not there.
    private func namedMs(_ next: NodeKeys.NextKey) throws -> UInt64? {
        guard let (node, member) = try described() else { return nil }
        let known = try next.known.key
        let isNamed =
            switch known {
            case .stamp(let key): node.description_p.stampKey == key
            case .transport(let key): node.description_p.transportKey == key
            case .sealing(let key): node.description_p.sealingKey == key
            case .checkpoint(let key): member.description_p.checkpointKey == key
            case .authority(let certificate): member.description_p.authority == certificate
            case nil: false
            }
        return note(next.kind, isNamed: isNamed)
    }

    func renewOnLedger(_ kind: NodeKeys.Kind, _ wish: KeyRenewal) throws {
        if keys.next(kind) == nil, try !wish.isBegun() {
            try drawNext(kind)
            try wish.begin()
        }
        if let next = keys.next(kind) {
            guard try namedMs(next) == nil else {
                // The command was committed; the key will be activated shortly.
                if wish.need != nil { try wish.begin() }
                return
            }
            var replace = WireReplaceKey()
            replace.node = identity.node.bytes.field
            replace.key = try next.known
            return try wish.need(.replace(replace))
        }
        guard let (node, member) = try described() else { return }
        let former = (node.former + member.former).first { !$0.ended && $0.key.kind == kind }
        if let former {
            let takenUpMs = keys.earlier(kind).first?.endedMs ?? 0
            guard clock() >= takenUpMs + NodeSecrets.settledMs else { return }
            var end = WireEndKey()
            end.node = identity.node.bytes.field
            end.key = former.key
            return try wish.need(.end(end))
        }
        if kind == .sealing { try reencrypt() }
        try wish.finish()
    }

    private func drawNext(_ kind: NodeKeys.Kind) throws {
        let name = try described()?.member.description_p.name ?? ""
        let now = Date(timeIntervalSince1970: Double(clock()) / 1_000)
        try change { keys in
            let isDrawn = try keys.draw(kind) {
                try CertificateAuthority.create(memberName: name, key: $0, now: now).certificate.der
            }
            guard isDrawn else { throw full }
            return true
        }
    }

    /// Destroys ended identity keys. Signing (`stamp`) keys stay, since old blocks are served under
    /// them.
    func forgetEnded(_ keys: inout NodeKeys) -> Bool {
        let now = clock()
        func forget(_ kind: NodeKeys.Kind, after ms: UInt64) -> Bool {
            guard now > ms, !KeyRenewal(kind, in: directory).isWaiting else { return false }
            return keys.forget(kind, endedBeforeMs: now - ms)
        }
        let shown = [NodeKeys.Kind.transport, .authority, .checkpoint].map {
            forget($0, after: NodeSecrets.settledMs)
        }
        return forget(.sealing, after: NodeSecrets.sealedMs) || shown.contains(true)
    }

    /// Reverts to the signing key that the ledger names, if the ledger came from an older backup
    /// than the keys. The ordering node gets no newer blocks, and could otherwise submit nothing,
    /// not even a key change.
    func takeBackStamp() throws {
        guard identity.membership == nil, try Consensus.etcd(ledger.overlay) == nil,
            let (node, _) = try described()
        else { return }
        let inForce = try node.stampKeys.map { try PublicKey($0) }
        guard let named = inForce.first,
            !inForce.contains(try SigningKey.ed25519(keys.stamp).publicKey()),
            keys.signingKey(.stamp, named) != nil
        else { return }
        try change { try $0.takeBack(stamp: named, nowMs: clock()) }
    }

    /// The error if this node's other keys differ from the ledger's, as after restoring mismatched
    /// backups; otherwise `nil`.
    package var unnamed: NodeError? {
        do { return try described().flatMap { unnamed($0.node, $0.member) } } catch {
            return NodeError(.unavailable, "cannot read this node's keys on the ledger: \(error)")
        }
    }

    private func unnamed(_ node: WireNodeState, _ member: WireMemberState) -> NodeError? {
        let keys = self.keys
        let known = member.description_p
        let transport = try? SigningKey.p256(keys.transport).publicKey().wire
        let sealing = keys.sealing.publicKey.rawRepresentation
        let isNamed: [(kind: NodeKeys.Kind, Bool)] = [
            (.transport, node.description_p.transportKey == transport),
            (.sealing, node.description_p.sealingKey == sealing),
            (.checkpoint, known.checkpointKey == keys.checkpoint.publicKey.rawRepresentation),
            (.authority, [UInt8](known.authority) == identity.authority),
        ]
        let others = isNamed.filter { !$0.1 && keys.next($0.kind) == nil }.map(\.kind.rawValue)
        guard !others.isEmpty else { return nil }
        return NodeError(
            .unavailable,
            "these keys of this node differ from those on the ledger: "
                + others.joined(separator: ", "),
            hint: "replace each of them again with cairn secrets rotate")
    }

    /// The error if this node lacks the signing key that the ledger names; otherwise `nil`.
    package var lacked: NodeError? {
        let found = FailureLog.attempt("reading this node's keys on the ledger") { try described() }
        guard let (node, _) = found,
            let named = try? PublicKey(node.description_p.stampKey),
            identity.keys.signingKey(.stamp, named) == nil
        else { return nil }
        return NodeError(
            .unavailable,
            "this node's key file lacks the signing key (stamp) that the ledger lists for it",
            hint: "restore a newer backup of the keys: with these the node cannot submit "
                + "transactions"
        )
    }
}
