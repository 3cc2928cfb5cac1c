import CairnKit

/// Finds peers at all members, and carries messages. No answer or error names a member.
///
/// A sender's member keeps the text and only announces it. The recipient's member fetches it for
/// each reading, and keeps no copy.
final class PeerExchange: Sendable {
    private enum Question: Codable {
        case peers(codes: [String])
        case announce(from: String, to: String, codes: [String], token: String)
        case messages(from: String, to: String)
    }

    private struct Answer: Codable {
        var peers: [Peer] = []
        var messages: [PeerMessage] = []
        /// Whether the patient there has left, or has blocked the one who asks.
        var isClosed = false
    }

    /// A peer, and the member that lists them.
    private typealias Listing = (peer: Peer, member: String)

    /// Messages that a patient can send at once; after that, one a minute.
    static let burstMax = 20
    /// The newest of one member: more than anybody reads through.
    private static let peersMax = 200
    /// For a member with several nodes to try.
    private static let searchTime = Duration.seconds(15)
    /// Well within the time that the sender's member waits.
    private static let checkTime = Duration.seconds(2)
    private static let callName = "peer-support"

    let store: PeerStore
    private let access: AccessControl
    private let senders = Mutex(RateLimiter(atOnce: burstMax, pause: .seconds(60)))

    init(_ context: NodeContext, _ store: PeerStore) {
        access = context.access
        self.store = store
    }

    private static let unreachable = NodeError(
        .unavailable, "this person's provider did not answer", hint: "try again later")

    // MARK: For a patient

    /// Sorted by pseudonym, which says nothing of the member.
    func peers(of profile: Profile) async throws -> PeerList {
        let (found, missing) = try await search(profile)
        return PeerList(
            peers: found.values.map(\.peer)
                .filter { profile.contacts[$0.pseudonym]?.isBlocked != true }
                .sorted { $0.pseudonym < $1.pseudonym }, missing: missing)
    }

    /// - Returns: the message's record.
    func send(_ text: String, as profile: Profile, to peer: String) async throws -> Identifier {
        try text.requirePlain("a message", charactersMax: PeerMessage.charactersMax)
        guard !text.allSatisfy(\.isWhitespace) else {
            throw NodeError(.unprocessable, "the message is empty")
        }
        guard profile.contacts[peer]?.isBlocked != true else {
            throw NodeError(.conflict, "you have blocked this person", hint: "unblock them first")
        }
        guard let patient = Identifier(hex: profile.patient),
            let subject = try access.records.index.subject(of: patient)
        else { throw NodeError(.gone, "your record is no longer here") }
        guard senders.withLock({ $0.take(1, of: subject, at: .now) }) == 1 else {
            throw NodeError(.busy, "you have sent many messages", hint: "wait a minute")
        }
        let member = try await member(of: peer, for: profile)
        // Enforce the limit on contacts before anybody is notified of the message.
        var changed = profile
        try changed.note(peer, at: member, nowMs: 0) { _ in }
        // A subject is random and never leaves its member, so the token names nobody.
        let token = Digest.sha256(subject.bytes + "cairn/v1/peer-sender\0\(peer)".utf8)
        let question = Question.announce(
            from: profile.pseudonym, to: peer, codes: profile.codes, token: "\(token)")
        guard let answer = await ask(member, question) else { throw Self.unreachable }
        guard !answer.isClosed else {
            throw NodeError(.conflict, "this person no longer takes messages")
        }
        let nowMs = access.clock()
        let record = try await store.append(
            PeerMessage(text: text, atMs: nowMs), by: profile.pseudonym, to: peer)
        try await store.update(profile.pseudonym) {
            try $0.note(peer, at: member, nowMs: nowMs) { $0.lastMs = nowMs }
        }
        return record
    }

    /// Both sides' messages. They then count as read.
    func conversation(of profile: Profile, with peer: String) async throws -> Conversation {
        let own = profile.pseudonym
        let contact = profile.contacts[peer]
        var state = Conversation.State.blocked
        var received = [PeerMessage]()
        if contact?.isBlocked != true {
            let answer = await ask(
                try await member(of: peer, for: profile), .messages(from: peer, to: own))
            state = answer.map { $0.isClosed ? .closed : .open } ?? .missing
            received = answer?.messages ?? []
        }
        if state != .missing, let unreadMs = contact?.unreadMs {
            do {
                try await store.update(own) {
                    if $0.contacts[peer]?.unreadMs == unreadMs { $0.contacts[peer]?.unreadMs = nil }
                }
            } catch let error as NodeError where [.unavailable, .storageFull].contains(error.code) {
                // Messages stay readable while writes fail. They then remain marked as new.
                FailureLog.note("marking peer messages as read", error)
            }
        }
        let all =
            try await store.sent(by: own, to: peer).map { (own, $0) } + received.map { (peer, $0) }
        return Conversation(
            peer: peer, state: state,
            messages: all.sorted { $0.1.atMs < $1.1.atMs }.map {
                .init(from: $0, time: Instant.format(Int64(clamping: $1.atMs)), text: $1.text)
            })
    }

    func block(_ isBlocked: Bool, _ peer: String, for profile: Profile) async throws {
        let member = try await member(of: peer, for: profile)
        try await store.update(profile.pseudonym) {
            try $0.note(peer, at: member, nowMs: access.clock()) {
                $0.isBlocked = isBlocked
                if isBlocked { $0.unreadMs = nil }
            }
        }
    }

    private func member(of peer: String, for profile: Profile) async throws -> String {
        if let contact = profile.contacts[peer] { return contact.member }
        let (found, missing) = try await search(profile)
        if let member = found[peer]?.member { return member }
        guard missing == 0 else {
            throw NodeError(
                .unavailable, "this person was not found, and not every provider answered",
                hint: "try again later")
        }
        throw NodeError(
            .notFound, "nobody with your condition has this pseudonym",
            hint: "`cairn peer-support find` lists them")
    }

    /// A pseudonym that two members list is left out: one of them poses as the other's patient.
    private func search(_ profile: Profile) async throws -> (found: [String: Listing], missing: Int)
    {
        let (all, missing) = try await listings(profile.codes)
        var found = Dictionary(grouping: all, by: \.peer.pseudonym)
            .compactMapValues { $0.count == 1 ? $0.first : nil }
        found[profile.pseudonym] = nil
        return (found, missing)
    }

    private func listings(
        _ codes: [String], except skipped: String? = nil, within limit: Duration = searchTime
    ) async throws -> (all: [Listing], missing: Int) {
        let members = try access.state.members().filter(access.state.overlay.takesPart)
        let asked: [String] = members.map { "\($0)" }.filter { $0 != skipped }
        let answers: [Answer?] = await asked.concurrentMap { member in
            try? await withTimeout(limit) { await self.ask(member, .peers(codes: codes)) }
        }
        let all = zip(asked, answers).flatMap { member, answer -> [Listing] in
            (answer?.peers ?? []).filter { Pseudonym.isValid($0.pseudonym) }.map { ($0, member) }
        }
        return (all, answers.count { $0 == nil })
    }

    /// `nil` for any failure, since the error message would name the member.
    private func ask(_ member: String, _ question: Question) async -> Answer? {
        guard let id = Identifier(hex: member) else { return nil }
        guard id != access.member else {
            return await FailureLog.attempt("answering a peer-support request") {
                try await answer(question, of: member)
            }
        }
        return try? await access.services[MemberCalls.self].ask(id, Self.callName, question)
            as Answer
    }

    // MARK: For a member

    private func answer(_ question: Question, of member: String) async throws -> Answer {
        switch question {
        case .peers(let codes):
            let codes = Array(codes.prefix(Profile.codesMax))
            let found = try await store.profiles(sharing: codes, newest: Self.peersMax)
            return Answer(peers: found.map { Peer(pseudonym: $0.pseudonym, about: $0.about) })
        case .announce(let sender, let recipient, let codes, let token):
            guard let profile = try await open(recipient, to: sender, at: member),
                profile.shares(codes),
                Pseudonym.isValid(sender), Digest(hex: token) != nil,
                profile.contacts[sender] != nil || profile.contacts.count < Profile.contactsMax,
                !profile.contacts.values.contains(where: { $0.isBlocked && $0.token == token })
            else { return Answer(isClosed: true) }
            // The first message ties the pseudonym to a member, so no other may have it.
            if profile.contacts[sender] == nil, member != "\(access.member)",
                try await listings(profile.codes, except: member, within: Self.checkTime).all
                    .contains(where: { $0.peer.pseudonym == sender })
            {
                return Answer(isClosed: true)
            }
            let nowMs = access.clock()
            try await store.update(recipient) {
                try $0.note(sender, at: member, nowMs: nowMs) {
                    $0.token = token
                    $0.lastMs = nowMs
                    $0.unreadMs = nowMs
                }
            }
            return Answer()
        case .messages(let sender, let recipient):
            guard try await open(sender, to: recipient, at: member) != nil else {
                return Answer(isClosed: true)
            }
            return Answer(messages: try await store.sent(by: sender, to: recipient))
        }
    }

    /// A profile here, unless it has blocked a peer, or knows them at another member.
    private func open(_ pseudonym: String, to peer: String, at member: String) async throws
        -> Profile?
    {
        let profile = try await store.present(pseudonym)
        guard let contact = profile?.contacts[peer] else { return profile }
        return contact.isBlocked || contact.member != member ? nil : profile
    }
}

extension PeerExchange: MemberCallHandler {
    func answer(_ call: MemberCall) async throws -> (any Encodable)? {
        guard call.name == Self.callName else { return nil }
        return try await answer(call.question(), of: "\(call.member)")
    }
}
