import BreakGlass
package import CairnKit
import Consent
import Directory
import Erasure
import FoundationEssentials

/// Exchanges shared records with other members' nodes, and cleans up shares that have ended.
///
/// Whichever node reaches the other carries both directions, so a member whose node accepts no
/// connections can still send and receive shares.
package final class ShareExchange: Sendable {
    package let sender: ShareSender
    package let receiver: ShareReceiver
    package let access: AccessControl
    package let disclosures: Disclosures
    let eraser: Eraser
    let table: ShareTable
    let bases: RecordBases
    let orders: Orders
    let relationships: Relationships
    private let receipts: OthersReceipts
    private let retries: RetryQueue<String>
    /// The current error of each failing job.
    private let problems = Mutex<[Job: String]>([:])
    /// The members whose last fetch failed, or left more to come.
    private let lagging = Mutex(Set<Identifier>())

    /// The loops that run side by side, in the order in which their problems are reported.
    private enum Job: Hashable, Comparable {
        case settling
        case member(Identifier)
        case orders, labels, quotations, relationships, disclosures
    }

    /// The shortest and the longest pause between polls of other nodes. The longest bounds the
    /// delay of a change that no block announced here.
    private static let pauseMs = 50
    private static let idleMs = 1_000
    /// How long one member sends without a break. Then the other gets a turn, since it may have an
    /// objection to report.
    private static let turn = Duration.seconds(10)
    /// The longest pause of a job that gets work only from blocks.
    private static let restMs = 15_000
    /// The pause after a failure.
    private static let retryMs = 1_000

    init(_ context: NodeContext) throws {
        let records = context.records
        let identity = context.identity
        let clock = context.clock
        eraser = context.services[Eraser.self]
        table = eraser.table
        access = context.access
        bases = RecordBases(records, eraser, clock: clock)
        orders = try Orders(access, eraser, bases)
        relationships = Relationships(access, eraser, bases)
        disclosures = Disclosures(access, eraser, bases)
        receipts = try OthersReceipts(
            state: records.state, member: identity.member, folder: eraser.receipts,
            erasures: eraser.register.ids)
        retries = RetryQueue("sharing", context.services)
        let reads = AuditEventForwarder(access)
        sender = ShareSender(context, receipts: receipts, reads: reads)
        receiver = ShareReceiver(context, reads: reads)
    }

    /// Takes note of published blocks.
    package func note(_ blocks: [ExecutedBlock]) throws {
        if access.consents.takeObjectionChange() { sender.lookAgain() }
        try disclosures.note(blocks)
        try receipts.note(blocks)
        try receiver.note(blocks)
    }

    /// Why something that is shared does not arrive, or does not end; `nil` while all is well.
    package var problem: String? {
        problems.withLock { $0.min { $0.key < $1.key }?.value } ?? sender.problem
    }

    /// Works in the background until it is cancelled. A node that answers slowly, or never, delays
    /// neither other nodes nor the clean-up of ended shares.
    ///
    /// - Parameter mayGive: whether this node knows what it may send; after a restore it has to
    ///   catch up first.
    func run(_ peers: PeerNetwork, mayGive: @escaping @Sendable () -> Bool) async {
        await withTaskGroup(of: Void.self) { group in
            group.addTask { [self] in await repeating(.settling) { try await settle() } }
            group.addTask { [self] in
                await repeating(.orders) { try await orders.carry(hasCopies: table.mayHaveCopies) }
            }
            group.addTask { [self] in await repeating(.labels) { try await access.followLabels() } }
            group.addTask { [self] in
                await repeating(.quotations) {
                    try await receiver.quoted.follow(after: receiver.turns)
                }
            }
            group.addTask { [self] in
                await repeating(.relationships) {
                    // A restored node knows neither all visits nor who objects.
                    if mayGive() { try await relationships.carry() }
                }
            }
            group.addTask { [self] in
                await repeating(.disclosures) { if mayGive() { try await disclosures.review() } }
            }
            let routes = MemberRoutes(peers, sender.engine, own: sender.identity.member)
            group.addTask { [self] in await repeatListings(routes) }
            await followMembers(routes, mayGive: mayGive)
        }
    }

    /// Exchanges records with each member, from the first share with it.
    private func followMembers(
        _ routes: MemberRoutes, mayGive: @escaping @Sendable () -> Bool
    ) async {
        await withDiscardingTaskGroup { group in
            var sharing = Set<Identifier>()
            while !Task.isCancelled {
                let calls = table.news.withLock { $0.calls }
                var members: [Identifier] = []
                await retries.attempt("members") { members = try await routes.refresh() }
                for member in members
                where table.isPartner(member) && sharing.insert(member).inserted {
                    // Its own thread, so that slow work for one member delays no other.
                    group.addTask(executorPreference: SerialThread("cairn.partner")) { [self] in
                        let link = ShareLink(receiver, isSlow: routes.isLinkSlow)
                        await repeating(.member(member), isCalled: true) {
                            try await routes.reach(member) {
                                try await exchange(with: $0, link, mayGive: mayGive)
                            }
                        }
                    }
                }
                await table.news.wait(atMost: .milliseconds(ShareExchange.idleMs)) {
                    $0.calls == calls
                }
            }
        }
    }

    /// Listings are passed on, so exchanging them with the hubs suffices.
    private func repeatListings(_ routes: MemberRoutes) async {
        var height = UInt64(0)
        var since = ContinuousClock.now
        while !Task.isCancelled {
            let seen = table.news.withLock { $0.height }
            // An unreachable member is reported by the exchange of records, which does not wait.
            if await !routes.reachHubs(access.listings.exchange) || seen != height {
                height = seen
                since = .now
            }
            try? await Task.sleep(for: .milliseconds(ShareExchange.idleMs))
            // A listing changes with a block, and takes a few rounds to reach every member.
            let rest = min((.now - since) / 4, .milliseconds(ShareExchange.restMs))
            await table.news.wait(atMost: rest) { $0.height == seen }
        }
    }

    /// - Parameter isCalled: whether a break-glass request cuts the pause between runs short.
    private func repeating(
        _ job: Job, isCalled: Bool = false, _ work: () async throws -> Void
    ) async {
        while !Task.isCancelled {
            let start = ContinuousClock.now
            // Read this before the work, so that a change during it is not missed.
            let before = table.news.withLock { $0 }
            var problem: String?
            do { try await work() } catch { problem = ShareExchange.words(error) }
            problems.withLock { [problem] in $0[job] = problem }
            let isUrgent = isCalled && access.emergencies.isUrgent
            // Pause four times as long as the work took, to leave most of the time to other tasks.
            var pause = max(.milliseconds(ShareExchange.pauseMs), (ContinuousClock.now - start) * 4)
            // An exchange spends its time on the network, so its duration must not delay the next.
            if isCalled {
                pause = min(
                    pause, .milliseconds(isUrgent ? ShareExchange.pauseMs : ShareExchange.idleMs))
                await table.news.wait(atMost: pause) { $0.calls == before.calls }
            } else {
                try? await Task.sleep(for: pause)
            }
            if isUrgent { continue }
            let quietMs = followsBlocksOnly(job) ? ShareExchange.restMs : ShareExchange.idleMs
            let idleMs = problem == nil ? quietMs : ShareExchange.retryMs
            await table.news.wait(atMost: .milliseconds(idleMs)) {
                $0.height == before.height && (!isCalled || $0.calls == before.calls)
            }
        }
    }

    /// Whether a job gets work only from blocks, and not from the clock or another member.
    private func followsBlocksOnly(_ job: Job) -> Bool {
        switch job {
        case .orders, .labels: true
        case .relationships: (try? access.environment().model).map { $0 != .relationship } ?? false
        case .settling, .quotations, .disclosures, .member: !table.hasPartners
        }
    }

    private static func words(_ error: any Error) -> String {
        switch error {
        case let error as NodeError: error.message
        case let error as PeerRefusal: "\(error.code.rawValue): \(error.message)"
        default: "\(error)"
        }
    }

    /// Rotates the keys of ended shares, has their copies purged, requests files that were
    /// replaced, and ends the consents and objections of former guardians.
    private func settle() async throws {
        try sender.settle()
        var over: [Data] = []
        let now = sender.engine.certainMs(sender.clock())
        for (id, share) in table.had(where: { $0.isOver(atMs: now) }) {
            await receiver.abandon(id)
            Identifier(share.custodian).map { receiver.partials.remove(id, of: $0) }
            guard !share.receipt.isEmpty else {
                eraser.carryOutSoon(id)
                continue
            }
            over.append(share.terms)
            table.drop(id)
        }
        // The copies are gone, so the terms that say who could read them are not needed.
        try table.forget(over, eraser.vault.keystore)
        try await receiver.renewFiles()
        try await endGuardianships()
        try await suspendPortalShares()
    }

    private func exchange(with transport: SharingTransport, _ link: ShareLink, mayGive: () -> Bool)
        async throws
    {
        // Contact no member that has no share with this one.
        guard table.hasPartners else { return }
        let peer = try await transport.peer()
        guard table.isPartner(peer.member), try sender.state.member(peer.member)?.isStruck != true
        else { return }
        // A failed fetch must not hold back this member's own shares or its patients' objections.
        var isDone = false
        var problem = (any Error)?.none
        do { isDone = try await fetch(from: peer, transport, link) } catch { problem = error }
        lagging.withLock { _ = isDone ? $0.remove(peer.member) : $0.update(with: peer.member) }
        do {
            if mayGive(), try await hand(to: peer, transport, link), isDone { link.noteIdle() }
            if let problem { throw problem }
        } catch {
            link.noteCut()
            throw error
        }
    }

    /// Fetches what the other member shares with this one; returns whether that was all.
    private func fetch(
        from peer: PeerDirectory.Node, _ transport: SharingTransport, _ link: ShareLink
    ) async throws -> Bool {
        var progress = try receiver.progress(for: peer.member)
        var hasBrought = false
        let end = ContinuousClock.now + ShareExchange.turn
        while !Task.isCancelled, ContinuousClock.now < end {
            let batch = try await link.fetch(Wire.encode(progress), from: peer.member, transport)
            guard let batch else {
                progress = try receiver.progress(for: peer.member)
                continue
            }
            progress = try await receiver.take(batch, from: peer.member)
            // Make only one extra round for receipts, so that refused ones are not resent for ever.
            let hasNews = !progress.receipts.isEmpty || !progress.reads.isEmpty
            let brings = hasNews && !hasBrought
            guard !batch.share.isEmpty || brings else { return true }
            hasBrought = hasBrought || brings
        }
        return false
    }

    /// Sends what this member shares with the other; returns whether that was all.
    private func hand(to peer: PeerDirectory.Node, _ transport: SharingTransport, _ link: ShareLink)
        async throws -> Bool
    {
        var batch = sender.nothing(for: peer.member)
        await sender.reads.mark(&batch, for: peer.id)
        let end = ContinuousClock.now + ShareExchange.turn
        while !Task.isCancelled, ContinuousClock.now < end {
            let progress = try await link.hand(Wire.encode(batch), transport)
            batch = try await sender.answer(progress, to: peer)
            guard !batch.share.isEmpty else { return true }
        }
        return false
    }
}

extension ShareExchange: CopyLagSource {
    package var isBehind: Bool {
        let now = sender.clock()
        return lagging.withLock { $0 }.contains { member in
            table.had(from: member, first: [], atMs: now).contains { !$0.share.isOver(atMs: now) }
        }
    }
}
