import CairnKit

/// Applies a `PeerRule` to each change at least once. Its queue is the ledger and the outbox: it
/// stores only a height and the ids of the records still to be handled.
final class RuleFollower: HealthSource, ReceiverSource {
    private struct Cursor: Codable, Equatable {
        var height: UInt64
        /// The records still to be handled, each with the last version that was handled.
        var owed: [Identifier: UInt32] = [:]
        /// The version that was handled of each record whose newest block may be still to come.
        var handled: [Identifier: UInt32] = [:]
    }

    static let declaration = StoreDeclaration("dicom-cursors")

    private let rule: any PeerRule
    private let key: Identifier
    private let store: FeatureStore<Cursor>
    /// A job is a record's id, or `nil` to scan for changes.
    private let jobs: RetryQueue<Identifier?>
    private let withheld = Mutex(Set<Identifier>())

    private static let pause = Duration.seconds(1)
    /// This many ids fit into one stored value. Further records wait in the ledger.
    private static let owedMax = 20_000
    /// Blocks without a change that a restart may have to read again.
    private static let unsavedBlocksMax: UInt64 = 1_000
    /// How often access to a withheld record is checked again, and for how long.
    private static let withholding = (pause: Duration.seconds(300), time: Duration.days(7))

    private var node: CairnNode { rule.link.node }

    /// A new rule starts with the next change.
    init(_ rule: any PeerRule) throws {
        let services = rule.link.node.services
        let digest = Digest.sha256(Array("\(rule.name) \(rule.link.title)".utf8))
        self.rule = rule
        key = try Identifier(field: digest.bytes.prefix(Identifier.size), of: "digest")
        store = try FeatureStore(Self.declaration, in: services[FeatureStores.self])
        // The name omits the AE title: anybody can read it, and callers are admitted by their AE
        // titles.
        jobs = RetryQueue(
            "dicom-\(rule.name)-\("\(key)".prefix(4))", services,
            pauses: Self.pause...(.seconds(60)))
        services.add(self, as: (any HealthSource).self, (any ReceiverSource).self)
        if node.role?.isPrimary ?? true { _ = try storedCursor() }
    }

    var healthWarnings: [String] {
        withheld.withLock(\.isEmpty)
            ? [] : ["\(jobs.status.name): the access rules withhold records; see the log"]
    }

    /// `DICOMSettings` lists the peer.
    func receivers() -> [Receiver] { [] }

    func receiversDidChange() { for record in withheld.withLock({ $0 }) { jobs.add(record) } }

    func run() async {
        guard await node.role?.waitUntilPrimary() ?? true else { return }
        var cursor = Cursor(height: 0)
        await jobs.retry(nil) { cursor = try storedCursor() }
        var saved = cursor
        var examined = Set<Digest>()
        await jobs.run(startingWith: [nil] + cursor.owed.keys.map { $0 }) { record in
            if let record {
                try await handle(record, &cursor)
            } else {
                try await findChanges(&cursor, &examined)
                jobs.add(nil, after: Self.pause)
            }
            guard cursor.owed != saved.owed || cursor.height > saved.height + Self.unsavedBlocksMax
            else { return }
            try store.write(cursor, as: key)
            saved = cursor
        }
    }

    private func storedCursor() throws -> Cursor {
        let tip = node.engine.head.tip.height
        let stored = try store.read(key)
        if let stored, stored.height <= tip { return stored }
        let cursor = Cursor(height: tip, owed: stored?.owed ?? [:])
        try store.write(cursor, as: key)
        return cursor
    }

    /// - Parameter examined: the pending transactions that need not be examined again.
    private func findChanges(_ cursor: inout Cursor, _ examined: inout Set<Digest>) async throws {
        let outbox = try await node.records.outboxSnapshot()
        while cursor.height < outbox.height {
            guard cursor.owed.count < Self.owedMax, !Task.isCancelled else { return }
            let batch = try node.reader.block(cursor.height + 1).map {
                try Batch(bytes: $0.batchBytes)
            }
            try note(
                batch?.submissions.flatMap { (try? Submission(bytes: $0))?.transactions ?? [] }
                    ?? [], &cursor)
            cursor.height += 1
        }
        // A system on site must not wait for the ledger during an outage.
        let pending = outbox.transactions
        try note(pending.filter { !examined.contains($0.id) }, &cursor)
        examined = Set(pending.map(\.id))
        if outbox.isEmpty { cursor.handled = [:] }
    }

    private func note(_ transactions: [UnverifiedTransaction], _ cursor: inout Cursor) throws {
        for transaction in transactions
        where transaction.intent.contract == Contracts.Name.records.rawValue {
            for write in (try? RecordsCommand.writes(transaction.intent.command)) ?? [] {
                guard let found = try node.records.index.found(record: write.record),
                    found.row.type == rule.resourceType, found.data.share == nil,
                    write.previous >= cursor.handled[write.record] ?? 0,
                    write.previous < found.row.version
                else { continue }
                cursor.owed[write.record] = cursor.owed[write.record] ?? write.previous
                jobs.add(write.record)
            }
        }
    }

    private func handle(_ record: Identifier, _ cursor: inout Cursor) async throws {
        if let version = cursor.owed[record],
            let found = try node.records.index.found(record: record), !found.row.deleted
        {
            let isApplied: Bool
            do { isApplied = try await rule.apply(to: found, since: version) } catch {
                throw AssociationError("\(rule.link.title): \(error.loggedReason)")
            }
            if !isApplied, withheld.withLock({ $0.insert(record).inserted }) {
                FailureLog.note(
                    "applying a DICOM rule",
                    AssociationError(
                        "the user of \(rule.link.title) may not export record \(record)"))
            }
            let ageMs = Int64(clamping: node.records.clock()) - found.row.lastUpdatedMs
            guard isApplied || ageMs > Self.withholding.time.signedMs else {
                return jobs.add(record, after: Self.withholding.pause)
            }
            cursor.handled[record] = found.row.version
        }
        cursor.owed[record] = nil
        withheld.withLock { _ = $0.remove(record) }
    }
}
