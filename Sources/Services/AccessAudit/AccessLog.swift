import KeyValue
import ChainStore
package import LedgerCore
package import LedgerRuntime
import NodeSupport
import Synchronization
import Vault

/// The trace of reads at this node: a receipt for each patient of whom a request came to know
/// something, or was refused.
///
/// Contract:
/// - `keep` returns once its receipts are durable; nothing of what was read MUST go out earlier.
/// - What has a number here stands under a root on the ledger a moment later, so that no list of a
///   patient's receipts can leave one out.
/// - On a full disk receipts go into space that was kept for them; where that is gone, or the
///   journal does not open, `keep` throws, and nothing is read but in an emergency, for which there
///   is a second journal.
package final class AccessLog: Sendable {
    private let opened: Result<AccessJournal, NodeError>
    var journal: AccessJournal {
        get throws { try opened.get() }
    }
    /// The journal's last batch when it was opened; 0: none.
    private let begunAt: UInt64
    private let reserve: AccessReserve
    private let commits: AccessCommits
    private let group: GroupCommit<[WireAccessReceipt]>
    private let emergencies: EmergencyReads
    private let beside: OfflineAuditSpool
    private let folder: String
    private let restored: String
    /// There while the whole folder is older than the ledger.
    private let behind: String
    private let space: SpaceGuard
    private let commitMs: UInt64?
    private let clock: @Sendable () -> UInt64
    /// Opened where it is needed first: a node that nobody reads at has none.
    private let map = Mutex<AccessMap?>(nil)
    /// Whether the map lacks so much that nobody waits for it: a backup has none.
    private let isLate = Atomic(false)
    private let trouble = Mutex<String?>(nil)
    private let allowance = Mutex(RateLimiter())
    /// What other members leave in each patient's list.
    private let guests = Mutex<[Guest: RateLimiter]>([:])

    /// Another member's people who ask here, or its node that tells of reads there.
    private struct Guest: Hashable {
        let member: Identifier
        let isTelling: Bool
    }

    /// What a receipt counts in a group, in bytes: with 64 records.
    private static let receiptBytes = 1_536
    private static let pauseMs: UInt64 = 1_000
    /// After a failure, such as an ordering node that is away.
    private static let retryMs: UInt64 = 5_000
    /// Batches that a start takes over at once: seconds.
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
        let (network, seal) = (identity.genesis.digest, AccessSeal(identity))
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
        // Later the journal may have grown past a map that followed another one.
        if begunAt > 0 || FileSystem.exists(folder) {
            // Where a full disk keeps it from being opened, it may lack everything.
            let batch = (try? current(isFolded: false).head.batch) ?? 0
            let isLate = begunAt > batch + AccessLog.batchesAtStart
            self.isLate.store(isLate, ordering: .releasing)
            if !isLate { _ = try? current() }
        }
        close()
    }

    /// Whether what is left of a disk was given back for emergencies, and is theirs alone.
    private static func isForEmergencies(_ place: String, _ reserve: AccessReserve) -> Bool {
        guard reserve.isOpened || !FileSystem.exists(place + "/reserve"),
            let free = FileSystem.freeBytes(at: place)
        else { return false }
        return free <= UInt64(AccessReserve.emergencyBytes)
    }

    /// Why no root gets onto the ledger, or not all receipts here; `nil` while all is well.
    package var problem: String? {
        if case .failure(let error) = opened { return error.message }
        if isLate.load(ordering: .acquiring) { return AccessLog.late.message }
        return trouble.withLock { $0 } ?? beside.problem
    }

    // MARK: Writing

    /// Makes receipts durable of what a request came to know; an `AccessTrail.Keep`.
    ///
    /// - Throws: `NodeError`: `storageFull`, `busy`, or `unavailable` after a failure of the disk.
    package func keep(_ request: AccessRequest, _ notes: [AccessNote]) async throws {
        let (now, parts) = (clock(), notes.flatMap(\.parts))
        try allowance.withLock {
            try $0.take(parts.count, of: request.caller, at: commits.identity.member)
        }
        try await keep(bounded(parts.map { WireAccessReceipt($0, of: request, atMs: now) }))
    }

    /// The same for receipts that no request leaves.
    package func keep(_ receipts: [WireAccessReceipt]) async throws {
        guard !receipts.isEmpty else { return }
        do {
            try await group.submit(receipts, sizeBytes: receipts.count * AccessLog.receiptBytes)
        } catch {
            if emergencies.takes(receipts, atMs: clock()),
                (try? await emergencies.keep(receipts)) != nil
            {
                return
            }
            throw AccessLog.refusal(error)
        }
    }

    /// Keeps what another member's node told, in its order; while the disk is nearly full, that
    /// waits there.
    package func keep(told receipts: [WireAccessReceipt]) async throws {
        try space.check()
        // Each has what was told beside its own.
        let bytes = AccessLog.receiptBytes + WireSignedToldRead.readBytesMax
        try await group.submit(bounded(receipts), sizeBytes: receipts.count * bytes)
    }

    /// Keeps other members from burying what was read of a patient under what they say, or ask in
    /// vain: what one leaves beyond its room is kept, and stands in no patient's list. What this
    /// node hands out always does.
    private func bounded(_ receipts: [WireAccessReceipt]) -> [WireAccessReceipt] {
        receipts.map { receipt in
            guard let member = Identifier(receipt.member), member != commits.identity.member,
                let subject = Identifier(receipt.subject),
                receipt.hasTold || receipt.kind != AccessNote.Kind.export.rawValue
            else { return receipt }
            let guest = Guest(member: member, isTelling: receipt.hasTold)
            let isRoom = guests.withLock { $0[guest, default: .ofPatient].takes(1, of: subject) }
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
        _ receipts: [WireAccessReceipt], to journal: AccessJournal
    ) async throws {
        try journal.append(receipts)
    }

    // MARK: The ledger

    /// Brings roots onto the ledger until it is cancelled. Blocking.
    package func run() async {
        for reserve in [reserve, emergencies.reserve] { reserve.fill() }
        var due = commitMs.map { ContinuousClock.now + .milliseconds($0) }
        while !Task.isCancelled {
            let pauseMs = min(commitMs ?? AccessLog.pauseMs, AccessLog.pauseMs)
            try? await Task.sleep(for: .milliseconds(pauseMs))
            // What the disk does not take yet is tried again.
            try? emergencies.move { try journal.append($0) }
            beside.move { try journal.append($0) }
            guard (try? journal)?.last != nil else { continue }
            for reserve in [reserve, emergencies.reserve] { reserve.fill() }
            try? catchUp()
            guard let commitMs, let time = due, ContinuousClock.now >= time else { continue }
            var nextMs = commitMs
            do {
                _ = try await commit()
                trouble.withLock { $0 = nil }
            } catch {
                let words = (error as? NodeError)?.message ?? "\(error)"
                trouble.withLock { $0 = words }
                nextMs = max(nextMs, AccessLog.retryMs)
            }
            due = ContinuousClock.now + .milliseconds(nextMs)
        }
    }

    /// Has the ledger keep a root over all that was read up to now; gives how many receipts that
    /// are.
    package func commit() async throws -> UInt64 {
        // Before that the ledger may have newer roots than this node knows.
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

    /// Lets go of the map, after `run` has ended.
    package func close() {
        map.withLock { map in
            map?.close()
            map = nil
        }
    }

    // MARK: The map

    /// Asks the map once it has all that the journal has. Blocking.
    func folded<Answer: Sendable>(
        _ body: (AccessMap) throws -> Answer
    ) throws -> Answer {
        guard !isLate.load(ordering: .acquiring) else { throw AccessLog.late }
        // Whoever reads long in it keeps nobody waiting.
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

    /// Takes over what the start left: years of reads take hours. Blocking.
    private func catchUp() throws {
        guard isLate.load(ordering: .acquiring) else { return }
        _ = try current()
        isLate.store(Task.isCancelled, ordering: .releasing)
    }

    private func open() throws -> AccessMap {
        // The map of a journal that does not open stays as it is.
        _ = try journal
        try space.check()
        if let store = try? RocksLedgerStore(directory: folder) {
            let map = AccessMap(store)
            // Somebody may have put an older journal in the place of the one that it followed.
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
        try journal.forEach(from: try map.position(ofBatch: before)) { batch in
            if batch.number > before { try folding.add(batch) }
            // A node that is stopped does not wait either: the next start goes on from there.
            return !isLate.load(ordering: .acquiring) || !Task.isCancelled
        }
        try folding.finish()
    }

    // MARK: Reading

    /// The number of the newest receipt; 0: there is none. The ledger has one as well.
    package var count: UInt64 { (try? journal)?.count ?? (try? commits.known())?.receipts ?? 0 }

    /// All receipts after a number, the oldest first. Blocking.
    package func receipts(after number: UInt64, limit: Int) throws -> [WireAccessReceipt] {
        guard try journal.last != nil, number < .max else { return [] }
        return try folded { map in
            guard let first = try map.batch(holding: number + 1) else { return [] }
            var found = [WireAccessReceipt]()
            try journal.forEach(from: first) { batch in
                found += batch.receipts.map(\.receipt).filter { $0.number > number }
                return found.count < limit
            }
            return Array(found.prefix(limit))
        }
    }

    /// How many receipts there are from before a time. Blocking.
    package func count(beforeMs ms: UInt64) throws -> UInt64 {
        // Times go up with the numbers, but where a clock was set back.
        var (low, high) = (UInt64(0), try journal.count)
        while low < high {
            let middle = (low + high) / 2
            let found = try receipts(after: middle, limit: 1).first
            if let found, found.atMs < ms { low = middle + 1 } else { high = middle }
        }
        return low
    }

    /// A patient's receipts, the newest first. Blocking.
    ///
    /// - Parameters:
    ///   - before: as the page before said it.
    ///   - isLast: whether none is wanted that is older than this one: none is read then.
    ///   - isWanted: the page has no others, which count in the total all the same.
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
