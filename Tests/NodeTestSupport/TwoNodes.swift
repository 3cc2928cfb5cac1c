import Contracts
import Directory
import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import Ordering
import RecordStore
import Replication
@testable import Sharing
import Synchronization

/// A founding node and one of a member that joined, in one process; between them, in place of a
/// network, a link that can be cut.
final class TwoNodes: Sendable {
    let first: TestNode
    let folder: TestFolder
    let link = Link()
    let clocks = Clocks()
    let second: Mutex<Running>

    /// Both nodes' clocks: how far each is ahead, and whether they move.
    final class Clocks: Sendable {
        private struct State {
            var firstMs: Int64 = 0
            var secondMs: Int64 = 0
            /// What is added to this machine's clock.
            var shiftMs: Int64 = 0
            var frozenMs: Int64?

            var baseMs: Int64 { frozenMs ?? Int64(TestNode.clock()) + shiftMs }
        }

        private let state = Mutex(State())

        /// Sets how far each is ahead, in milliseconds.
        func set(firstMs: Int64, secondMs: Int64) {
            state.withLock {
                $0.firstMs = firstMs
                $0.secondMs = secondMs
            }
        }

        /// From now on no time passes but what is set: a busy machine is no slow node.
        func freeze() { state.withLock { $0.frozenMs = $0.baseMs } }

        /// Time goes on from where it was frozen.
        func thaw() {
            state.withLock {
                $0.shiftMs = $0.baseMs - Int64(TestNode.clock())
                $0.frozenMs = nil
            }
        }

        /// Time passes for both.
        func pass(_ ms: Int64) {
            state.withLock { state in
                guard let frozenMs = state.frozenMs else { return state.shiftMs += ms }
                state.frozenMs = frozenMs + ms
            }
        }

        func first() -> UInt64 { state.withLock { UInt64($0.baseMs + $0.firstMs) } }
        func second() -> UInt64 { state.withLock { UInt64($0.baseMs + $0.secondMs) } }
    }

    struct Running: Sendable {
        let node: CairnNode
        let caller: Caller
        let work: Task<Void, any Error>
    }

    /// Whether messages pass, and what happens to submissions.
    final class Link: Sendable {
        struct Broken: Error {}

        private let state = Mutex((isUp: true, drops: 0, leader: CairnNode?.none))
        private let shown = Mutex<String?>(nil)
        private let passing = Mutex<Int>(.max)
        private let held = Mutex(false)
        /// The newest checkpoint as the first node shows it; its own by default.
        var checkpoint: String? {
            get { shown.withLock { $0 } }
            set { shown.withLock { $0 = newValue } }
        }
        private let given = Mutex<String?>(nil)
        /// The one that the second node got last.
        var seen: String? {
            get { given.withLock { $0 } }
            set { given.withLock { $0 = newValue } }
        }
        private struct Travel {
            var onTheWay: (@Sendable (Int) -> Void)?
        }
        private let travel = Mutex(Travel())
        /// Called while a message of so many bytes is on its way.
        var onTheWay: (@Sendable (Int) -> Void)? {
            get { travel.withLock { $0.onTheWay } }
            set { travel.withLock { $0.onTheWay = newValue } }
        }
        /// So many messages of the stream pass, the others wait on the way.
        var passes: Int {
            get { passing.withLock { $0 } }
            set { passing.withLock { $0 = newValue } }
        }

        /// Whether a message had to wait on the way.
        var hasHeld: Bool { held.withLock { $0 } }

        /// Waits until a message may pass.
        func pass() async throws {
            while true {
                let goes = passing.withLock { left in
                    if left == .max { return true }
                    if left > 0 {
                        left -= 1
                        return true
                    }
                    return false
                }
                if goes { return }
                guard isUp else { throw Broken() }
                held.withLock { $0 = true }
                try await Task.sleep(for: .milliseconds(5))
            }
        }

        private let silence = Mutex((isOn: false, isHeard: false))
        /// Whether the first node takes questions about shares and does not answer.
        var isSilent: Bool {
            get { silence.withLock { $0.isOn } }
            set { silence.withLock { $0 = (newValue, false) } }
        }
        /// Whether somebody waits for such an answer.
        var isWaitedFor: Bool { silence.withLock { $0.isHeard } }

        private let refusal = Mutex(false)
        /// Whether the first node refuses such questions.
        var isRefusing: Bool {
            get { refusal.withLock { $0 } }
            set { refusal.withLock { $0 = newValue } }
        }

        /// Waits until the first node answers.
        func answer() async throws {
            if isRefusing { throw Broken() }
            while isSilent {
                silence.withLock { $0.isHeard = true }
                try await Task.sleep(for: .milliseconds(5))
            }
        }

        var isUp: Bool {
            get { state.withLock { $0.isUp } }
            set { state.withLock { $0.isUp = newValue } }
        }
        /// As many submissions get lost on the way.
        var drops: Int {
            get { state.withLock { $0.drops } }
            set { state.withLock { $0.drops = newValue } }
        }
        private let strange = Mutex(false)
        /// Whether the other end shows a certificate that is not the first node's.
        var isStrange: Bool {
            get { strange.withLock { $0 } }
            set { strange.withLock { $0 = newValue } }
        }
        /// Who is at the other end.
        var leader: CairnNode? {
            get { state.withLock { $0.leader } }
            set { state.withLock { $0.leader = newValue } }
        }
    }

    /// - Parameter byX25519: whether both seal keys by X25519 alone.
    init(byX25519: Bool = false, sharing: PolicyEnvironment.Model = .optOut) async throws {
        folder = try TestFolder()
        let clocks = clocks
        try DataDirectory(folder.path + "/first").declareTermsOrdinary()
        first = try await TestNode(
            folder.path + "/first", clock: { clocks.first() },
            configure: {
                $0.sealsByX25519 = byX25519
                $0.founding.sharing = sharing
            })
        link.leader = first.node
        let invitation = try first.node.invitations.make()
        let directory = DataDirectory(folder.path + "/second")
        let joining = try Joining.begin(
            directory, url: "https://localhost:1", invitation: invitation, member: "Clinic",
            passphrase: nil, nowMs: TestNode.clock())
        _ = try TwoNodes.knock(first.node, try joining.knock(), joining.keys)
        try await TwoNodes.admit(joining, at: first)
        try joining.finish(genesis: first.node.identity.genesis.bytes)
        try directory.declareTermsOrdinary()
        second = Mutex(
            try await TwoNodes.open(directory, link, clocks, byX25519: byX25519))
    }

    static func knock(
        _ node: CairnNode, _ bytes: [UInt8], _ keys: NodeKeys
    ) throws -> (member: Identifier, isAdmitted: Bool) {
        try node.invitations.knock(
            try JoinRequest(bytes: bytes),
            transportKey: try SigningKey.p256(keys.transport).publicKey())
    }

    /// A third member's folder, admitted and waiting for the genesis.
    func third(_ name: String = "third", byProposal: Bool = false) async throws -> Joining {
        let joining = try Joining.begin(
            DataDirectory(folder.path + "/" + name), url: "https://localhost:1",
            invitation: try first.node.invitations.make(), member: "Laboratory",
            passphrase: nil, nowMs: clocks.first())
        _ = try TwoNodes.knock(first.node, try joining.knock(), joining.keys)
        // Both members decide who has a vote.
        let wallet = try WalletFile.read(directory.administratorWallet).unlock(passphrase: nil)
        try await TwoNodes.admit(
            joining, at: first, nowMs: clocks.first(),
            approvedBy: [wallet.defaultKey.signingKey], byProposal: byProposal)
        return joining
    }

    /// - Parameter byProposal: whether the admission comes as a proposal that all have stamped.
    static func admit(
        _ joining: Joining, at first: TestNode, nowMs: UInt64 = TestNode.clock(),
        approvedBy others: [SigningKey] = [], byProposal: Bool = false
    ) async throws {
        let wallet = try first.wallet()
        var random = SystemRandomNumberGenerator()
        func make(_ contract: String, _ command: [UInt8]) -> Intent {
            Intent(
                network: first.node.identity.genesis.digest, channel: "main",
                author: wallet.person, notBeforeMs: nowMs - 1_000, notAfterMs: nowMs + 60_000,
                nonce: Identifier(using: &random), contract: contract, contractVersion: 1,
                command: command)
        }
        var command = WireMembersCommand()
        command.admit = joining.membership.admit
        var intent = make("members", Wire.encode(command))
        if byProposal {
            var proposal = WireApprovalsCommand()
            proposal.propose.intent = intent.bytes.field
            intent = make("approvals", Wire.encode(proposal))
        }
        let id = Intent.id(of: intent.bytes)
        let stamp = try EStamp(
            intent: id, purpose: .author, signingWith: wallet.defaultKey.signingKey)
        let approvals = try others.map {
            try EStamp(intent: id, purpose: .approve, signingWith: $0)
        }
        let item = SubmittedItem(
            intentBytes: intent.bytes, stamps: [stamp] + approvals, contents: [],
            idempotencyKey: nil)
        let results = await first.node.submit([item], caller: first.caller)
        guard case .success(let outcome) = results[0], outcome.receipt.refused == nil else {
            throw CocoaError(.userCancelled)
        }
    }

    /// Opens the second node and lets it follow.
    static func open(
        _ directory: DataDirectory, _ link: Link, _ clocks: Clocks, byX25519: Bool = false,
        reserveBytes: UInt64 = SpaceGuard.reserveBytesDefault
    ) async throws -> Running {
        var configuration = NodeConfiguration(directory: directory)
        configuration.reserveBytes = reserveBytes
        configuration.sealsByX25519 = byX25519
        configuration.erasureDelayDays = 0
        let node = try await CairnNode.open(configuration, clock: { clocks.second() })
        let wallet = try WalletFile.read(directory.administratorWallet).unlock(passphrase: nil)
        let caller = Caller(
            person: wallet.person, member: node.identity.member,
            roles: [.administrator, .practitioner], tier: .ownKey, key: nil, evidence: .zero)
        let transport = TwoNodes.transport(link, node.identity.node)
        let dialer = TwoNodes.dialer(link, node.identity.node)
        return Running(
            node: node, caller: caller,
            work: Task { try await node.run(transport, dialer: dialer) })
    }

    /// Carries the second node's shares and listings to and from the first.
    static func dialer(_ link: Link, _ node: Identifier) -> PeerDialer {
        PeerDialer(
            ownURL: { nil },
            post: { _, path, body, _ in
                if ["/peer/v1/shares", "/peer/v1/share-parts"].contains(path) {
                    try await link.answer()
                }
                guard link.isUp, let leader = link.leader else { throw Link.Broken() }
                let peer = try required(leader.peers.node(node))
                switch path {
                case "/peer/v1/shares": return try await leader.share(body, with: peer)
                case "/peer/v1/share-parts": return try await leader.sharePart(body, with: peer)
                case "/peer/v1/copies": return try await leader.takeShared(body, from: peer)
                case "/peer/v1/copy-parts": return try await leader.takePart(body, from: peer)
                case "/peer/v1/directory": return try await leader.access.listings.answer(body)
                default: throw Link.Broken()
                }
            }, stream: { _, _, _, _ in throw Link.Broken() }, submit: { _, _ in .unreachable })
    }

    static func transport(_ link: Link, _ node: Identifier) -> PeerTransport {
        @Sendable func leader() throws -> CairnNode {
            guard link.isUp, let leader = link.leader else { throw Link.Broken() }
            return leader
        }
        @Sendable func known() throws -> CairnNode {
            if link.isStrange { throw PeerRefusal(.unknownKey, "a stranger answers") }
            return try leader()
        }
        return PeerTransport(
            follow: { height, take in
                let leader = try leader()
                try await leader.feed.run(from: height, isOver: { _ in !link.isUp }) { bytes in
                    try await link.pass()
                    link.onTheWay?(bytes.count)
                    guard link.isUp else { throw Link.Broken() }
                    var frames = FrameReader(bytesMax: BlockMessage.bytesMax)
                    for message in try frames.add(bytes) { try await take(message) }
                }
            },
            confirm: { _ = try known() },
            submit: { bytes in
                guard let leader = try? known() else { return .unreachable }
                if link.drops > 0 {
                    link.drops = max(0, link.drops - 1)  // Two may get here at once.
                    return .uncertain
                }
                do {
                    let peer = try required(leader.peers.nodes().first { $0.id == node })
                    try await leader.take(submission: bytes, from: peer)
                    return .taken
                } catch {
                    return .refused(reason: "\(error)")
                }
            },
            checkpoints: {
                let leader = try known()
                let newest = try leader.finality.toCosign().note
                link.seen = link.checkpoint ?? newest
                return (link.seen ?? newest, try leader.finality.final()?.note)
            },
            cosign: { try known().take(note: $0) })
    }

    var node: CairnNode { second.withLock { $0.node } }
    var directory: DataDirectory { node.configuration.directory }

    /// A request by the second member's administrator.
    func request(key: String? = nil) -> WriteRequest {
        WriteRequest(caller: second.withLock { $0.caller }, idempotencyKey: key, reader: nil)
    }

    /// Stops the second node in good order.
    func stopSecond() async throws {
        let running = second.withLock { $0 }
        running.node.stop()
        try await running.work.value
        try running.node.close()
    }

    /// Starts it again on its data.
    ///
    /// - Parameter reserveBytes: with less free space it takes no writes.
    func startSecond(reserveBytes: UInt64 = SpaceGuard.reserveBytesDefault) async throws {
        let running = try await TwoNodes.open(directory, link, clocks, reserveBytes: reserveBytes)
        second.withLock { $0 = running }
    }

    func stop() async throws {
        try await stopSecond()
        try await first.stop()
    }

    struct Late: Error { let what: String }

    /// Waits until the second can write.
    func connect() async throws {
        try await TwoNodes.eventually("the second node is connected") {
            // It may have received the block that admits it, and not applied it yet.
            try node.follower?.status.isConnected == true
                && node.engine.state.member(node.identity.member) != nil
        }
    }
}
