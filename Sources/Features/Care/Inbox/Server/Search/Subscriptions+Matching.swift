import CairnKit

/// Finds the versions that match a subscription's search.
extension Subscriptions {
    /// The writes up to the start of one scan for matches.
    struct Writes {
        let revision: UInt64
        let outbox: OutboxSnapshot
        /// The records written in the blocks after a height, and the last of these blocks.
        var blocks: [UInt64: (records: [Identifier], last: UInt64)] = [:]
        lazy var pending = outbox.transactions
        lazy var pendingIDs = Set(pending.map(\.id))

        init(_ records: Records) async throws {
            revision = try records.revision
            outbox = try await records.outboxSnapshot()
        }
    }

    private typealias Match = (row: VersionRow, subject: Identifier?)

    /// One scan ends after this many blocks or records.
    private static let lookMax = 4_000
    /// Records in one query of the index.
    private static let candidatesMax = 500
    /// Copies arrive in any order, so at least this many of those already reported are remembered.
    static let copiesMax = 10_000

    /// - Parameter writes: shared by all subscriptions in one scan.
    func match(
        _ id: Identifier, _ entry: Entry, _ search: SubscriptionSearch,
        _ writes: inout Writes
    ) async throws {
        let arrivals = access.shares.arrivals.height
        let newest = writes.outbox.height
        guard entry.revision != writes.revision || entry.arrivals != arrivals else { return }
        // Copies are still matched during an outage. Only their delivery waits.
        guard let reader = try reader(for: entry)?.unattended.ignoringLease else {
            return try end(id)
        }
        // A suspension is temporary, so what is written meanwhile must not count as hidden.
        if let hold = access.hold(on: reader.request.caller.person) { throw hold }
        let (current, previous) = try await search.matchers(reader)
        let first = min(entry.kept.height, newest)
        var (records, last) = try writes.blocks[first] ?? written(after: first, upTo: newest)
        writes.blocks[first] = (records, last)
        let pending = try unexamined(last == newest ? writes.pending : [], entry, adding: &records)
        let isComplete = last == newest && records.count < Self.lookMax
        var ahead = entry.options.ahead
        let own = try await versions(of: records, current) { place in
            if let rank = pending[place.transaction] { return last + 1 + rank }
            let isNew = (first + 1..<last + 1).contains(place.height)
            return isNew && !ahead.contains(place.transaction.shortID) ? place.height : nil
        }
        if last == newest, !ahead.isEmpty { ahead.formIntersection(writes.outbox.shortIDs) }
        ahead.formUnion(own.map(\.transaction).filter { pending[$0] != nil }.map(\.shortID))
        var found = own.map(\.match)
        var mayMiss = try stride(from: 0, to: records.count, by: Self.candidatesMax).contains {
            try current.mayMiss([.record(anyOf: Array(records[$0...].prefix(Self.candidatesMax)))])
        }
        var progress = entry.kept
        var hasMore = false
        if entry.arrivals != arrivals, access.shares.mayHaveCopies {
            let copies = try newCopies(current, &progress)
            found += copies
            mayMiss = try mayMiss || current.mayMiss(entry.kept.recentCopies)
            hasMore = copies.count == Self.lookMax
        }
        var matches = [Match]()
        for match in found where try await triggers(match.row, search.topic, previous) {
            matches.append(match)
        }
        let saves = mayMiss || !found.isEmpty || last >= entry.savedHeight + Self.savedBlocks
        try change(id, saves: saves) {
            if mayMiss { $0.options.omissions.insert(.chains) }
            $0.kept.height = last
            $0.options.ahead = ahead
            $0.revision = isComplete ? writes.revision : nil
            $0.examined = isComplete ? writes.pendingIDs : $0.examined.union(pending.keys)
            $0.arrivals = hasMore ? nil : arrivals
            $0.searchProblem = nil
            if progress.seenMs > $0.kept.seenMs { $0.options.omissions.insert(.oldCopies) }
            $0.kept.copies = progress.copies
            $0.kept.seenMs = progress.seenMs
            for (row, subject) in matches {
                let notice = Notice(
                    kind: .written, atMs: UInt64(clamping: row.lastUpdatedMs),
                    about: "\(row.record)/\(row.version)")
                $0.kept.append(PatientNotification(notice: notice, subject: subject))
            }
        }
        if !isComplete || hasMore { work.step() }
    }

    /// Ranks the next pending transactions that a search has not seen, and adds their records.
    private func unexamined(
        _ pending: [UnverifiedTransaction], _ entry: Entry, adding records: inout [Identifier]
    ) throws -> [Digest: UInt64] {
        guard !pending.isEmpty else { return [:] }
        var ranks = [Digest: UInt64]()
        var all = Set(records)
        for transaction in pending
        where all.count < Self.lookMax && !entry.examined.contains(transaction.id)
            && !entry.options.ahead.contains(transaction.id.shortID)
        {
            ranks[transaction.id] = UInt64(ranks.count)
            let written = try RecordsCommand.writes(transaction.intent.command).map(\.record)
            all.formUnion(written.filter { !NodeRecords.contains($0) })
        }
        records = Array(all)
        return ranks
    }

    private func written(after first: UInt64, upTo newest: UInt64) throws -> (
        records: [Identifier], last: UInt64
    ) {
        var records = Set<Identifier>()
        var last = first
        while last < newest, last - first < Self.lookMax, records.count < Self.lookMax {
            last += 1
            for case .written(let record) in try access.happenings.at(last).map(\.what) {
                records.insert(record)
            }
        }
        return (Array(records), last)
    }

    /// This member's matching versions, in the order in which they were written.
    ///
    /// - Parameter rank: orders the versions; `nil` leaves one out.
    private func versions(
        of records: [Identifier], _ matcher: SearchMatcher, rank: (Records.Place) -> UInt64?
    ) async throws -> [(rank: UInt64, transaction: Digest, match: Match)] {
        var all = [(rank: UInt64, transaction: Digest, match: Match)]()
        for start in stride(from: 0, to: records.count, by: Self.candidatesMax) {
            let some = Array(records[start...].prefix(Self.candidatesMax))
            let among: [IndexClause] = [.record(anyOf: some), CopyMark.absent]
            let matching = Set(try matcher.matches(among).map(\.row))
            for found in try matcher.visible(among)
            where found.row.version > 1 || matching.contains(found.row) {
                for (row, place) in try access.records.index.places(of: found.row.record) {
                    guard let rank = rank(place) else { continue }
                    if !matching.contains(row) {
                        guard row != found.row, try await matcher.matches(version: row) else {
                            continue
                        }
                    }
                    all.append((rank, place.transaction, (row, found.data.subject)))
                }
            }
        }
        return all.sorted {
            ($0.rank, $0.match.row.version, $0.match.row.lastUpdatedMs)
                < ($1.rank, $1.match.row.version, $1.match.row.lastUpdatedMs)
        }
    }

    /// Other members' matching records that were written since `seenMs`, and not yet reported.
    private func newCopies(_ matcher: SearchMatcher, _ kept: inout WireSubscription) throws
        -> [Match]
    {
        let since = Int64(clamping: kept.seenMs)
        let all = try matcher.matches(kept.recentCopies)
            .sorted { $0.row.lastUpdatedMs < $1.row.lastUpdatedMs }
        let told = Set(kept.copies)
        let new = all.filter { !told.contains(WireToldCopy($0.row)) }.prefix(Self.lookMax)
        kept.copies += new.map { WireToldCopy($0.row) }
        if kept.copies.count > 2 * Self.copiesMax {
            let told = Set(kept.copies)
            let rows = all.map(\.row).filter { told.contains(WireToldCopy($0)) }
            // Copies that wait for the next scan must stay within the searched time range.
            let waiting = all.first { !told.contains(WireToldCopy($0.row)) }?.row.lastUpdatedMs
            let oldest = min(
                rows.dropLast(Self.copiesMax).last?.lastUpdatedMs ?? since, waiting ?? .max)
            kept.seenMs = UInt64(clamping: oldest)
            kept.copies = rows.filter { $0.lastUpdatedMs >= oldest }.map { WireToldCopy($0) }
        }
        return new.map { ($0.row, $0.data.subject) }
    }

    private func triggers(_ row: VersionRow, _ topic: SiteTopic?, _ previous: SearchMatcher?)
        async throws -> Bool
    {
        guard let topic else { return true }
        guard let before = try access.records.index.version(record: row.record, row.version - 1),
            !before.deleted
        else {
            return topic.interactions.contains("create")
                && (previous == nil || topic.passesOnCreate)
        }
        guard topic.interactions.contains("update") else { return false }
        return try await previous?.matches(version: before) ?? true
    }
}

extension WireSubscription {
    fileprivate var recentCopies: [IndexClause] {
        let since = Int64(clamping: seenMs)
        let recent = DateMatch(.greaterOrEqual, lowMs: since, highMs: since)
        return [.lastUpdated(anyOf: [recent]), .not(CopyMark.absent)]
    }
}
