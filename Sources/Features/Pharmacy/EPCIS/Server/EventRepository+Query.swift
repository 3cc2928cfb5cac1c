import CairnKit

/// Events that a query found.
struct EventPage: Sendable {
    struct Match: Sendable {
        let position: EventPosition
        /// A copy, so that the page does not keep whole batches in memory.
        let json: [UInt8]
        let recordTimeMs: Int64
        let context: LinkedDataContext

        var sizeBytes: Int { context.items.reduce(json.count) { $0 + $1.count } }
    }

    /// A page of large events ends early, here.
    static let bytesMax = 8 * 1024 * 1024

    var matches: [Match] = []
    var next: PageToken?
}

extension EventRepository {
    /// Batches that one question to the index returns; they are opened one by one.
    private static let batchesAtOnce = 256

    /// The events that match standard query parameters, up to a limit.
    ///
    /// - Throws: `NodeError.badRequest` for an unknown parameter.
    package func events(
        matching parameters: [(String, String)], limit: Int = 1_000
    ) async throws -> [EPCISEvent] {
        var events: [EPCISEvent] = []
        var token: [(String, String)] = []
        while events.count < limit {
            var query = try EventQuery(parameters + token)
            query.perPage = min(limit - events.count, EventQuery.perPageMax)
            let page = try await page(query)
            events += try page.matches.map {
                EPCISEvent(
                    json: try JSONDocument(parsing: $0.json).root, recordTimeMs: $0.recordTimeMs)
            }
            guard let next = page.next else { break }
            token = [("nextPageToken", next.description)]
        }
        return events
    }

    /// Merges batches in the order of their first events, until no later batch can change the page.
    func page(_ query: EventQuery) async throws -> EventPage {
        if let most = query.countMax, query.start == nil { try await require(query, atMost: most) }
        let before = query.start?.count ?? 0
        let limit = min(query.perPage, query.countLimit - before)
        var page = EventPage()
        guard limit > 0 else { return page }
        // The first match that does not fit on the page.
        var beyond: EventPosition?
        try await forEachBatch(query) { batch, row in
            var first: EventPosition?
            for (index, json) in batch.events.enumerated() {
                let event = EPCISEvent(json: json, recordTimeMs: row.lastUpdatedMs)
                let time = query.isByEventTime ? event.eventTimeMs : event.recordTimeMs
                let position = EventPosition(
                    key: query.isDescending ? -time : time, batch: row.fhirID, index: index)
                first = min(first ?? position, position)
                guard query.start.map({ position > $0.last }) ?? true,
                    beyond.map({ position < $0 }) ?? true,
                    query.filters.allSatisfy({ $0.matches(event, batch.context) })
                else { continue }
                page.matches.append(
                    .init(
                        position: position, json: Array(json.rawBytes),
                        recordTimeMs: row.lastUpdatedMs, context: batch.context))
            }
            page.matches.sort { $0.position < $1.position }
            var bytes = 0
            let fitting = page.matches.prefix(limit).prefix { match in
                defer { bytes += match.sizeBytes }
                return bytes < EventPage.bytesMax
            }.count
            if fitting < page.matches.count {
                beyond = page.matches[fitting].position
                page.matches.removeSubrange(fitting...)
            }
            guard let beyond, let first else { return true }
            return (first.key, first.batch) < (beyond.key, beyond.batch)
        }
        let count = before + page.matches.count
        if beyond != nil, count < query.countLimit, let last = page.matches.last {
            page.next = PageToken(last: last.position, count: count)
        }
        return page
    }

    private func require(_ query: EventQuery, atMost most: Int) async throws {
        var count = 0
        try await forEachBatch(query) { batch, row in
            count += batch.events.count { json in
                let event = EPCISEvent(json: json, recordTimeMs: row.lastUpdatedMs)
                return query.filters.allSatisfy { $0.matches(event, batch.context) }
            }
            return count <= most
        }
        guard count > most else { return }
        throw NodeError(
            .tooLarge, "more than \(most) events match",
            hint: "narrow the query, or raise maxEventCount")
    }

    /// Visits the batches that may have matches after the query's start, while `visit` says so.
    private func forEachBatch(
        _ query: EventQuery, _ visit: (EventBatch, VersionRow) -> Bool
    ) async throws {
        let time = SortKey(
            query.isByEventTime ? .ranges([EventBatch.timeParameter]) : .lastUpdated,
            isDescending: query.isDescending, isSingleValued: true)
        var plan = IndexQuery(
            type: RepositoryRecord.eventsType, clauses: query.filters.compactMap(\.clause),
            sort: .keys([time, SortKey(.fhirId, isSingleValued: true)]), limit: Self.batchesAtOnce)
        if let start = query.start { plan.clauses.append(query.reaches(start.last.key)) }
        repeat {
            let found = try records.index.page([plan], in: .whole)
            for row in found.found.map(\.row) {
                try Task.checkCancellation()
                // Of many batches with one time, those on earlier pages need not be opened again.
                if let last = query.start?.last, row.fhirID < last.batch,
                    try !records.index.ask({
                        try $0.holds([query.reaches(last.key + 1)], for: row.record)
                    })
                {
                    continue
                }
                let batch = try EventBatch(
                    try RepositoryRecord.unwrap(try await records.open(row, for: .bookkeeping)))
                guard visit(batch, row) else { return }
            }
            plan.cursor = found.nextCursor
        } while plan.cursor != nil
    }
}

extension EventQuery {
    /// Holds for batches with an event at or after a key of this order.
    fileprivate func reaches(_ key: Int64) -> IndexClause {
        let relation: Comparison.Relation = isDescending ? .lessOrEqual : .greaterOrEqual
        let range = [relation.ofRanges(isDescending ? -key : key)]
        return isByEventTime
            ? .date(parameter: EventBatch.timeParameter, anyOf: range) : .lastUpdated(anyOf: range)
    }
}
