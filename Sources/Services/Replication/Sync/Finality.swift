import CivilTime
import Contracts
package import LedgerCore
package import LedgerRuntime
import NodeSupport
import Synchronization

/// Checkpoints with the members' cosignatures on them: which is the newest, and which the newest
/// that is final, cosigned by the quorum of the members that the log up to it names.
package final class Finality: Sendable {
    let signer: CheckpointSigner
    let reader: LedgerReader
    let engine: LedgerEngine
    private let voters: CheckpointVoters
    private let isOnEtcd = Atomic(false)
    /// The size of the newest final checkpoint, for those who wait for a larger one.
    let finals = HeadSignal(height: 0)
    /// When a majority of the members was last heard.
    package let hearing: QuorumLease
    private let shared = Mutex(Shared())

    private struct Shared {
        /// By size of the log, the newest few.
        var checkpoints: [UInt64: Checkpoint] = [:]
        var newest: Checkpoint?
        var final: Checkpoint?
        /// The largest checkpoint that each key cosigned, by the key's name.
        var cosigned: [String: UInt64] = [:]
        /// When each key last signed, in seconds since 1970, and the largest checkpoint with those
        /// latest signatures.
        var heard: [String: UInt64] = [:]
        var youngest: Checkpoint?
        /// The size of the checkpoint offered for cosigning, and since when.
        var shown: (size: UInt64, since: ContinuousClock.Instant)?
        /// This node's newest signatures, which need no verification.
        var own: (checkpoint: Checkpoint, lines: [Line], at: ContinuousClock.Instant)?

        /// The offered checkpoint, until it is final or its time is up.
        var stillShown: Checkpoint? {
            guard let shown, shown.size > final?.size ?? 0, shown.since + Finality.shownFor > .now
            else { return nil }
            return checkpoints[shown.size]
        }
    }

    /// A valid signature and its time in seconds since 1970.
    private typealias Line = (signature: NoteSignature, seconds: UInt64)

    /// Checkpoints kept that are not yet final: at ten a second, some seconds of them.
    private static let kept = 64
    /// How long one checkpoint is offered unless it becomes final; distant nodes need a second.
    private static let shownFor = Duration.seconds(5)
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

    /// When each other member last cosigned, by its own clock, in seconds since 1970.
    var othersLastSigned: [UInt64] {
        let own = [signer.origin, signer.memberKey.name]
        return shared.withLock { $0.heard.filter { !own.contains($0.key) }.map(\.value) }
    }

    /// How many members make the newest checkpoint final.
    func required() throws -> Int {
        try voters.quorum(size: .max).required(of: try voters.keys(size: .max).count)
    }

    /// What peers are asked to cosign where etcd orders. As with `toCosign`, it stays the same
    /// until it is final.
    func offer() throws -> Checkpoint {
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

    /// This node's signatures on a checkpoint of its log: as the log, and as a member unless the
    /// newest block is dated ahead of its clock.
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
        let drift = try engine.state.parameters().driftMaxMs
        let lines = try signer.sign(
            checkpoint, height: height,
            isTimely: signer.isTimely(engine.unconfirmedTimeMs, driftMaxMs: drift))
        shared.withLock { $0.own = (checkpoint, lines, .now) }
        return lines
    }

    /// The newest checkpoint with all cosignatures that this node knows. Where this node orders, it
    /// is signed anew once the log has grown.
    package func newest() throws -> Checkpoint {
        let tip = engine.head.tip
        let tree = tip.log
        let drift = try engine.state.parameters().driftMaxMs
        let isTimely = signer.isTimely(engine.unconfirmedTimeMs, driftMaxMs: drift)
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
        let newest = try newest()
        let name = signer.memberKey.name
        let tip = engine.head.tip
        // Sign again only if the log has not grown and this member cosigned it, which it does not
        // after its clock was set back.
        if orders, newest.size == tip.log.size,
            newest.signatures.contains(where: { $0.name == name })
        {
            try add(newest.with(try signer.cosign(newest, height: tip.height)))
        }
        return shared.withLock { shared in
            if let known = shared.stillShown, known.size < newest.size { return known }
            if shared.shown?.size != newest.size { shared.shown = (newest.size, .now) }
            // A member may have cosigned leaves of which the log itself has signed nothing yet.
            return shared.youngest.flatMap { $0.size == newest.size ? $0 : nil } ?? newest
        }
    }

    /// The size of the newest final checkpoint, and when it was cosigned: the median of its
    /// members' times, in seconds since 1970, which no single clock decides. `nil` where none is
    /// known.
    package func cosignedTime() throws -> (size: UInt64, seconds: UInt64)? {
        guard let final = try final() else { return nil }
        let times = try voters.keys(size: final.size).compactMap { $0.verify(final) }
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

    /// How many blocks the newest one is ahead of what each member has cosigned; a member of whom
    /// no cosignature has come since the start is missing.
    package func blocksBehind() throws -> [Identifier: UInt64] {
        if orders { _ = try newest() }
        let head = engine.head.tip.height
        let cosigned = shared.withLock { $0.cosigned }
        var behind = [Identifier: UInt64]()
        for member in try PeerDirectory(state: engine.state).members() where member.until == nil {
            guard let size = cosigned["\(signer.origin)/\(member.id)"],
                let height = try reader.height(sealedBySize: size)
            else { continue }
            behind[member.id] = head - min(height, head)
        }
        return behind
    }

    /// Waits for a final checkpoint over more than `leaf` leaves; `nil` when none came in time.
    package func wait(covering leaf: UInt64, atMostMs ms: Int) async throws -> Checkpoint? {
        let end = ContinuousClock.now + .milliseconds(ms)
        // Where peers are asked anyway, signing for each waiter would only add checkpoints.
        let isExchanged = try isSignedByAll && required() > 1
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
        let voters = try self.voters.keys(size: checkpoint.size)
        let required = try self.voters.quorum(size: checkpoint.size).required(of: voters.count)
        // An old checkpoint may predate some current members.
        let members = try self.voters.keys(size: .max)
        let logKeys = try logKeys(size: checkpoint.size)
        let drift = try engine.state.parameters().driftMaxMs
        let known = Set(shared.withLock { $0.checkpoints[checkpoint.size]?.signatures } ?? [])
        let lines = (logKeys + voters).compactMap { key -> Line? in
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
        let signatures = lines.map(\.signature)
        let (merged, seconds) = shared.withLock { shared in
            var merged =
                shared.checkpoints[checkpoint.size]
                ?? Checkpoint(
                    origin: checkpoint.origin, size: checkpoint.size, root: checkpoint.root)
            for key in voters where signatures.contains(where: { $0.name == key.name }) {
                shared.cosigned[key.name] = max(
                    shared.cosigned[key.name] ?? 0, checkpoint.size)
            }
            for signature in signatures {
                // The log's key changes when etcd takes over from the founder's node.
                merged.signatures.removeAll {
                    $0.name == signature.name && $0.keyHash != signature.keyHash
                }
                if !merged.signatures.contains(where: { $0.name == signature.name }) {
                    merged.signatures.append(signature)
                }
            }
            keep(merged, voters: voters, required: required, &shared)
            refresh(checkpoint, lines, &shared)
            return (merged, majorityHeard(members, shared))
        }
        if let final = newestFinal, final.size > finals.height { finals.move(to: final.size) }
        if let seconds { hearing.note(atMs: CosignedTime.milliseconds(seconds)) }
        return merged
    }

    /// Keeps each signer's latest signature and time.
    private func refresh(_ checkpoint: Checkpoint, _ lines: [Line], _ shared: inout Shared) {
        if checkpoint.size > shared.youngest?.size ?? 0 {
            shared.youngest = Checkpoint(
                origin: checkpoint.origin, size: checkpoint.size, root: checkpoint.root)
        }
        for (signature, seconds) in lines {
            let isYoungest = seconds >= shared.heard[signature.name] ?? 0
            if isYoungest { shared.heard[signature.name] = seconds }
            guard checkpoint.size == shared.youngest?.size else { continue }
            let isThere = shared.youngest?.signatures.contains { $0.name == signature.name }
            guard isYoungest || isThere == false else { continue }
            shared.youngest?.signatures.removeAll { $0.name == signature.name }
            shared.youngest?.signatures.append(signature)
        }
    }

    /// The newest moment at which so many others had signed that they are a majority together with
    /// this node's member, in seconds since 1970.
    private func majorityHeard(_ voters: [NoteKey], _ shared: Shared) -> UInt64? {
        let others = voters.filter { $0.name != signer.memberKey.name }
        let times = others.compactMap { shared.heard[$0.name] }.sorted(by: >)
        // A lone member is a majority by itself; a removed one does not count.
        let isStruck = others.count == voters.count
        let needed = voters.count / 2 + (isStruck ? 1 : 0)
        guard needed > 0 else { return shared.heard[signer.memberKey.name] }
        return times.count >= needed ? times.prefix(needed).last : nil
    }

    private func keep(
        _ merged: Checkpoint, voters: [NoteKey], required: Int, _ shared: inout Shared
    ) {
        shared.checkpoints[merged.size] = merged
        if merged.size >= shared.newest?.size ?? 0 { shared.newest = merged }
        let signed = voters.count { key in merged.signatures.contains { $0.name == key.name } }
        if signed >= required, merged.size >= shared.final?.size ?? 0 {
            shared.final = merged
        }
        let oldest = shared.final?.size ?? 0
        shared.checkpoints = shared.checkpoints.filter { $0.key >= oldest }
        while shared.checkpoints.count > Finality.kept, let first = shared.checkpoints.keys.min() {
            shared.checkpoints[first] = nil
        }
    }

    /// The keys with which this log's newest checkpoints are checked: the log's own, of the node
    /// that orders, and every member's.
    package func keys() throws -> [NoteKey] {
        let members = try voters.keys(size: .max)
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
