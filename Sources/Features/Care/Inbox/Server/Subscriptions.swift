package import CairnKit

/// The subscriptions through which people are notified outside this node.
///
/// Contract:
/// - Each subscription resumes from cursors into the ledger and the access log. Its file holds them
///   together with the events found so far. So a crash loses nothing and repeats nothing confirmed.
/// - Whether the subscriber may see an event is decided when it occurs, and again when it is sent.
///   The built-in topics say only that something happened; a search's matches are audited.
package final class Subscriptions: Sendable {
    let access: AccessControl
    let store: SubscriptionFiles
    let peoplePlace: PeoplePlace
    let retries: RetryQueue<String>
    let breakGlassMail: BreakGlassMailQueue
    let failures = Mutex(MailFailures())

    struct Entry: Sendable {
        var kept: WireSubscription
        /// Why the receiver was not reached the last time.
        var problem: String?
        /// The ledger's height in the file.
        var savedHeight: UInt64
        var isSending = false
        /// The sending round in which this subscription was last picked.
        var round: UInt64 = 0
        var failures = 0
        /// When delivery is next attempted, and when the receiver was last reached.
        var nextMs: UInt64 = 0
        var reachedMs: UInt64 = 0
        /// When copies of other members' records are looked through again.
        var copiesMs: UInt64 = 0
        var options = SubscriptionOptions()
        /// `ShareTable.arrivals` when copies were last matched.
        var arrivals: UInt64?
        /// Why its search failed the last time.
        var searchProblem: String?
        /// The events of an unconfirmed request, which the access log has already.
        var audited: Set<UInt64> = []
        /// `Records.revision` at the last complete scan.
        var revision: UInt64?
        /// The pending transactions that its search has seen.
        var examined = Set<Digest>()
    }
    private let entries = Mutex<[Identifier: Entry]>([:])
    /// For each person who ended a mail subscription, the time before which a new one sends no
    /// mail. Otherwise they could flood somebody else's address by subscribing again and again.
    private let rests = Mutex<[Identifier: UInt64]>([:])

    /// The subscription files that have not been read yet. After startup, these are the damaged
    /// ones.
    private let unread: Mutex<Set<Identifier>>
    /// Whether all stored state is in memory.
    private let isLoaded = Mutex(false)
    /// Whether the primary's files were listed.
    private let leads: Mutex<Bool>
    /// Advances to wake an idle sender.
    let work = HeadSignal(height: 0)
    /// Whether every block must wake the sender.
    let followsBlocks = Atomic(false)

    /// The limit on all people's subscriptions together. Each takes a few kilobytes.
    private static let allMax = 4_096
    /// The limit on one person's subscriptions.
    private static let onesMax = 16
    /// A cursor is saved after this many blocks without an event.
    static let savedBlocks: UInt64 = 1_000

    /// Loads the stored subscriptions. Damage does not stop the node: callers of `load` report it.
    init(_ context: NodeContext) async throws {
        access = context.access
        store = try SubscriptionFiles(context)
        leads = Mutex(store.isPrimary)
        unread = Mutex(try store.names())
        peoplePlace = try PeoplePlace(context)
        breakGlassMail = try BreakGlassMailQueue(context)
        retries = RetryQueue("notifications", context.services)
        await retries.attempt("load", load)
        try resumeAfterRestore(asPrimary: leads.withLock { $0 })
    }

    private func resumeAfterRestore(asPrimary: Bool) throws {
        let marker = Subscriptions.restored(access.directory.notices)
        guard FileSystem.exists(marker) else { return }
        let isPartial = try hasLostRecords()
        for (id, entry) in entries.withLock({ $0 }) {
            if isPartial, try hasLostItsPatient(entry.kept) { try end(id) }
            try change(id, saves: true) { $0.kept.beginAgain() }
        }
        if isPartial { try removeFromSearches(nil) }
        if asPrimary { try FileSystem.remove(marker) }
    }

    /// Reads what is stored and not yet in memory, such as a file that was repaired.
    ///
    /// - Throws: `NodeError.damaged`, after it has read all the rest.
    func load() throws {
        try leads.withLock { leads in
            guard !leads, store.isPrimary else { return }
            let names = try store.names().subtracting(ids)
            unread.withLock { $0.formUnion(names) }
            isLoaded.withLock { $0 = false }
            try loadUnread()
            try resumeAfterRestore(asPrimary: true)
            leads = true
        }
        try loadUnread()
    }

    private func loadUnread() throws {
        try isLoaded.withLock { isLoaded in
            guard !isLoaded else { return }
            var results = unread.withLock { $0 }.map { id in Result { try load(id) } }
            results.append(Result { try breakGlassMail.load() })
            for result in results { try result.get() }
            isLoaded = true
        }
    }

    private func load(_ id: Identifier) throws {
        try unread.withLock { unread in
            guard unread.contains(id) else { return }
            if let stored = try store.take(id) {
                let entry = Entry(
                    kept: stored.kept, savedHeight: stored.kept.height, options: stored.options)
                entries.withLock { $0[id] = entry }
            }
            unread.remove(id)
        }
    }

    /// The public key with which notifications are signed.
    package var key: WalletPublicKey { WalletKey(access.identity.keys.stamp).publicKey }

    /// A subscription, and why its receiver is unreachable; `nil` if it is reachable.
    package struct Known: Sendable {
        package let kept: WireSubscription
        package let problem: String?
        var options = SubscriptionOptions()

        /// All that the subscriber should know of; `nil` if nothing is wrong.
        var error: String? {
            let all = [problem].compactMap(\.self) + options.omissions.map(\.message).sorted()
            return all.isEmpty ? nil : all.joined(separator: ". ")
        }
    }

    private func known(_ entry: Entry) -> Known {
        var options = entry.options
        if entry.kept.isOver(atMs: access.clock()) { options.isPaused = true }
        let problem =
            options.search?.isErased == true
            ? "the criteria named a patient who is erased or missing; create a new Subscription"
            : refusal(of: entry) ?? entry.problem ?? entry.searchProblem
        return Known(kept: entry.kept, problem: problem, options: options)
    }

    /// Creates a subscription for the caller.
    ///
    /// - Parameters:
    ///   - draft: the result of `SubscriptionDocument.read`.
    ///   - subject: the patient whom the draft names.
    func add(
        _ draft: WireSubscription, _ options: SubscriptionOptions = SubscriptionOptions(),
        about subject: Identifier?, by request: AccessRequest
    ) throws -> Known {
        var random = SystemRandomNumberGenerator()
        let id = Identifier(using: &random)
        var kept = draft
        kept.id = id.bytes.field
        kept.person = request.caller.person.bytes.field
        kept.purpose = request.purpose.rawValue
        kept.subject = (subject?.bytes ?? []).field
        kept.note(try access.newestPlace())
        if let subject {
            kept.copies = try access.copies(about: subject).map { WireToldCopy($0.row) }
        }
        var options = options
        if options.search != nil || subject != nil {
            options.ahead = try access.records.pendingShortIDs()
        }
        if let search = options.search {
            // Only topics have a handshake.
            kept.active = search.topic == nil
            kept.seenMs = access.clock()
            options.keys = try keys(of: kept)
        }
        try entries.withLock { [kept, options] entries in
            let own = entries.values.count { $0.kept.person == kept.person }
            guard own < Subscriptions.onesMax, entries.count < Subscriptions.allMax else {
                throw NodeError(
                    .conflict, "the subscription limit is reached",
                    hint:
                        "delete an unused subscription; the limit is \(Subscriptions.onesMax) "
                        + "per person and \(Subscriptions.allMax) per node"
                )
            }
            var entry = Entry(kept: kept, savedHeight: kept.height, options: options)
            try save(entry)
            if kept.channel == SubscriptionDocument.mail {
                entry.nextMs = rests.withLock { $0[request.caller.person] } ?? 0
            }
            entries[id] = entry
        }
        work.step()
        return Known(kept: kept, problem: entry(id).flatMap(refusal), options: options)
    }

    /// Changes a subscription's channel, end and status, and keeps its undelivered events.
    func update(_ old: Known, to draft: StoredSubscription) throws {
        guard let id = Identifier(old.kept.id) else { return }
        var new = draft.kept
        var options = draft.options
        let searches = [old.options.search, options.search].map {
            [$0?.topic?.url ?? $0?.type, $0?.query]
        }
        let isSameEndpoint = new.endpoint == old.kept.endpoint
        guard searches[0] == searches[1], new.patient == old.kept.patient, !old.kept.once,
            new.channel == old.kept.channel,
            isSameEndpoint || new.channel != SubscriptionDocument.mail
        else {
            throw NodeError(
                .unprocessable, "criteria, channel type and email address cannot be changed",
                hint: "create a new Subscription, and delete this one")
        }
        if new.authorization.isEmpty, options.headers.isEmpty {
            new.authorization = old.kept.authorization
            options.headers = old.options.headers
            // Otherwise anyone with the subscriber's session could redirect the secret headers.
            guard isSameEndpoint || new.authorization.isEmpty && options.headers.isEmpty else {
                throw SubscriptionDocument.problem(
                    "channel.header", "send the headers again with a new endpoint")
            }
        }
        if options.search != nil { options.keys = try keys(of: old.kept) }
        try change(id, saves: true) {
            options.search = $0.options.search
            options.ahead = $0.options.ahead
            $0.options = options
            $0.kept.untilMs = new.untilMs
            $0.audited = []
            $0.kept.endpoint = new.endpoint
            $0.kept.authorization = new.authorization
            $0.kept.timeoutSeconds = new.timeoutSeconds
            $0.kept.maxCount = new.maxCount
            $0.kept.heartbeatSeconds = new.heartbeatSeconds
            guard new.channel != SubscriptionDocument.mail else { return }
            $0.problem = nil
            $0.failures = 0
            $0.nextMs = 0
        }
        retries.clear("\(id)")
        work.step()
    }

    /// Queues a single mail to a person who has no subscription. It is sent as soon as their
    /// previous mail is old enough.
    ///
    /// - Parameter untilMs: when to give up on the mail.
    func writeOnce(to person: Identifier, at address: String, untilMs: UInt64) throws {
        var random = SystemRandomNumberGenerator()
        let fresh = Identifier(using: &random)
        try entries.withLock { entries in
            let known = entries.first {
                $0.value.kept.once && Identifier($0.value.kept.person) == person
            }
            let id = known?.key ?? fresh
            var entry = known?.value ?? Entry(kept: WireSubscription(), savedHeight: 0)
            entry.kept.id = id.bytes.field
            entry.kept.person = person.bytes.field
            entry.kept.channel = SubscriptionDocument.mail
            entry.kept.endpoint = SubscriptionDocument.mailScheme + address
            entry.kept.untilMs = untilMs
            entry.kept.once = true
            entry.kept.active = false
            try save(entry)
            entries[id] = entry
        }
        work.step()
    }

    /// One person's subscriptions, by id. The list is complete once `load` has succeeded.
    package func all(of person: Identifier) -> [Known] {
        entries.withLock { $0 }.sorted { $0.key < $1.key }.map(\.value)
            .filter { Identifier($0.kept.person) == person && !$0.kept.once }
            .map(known)
    }

    /// One of a person's subscriptions.
    ///
    /// - Throws: `NodeError.notFound`, also for another person's subscription.
    package func one(_ id: String, of person: Identifier) throws -> Known {
        if !leads.withLock({ $0 }) { try load() }
        if let id = Identifier(hex: id) { try load(id) }
        guard let id = Identifier(hex: id), let entry = entries.withLock({ $0[id] }),
            Identifier(entry.kept.person) == person
        else { throw NodeError(.notFound, "you have no such subscription") }
        return known(entry)
    }

    /// Ends one of a person's subscriptions.
    package func end(_ id: String, of person: Identifier) throws {
        guard let id = Identifier(try one(id, of: person).kept.id) else { return }
        try end(id)
    }

    func end(_ id: Identifier) throws {
        try entries.withLock { entries in
            guard let kept = entries[id]?.kept else { return }
            try store.remove(id)
            entries[id] = nil
            retries.clear("\(id)")
            guard kept.channel == SubscriptionDocument.mail, !kept.once,
                let person = Identifier(kept.person)
            else { return }
            let now = access.clock()
            rests.withLock { rests in
                rests = rests.filter { $0.value > now }
                rests[person] = now + Subscriptions.mailMs
            }
        }
    }

    var ids: [Identifier] { entries.withLock { $0.keys.sorted() } }

    func entry(_ id: Identifier) -> Entry? { entries.withLock { $0[id] } }

    /// Changes a subscription, unless it has ended meanwhile.
    ///
    /// - Parameter saves: whether the change must survive a crash.
    func change(_ id: Identifier, saves: Bool, _ body: (inout Entry) -> Void) throws {
        try entries.withLock { entries in
            guard var entry = entries[id] else { return }
            body(&entry)
            if saves { entry.savedHeight = entry.kept.height }
            // If saving fails, the change still applies for as long as the node runs.
            entries[id] = entry
            if saves { try save(entry) }
        }
    }

    /// Like `change`, for a change that need not survive a crash.
    func changeInMemory(_ id: Identifier, _ body: (inout Entry) -> Void) {
        entries.withLock { entries in
            guard var entry = entries[id] else { return }
            body(&entry)
            entries[id] = entry
        }
    }

    private func save(_ entry: Entry) throws {
        guard let id = Identifier(entry.kept.id) else { return }
        try store.write(StoredSubscription(kept: entry.kept, options: entry.options), as: id)
    }
}

extension WireToldCopy {
    init(_ row: VersionRow) {
        self.init()
        record = row.record.bytes.field
        version = row.version
    }
}
