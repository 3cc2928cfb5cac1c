import Contracts
import LedgerCore
import LedgerRuntime
import NodeSupport
import Ordering
import Synchronization

/// Takes blocks from whichever peer is ahead. Each is executed again here, and must come out with
/// the header that the peer sent.
struct PeerCatchUp: Sendable {
    let engine: LedgerEngine
    let reader: LedgerReader
    let queue: FollowedOrdering
    let peers: PeerNetwork
    let forks: ForkWatch

    /// A peer that hangs delays each reconnection to etcd by this much.
    private var surveyTimeout: Duration { .seconds(peers.isLinkSlow ? 8 : 1) }

    private struct Done: Error {}
    private struct Forked: Error {}

    /// Returns when this node has applied what the reachable peers had.
    ///
    /// - Returns: the members with a node that agrees with this one and is not ahead of it.
    @discardableResult
    func run() async throws -> Set<Identifier> {
        try await waitUntilApplied(queue.status.nextHeight - 1)
        guard let dialer = peers.dialer else { return [] }
        var level = Set<Identifier>()
        for (address, head) in await survey(dialer) {
            var agrees = true
            if head.height > engine.heads.height {
                do {
                    try await take(through: head.height, from: address, dialer)
                } catch is Forked {
                    agrees = false
                } catch {
                    // The next peer may have the rest.
                }
                try await waitUntilApplied(queue.status.nextHeight - 1)
            } else if let own = try reader.header(head.height) {
                agrees = own == head
            }
            guard let id = address.node, let node = try reader.directory.node(id) else { continue }
            if !agrees { try forks.note(id, agrees: false) }
            if agrees, head.height <= engine.heads.height { level.insert(node.member) }
        }
        if let halted = engine.halted { throw halted }
        return level
    }

    /// Waits until the block of a height is applied.
    func waitUntilApplied(_ height: UInt64) async throws {
        while engine.heads.height < height {
            if let halted = engine.halted { throw halted }
            guard await !engine.heads.wait(above: height - 1, atMostMs: 1_000) else { return }
            // The signal wakes everybody at once while the node stops.
            try await Task.sleep(for: .milliseconds(10))
        }
    }

    /// The newest header of each peer that answers, the highest first.
    func survey(_ dialer: PeerDialer) async -> [(PeerAddress, Header)] {
        let addresses =
            peers.nodesToAsk().compactMap(peers.address) + [peers.contact].compactMap { $0 }
        return await withTaskGroup(of: (PeerAddress, Header)?.self) { group in
            for address in addresses {
                group.addTask {
                    try? await withTimeout(surveyTimeout) {
                        let head = try await dialer.post(
                            address, "/peer/v1/head", [], WireLimit.headerBytes)
                        return (address, try Header(bytes: head))
                    }
                }
            }
            var heads = [(PeerAddress, Header)]()
            for await case let head? in group where head.1.network == engine.network {
                heads.append(head)
            }
            return heads.sorted { $0.1.height > $1.1.height }
        }
    }

    /// Delivers a peer's blocks up to a height.
    func take(
        through end: UInt64, from address: PeerAddress, _ dialer: PeerDialer
    ) async throws {
        try await stream(from: address, dialer, isProxied: false) { message, height in
            guard let message else { return }
            // A peer that has nothing more to send is not waited for.
            if height >= (message.block == nil ? message.head.header.height : end) { throw Done() }
        }
    }

    /// Delivers a peer's blocks after the applied one, until `note` or the connection fails.
    ///
    /// - Parameter note: gets each message, or `nil` for a piece of one, and the delivered height.
    func stream(
        from address: PeerAddress, _ dialer: PeerDialer, isProxied: Bool,
        note: @Sendable (BlockMessage?, UInt64) async throws -> Void
    ) async throws {
        let tip = engine.head.tip
        let last = Mutex((height: tip.height, hash: tip.hash))
        try await dialer.stream(address, tip.height + 1, isProxied) { bytes in
            let (height, hash) = last.withLock { $0 }
            guard !bytes.isEmpty else { return try await note(nil, height) }
            let message = try BlockMessage(bytes: bytes)
            let header = message.head.header
            guard let block = message.block else {
                guard header.height != height || message.head.hash == hash else { throw Forked() }
                return try await note(message, height)
            }
            guard header.height == height + 1, Domain.batch.digest(block.batchBytes) == header.batch
            else { throw MalformedBytes("block message", .badField) }
            guard header.previous == hash else { throw Forked() }
            let batch = try Batch(bytes: block.batchBytes)
            let ordered = OrderedBatch(
                height: header.height, timeMs: batch.timeMs, seal: SealMark(batch.seal),
                entries: batch.submissions, header: block.headerBytes)
            guard await queue.deliver(ordered) else { throw Done() }
            last.withLock { $0 = (header.height, message.head.hash) }
            try await note(message, header.height)
        }
    }
}
