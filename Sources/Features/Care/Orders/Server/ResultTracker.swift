import CairnKit

/// An order with results that nobody has acknowledged.
struct PendingResult: Sendable {
    let order: FoundRecord
    /// Who must acknowledge them; `nil` for another member's order.
    let requester: Identifier?
    let results: [FoundRecord]
    /// When the oldest critical one among them was written, in ms since 1970.
    let criticalMs: UInt64?

    /// When the newest one was written.
    var reportedMs: UInt64 { UInt64(clamping: results.map(\.row.lastUpdatedMs).max() ?? 0) }

    func isReadable(by reader: RecordReader) throws -> Bool {
        try reader.mayRead(order) && results.contains(where: reader.mayRead)
    }
}

/// Finds the results that await acknowledgement.
///
/// It reads as the node, because a result must also escalate when its only reader is away, and
/// because a home page would otherwise leave an audit event for every order that needs nothing.
/// Whatever is shown to a person is read again through their own reader. Nothing is stored: all of
/// it follows from the records.
final class ResultTracker: Sendable {
    private struct OrderFacts: Sendable {
        let requester: Identifier?
        let acknowledged: Set<String>
        let isTest: Bool
        /// Entered in error, or completed by other software: only a critical result still counts.
        let isClosedElsewhere: Bool
    }

    private struct ResultFacts: Sendable {
        let orderIDs: [String]
        let valueIDs: [String]
        let isCritical: Bool
        let isPlaceholder: Bool
    }

    /// The result of the last search. Facts are cached by `ResultPart.key`, so a version is opened
    /// once.
    private struct Snapshot: Sendable {
        var orders: [String: OrderFacts] = [:]
        var results: [String: ResultFacts] = [:]
        var pending: [PendingResult] = []
        /// The digest of the catalogue by which the facts were judged.
        var catalogue: Digest?
        var freshUntil = ContinuousClock.now
        /// Why a version could not be read.
        var failure: (any Error)?
    }

    /// The limit on the newest candidate orders of each kind: more than a large hospital has
    /// pending.
    private static let ordersMax = 5_000
    /// Orders whose results one query finds.
    private static let batchOrders = 500
    /// For this long after an order was closed, any further result for it is detected.
    private static let closedDays = 3
    /// For this long, a revised result is detected. Older closed orders count as imported history.
    private static let recentDays = 30
    /// A search result is cached for this multiple of the search's duration, to bound its CPU
    /// share.
    private static let reuseFactor = 10

    let access: AccessControl
    private let last = Mutex(Snapshot())
    private let turns = KeyedMutex()
    private let failures: RetryQueue<String>

    init(_ access: AccessControl) {
        self.access = access
        failures = RetryQueue("pending-results", access.services)
    }

    private var records: Records { access.records }

    /// Serializes the console's changes to one order, so that each sees the one before. It also
    /// invalidates the cached search, because a user expects to see what they have just written.
    func changing<Result>(order id: String, _ change: () async throws -> Result) async rethrows
        -> Result
    {
        let turn = await turns.take(["ServiceRequest/\(id)"])
        defer {
            last.withLock { $0.freshUntil = .now }
            turn.end()
        }
        return try await change()
    }

    /// Critical ones first, then the oldest.
    func pending() async throws -> [PendingResult] {
        let turn = await turns.take(["look"])
        defer { turn.end() }
        var before = last.withLock { $0 }
        var next = Snapshot()
        let start = ContinuousClock.now
        guard start >= before.freshUntil else { return before.pending }
        next.catalogue = access.testCatalogue.digest
        if next.catalogue != before.catalogue {
            before.orders = [:]
            before.results = [:]
        }
        let orders = try candidates(beside: before.pending)
        for first in stride(from: 0, to: orders.count, by: ResultTracker.batchOrders) {
            let batch = orders[first...].prefix(ResultTracker.batchOrders)
            try await look(at: Array(batch), before, &next)
        }
        await failures.attempt("look") { if let failure = next.failure { throw failure } }
        next.pending.sort {
            ($0.criticalMs ?? .max, $0.reportedMs) < ($1.criticalMs ?? .max, $1.reportedMs)
        }
        next.freshUntil = .now + (ContinuousClock.now - start) * ResultTracker.reuseFactor
        last.withLock { [next] in $0 = next }
        return next.pending
    }

    /// Open orders, lately closed ones, those with a revised result, and what was pending before.
    private func candidates(beside known: [PendingResult]) throws -> [FoundRecord] {
        let now = access.clock()
        let recent = DateMatch.within(days: ResultTracker.recentDays, of: now)
        let closed = IndexClause.status(["completed", "revoked", RecordStatus.enteredInError])
        let revised = IndexClause.status(ResultPart.revisedStatuses + ResultPart.withdrawnStatuses)
        let kinds: [[IndexClause]] = [
            [.status(Order.openStatuses), .hasResult(.isReported)],
            [
                closed, .date(parameter: "authored", anyOf: [recent]),
                .lastUpdated(anyOf: [.within(days: ResultTracker.closedDays, of: now)]),
            ],
        ]
        var found = try known.compactMap { try records.index.found(record: $0.order.row.record) }
        for clauses in kinds {
            let query = IndexQuery(
                type: "ServiceRequest", clauses: clauses, sort: .lastUpdatedDescending,
                limit: ResultTracker.ordersMax)
            found += try records.index.rows(query, in: .whole)
        }
        for type in ResultPart.types {
            let query = IndexQuery(
                type: type, clauses: [revised, .lastUpdated(anyOf: [recent])],
                sort: .lastUpdatedDescending, limit: ResultTracker.ordersMax)
            let ids = try records.index.orderIDs(of: records.index.rows(query, in: .whole))
            found += try ids.compactMap {
                try records.index.found(type: "ServiceRequest", fhirID: $0)
            }
        }
        var seen = Set<Identifier>()
        return found.filter { !$0.row.deleted && seen.insert($0.row.record).inserted }
    }

    private func look(
        at orders: [FoundRecord], _ before: Snapshot, _ next: inout Snapshot
    ) async throws {
        var results: [String: [Identifier: FoundRecord]] = [:]
        for type in ResultPart.types {
            let query = IndexQuery(
                type: type, clauses: [.basedOn(orders.map(\.row.fhirID))], limit: .max)
            for found in try records.index.rows(query, in: .whole) {
                guard let facts = await facts(ofResult: found.row, before, &next) else { continue }
                var parts = [found]
                for id in facts.valueIDs {
                    guard let value = try records.index.found(type: "Observation", fhirID: id),
                        !value.row.deleted
                    else { continue }
                    parts.append(value)
                }
                for part in parts
                where await self.facts(ofResult: part.row, before, &next)?.isPlaceholder == false {
                    for id in facts.orderIDs { results[id, default: [:]][part.row.record] = part }
                }
            }
        }
        for order in orders {
            guard let parts = results[order.row.fhirID]?.values,
                let facts = await facts(ofOrder: order, before, &next), facts.isTest
            else { continue }
            let open = parts.filter { !facts.acknowledged.contains(ResultPart.key($0.row)) }
            var criticalMs: UInt64?
            for part in open {
                // Making a critical value final must not postpone its escalation.
                var version = Optional(part.row)
                while let row = version, !facts.acknowledged.contains(ResultPart.key(row)),
                    await self.facts(ofResult: row, before, &next)?.isCritical == true
                {
                    criticalMs = min(criticalMs ?? .max, UInt64(clamping: row.lastUpdatedMs))
                    version = try records.index.version(record: row.record, row.version - 1)
                }
            }
            guard !open.isEmpty, criticalMs != nil || !facts.isClosedElsewhere else { continue }
            next.pending.append(
                PendingResult(
                    order: order, requester: facts.requester, results: open, criticalMs: criticalMs)
            )
        }
    }

    /// `nil` for a version that cannot be opened now. The failure hides no other version, and is
    /// reported and retried.
    private func reading<Facts>(_ next: inout Snapshot, _ read: () async throws -> Facts) async
        -> Facts?
    {
        do { return try await read() } catch {
            if (error as? NodeError)?.code != .gone { next.failure = error }
            return nil
        }
    }

    private func facts(
        ofResult row: VersionRow, _ before: Snapshot, _ next: inout Snapshot
    ) async -> ResultFacts? {
        let key = ResultPart.key(row)
        if let known = next.results[key] ?? before.results[key] {
            next.results[key] = known
        } else {
            next.results[key] = await reading(&next) {
                let part = try await access.part(records.open(row, for: .rule, isDecided: true))
                return ResultFacts(
                    orderIDs: part.orderIDs, valueIDs: part.valueIDs, isCritical: part.isCritical,
                    isPlaceholder: part.isPlaceholder)
            }
        }
        return next.results[key]
    }

    private func facts(
        ofOrder found: FoundRecord, _ before: Snapshot, _ next: inout Snapshot
    ) async -> OrderFacts? {
        let key = ResultPart.key(found.row)
        if let known = before.orders[key] {
            next.orders[key] = known
        } else {
            next.orders[key] = await reading(&next) {
                let order = try Order(
                    await records.open(found.row, for: .rule, isDecided: true), access.testCatalogue
                )
                return try OrderFacts(
                    requester: await order.requester(in: records), acknowledged: order.acknowledged,
                    isTest: !order.departments.isEmpty,
                    isClosedElsewhere: order.status == RecordStatus.enteredInError
                        || order.status == "completed" && order.acknowledgements.isEmpty)
            }
        }
        return next.orders[key]
    }
}
