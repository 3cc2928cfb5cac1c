import AccessAudit
import AccessPolicy
import FeatureKit
import Identity
import LedgerCore
import NodeSupport
import Notifications
import RecordStore
import SearchIndex

/// Finds the versions that match a subscription's search.
extension Subscriptions {
    /// The records written in the blocks after a height, and the last of these blocks.
    typealias Writes = [UInt64: (records: [Identifier], last: UInt64)]
    private typealias Match = (row: VersionRow, subject: Identifier?)

    /// Blocks, or records, after which one look ends.
    private static let lookMax = 4_000
    /// Records in one query of the index.
    private static let candidatesMax = 500
    /// Copies arrive in any order, so at least this many of those already reported are remembered.
    static let copiesMax = 10_000

    /// - Parameter writes: shared by the subscriptions of one look.
    func match(
        _ id: Identifier, _ entry: Entry, _ search: SubscriptionSearch, upTo newest: UInt64,
        _ writes: inout Writes
    ) async throws {
        let arrivals = access.shares.arrivals.height
        guard entry.kept.height != newest || entry.arrivals != arrivals else { return }
        // During an outage copies are matched all the same, and wait at delivery.
        guard let reader = try listener(for: entry.kept)?.unattended.heard else {
            return try end(id)
        }
        // A suspension is temporary, so what is written meanwhile must not count as hidden.
        if let hold = access.hold(on: reader.request.caller.person) { throw hold }
        let (current, previous) = try await search.matchers(reader)
        let first = min(entry.kept.height, newest)
        let (records, last) = try writes[first] ?? written(after: first, upTo: newest)
        writes[first] = (records, last)
        var found = try await versions(of: records, in: first + 1..<last + 1, current)
        var mayMiss = try stride(from: 0, to: records.count, by: Self.candidatesMax).contains {
            try current.mayMiss([.record(anyOf: Array(records[$0...].prefix(Self.candidatesMax)))])
        }
        var (progress, hasMore) = (entry.kept, false)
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
            ($0.arrivals, $0.searchProblem) = (hasMore ? nil : arrivals, nil)
            if progress.seenMs > $0.kept.seenMs { $0.options.omissions.insert(.oldCopies) }
            ($0.kept.copies, $0.kept.seenMs) = (progress.copies, progress.seenMs)
            for (row, subject) in matches {
                let notice = Notice(
                    kind: .written, atMs: UInt64(clamping: row.lastUpdatedMs),
                    about: "\(row.record)/\(row.version)")
                $0.kept.append(PatientNotification(notice: notice, subject: subject))
            }
        }
        if last < newest || hasMore { work.step() }
    }

    private func written(after first: UInt64, upTo newest: UInt64) throws -> Writes.Value {
        var (records, last) = (Set<Identifier>(), first)
        while last < newest, last - first < Self.lookMax, records.count < Self.lookMax {
            last += 1
            for case .written(let record) in try access.happenings.at(last).map(\.what) {
                records.insert(record)
            }
        }
        return (Array(records), last)
    }

    /// This member's matching versions in some blocks, in the order in which they were written.
    private func versions(
        of records: [Identifier], in heights: Range<UInt64>, _ matcher: SearchMatcher
    ) async throws -> [Match] {
        var all = [(height: UInt64, match: Match)]()
        for start in stride(from: 0, to: records.count, by: Self.candidatesMax) {
            let some = Array(records[start...].prefix(Self.candidatesMax))
            let among: [IndexClause] = [.record(anyOf: some), CopyMark.absent]
            let matching = Set(try matcher.matches(among).map(\.row))
            for found in try matcher.visible(among)
            where found.row.version > 1 || matching.contains(found.row) {
                for (row, place) in try access.records.index.places(of: found.row.record)
                where heights.contains(place.height) {
                    if !matching.contains(row) {
                        guard row != found.row, try await matcher.matches(version: row) else {
                            continue
                        }
                    }
                    all.append((place.height, (row, found.data.subject)))
                }
            }
        }
        return all.sorted {
            ($0.height, $0.match.row.version, $0.match.row.lastUpdatedMs)
                < ($1.height, $1.match.row.version, $1.match.row.lastUpdatedMs)
        }.map(\.match)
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
            // Those that wait for the next look must stay in reach.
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
