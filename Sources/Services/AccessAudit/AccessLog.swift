import KeyValue
import ChainStore
import Identity
package import LedgerCore
package import LedgerRuntime
import NodeSupport
package import Synchronization
import Vault

/// This node's audit log: one event for each patient whose data a request saw or was refused.
///
/// Contract:
/// - `keep` returns once its events are durable; what was read MUST NOT be sent earlier.
/// - Every numbered event is soon covered by a root on the ledger, so no list of a patient's events
///   can omit one.
/// - On a full disk, events use reserved space. If that runs out or the journal does not open,
///   `keep` throws and reads are refused, except break-glass reads, which have a second journal.
package final class AccessLog: Sendable {
    private let opened: Result<AccessJournal, NodeError>
    var journal: AccessJournal {
        get throws { try opened.get() }
    }
    /// The journal's last batch when it was opened; 0: none.
    private let begunAt: UInt64
    private let reserve: AccessReserve
    let commits: AccessCommits
    private let group: GroupCommit<[NewEvent]>
    private let emergencies: EmergencyReads
    private let beside: OfflineAuditSpool
    private let folder: String
    private let restored: String
    /// Path of the marker that exists until a restored node has caught up with the ledger.
    private let behind: String
    private let space: SpaceGuard
    private let commitMs: UInt64?
    private let clock: @Sendable () -> UInt64
    /// Opened on first use, so a node without reads has none.
    private let map = Mutex<AccessMap?>(nil)
    /// Whether the map is too far behind to wait for, as after a restore: backups omit it.
    private let isLate = Atomic(false)
    private let trouble = Mutex<String?>(nil)
    private let allowance = Mutex(RateLimiter())
    /// Limits the refusals that each other member adds to a patient's list.
    private let refusals = Mutex<[Identifier: RateLimiter]>([:])

    /// Anybody can fail to log in, so these events are limited: 4,096 at once, then one a second.
    let failedLogIns = Mutex(RateLimiter(atOnce: 4_096))
    /// Set once, by a service that watches events as they are stored.
    package let watcher = Mutex<AuditWatcher?>(nil)

    /// An event's assumed size in a group commit, in bytes: one with 64 records.
    private static let receiptBytes = 1_536
    private static let pauseMs: UInt64 = 1_000
    /// Retry delay after a failure, such as an unreachable ordering node.
    private static let retryMs: UInt64 = 5_000
    /// Most batches folded during startup; this many take seconds.
    private static let batchesAtStart: UInt64 = 1_000

    package init(_ commits: AccessCommits, _ configuration: NodeConfiguration) throws {
        let identity = commits.identity
        let directory = configuration.directory
        self.commits = commits
        clock = commits.clock
        commitMs = configuration.accessCommitMs
        folder = directory.accessMap
        restored = directory.accessRestored
        behind = directory.restored
        space = SpaceGuard(
            path: directory.path, reserveBytes: configuration.reserveBytes / 4, clock: clock)
        reserve = AccessReserve(in: directory.access)
        let network = identity.genesis.digest
        let seal = AccessSeal(identity)
        beside = OfflineAuditSpool(directory, seal)
        let place = configuration.emergencyJournal ?? directory.emergency
        let room = AccessReserve(
            in: place, name: "reads-reserve", fullBytes: AccessReserve.emergencyBytes)
        let isOnOneDisk = configuration.emergencyJournal == nil
        let found: Result<AccessJournal, NodeError>
        do {
            found = .success(
                try AccessJournal(
                    directory: directory.accessLog, network: network, seal: seal,
                    makeRoom: { [reserve] in reserve.giveBack() },
                    isFree: { !isOnOneDisk || !AccessLog.isForEmergencies(place, room) }))
        } catch { found = .failure(AccessLog.lost) }
        opened = found
        begunAt = (try? found.get())?.last ?? 0
        emergencies = EmergencyReads(in: place + "/reads", reserve: room) {
            try AccessJournal(directory: $0, network: network, seal: seal) { room.giveBack() }
        }
        let thread = SerialThread("cairn.receipts")
        group = GroupCommit(delays: false) { jobs in
            try await withTaskExecutorPreference(thread) {
                try await AccessLog.append(jobs.flatMap { $0 }, to: found.get())
            }
        }
        // Open the map now: once the journal grows, a map from another journal could pass.
        if begunAt > 0 || FileSystem.exists(folder) {
            // If a full disk keeps the map from opening, assume that it is empty.
            let batch = (try? current(isFolded: false).head.batch) ?? 0
            let isLate = begunAt > batch + AccessLog.batchesAtStart
            self.isLate.store(isLate, ordering: .releasing)
            if !isLate { FailureLog.attempt("updating the access log's map") { try current() } }
        }
        close()
    }

    /// Whether the remaining disk space was released for emergencies and is reserved for them.
    private static func isForEmergencies(_ place: String, _ reserve: AccessReserve) -> Bool {
        guard reserve.isOpened || !FileSystem.exists(place + "/reserve"),
            let free = FileSystem.freeBytes(at: place)
        else { return false }
        return free <= UInt64(AccessReserve.emergencyBytes)
    }

    /// Why roots are not being committed, or events are missing; `nil` if all is well.
    package var problem: String? {
        if case .failure(let error) = opened { return error.message }
        if isLate.load(ordering: .acquiring) { return AccessLog.late.message }
        return trouble.withLock { $0 } ?? beside.problem
    }

    // MARK: Writing

    /// Durably stores a request's audit events; an `AccessTrail.Keep`.
    ///
    /// - Throws: `NodeError`: `storageFull`, `busy`, or `unavailable` after a disk failure.
    package func keep(_ request: AccessRequest, _ notes: [AccessNote]) async throws {
        let now = clock()
        let parts = notes.flatMap { $0.parts }
        try allowance.withLock {
            try $0.take(parts.count, of: request.caller, at: commits.identity.member)
        }
        let events = parts.map { NewEvent($0, of: request, atMs: now) }
        if request.caller.member == commits.identity.member {
            return try await keep(events: events)
        }
        try await keep(bounded(events.map { try $0.receipt }))
    }

    /// Durably stores audit events that are already built.
    package func keep(_ receipts: [WireAccessReceipt]) async throws {
        try await keep(events: receipts.map { NewEvent($0) })
    }

    private func keep(events: [NewEvent]) async throws {
        guard !events.isEmpty else { return }
        do {
            try await group.submit(events, sizeBytes: events.count * AccessLog.receiptBytes)
        } catch {
            let receipts = try events.map { try $0.receipt }
            if emergencies.takes(receipts, atMs: clock()),
                (try? await emergencies.keep(receipts)) != nil
            {
                return
            }
            throw AccessLog.refusal(error)
        }
        watcher.withLock { $0 }?.notify(events)
    }

    /// Stores events forwarded by another member, in order. Throws while the disk is nearly full,
    /// so they wait at the sender.
    package func keep(told receipts: [WireAccessReceipt]) async throws {
        try space.check()
        // Each event also contains the forwarded one.
        let bytes = AccessLog.receiptBytes + WireSignedToldRead.readBytesMax
        let events = bounded(receipts).map { NewEvent($0) }
        try await group.submit(events, sizeBytes: events.count * bytes)
        watcher.withLock { $0 }?.notify(events)
    }

    /// Stops other members from flooding a patient's list with refusals: those over the rate limit
    /// are stored without their patient. Reads MUST all be listed, or many would hide the next.
    private func bounded(_ receipts: [WireAccessReceipt]) -> [WireAccessReceipt] {
        receipts.map { receipt in
            guard receipt.kind == AccessNote.Kind.refusal.rawValue,
                let member = Identifier(receipt.member), member != commits.identity.member,
                let subject = Identifier(receipt.subject)
            else { return receipt }
            let isRoom = refusals.withLock { $0[member, default: .ofPatient].takes(1, of: subject) }
            guard !isRoom else { return receipt }
            var receipt = receipt
            receipt.subject = [UInt8]().field
            receipt.records = []
            return receipt
        }
    }

    private static func refusal(_ error: any Error) -> NodeError {
        switch error {
        case let error as NodeError: error
        case VaultError.busy:
            NodeError(
                .busy, "too many reads are waiting for their audit events to be stored",
                hint: "try again in a second")
        default:
            NodeError(
                .unavailable,
                "the read is refused because its audit event cannot be stored: \(error)",
                hint: "check the node's disk, then restart the node")
        }
    }

    /// Blocks on the disk.
    private static func append(
        _ events: [NewEvent], to journal: AccessJournal
    ) async throws {
        try journal.append(events: events)
    }

    // MARK: The ledger

    /// Commits roots to the ledger until cancelled. Blocking.
    package func run() async {
        for reserve in [reserve, emergencies.reserve] { reserve.fill() }
        // The first commit is due a minute early, so that by default the node commits the last
        // run's remaining events at startup.
        var due = ContinuousClock.now + .milliseconds(commitMs ?? 0) - .seconds(60)
        var committed: (batch: UInt64, height: UInt64)?
        // By a timer, because another process may spool events.
        while !Task.isCancelled {
            let pauseMs = min(commitMs ?? AccessLog.pauseMs, AccessLog.pauseMs)
            try? await Task.sleep(for: .milliseconds(pauseMs))
            // Events that cannot be written to the disk yet are retried in the next round.
            FailureLog.attempt("moving break-glass audit events") {
                try emergencies.move { try journal.append($0) }
            }
            beside.move { try journal.append($0) }
            guard let batch = (try? journal)?.last else { continue }
            for reserve in [reserve, emergencies.reserve] { reserve.fill() }
            FailureLog.attempt("updating the access log's map") { try catchUp() }
            guard let commitMs else { continue }
            guard ContinuousClock.now >= due else {
                // Update the map now, while the events are still in memory.
                FailureLog.attempt("updating the access log's map") { try self.current() }
                continue
            }
            let current = (batch, commits.engine.heads.height)
            if let committed, committed == current, !FileSystem.exists(restored) { continue }
            var nextMs = commitMs
            do {
                _ = try await commit()
                committed = current
                trouble.withLock { $0 = nil }
            } catch {
                trouble.withLock { $0 = error.nodeMessage }
                nextMs = AccessLog.retryMs
            }
            if FileSystem.exists(restored) { nextMs = min(nextMs, AccessLog.retryMs) }
            due = ContinuousClock.now + .milliseconds(nextMs)
        }
    }

    /// Commits a root over all events so far, and returns their number.
    package func commit() async throws -> UInt64 {
        // Until a restored node has caught up, the ledger may have newer roots than it knows.
        let hasCaughtUp = !FileSystem.exists(behind)
        let (head, isKnown, isRestarted) = try folded { map in
            let head = try map.head
            let known = try commits.known().flatMap { Digest($0.root) }
            return (head, known == head.root, try known.map { try !map.had($0) } ?? false)
        }
        guard head.receipts > 0 else { return 0 }
        if !isKnown { try await commits.submit(head, isRestarted: isRestarted) }
        if hasCaughtUp, FileSystem.exists(restored) { try FileSystem.remove(restored) }
        return head.receipts
    }

    /// Closes the map, after `run` has ended.
    package func close() {
        map.withLock { map in
            map?.close()
            map = nil
        }
    }

    // MARK: The map

    /// Runs `body` on the map after folding in the whole journal. Blocking.
    func folded<Answer: Sendable>(
        _ body: (AccessMap) throws -> Answer
    ) throws -> Answer {
        guard !isLate.load(ordering: .acquiring) else { throw AccessLog.late }
        // Outside the lock, so that a long read blocks nobody.
        return try body(current())
    }

    private func current(isFolded: Bool = true) throws -> AccessMap {
        try map.withLock { known in
            let map = try known ?? open()
            known = map
            if isFolded { try fold(into: map) }
            return map
        }
    }

    /// Folds the backlog that startup skipped; years of reads take hours. Blocking.
    private func catchUp() throws {
        guard isLate.load(ordering: .acquiring) else { return }
        _ = try current()
        isLate.store(Task.isCancelled, ordering: .releasing)
    }

    private func open() throws -> AccessMap {
        // If the journal does not open, throw and leave the map unchanged.
        _ = try journal
        try space.check()
        if let store = try? RocksLedgerStore(directory: folder) {
            let map = AccessMap(store)
            // The journal may have been replaced with an older one.
            if let head = try? map.head, head.batch <= begunAt { return map }
            map.close()
        }
        FileSystem.removeTree(folder)
        return AccessMap(try RocksLedgerStore(directory: folder))
    }

    private func fold(into map: AccessMap) throws {
        let before = try map.head.batch
        guard let last = try journal.last, last > before else { return }
        try space.check()
        var folding = AccessFolding(
            into: map, known: try commits.known()?.receipts, begunAt: begunAt)
        if let recent = try journal.takeRecent(after: before) {
            for batch in recent { try folding.add(batch) }
            return try folding.finish()
        }
        try journal.forEach(from: try map.position(ofBatch: before)) { batch in
            if batch.number > before { try folding.add(batch) }
            // Stop early at shutdown; the next start resumes.
            return !isLate.load(ordering: .acquiring) || !Task.isCancelled
        }
        try folding.finish()
    }

    // MARK: Reading

    /// The number of the newest event, or 0. If the journal does not open, the ledger's count.
    package var count: UInt64 { (try? journal)?.count ?? (try? commits.known())?.receipts ?? 0 }

    /// The events after a number, oldest first. Blocking.
    package func receipts(after number: UInt64, limit: Int) throws -> [WireAccessReceipt] {
        guard try journal.last != nil, number < .max else { return [] }
        return try folded { map in
            guard let first = try map.batch(holding: number + 1) else { return [] }
            var found = [WireAccessReceipt]()
            try journal.forEach(from: first) { batch in
                let later = batch.receipts.filter { $0.number > number }
                found += try later.prefix(limit - found.count).map { try $0.receipt }
                return found.count < limit
            }
            return found
        }
    }

    /// The number of events before a time. Blocking.
    package func count(beforeMs ms: UInt64) throws -> UInt64 {
        // Times increase with the numbers, unless a clock was set back.
        try bisect(from: 0, below: try journal.count) {
            try receipts(after: $0, limit: 1).first?.atMs ?? ms >= ms
        }
    }

    /// A patient's audit events, newest first. Blocking.
    ///
    /// - Parameters:
    ///   - before: the previous page's `nextBefore`.
    ///   - isLast: whether to stop after this event.
    ///   - isWanted: filters the page, but not the total.
    package func receipts(
        of subject: Identifier, newest count: Int, before: UInt64? = nil,
        until isLast: (WireAccessReceipt) -> Bool = { _ in false },
        where isWanted: (WireAccessReceipt) throws -> Bool = { _ in true }
    ) throws -> Page {
        guard try journal.last != nil else { return Page() }
        let key = AccessChain.key(of: subject.bytes)
        return try folded { map in
            var page = Page()
            page.total = try map.access(of: key).count
            var ordinal = page.total
            if let before { ordinal = min(ordinal, before > 0 ? before - 1 : 0) }
            var reader = Reader(journal: try journal, map: map)
            while page.receipts.count < count, ordinal > 0 {
                let receipt = try reader.read(key, ordinal).receipt
                if try isWanted(receipt) { page.receipts.append(receipt) }
                ordinal = isLast(receipt) ? 0 : ordinal - 1
            }
            page.nextBefore = ordinal > 0 ? ordinal + 1 : nil
            return page
        }
    }
}
