import EtcdOrdering
import LedgerCore
import LedgerRuntime
import NodeSupport
import Ordering
import Synchronization

/// Ordering on etcd for a node on a slow link: one peer, the proxy, streams its blocks to this node
/// and hands this node's submissions to etcd.
///
/// etcd's own protocol sends a submission up to four times, in base64, and resumes nothing.
final class ProxiedOrdering: Sendable {
    private let source: PeerCatchUp
    private let shared = Mutex(Shared())

    private struct Shared {
        var status = ConsortiumStatus()
        /// `nil` between connections.
        var proxy: PeerAddress?
        /// Counts what came on this connection: all messages, and blocks or pieces of them.
        var heard = 0
        var progress = 0
        /// Whether the proxy has taken a submission since the last progress.
        var owesBlock = false
        /// Set while a private channel does without a proxy.
        var direct: EtcdOrdering?
    }

    private struct Stalled: Error {}
    private struct Answered: Error {}

    private static let pause = Duration.milliseconds(500)
    /// The pause after a peer has answered but could not serve as the proxy.
    private static let refusalPause = Duration.seconds(2)
    /// A proxy that owes a block and sends nothing of it for so long is replaced.
    private static let stallTime = Duration.seconds(30)

    init(_ source: PeerCatchUp) { self.source = source }

    var status: ConsortiumStatus { shared.withLock { $0.direct?.status ?? $0.status } }

    func forward(_ bytes: [UInt8]) async -> FollowedOrdering.Forwarded {
        if let direct = shared.withLock({ $0.direct }) { return await direct.forward(bytes) }
        guard let proxy = shared.withLock({ $0.proxy }), let dialer = source.peers.dialer else {
            return .uncertain
        }
        let forwarded = await dialer.submit(proxy, bytes)
        if forwarded == .taken { shared.withLock { $0.owesBlock = true } }
        return forwarded
    }

    /// Keeps the same proxy across disconnections, since it holds the interrupted transfers. Runs
    /// until it is cancelled, or needs a new `etcd`.
    func run(_ etcd: EtcdOrdering, _ dialer: PeerDialer) async throws {
        var last = PeerAddress?.none
        var useless = Set<PeerAddress>()
        while true {
            let reached = await source.survey(dialer).map(\.0)
            let candidates = reached.filter { !useless.contains($0) }
            if let proxy = candidates.first(where: { $0 == last }) ?? candidates.first {
                last = proxy
                if await !use(proxy, dialer) { useless.insert(proxy) }
            } else if source.peers.parent != nil {
                return try await runDirectly(etcd, dialer)
            } else if reached.isEmpty {
                disconnect("no peer is reachable, and --slow-link needs one to reach etcd")
            } else {
                // A fenced log reopens only after this node has reported, too.
                useless = []
                try? await etcd.reportIfFenced()
                try await Task.sleep(for: Self.refusalPause)
            }
            try await Task.sleep(for: Self.pause)
        }
    }

    /// Only a private channel's members have its blocks, and it may be that none can be a proxy.
    private func runDirectly(_ etcd: EtcdOrdering, _ dialer: PeerDialer) async throws {
        shared.withLock { $0.direct = etcd }
        defer {
            shared.withLock { $0.direct = nil }
            disconnect("changing from etcd to a peer")
        }
        try await race({ await etcd.run() }, { try await self.waitForProxy(dialer) })
    }

    private func waitForProxy(_ dialer: PeerDialer) async throws {
        while true {
            try await Task.sleep(for: Self.stallTime)
            for (peer, head) in await source.survey(dialer) {
                do {
                    try await dialer.stream(peer, head.height + 1, true) { _ in throw Answered() }
                } catch {
                    if error is Answered { return }
                }
            }
        }
    }

    /// - Returns: whether to try the same peer again.
    private func use(_ proxy: PeerAddress, _ dialer: PeerDialer) async -> Bool {
        shared.withLock {
            $0.heard = 0
            $0.owesBlock = false
            $0.status.endpoint = proxy.url
        }
        do {
            try await race(
                { try await self.follow(proxy, dialer) }, { try await self.resend() },
                { try await self.watch(dialer) })
            disconnect("\(proxy.url) ended the stream")
        } catch let error as NodeError {
            disconnect("cannot reach etcd through \(proxy.url): \(error.message)")
            return shared.withLock { $0.heard > 0 }
        } catch let refusal as PeerRefusal {
            disconnect("\(proxy.url) refuses this node: \(refusal.message)")
        } catch {
            disconnect("\(proxy.url) does not send this ledger's next block")
        }
        return false
    }

    private func disconnect(_ problem: String) {
        source.queue.disconnected()
        shared.withLock {
            $0.proxy = nil
            $0.status.isConnected = false
            $0.status.problem = problem
        }
    }

    private func follow(_ proxy: PeerAddress, _ dialer: PeerDialer) async throws {
        try await source.waitUntilApplied(source.queue.status.nextHeight - 1)
        try await source.stream(from: proxy, dialer, isProxied: true) { [self] message, height in
            let isHeartbeat = message != nil && message?.block == nil
            let announced = message?.head.header.height ?? 0
            let isConnected = shared.withLock { shared in
                if shared.heard == 0 { shared.status.problem = "catching up with \(proxy.url)" }
                shared.heard = shared.heard + 1
                shared.proxy = proxy
                if !isHeartbeat {
                    shared.progress = shared.progress + 1
                    shared.owesBlock = false
                }
                shared.status.height = max(announced, isHeartbeat ? 0 : shared.status.height ?? 0)
                return shared.status.isConnected
            }
            guard !isConnected, isHeartbeat else { return }
            guard announced <= height else { return source.queue.beginCatchingUp() }
            try await source.waitUntilApplied(height)
            source.queue.resume()
            shared.withLock {
                $0.status.isConnected = true
                $0.status.problem = nil
            }
        }
    }

    /// Sends again what may not have arrived.
    private func resend() async throws {
        while true {
            try await source.queue.waitForOutstanding()
            if status.isConnected { await source.queue.caughtUp() }
            try await Task.sleep(for: Self.pause)
        }
    }

    /// Fails when the proxy withholds blocks that others have, or this node's submissions.
    private func watch(_ dialer: PeerDialer) async throws {
        var isOwed = false
        while true {
            let before = shared.withLock { $0.progress }
            try await Task.sleep(for: Self.stallTime)
            let (progress, owesBlock) = shared.withLock { ($0.progress, $0.owesBlock) }
            let queue = source.queue.status
            guard progress == before, source.engine.heads.height + 1 == queue.nextHeight else {
                isOwed = false
                continue
            }
            if isOwed { throw Stalled() }
            let highest = await source.survey(dialer).first?.1.height ?? 0
            isOwed =
                highest >= source.queue.status.nextHeight || owesBlock && queue.queuedEntries > 0
        }
    }
}
