import CairnKit

/// Delivers notices to subscribers in order, and retries until they are confirmed.
extension Subscriptions {
    /// The pause between two scans for new events.
    private static let pauseMs = 250
    /// The pause while there is no subscription or event. With mail it is shorter, because
    /// escalations become due by time alone.
    private static let idleMs = 30_000
    private static let idleWithMailMs = 5_000
    /// The pause before a retry: after the first failure, and the maximum after many.
    private static let retryMs: UInt64 = 100
    private static let retryMsMax = Duration.minutes(1).ms
    /// The limit on concurrent deliveries.
    private static let sendingMax = 64
    /// The limit on concurrent deliveries for one person.
    private static let onesSendingMax = 4
    /// Events of one message.
    static let togetherMax = 100
    /// The minimum time between two mails. All mails have the same text, so one covers every event
    /// since the last.
    static let mailMs = Duration.minutes(10).ms

    /// Runs until it is cancelled. A slow or unreachable receiver does not delay the others.
    ///
    /// - Parameter isCurrent: whether the node's access rules are up to date. After a restore it
    ///   may have to ask other nodes first.
    func run(_ transport: NoticeTransport, isCurrent: @Sendable () -> Bool) async {
        await withDiscardingTaskGroup { group in
            group.addTask { [self] in
                // It ends by cancellation only.
                try? await access.shares.arrivals.until {
                    if followsBlocks.load(ordering: .acquiring) { work.step() }
                    return false
                }
            }
            group.addTask { [self] in
                if await store.role?.waitUntilPrimary() == true { work.step() }
            }
            var people = PeopleProgress()
            while !Task.isCancelled {
                let seen = work.height
                var isIdle = false
                if isCurrent() {
                    isIdle = await retries.attempt("load", load) == nil
                    followsBlocks.store(
                        transport.mail != nil || !ids.isEmpty, ordering: .sequentiallyConsistent)
                    if transport.mail != nil {
                        await retries.attempt("people") { try await writeAboutPeople(&people) }
                        await writeAboutEmergencies()
                        let height = access.records.committer.engine.heads.height
                        isIdle =
                            isIdle && people.height == height && people.waiting.isEmpty
                            && breakGlassMail.all.isEmpty
                    } else {
                        let now = access.clock()
                        let expired = breakGlassMail.all.filter { $0.value.untilMs <= now }.keys
                        await retries.attempt("expiry") { try breakGlassMail.remove(expired) }
                    }
                    await look()
                    for id in due() { group.addTask { [self] in await send(id, transport) } }
                }
                try? await Task.sleep(for: .milliseconds(Subscriptions.pauseMs))
                guard isIdle else { continue }
                let limitMs = transport.mail == nil ? Self.idleMs : Self.idleWithMailMs
                let now = access.clock()
                let restMs = ids.compactMap { entry($0)?.restMs(atMs: now) }.reduce(limitMs, min)
                if restMs > 0 { _ = await work.wait(above: seen, atMostMs: restMs) }
            }
        }
    }

    /// The subscriptions that have something to send now. Each is returned only once until its
    /// delivery ends.
    func due() -> [Identifier] {
        let now = access.clock()
        // The longest-waiting go first. Otherwise receivers that hang would take all slots again.
        let all = ids.compactMap { id in entry(id).map { (id, $0) } }
            .sorted { ($0.1.round, $0.0) < ($1.1.round, $1.0) }
        let round = (all.last?.1.round ?? 0) + 1
        let free = Subscriptions.sendingMax - all.count { $0.1.isSending }
        var ones = [Identifier?: Int]()
        for (_, entry) in all where entry.isSending {
            ones[Identifier(entry.kept.person), default: 0] += 1
        }
        let due = all.filter { _, entry in
            guard entry.isDue(atMs: now), refusal(of: entry) == nil else { return false }
            let person = Identifier(entry.kept.person)
            ones[person, default: 0] += 1
            return ones[person, default: 0] <= Subscriptions.onesSendingMax
        }.prefix(max(0, free)).map(\.0)
        for id in due {
            changeInMemory(id) {
                $0.isSending = true
                $0.round = round
            }
        }
        return due
    }

    private func send(_ id: Identifier, _ transport: NoticeTransport) async {
        guard let taken = entry(id) else { return }
        let kept = taken.kept
        let hasMatches = taken.options.search != nil && kept.newest > kept.confirmed
        defer { work.step() }
        do {
            if hasMatches, kept.active {
                try await deliver(id, transport)
                retries.clear("\(id)")
                return changeInMemory(id) {
                    $0.isSending = false
                    $0.failures = 0
                    $0.problem = nil
                }
            }
            let waiting = kept.active ? kept.events.filter { $0.number > kept.confirmed } : []
            let next = waiting.prefix(kept.isMail ? .max : kept.togetherMax)
            var told = [WireNoticeEvent]()
            if !next.isEmpty {
                // The subscriber may have lost the right to see an event since it occurred.
                guard let listener = try listener(for: kept) else { return try end(id) }
                told = try next.filter { try mayHear($0, kept, listener) }
            }
            if next.isEmpty || !told.isEmpty {
                let kind: SubscriptionDocument.Message =
                    !kept.active ? .handshake : next.isEmpty ? .heartbeat : .events
                let events = told.map { SubscriptionDocument.Event(event: $0, reference: nil) }
                try await post(kind, events, taken, transport)
            }
            let withheld = Set(next.map(\.number)).subtracting(told.map(\.number))
            let now = access.clock()
            try change(id, saves: !kept.active || !next.isEmpty) { entry in
                entry.isSending = false
                entry.failures = 0
                entry.problem = nil
                if next.isEmpty || !told.isEmpty { entry.reachedMs = now }
                if kept.isMail, kept.once || !told.isEmpty {
                    entry.nextMs = now + Subscriptions.mailMs
                }
                if kept.once { entry.kept.untilMs = entry.nextMs }
                entry.kept.active = true
                if let last = next.last {
                    confirm(last.number, without: withheld, in: &entry.kept)
                }
            }
        } catch {
            let words = (error as? NodeError)?.message ?? "the receiver cannot be reached"
            if hasMatches, entry(id)?.options.isPaused == false {
                await retries.attempt("\(id)") {
                    throw NodeError(.unavailable, "subscription \(id): \(words)")
                }
            }
            let now = access.clock()
            changeInMemory(id) { entry in
                let pause = Subscriptions.retryMs << UInt64(min(entry.failures, 16))
                entry.nextMs = now + min(pause, Subscriptions.retryMsMax)
                entry.failures += 1
                entry.isSending = false
                entry.problem = words
            }
        }
    }

    /// No mail waits for a record that cannot be read.
    private func language(of kept: WireSubscription) async -> Language {
        guard let person = Identifier(kept.person),
            let source = access.services.all((any MailLanguageSource).self).first
        else { return .english }
        let tag = await FailureLog.attempt("reading a mail's language") { () -> String? in
            try await source.mailLanguage(of: person)
        }
        return tag.flatMap(Language.init(rawValue:)) ?? .english
    }

    func post(
        _ kind: SubscriptionDocument.Message, _ events: [SubscriptionDocument.Event],
        _ entry: Entry, _ transport: NoticeTransport
    ) async throws {
        let kept = entry.kept
        let options = entry.options
        if kept.isMail {
            do {
                guard let mail = transport.mail else {
                    throw NodeError(.unavailable, "this node has no mail server configured")
                }
                let address = kept.endpoint.dropFirst(SubscriptionDocument.mailScheme.count)
                return try await Language.$current.withValue(language(of: kept)) {
                    try await mail(String(address))
                }
            } catch {
                // A connection that is cancelled at shutdown has not failed.
                if !Task.isCancelled {
                    countFailedMail((error as? NodeError)?.message ?? "the mail was not accepted")
                }
                throw error
            }
        }
        var url = kept.endpoint
        var body = [UInt8]()
        if !options.isPlain {
            body = SubscriptionDocument.message(
                kind, Known(kept: kept, problem: nil, options: options), events,
                isEmpty: options.content == .empty)
        } else if kind != .events {
            return
        } else if let resource = events.first?.resource, let name = events.first?.reference {
            // R4 treats the endpoint as a FHIR base and the notification as an update.
            url = kept.url(of: name)
            body = resource
        }
        try await request(
            options.isPlain && !body.isEmpty ? "PUT" : "POST", url, body, entry, transport)
    }

    func request(
        _ method: String, _ url: String, _ body: [UInt8], _ entry: Entry,
        _ transport: NoticeTransport
    ) async throws {
        let kept = entry.kept
        let options = entry.options
        let identity = access.identity
        let seconds = Int64(access.clock() / 1_000)
        var call = NoticeCall(
            url: url, body: body, authorization: kept.authorization,
            seconds: kept.timeoutSeconds > 0 ? kept.timeoutSeconds : NoticeCall.secondsMax
        ) { [body] parts in
            var random = SystemRandomNumberGenerator()
            return try RequestSigner.sign(
                parts, contentDigest: Digest.sha256(body),
                key: WalletKey(identity.keys.stamp), createdSeconds: seconds,
                nonce: Identifier(using: &random))
        }
        call.headers = options.headers
        call.method = method
        let status = try await transport.post(call)
        guard (200..<300).contains(status) else {
            throw NodeError(.unavailable, "the receiver responded with status \(status)")
        }
    }
}

extension WireSubscription {
    fileprivate var isMail: Bool { channel == SubscriptionDocument.mail }
    /// The URL of a resource, with the endpoint as its FHIR base.
    func url(of reference: String) -> String {
        let base = endpoint.prefix { $0 != "?" }
        return
            "\(base)\(base.hasSuffix("/") ? "" : "/")\(reference)\(endpoint.dropFirst(base.count))"
    }

    /// Events of one message to this receiver.
    var togetherMax: Int { maxCount > 0 ? Int(maxCount) : Subscriptions.togetherMax }
}

extension Subscriptions.Entry {
    /// How long this subscription needs no scan, unless a block or a copy arrives or a request
    /// ends; `nil` for no limit. The built-in topics also follow the access log and the clock.
    fileprivate func restMs(atMs now: UInt64) -> Int? {
        guard options.search != nil else { return 0 }
        guard !isSending, !options.isPaused, !kept.isOver(atMs: now),
            failures > 0 || kept.heartbeatSeconds > 0
        else { return nil }
        let dueMs = failures > 0 ? nextMs : reachedMs + UInt64(kept.heartbeatSeconds) * 1_000
        return Int(clamping: max(dueMs, now) - now)
    }

    /// Whether there is a reason to write to the receiver.
    fileprivate func isDue(atMs now: UInt64) -> Bool {
        // No pause is this long, so the clock must have been ahead and has been corrected.
        let isWrong = nextMs > now + Subscriptions.mailMs
        guard !isSending, !options.isPaused, !kept.isOver(atMs: now), now >= nextMs || isWrong
        else { return false }
        let beatMs = UInt64(kept.heartbeatSeconds) * 1_000
        return !kept.active || kept.newest > kept.confirmed
            || (beatMs > 0 && (now >= reachedMs + beatMs || reachedMs > now))
    }
}

/// Mail that did not go out since the node started, for its log and metrics.
package struct MailFailures: Sendable {
    /// Failed attempts to queue or send a mail. Each is retried.
    package var attempts = 0
    /// Why the last attempt failed; never an address or patient data.
    package var reason = ""
    /// When that was.
    package var last: ContinuousClock.Instant?
    /// Mails that were given up.
    package var dropped = 0
}

extension Subscriptions {
    /// The counts so far.
    package var mailFailures: MailFailures { failures.withLock { $0 } }

    func countFailedMail(_ reason: String) {
        failures.withLock {
            $0.attempts += 1
            $0.reason = reason
            $0.last = .now
        }
    }

    func countDroppedMail() { failures.withLock { $0.dropped += 1 } }
}
