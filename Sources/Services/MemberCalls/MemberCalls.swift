import Contracts
import FeatureKit
import FoundationEssentials
package import LedgerCore
package import LedgerRuntime
import NodeSupport
import Ordering
import RecordStore
import Replication
import Synchronization

/// Asks other members' nodes, and answers them.
///
/// A node whose address is known is called directly. Any other one polls this node for its
/// requests (`CallPoller`). Nothing is stored, and no third member sees a call.
package final class MemberCalls: Sendable {
    typealias Post = @Sendable (_ path: String, _ body: [UInt8]) async throws -> [UInt8]

    /// The requests for one member that polls.
    private struct Mailbox {
        var queued: [CallMessage.Request] = []
        /// By request; `nil` until the reply is there.
        var replies: [String: CallMessage.Reply?] = [:]
        /// Counts polls. Only the newest gets requests: an older one's connection may be dead.
        var poll = 0
        /// `nil` once a request has timed out, so that the next ones do not wait as well.
        var polledAt: ContinuousClock.Instant?
    }

    private let state: LedgerState
    private let own: Identifier
    private unowned let services: FeatureServices
    private let mailboxes = Watched<[Identifier: Mailbox]>([:])
    private let environment = Mutex<WorkerEnvironment?>(nil)
    /// The members behind `WorkerEnvironment.partners`, by position, once they have answered.
    private let partners = Mutex<[Int: Identifier]>([:])

    /// Somebody waits for a page meanwhile.
    private static let timeout = Duration.seconds(5)
    /// How long a poll is held open, well within the timeouts of idle connections.
    private static let pollTime = Duration.seconds(10)
    /// Requests that wait for one member.
    private static let waitingMax = 256
    /// Requests in one poll, which the other node answers side by side.
    static let batchMax = 16
    /// The largest body in base64, and its envelope.
    package static let messageBytesMax = 6 << 20

    init(_ context: NodeContext) {
        state = context.records.state
        own = context.identity.member
        services = context.services
    }

    func connect(_ environment: WorkerEnvironment?) {
        self.environment.withLock { $0 = environment }
    }

    func note(partner position: Int, of member: Identifier) {
        partners.withLock { $0[position] = member }
    }

    /// A node's member; `nil` for this one, and for a node that is out of service.
    func otherMember(of node: Identifier) throws -> Identifier? {
        guard let found = try PeerDirectory(state: state).node(node), !found.isRetired,
            found.member != own, try state.member(found.member)?.isStruck == false
        else { return nil }
        return found.member
    }

    /// Whether there is a way to a member: an address, or a recent poll.
    package func isReachable(_ member: Identifier) -> Bool {
        if isPolling(member) { return true }
        let found = FailureLog.attempt("listing a member's nodes") { try routes(to: member) }
        return found?.isEmpty == false
    }

    /// Asks a member's primary.
    ///
    /// - Throws: the other member's `NodeError`, or `unavailable` if it does not answer in time.
    package func ask<Answer: Decodable>(
        _ member: Identifier, _ name: String, _ question: some Encodable
    ) async throws -> Answer {
        var random = SystemRandomNumberGenerator()
        let request = CallMessage.Request(
            id: "\(Identifier(using: &random))", name: name, body: try CallMessage.body(question))
        let known = try state.member(member)
        let reply = known?.isStruck == false ? try await deliver(request, to: member) : nil
        if let failure = reply?.failure { throw failure.error }
        guard let body = reply?.body else {
            throw NodeError(
                .unavailable, "\(known?.description_p.name ?? "the member") cannot be reached",
                hint: "try again later")
        }
        return try CallMessage.decode(body)
    }

    private func deliver(_ request: CallMessage.Request, to member: Identifier) async throws
        -> CallMessage.Reply?
    {
        for post in try routes(to: member) {
            // A replica refuses, and so leads to the next node.
            let answer = try? await withTimeout(MemberCalls.timeout) {
                try await MemberCalls.send(request, to: "/peer/v1/call", post)
            }
            if let answer { return try? CallMessage.decode(answer) as CallMessage.Reply }
        }
        return isPolling(member) ? await enqueue(request, for: member) : nil
    }

    /// Tries twice: the other side may just have closed an idle connection.
    static func send(_ message: some Encodable, to path: String, _ post: Post) async throws
        -> [UInt8]
    {
        let bytes = try CallMessage.encode(message)
        do { return try await post(path, bytes) } catch is NodeError where !Task.isCancelled {
            return try await post(path, bytes)
        }
    }

    private func routes(to member: Identifier) throws -> [Post] {
        guard let environment = environment.withLock({ $0 }) else { return [] }
        let peers = environment.peers
        let nodes = try peers.nodes().filter { try otherMember(of: $0) == member }
        let named = partners.withLock { $0 }.filter { $0.value == member }.keys.sorted()
        return nodes.map { MemberCalls.route(to: $0, peers) }
            + named.compactMap { environment.partners[$0].post }
    }

    static func route(to node: Identifier, _ peers: PeerNetwork) -> Post {
        { try await peers.post(node, $0, $1, answerBytesMax: MemberCalls.messageBytesMax) }
    }

    // MARK: Members that poll

    private func isPolling(_ member: Identifier) -> Bool {
        let last = mailboxes.withLock { $0[member]?.polledAt }
        return last.map { .now < $0 + MemberCalls.pollTime + MemberCalls.timeout } ?? false
    }

    private func enqueue(_ request: CallMessage.Request, for member: Identifier) async
        -> CallMessage.Reply?
    {
        let id = request.id
        let start = ContinuousClock.now
        let isQueued = mailboxes.change { all in
            guard all[member]?.replies.count ?? .max < MemberCalls.waitingMax else { return false }
            all[member]?.queued.append(request)
            all[member]?.replies.updateValue(nil, forKey: id)
            return true
        }
        guard isQueued else { return nil }
        await mailboxes.wait(atMost: MemberCalls.timeout) {
            $0[member]?.replies[id].flatMap { $0 } == nil
        }
        return mailboxes.withLock { all in
            all[member]?.queued.removeAll { $0.id == id }
            let reply = all[member]?.replies.removeValue(forKey: id).flatMap { $0 }
            if reply == nil, !Task.isCancelled, all[member]?.polledAt ?? start <= start {
                all[member]?.polledAt = nil
            }
            return reply
        }
    }

    /// Holds a poll open until there are requests for the node's member.
    package func answerPoll(of peer: PeerDirectory.Node) async throws -> [UInt8] {
        try CallMessage.encode(await requests(for: peer))
    }

    private func requests(for peer: PeerDirectory.Node) async -> CallMessage.Batch {
        if environment.withLock({ $0 })?.peers.address(of: peer.id) != nil {
            return CallMessage.Batch(dials: true)
        }
        let member = peer.member
        let poll = mailboxes.change { all in
            var mailbox = all[member] ?? Mailbox()
            mailbox.poll += 1
            mailbox.polledAt = .now
            all[member] = mailbox
            return mailbox.poll
        }
        await mailboxes.wait(atMost: MemberCalls.pollTime) {
            $0[member].map { $0.poll == poll && $0.queued.isEmpty } ?? false
        }
        return mailboxes.withLock { all in
            guard let mailbox = all[member], mailbox.poll == poll else { return .init() }
            var room = CallMessage.bodyBytesMax
            let taken = mailbox.queued.prefix(MemberCalls.batchMax).prefix { request in
                room -= request.body.count
                return room >= 0
            }
            all[member]?.queued.removeFirst(taken.count)
            return CallMessage.Batch(requests: Array(taken))
        }
    }

    /// Takes the reply to a polled request; one that nobody waits for is dropped.
    package func takeReply(_ message: [UInt8], from member: Identifier) throws {
        let reply: CallMessage.Reply = try CallMessage.decode(message)
        mailboxes.change { all in
            if all[member]?.replies[reply.id] != nil { all[member]?.replies[reply.id] = reply }
        }
    }

    // MARK: Answering

    /// Answers a request that another member's node sent directly.
    package func answerCall(_ message: [UInt8], from member: Identifier) async throws -> [UInt8] {
        try CallMessage.encode(await reply(to: CallMessage.decode(message), from: member))
    }

    func reply(to request: CallMessage.Request, from member: Identifier) async -> CallMessage.Reply
    {
        let call = MemberCall(name: request.name, member: member, body: request.body)
        var failure = NodeError(
            .notFound, "the other member's node does not support this request",
            hint: "its operator can upgrade it")
        do {
            guard environment.withLock({ $0 })?.servesRecords() == true else {
                throw NodeError(.unavailable, "the other member's node is catching up")
            }
            for handler in services.all((any MemberCallHandler).self) {
                guard let answer = try await handler.answer(call) else { continue }
                return CallMessage.Reply(id: request.id, body: try CallMessage.body(answer))
            }
        } catch let error as MalformedBytes {
            failure = NodeError(.badRequest, error.description)
        } catch {
            failure = error as? NodeError ?? NodeError(.damaged, "the other member's node failed")
        }
        return CallMessage.Reply(id: request.id, failure: CallMessage.Failure(failure))
    }
}

extension MemberCalls: ClosableService {
    /// The environment refers to the node, which owns this service.
    package func close() { connect(nil) }
}
