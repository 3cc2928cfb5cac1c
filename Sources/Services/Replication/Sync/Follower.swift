import CivilTime
import Contracts
import LedgerCore
package import LedgerRuntime
import NodeSupport
package import Ordering
import Synchronization

/// Follows the blocks of the node that orders: checks what it signed, hands the batches on to be
/// applied, and keeps its signatures.
package final class Follower: Sendable {
    private let engine: LedgerEngine
    private let reader: LedgerReader
    private let ordering: FollowedOrdering
    let signatures: SignatureLog
    /// `DIR/evidence`: contradictions that other nodes signed.
    private let evidenceFolder: String
    private let clock: @Sendable () -> UInt64
    private let shared = Mutex(Shared())
    /// The header that was delivered last: the next one follows it.
    private let last: Mutex<(height: UInt64, hash: Digest)>

    private struct Shared {
        var status = FollowStatus()
        /// When this connection was made, or the other node last heard on it.
        var connectionHeardMs: UInt64 = 0
        /// How long transfers have held up the blocks that come next.
        var delayMs: UInt64 = 0
    }

    private static let pauseMsMin = 100
    private static let pauseMsMax = 3_000
    /// Silence after which the stream counts as stale; heartbeats come every two seconds, so this
    /// machine or the connection must have stalled.
    private static let silenceMsMax: UInt64 = 10_000
    /// Extends the silence limit for a large block, at 10 kB a second.
    private static let bytesPerMs = 10
    /// Longest wait for received blocks to be applied.
    private static let appliedMsMax = 5_000

    package init(
        engine: LedgerEngine, reader: LedgerReader, ordering: FollowedOrdering,
        signatures: SignatureLog, evidenceFolder: String, clock: @escaping @Sendable () -> UInt64
    ) {
        self.engine = engine
        self.reader = reader
        self.ordering = ordering
        self.signatures = signatures
        self.evidenceFolder = evidenceFolder
        self.clock = clock
        last = Mutex((engine.head.tip.height, engine.head.tip.hash))
    }

    /// The follower's current status.
    package var status: FollowStatus {
        let tip = engine.head.tip
        var status = shared.withLock { $0.status }
        // The ordering accepts writes a moment after the first heartbeat.
        status.isConnected = status.isConnected && ordering.isConnected
        status.height = tip.height
        status.timeMs = tip.timeMs
        return status
    }

    /// The node that is followed, as the ledger knows it.
    package func leader() throws -> Leader {
        let leader = try engine.leader.flatMap {
            try Leader.find(
                $0, in: engine.state, network: engine.network, channel: engine.channel)
        }
        guard let leader else {
            throw NodeError(
                .unavailable, "the ledger lists no active ordering node",
                hint: "ask the member that founded the network")
        }
        return leader
    }

    /// Follows until it is cancelled, the engine is halted, or the other node turns out to be
    /// another member's on a ledger that has moved to etcd.
    package func run(_ transport: PeerTransport) async {
        var pause = Follower.pauseMsMin
        while !Task.isCancelled, engine.halted == nil {
            // Other peers may have brought blocks since the last connection.
            let tip = engine.head.tip
            last.withLock { if $0.height < tip.height { $0 = (tip.height, tip.hash) } }
            let before = clock()
            shared.withLock { $0.connectionHeardMs = before }
            do {
                try await transport.follow(ordering.status.nextHeight) { [self] bytes in
                    try await take(bytes, transport.confirm)
                }
                note("the ordering node ended the stream")
            } catch is Moved {
                return note("the network has moved to etcd")
            } catch let contradiction as Contradicted {
                ordering.disconnected()
                // Confirm the peer first: an attacker with a stolen or old key could fake a fork.
                do {
                    try await transport.confirm()
                    return await contradicted(contradiction)
                } catch {
                    note(Follower.words(error))
                }
            } catch {
                note(Follower.words(error))
            }
            // Where etcd takes over, writes wait for it.
            if Task.isCancelled { return }
            ordering.disconnected()
            if let lost = lost() {
                try? await transport.showLost(lost)
                await FailureLog.attempt("returning lost blocks to the ordering node") {
                    try await transport.returnBlocks?(
                        blocks(after: status.leaderHeight, isSlow: transport.isSlow))
                }
            }
            // A connection that held for a while is tried again at once.
            pause =
                clock() > before + 5_000
                ? Follower.pauseMsMin : min(pause * 2, Follower.pauseMsMax)
            try? await Task.sleep(for: .milliseconds(pause))
        }
    }

    /// The ordering node's signed header for this node's tip, if it now reports a lower height.
    private func lost() -> SignedHeader? {
        let (tip, headerBytes) = engine.head
        let status = shared.withLock { $0.status }
        guard status.heardMs > 0, status.leaderHeight < tip.height else { return nil }
        return signatures.read(tip.height, headerBytes: headerBytes)
    }

    /// The next blocks with the ordering node's signatures: a few seconds' transfer.
    func blocks(after known: UInt64, isSlow: Bool) throws -> [UInt8] {
        var height = min(known, engine.heads.height) + 1
        var bytes = [UInt8]()
        while let block = try reader.block(height),
            let head = signatures.read(height, headerBytes: block.headerBytes)
        {
            let next = BlockMessage(head: head, block: block).framed
            if !bytes.isEmpty, bytes.count + next.count > (isSlow ? 32 << 10 : 4 << 20) { break }
            bytes += next
            height += 1
        }
        return bytes
    }

    private func note(_ problem: String) {
        shared.withLock {
            $0.status.isConnected = false
            $0.status.problem = problem
        }
    }

    private static func words(_ error: any Error) -> String {
        switch error {
        case let error as NodeError: error.message
        case let error as PeerRefusal: "\(error.code.rawValue): \(error.message)"
        default: "\(error)"
        }
    }

    /// Checks one message and hands its batch on.
    ///
    /// - Parameter confirm: refuses where the other end is not the node that orders, by the ledger
    ///   as it is once this node has caught up.
    func take(_ bytes: [UInt8], _ confirm: () async throws -> Void = {}) async throws {
        guard !bytes.isEmpty else { return noteTransfer(atMostMs: Follower.silenceMsMax) }
        let message = try BlockMessage(bytes: bytes)
        let head = message.head
        if head.header.ordering == .etcd, head.node != engine.leader { throw Moved() }
        let isSigned = try await isSigned(head, isBlock: message.block != nil)
        try hear(head.header, isBlock: message.block != nil, bytes: bytes.count)
        guard isSigned else { return }
        guard let block = message.block else { return try await heard(head, confirm) }
        let (height, hash) = last.withLock { $0 }
        guard head.header.height == height + 1 else {
            throw NodeError(.damaged, "block \(head.header.height) came after block \(height)")
        }
        guard head.header.previous == hash else { throw Contradicted(head: head, height: height) }
        // Write receipts contain signed headers, so anybody could pair one with a false batch.
        guard Domain.batch.digest(block.batchBytes) == head.header.batch else {
            throw NodeError(
                .damaged,
                "block \(head.header.height) came with a batch that does not match its header")
        }
        let batch = try Batch(bytes: block.batchBytes)
        signatures.keep(head)
        try checkTime(head.header)
        let taken = await ordering.deliver(
            OrderedBatch(
                height: head.header.height, timeMs: batch.timeMs, seal: SealMark(batch.seal),
                entries: batch.submissions, header: block.headerBytes))
        guard taken else { throw CancellationError() }
        last.withLock { $0 = (head.header.height, head.hash) }
    }

    /// Whether the ordering node signed a header, as far as is known yet: an unapplied block may
    /// bring its key. A block needs a verified signature; an unverifiable heartbeat from further
    /// ahead only reports that node's height.
    private func isSigned(_ head: SignedHeader, isBlock: Bool) async throws -> Bool {
        let isOfLedger =
            head.header.network == engine.network && head.header.channel == engine.channel
        let height = head.header.height
        let isKnown = height <= engine.head.tip.height + 1
        if isOfLedger, try leader().signed(head) { return true }
        if isOfLedger, !isKnown, head.node == engine.leader {
            guard isBlock || height <= last.withLock({ $0.height }) else { return false }
            _ = await engine.heads.wait(above: height - 2, atMostMs: Follower.appliedMsMax)
            if try leader().signed(head) { return true }
        }
        throw NodeError(
            .damaged, "a block is not signed by the ordering node, or belongs to another ledger")
    }

    /// Counts the time since the other node was last heard as spent on a transfer, not in silence.
    private func noteTransfer(atMostMs limitMs: UInt64) {
        let now = clock()
        shared.withLock { shared in
            let ms = min(now - min(now, shared.connectionHeardMs), limitMs)
            shared.connectionHeardMs += ms
            shared.delayMs += ms
        }
    }

    /// Records the ordering node's height and time.
    ///
    /// - Parameter bytes: the size of the message that carried the header.
    private func hear(_ header: Header, isBlock: Bool, bytes: Int) throws {
        let now = clock()
        let silenceMsMax = Follower.silenceMsMax + UInt64(bytes / Follower.bytesPerMs)
        let isLate = shared.withLock { shared in
            defer { shared.connectionHeardMs = now }
            guard now <= shared.connectionHeardMs + silenceMsMax else { return true }
            shared.status.heardMs = now
            shared.status.problem = nil
            // While this node catches up, it receives blocks below the height first announced.
            if !isBlock || header.height >= shared.status.leaderHeight {
                shared.status.leaderHeight = header.height
                shared.status.leaderTimeMs = header.timeMs
            }
            return false
        }
        guard !isLate else {
            throw NodeError(
                .unavailable,
                "nothing was received from the ordering node for more than "
                    + "\(Follower.silenceMsMax / 1_000) seconds"
            )
        }
    }

    /// Records a block that is older than the network's drift bound on arrival, unless this node is
    /// catching up or lagging. A future-dated block is simply cosigned once its time has come.
    private func checkTime(_ header: Header) throws {
        let now = clock()
        let isUpToDate = engine.head.tip.height == last.withLock { $0.height }
        let isNews = shared.withLock { $0.status.isConnected } && isUpToDate
        let ageMs = now - min(now, header.timeMs)
        let delayMs = shared.withLock { shared in
            shared.delayMs = min(shared.delayMs, ageMs)
            return shared.delayMs
        }
        let isMisdated = try isNews && ageMs - delayMs > engine.state.parameters().driftMaxMs
        shared.withLock {
            $0.status.isNewestMisdated = isMisdated
            if isMisdated { $0.status.misdated.append((header.height, ageMs)) }
        }
    }

    /// What the node that orders signed about the block of a height.
    func signed(_ height: UInt64, headerBytes: [UInt8]) -> SignedHeader? {
        signatures.read(height, headerBytes: headerBytes)
    }

    /// Writes evidence and gives its path; `nil` where it cannot be written.
    private func write(_ evidence: Evidence) -> String? {
        let path = "\(evidenceFolder)/height-\(evidence.first.header.height).evidence"
        do { try FileSystem.writePrivate(evidence.file, to: path) } catch { return nil }
        return path
    }

    /// Writes evidence and stops everything but reads.
    func convict(_ evidence: Evidence?, height: UInt64) {
        halt(height: height, evidence: evidence.flatMap(write))
    }

    /// Handles a heartbeat: the other node's newest header, which this node may already have.
    private func heard(
        _ head: SignedHeader, _ confirm: () async throws -> Void
    ) async throws {
        let (height, hash) = last.withLock { $0 }
        let known: Digest?
        if head.header.height == height {
            known = hash
        } else {
            known = try reader.headerBytes(head.header.height).map { BlockHash.of(header: $0) }
        }
        if let known, known != head.hash {
            throw Contradicted(head: head, height: head.header.height)
        }
        // There is more to come.
        if head.header.height > height { return ordering.beginCatchingUp() }
        guard head.header.height >= height else {
            throw NodeError(
                .damaged,
                "the ordering node is at height \(head.header.height) and has lost blocks up to "
                    + "\(height), which it had signed")
        }
        if !shared.withLock({ $0.status.isConnected }) {
            do { try await confirm() } catch {
                // A received but unapplied block may introduce the peer's key.
                guard height > engine.head.tip.height else { throw error }
                _ = await engine.heads.wait(above: height - 1, atMostMs: Follower.appliedMsMax)
                try await confirm()
            }
        }
        shared.withLock { $0.status.isConnected = true }
        let mayResend = ordering.status.queuedEntries > 0
        let time = await ContinuousClock().measure { await ordering.caughtUp() }
        if mayResend { noteTransfer(atMostMs: time.ms) }
    }

    private struct Moved: Error {}

    /// The other node signed something that its earlier signature at `height` contradicts.
    private struct Contradicted: Error {
        let head: SignedHeader
        let height: UInt64
    }

    private func contradicted(_ contradiction: Contradicted) async {
        var path: String?
        // The last blocks may still wait to be applied; they are in the chain in a moment.
        if contradiction.height > 0 {
            _ = await engine.heads.wait(above: contradiction.height - 1, atMostMs: 5_000)
        }
        if let headerBytes = try? reader.headerBytes(contradiction.height),
            let first = signatures.read(contradiction.height, headerBytes: headerBytes)
        {
            path = write(
                Evidence(
                    network: engine.network, first: first,
                    contradiction: .header(contradiction.head)
                ))
        }
        halt(height: contradiction.height, evidence: path)
    }

    /// Stops everything but reads: the node that orders has shown two histories.
    private func halt(height: UInt64, evidence path: String?) {
        let error = NodeError(
            .halted, "halted at height \(height): the ordering node signed two histories",
            hint: path.map {
                "notify the other members and send them \($0); cairn verify --evidence checks it"
            }
                ?? "notify the other members; no evidence exists: its first header was not kept"
        )
        note(error.message)
        engine.halt(because: error)
    }
}
