import CivilTime
package import Contracts
package import LedgerCore
package import LedgerRuntime
import NodeSupport
import Synchronization

/// Checkpoints with the members' cosignatures on them: which is the newest, and which the newest
/// that is final, cosigned by the quorum of the validators that the log up to it names.
package final class Finality: Sendable {
    let signer: CheckpointSigner
    let reader: LedgerReader
    let engine: LedgerEngine
    private let voters: CheckpointVoters
    private let isOnEtcd = Atomic(false)
    /// The size of the newest final checkpoint, for those who wait for a larger one.
    let finals = HeadSignal(height: 0)
    /// Counts the calls of `wait` that found no final checkpoint at first.
    let demand = HeadSignal(height: 0)
    private let waiters = Atomic(0)
    /// When a majority of the validators was last heard.
    package let hearing: QuorumLease
    private let shared = Mutex(CheckpointPool())

    private typealias Line = CheckpointPool.Line

    /// Polling interval of a waiter when this node's own signature may suffice.
    private static let pollMs = 10
    /// How long this node reuses its signatures before signing again to show that it is alive.
    private static let signedFor = Duration.milliseconds(500)

    package init(
        signer: CheckpointSigner, reader: LedgerReader, engine: LedgerEngine, hearing: QuorumLease
    ) {
        self.hearing = hearing
        self.signer = signer
        self.reader = reader
        self.engine = engine
        voters = CheckpointVoters(origin: signer.origin, reader: reader, engine: engine)
    }

    /// Whether etcd orders, so that every node signs as the log.
    var isSignedByAll: Bool {
        if isOnEtcd.load(ordering: .relaxed) { return true }
        let next = engine.heads.height + 1
        let etcd = FailureLog.attempt("reading the ordering service's settings") {
            try Consensus.etcd(engine.state.overlay, ordering: next)
        }
        guard etcd != nil else { return false }
        isOnEtcd.store(true, ordering: .relaxed)
        return true
    }

    /// Whether this node makes checkpoints, rather than take the ordering node's.
    private var orders: Bool { engine.isLeader || isSignedByAll }

    /// The newest final checkpoint that is known, without signing a newer one.
    var newestFinal: Checkpoint? { shared.withLock { $0.final } }

    /// The newest checkpoint that is final, or that lets new validators begin.
    package func confirmed() -> Checkpoint? { shared.withLock { $0.confirmed } }

    /// Whether somebody waits for a final checkpoint.
    var isAwaited: Bool { waiters.load(ordering: .relaxed) > 0 }

    /// When each other validator last cosigned, by its own clock, in seconds since 1970.
    func othersLastSigned() throws -> [UInt64] {
        let others = try rule().validators.filter { $0 != member }.map(voters.name)
        return shared.withLock { shared in others.compactMap { shared.heard[$0] } }
    }

    /// Who makes the newest checkpoint final.
    package func rule() throws -> FinalityRule { try voters.rule(size: .max) }

    /// The members that cosign: the validators, and former ones for a while.
    func cosigners() throws -> Set<Identifier> {
        try voters.cosigners().union(handover()?.former.validators ?? [])
    }

    /// Whether this node's member is one of them.
    var isCosigner: Bool {
        FailureLog.attempt("reading the validators") { try cosigners().contains(member) } ?? true
    }

    private var member: Identifier { engine.keys.identity.member }

    /// The oldest change of rule that the former validators are not known to have confirmed.
    private func handover() throws -> CheckpointVoters.Handover? {
        let confirmed = confirmed()?.size ?? 0
        return try voters.handovers().first { $0.size > confirmed }
    }

    /// The checkpoint that they must cosign, with this node's signatures.
    private func signedHandover() throws -> Checkpoint? {
        guard let size = try handover()?.size, let root = try root(size: size) else { return nil }
        let checkpoint = Checkpoint(origin: signer.origin, size: size, root: root)
        return try merge(checkpoint, own: ownLines(on: checkpoint))
    }

    /// Whether this member cosigns a checkpoint of that size. It does not while the newest block is
    /// dated ahead of its clock, nor beyond a handover that is still open.
    func mayCosign(size: UInt64) throws -> Bool {
        let drift = try engine.state.parameters().driftMaxMs
        return try signer.isTimely(engine.unconfirmedTimeMs, driftMaxMs: drift)
            && size <= handover()?.size ?? .max && isCosigner
    }

    /// What peers are asked to cosign where etcd orders. As with `toCosign`, it stays the same
    /// until it is final.
    func offer() throws -> Checkpoint {
        if let handover = try signedHandover() { return try cosign(handover) }
        let log = engine.head.tip.log
        let held = shared.withLock { shared -> Checkpoint? in
            if let known = shared.stillShown { return known }
            shared.shown = (log.size, .now)
            return nil
        }
        return try cosign(held ?? Checkpoint(origin: signer.origin, size: log.size, root: log.root))
    }

    /// Takes a checkpoint's signatures and adds this node's own.
    ///
    /// - Returns: the checkpoint with all known members' signatures.
    /// - Throws: ``PeerRefusal``, where it is of another log.
    func cosign(_ checkpoint: Checkpoint) throws -> Checkpoint {
        try requireOwn(checkpoint)
        let own = try ownLines(on: checkpoint)
        var known = try merge(checkpoint, own: own)
        let name = signer.memberKey.name
        known.signatures.removeAll { $0.name == signer.origin || $0.name == name }
        known.signatures += own.map(\.signature).filter { $0.name == name }
        return known
    }

    /// This node's signatures on a checkpoint of its log: as the log, and as a member if it may.
    private func ownLines(on checkpoint: Checkpoint) throws -> [Line] {
        if let own = shared.withLock({ $0.own }), own.checkpoint.size == checkpoint.size,
            own.at + Finality.signedFor > .now
        {
            return own.lines
        }
        let tip = engine.head.tip
        let height =
            checkpoint.size == tip.log.size
            ? tip.height : try reader.height(sealedBySize: checkpoint.size)
        guard let height, try reader.header(height)?.logSize == checkpoint.size - 1 else {
            throw MalformedBytes("checkpoint", .badField)
        }
        let lines = try signer.sign(
            checkpoint, height: height, isTimely: mayCosign(size: checkpoint.size))
        shared.withLock { $0.own = (checkpoint, lines, .now) }
        return lines
    }

    /// The newest checkpoint with all cosignatures that this node knows. Where this node orders, it
    /// is signed anew once the log has grown.
    package func newest() throws -> Checkpoint {
        let tip = engine.head.tip
        let tree = tip.log
        let isTimely = try mayCosign(size: tree.size)
        if orders {
            let own = try signer.checkpoint(
                of: tree, height: tip.height, isTimely: isTimely)
            let known = shared.withLock { $0.checkpoints[own.size] }
            // Its signatures are checked once, not for everybody who asks.
            if let known, own.signatures.allSatisfy(known.signatures.contains) { return known }
            try add(own)
            return shared.withLock { $0.checkpoints[own.size] ?? $0.final } ?? own
        }
        if let known = shared.withLock({ $0.newest }) { return known }
        var own = Checkpoint(origin: signer.origin, size: tree.size, root: tree.root)
        if isTimely { own.signatures = [try signer.cosign(own, height: tip.height)] }
        return own
    }

    /// The checkpoint for followers to cosign: the newest, with each member's latest signature.
    /// Proofs use the first signatures; the latest show that members are alive on an idle ledger.
    ///
    /// It stays the same until it is final, even as the log grows. Nodes ask at different times, so
    /// otherwise too few would cosign the same one.
    package func toCosign() throws -> Checkpoint {
        if orders, let handover = try signedHandover() { return handover }
        let newest = try newest()
        let name = signer.memberKey.name
        let tip = engine.head.tip
        // Sign again only if the log has not grown and this member cosigned it, which it does not
        // after its clock was set back.
        if orders, newest.size == tip.log.size,
            newest.signatures.contains(where: { $0.name == name })
        {
            let bare = Checkpoint(origin: newest.origin, size: newest.size, root: newest.root)
            _ = try merge(bare, own: ownLines(on: bare))
        }
        return shared.withLock { shared in
            if let known = shared.stillShown, known.size < newest.size { return known }
            if shared.shown?.size != newest.size { shared.shown = (newest.size, .now) }
            // A member may have cosigned leaves of which the log itself has signed nothing yet.
            return shared.youngest.flatMap { $0.size == newest.size ? $0 : nil } ?? newest
        }
    }

    /// The size of the newest final checkpoint, and when it was cosigned: the median of its
    /// validators' times, in seconds since 1970, which no single clock decides. `nil` where none is
    /// known.
    package func cosignedTime() throws -> (size: UInt64, seconds: UInt64)? {
        guard let final = try final() else { return nil }
        let validators = try voters.rule(size: final.size).validators
        let times = try voters.keys(size: final.size, of: validators).compactMap {
            $0.verify(final)
        }
        return CosignedTime.median(times).map { (final.size, $0) }
    }

    /// The newest checkpoint that a quorum cosigned; `nil` where none is known.
    package func final() throws -> Checkpoint? {
        if orders { _ = try newest() }
        return shared.withLock { $0.final }
    }

    /// How far the newest block is dated ahead of this node's clock, in ms, where that is too far
    /// for this member to vouch for it; `nil` where it is not.
    package var aheadMs: UInt64? {
        get throws {
            let timeMs = engine.unconfirmedTimeMs
            let drift = try engine.state.parameters().driftMaxMs
            return signer.isTimely(timeMs, driftMaxMs: drift) ? nil : signer.aheadMs(timeMs)
        }
    }

    /// How many blocks the newest one is ahead of what each validator has cosigned; one of whom
    /// no cosignature has come since the start is missing.
    package func blocksBehind() throws -> [Identifier: UInt64] {
        if orders { _ = try newest() }
        let head = engine.head.tip.height
        let cosigned = shared.withLock { $0.cosigned }
        var behind = [Identifier: UInt64]()
        for member in try rule().validators {
            guard let size = cosigned[voters.name(member)],
                let height = try reader.height(sealedBySize: size)
            else { continue }
            behind[member] = head - min(height, head)
        }
        return behind
    }

    /// Waits for a final checkpoint over more than `leaf` leaves; `nil` when none came in time.
    package func wait(covering leaf: UInt64, atMostMs ms: Int) async throws -> Checkpoint? {
        let end = ContinuousClock.now + .milliseconds(ms)
        // Where peers are asked anyway, signing for each waiter would only add checkpoints.
        let isExchanged = try isSignedByAll && rule().required > 1
        if let final = isExchanged ? newestFinal : try final(), final.size > leaf { return final }
        waiters.add(1, ordering: .relaxed)
        defer { waiters.subtract(1, ordering: .relaxed) }
        demand.step()
        while true {
            if let final = isExchanged ? newestFinal : try final(), final.size > leaf {
                return final
            }
            guard ContinuousClock.now < end else { return nil }
            let leftMs = (end - .now).wholeMilliseconds + 1
            _ = await finals.wait(above: leaf, atMostMs: isExchanged ? leftMs : Finality.pollMs)
            try Task.checkCancellation()
        }
    }

    /// The root of this node's log when it had so many leaves; `nil` where it never had.
    package func root(size: UInt64) throws -> Digest? {
        let tip = engine.head.tip
        guard size <= tip.log.size else { return nil }
        if size == tip.log.size { return tip.log.root }
        return try engine.state.log(size: size)?.root
    }

    /// Adds the valid members' signatures from a checkpoint of this node's own log. One dated
    /// further ahead of this node's clock than the network's bound is ignored.
    ///
    /// - Throws: ``PeerRefusal``, if it is of another log.
    package func add(_ checkpoint: Checkpoint) throws {
        try requireOwn(checkpoint)
        _ = try merge(checkpoint, own: [])
    }

    private func requireOwn(_ checkpoint: Checkpoint) throws {
        guard checkpoint.origin == signer.origin, try root(size: checkpoint.size) == checkpoint.root
        else {
            throw PeerRefusal(
                .otherLog,
                "the checkpoint of \(checkpoint.size) leaves does not match this node's log")
        }
    }

    /// - Returns: the checkpoint with all known signatures.
    private func merge(_ checkpoint: Checkpoint, own: [Line]) throws -> Checkpoint {
        let members = try voters.keys(size: checkpoint.size)
        let logKeys = try logKeys(size: checkpoint.size)
        let drift = try engine.state.parameters().driftMaxMs
        let known = Set(shared.withLock { $0.checkpoints[checkpoint.size]?.signatures } ?? [])
        let lines = (logKeys + members).compactMap { key -> Line? in
            let hash = key.hash
            let isOfKey = { (line: NoteSignature) in line.name == key.name && line.keyHash == hash }
            if let line = own.first(where: { isOfKey($0.signature) }) { return line }
            // Whoever signs again adds a line. Only the last is checked: there may be hundreds.
            guard let signature = checkpoint.signatures.last(where: isOfKey) else { return nil }
            // Peers repeat each other's signatures. A cosignature begins with its time.
            let time = signature.bytes.dropLast(64).reduce(0) { $0 << 8 | UInt64($1) }
            let isKnown = known.contains(signature)
            guard let seconds = isKnown ? time : key.verify(checkpoint.with(signature)),
                signer.isTimely(CosignedTime.milliseconds(seconds), driftMaxMs: drift)
            else { return nil }
            return (signature, seconds)
        }
        let rule = try voters.rule(size: checkpoint.size)
        let former = try voters.handovers().first { $0.size == checkpoint.size }?.former
        let open = try handover()?.size
        // An old checkpoint may predate some current validators.
        let current = try self.rule().validators.map(voters.name)
        let (merged, seconds) = shared.withLock { shared in
            let merged = shared.add(lines, on: checkpoint)
            let names = Set(merged.signatures.map(\.name))
            func meets(_ rule: FinalityRule) -> Bool {
                rule.validators.count { names.contains(voters.name($0)) } >= rule.required
            }
            let isConfirmed = meets(former ?? rule)
            shared.note(
                merged, isConfirmed: isConfirmed, isFinal: isConfirmed && meets(rule),
                handover: open)
            return (merged, shared.majorityHeard(current, own: voters.name(member)))
        }
        if let final = newestFinal, final.size > finals.height { finals.move(to: final.size) }
        if let seconds { hearing.note(atMs: CosignedTime.milliseconds(seconds)) }
        return merged
    }

    /// The keys with which this log's newest checkpoints are checked: the log's own, of the node
    /// that orders, and every validator's.
    package func keys() throws -> [NoteKey] {
        let members = try voters.keys(size: .max, of: rule().validators)
        if orders { return [signer.logKey] + members }
        let newest = shared.withLock { $0.newest }
        let log = try logKeys(size: .max).first { key in newest.flatMap { key.verify($0) } != nil }
        return (log.map { [$0] } ?? []) + members
    }

    /// The keys for the log's own signature: only the ordering node's member's, or this member's if
    /// etcd orders. Nobody would cosign under another's.
    private func logKeys(size: UInt64) throws -> [NoteKey] {
        let identity = engine.keys.identity
        if isSignedByAll { return try voters.logKeys(of: identity.member, size: size) }
        let leader = try engine.leader.flatMap { try engine.state.node($0) }
        return try voters.logKeys(
            of: leader.flatMap { Identifier($0.description_p.member) }, size: size)
    }
}
