package import CairnKit

/// One member's EPCIS events and capture jobs. It checks no roles: its callers do.
package final class EventRepository: Sendable {
    let records: Records
    private unowned let services: FeatureServices
    /// Captures commit one at a time, so no event is stored twice, and none appears with a
    /// `recordTime` before one that a client has seen.
    private let commits = KeyedMutex()
    private let lastRecordTimeMs = Mutex<Int64>(0)

    init(records: Records, services: FeatureServices) {
        self.records = records
        self.services = services
    }

    /// Stores the new events of a document and its job in one ledger transaction.
    ///
    /// - Parameters:
    ///   - body: an EPCISDocument, an EPCISQueryDocument, one event or an array of events.
    ///   - consultsParticipants: `false` for events that record what the ledger has accepted.
    /// - Throws: `NodeError`; `badRequest` for an invalid document, and under `rollback` for an
    ///   invalid event.
    package func capture(
        _ body: [UInt8], by caller: Caller, behaviour: CaptureErrorBehaviour = .rollback,
        consultsParticipants: Bool = true
    ) async throws -> CaptureJob {
        var random = SystemRandomNumberGenerator()
        var job = CaptureJob(
            id: Identifier(using: &random).description, behaviour: behaviour, createdMs: nowMs)
        let document = try CaptureDocument(body)
        if behaviour == .rollback, let first = document.invalid.first {
            let others = document.invalid.count - 1
            throw NodeError.invalid(first.text + (others > 0 ? " (and \(others) more)" : ""))
        }
        job.errors = document.invalid
        let participants = consultsParticipants ? services.all((any CaptureParticipant).self) : []
        try await requireAuthor(caller)
        let seenMs = lastRecordTimeMs.withLock { $0 }
        var entries = try unknown(document.entries)
        job.duplicates = document.repeated + document.entries.count - entries.count
        let new = Set(entries.map(\.index))
        for entry in document.entries where !new.contains(entry.index) {
            job.effects[entry.index] = .duplicate
        }
        job.hasRecall = entries.contains { $0.event.disposition == "recalled" }
        for participant in participants where !entries.isEmpty {
            let effects = try await participant.admit(
                entries.map(\.event), behaviour: behaviour, by: caller)
            for (position, effect) in effects {
                let index = entries[position].index
                if effect.result == .refused {
                    job.errors.append(.init(event: index, reason: effect.detail, isInvalid: false))
                }
                job.effects[index] = effect.result == .refused ? nil : effect
            }
            entries = entries.enumerated().filter { effects[$0.offset]?.result != .refused }
                .map(\.element)
            if behaviour == .rollback, !job.success {
                entries = []
                job.effects = [:]
            }
        }
        job.errors.sort { $0.event < $1.event }
        let stored = try await commit(entries, document.context, &job, caller, checkedAtMs: seenMs)
        for participant in participants where !stored.isEmpty {
            await participant.captured(stored, by: caller)
        }
        return job
    }

    private var nowMs: Int64 { Int64(clamping: records.clock()) }

    /// Refuses a caller whose write would be refused, before participants do what cannot be undone.
    package func requireAuthor(_ caller: Caller) async throws {
        // Planning checks how the caller authenticated against the member's policy.
        _ = try await plan([], type: RepositoryRecord.jobType, id: "", nowMs, caller)
    }

    /// - Parameter checkedAtMs: the last record time when `entries` were found to be new.
    private func commit(
        _ entries: [CaptureDocument.Entry], _ context: LinkedDataContext, _ job: inout CaptureJob,
        _ caller: Caller, checkedAtMs: Int64
    ) async throws -> [EPCISEvent] {
        let turn = await commits.take([RepositoryRecord.eventsType])
        defer { turn.end() }
        let lastMs = lastRecordTimeMs.withLock { $0 }
        let new = lastMs == checkedAtMs ? entries : try unknown(entries)
        let timeMs = max(nowMs, lastMs + 1)
        defer { lastRecordTimeMs.withLock { $0 = timeMs } }
        job.duplicates += entries.count - new.count
        job.stored = new.count
        job.finishedMs = timeMs
        let json = try Response.jsonBytes(job.document)
        var writes = [
            try await plan(json, type: RepositoryRecord.jobType, id: job.id, timeMs, caller)
        ]
        for batch in EventBatch.batches(of: new, context) {
            // Four digits each, so that the batches of a document sort in its order.
            let id = "\(job.id)-\(1_000 + writes.count)"
            writes.append(
                try await plan(batch, type: RepositoryRecord.eventsType, id: id, timeMs, caller))
        }
        let committer = records.committer
        // The size of an event shows how many packs it lists.
        let isPrivate = new.contains { $0.event.channel != Execution.main }
        do {
            // If the client goes away, its retry must still wait for this transaction's block.
            try await withCancellationShield { [writes] in
                _ = try await Committer.$withholdsSizes.withValue(isPrivate) {
                    try await committer.commit(
                        writes,
                        intentBytes: committer.intentBytes(
                            writes, WriteRequest(caller: caller, reader: nil)),
                        stamps: [], caller: caller, idempotency: nil)
                }
            }
        } catch let refusal as LedgerRefusal {
            // Nothing here conflicts with another write, so there is no second attempt.
            var attempt = Int.max - 1
            try records.retry(refusal, attempt: &attempt)
            throw refusal
        }
        return new.map { EPCISEvent(json: $0.event.json, recordTimeMs: timeMs) }
    }

    private func plan(
        _ json: [UInt8], type: String, id: String, _ timeMs: Int64, _ caller: Caller
    ) async throws -> PlannedWrite {
        var random = SystemRandomNumberGenerator()
        let planner = try records.planner(WriteRequest(caller: caller, reader: nil))
        let target = Planner.Target(
            record: Identifier(using: &random), previous: 0, type: type, fhirID: id, position: 0,
            lastUpdatedMs: timeMs)
        var write = planner.write(
            target, resource: try RepositoryRecord.wrap(json, type: type), references: [])
        try await records.finish(&write, planner)
        return write
    }

    /// Those of the events that the repository does not have.
    private func unknown(_ entries: [CaptureDocument.Entry]) throws -> [CaptureDocument.Entry] {
        var known = Set<String>()
        for start in stride(from: 0, to: entries.count, by: IndexLimits.pageRowsMax) {
            let sought = entries[start...].prefix(IndexLimits.pageRowsMax).map(\.identity)
                .filter { !known.contains($0) }
            let clause = IndexClause.token(
                parameter: EventBatch.identityParameter, anyOf: sought.map { .noSystem(code: $0) })
            let query = IndexQuery(
                type: RepositoryRecord.eventsType, clauses: [clause], limit: .max)
            for found in try records.index.rows(query, in: .whole) {
                for entry in try records.index.ask({ try $0.entries(found.row.record) }) {
                    guard entry.parameter == EventBatch.identityParameter,
                        case .token(_, let identity) = entry.value
                    else { continue }
                    known.insert(identity)
                }
            }
        }
        return entries.filter { !known.contains($0.identity) }
    }

    // MARK: Jobs

    /// The JSON of a job.
    func job(_ id: String) async throws -> [UInt8] {
        guard let row = try records.index.current(type: RepositoryRecord.jobType, fhirID: id) else {
            throw NodeError(
                .notFound, "there is no capture job with this ID",
                hint: "GET /epcis/capture lists them")
        }
        return try RepositoryRecord.unwrap(try await records.open(row, for: .bookkeeping))
    }

    /// A page of jobs, newest first.
    func jobs(limit: Int, after cursor: String?) async throws -> (jobs: [[UInt8]], next: String?) {
        let query = IndexQuery(
            type: RepositoryRecord.jobType, sort: .lastUpdatedDescending, limit: limit,
            cursor: cursor)
        let page: IndexPage
        do {
            page = try records.index.ask { try $0.find(query) }
        } catch IndexError.cursorUnusable {
            throw NodeError.badPageToken
        }
        let stored = try await records.open(
            try page.rows.map { try records.index.found($0).row }, for: .bookkeeping)
        return (try stored.map(RepositoryRecord.unwrap), page.next)
    }
}

/// A service that acts on captured events, and may refuse them.
package protocol CaptureParticipant: Sendable {
    /// Called before anything is stored, with the valid events that the repository does not have,
    /// in the order of their document.
    ///
    /// What it does must be repeatable: after a crash the client sends the document again, and two
    /// clients may send it at once. Under `rollback` one refusal stores nothing, so it checks all
    /// events before it acts on any.
    ///
    /// - Returns: the effect or refusal of each, by position in `events`.
    func admit(
        _ events: [EPCISEvent], behaviour: CaptureErrorBehaviour, by caller: Caller
    ) async throws -> [Int: EventEffect]

    /// Called once events are durable. A crash may prevent the call.
    func captured(_ events: [EPCISEvent], by caller: Caller) async
}

extension CaptureParticipant {
    package func captured(_ events: [EPCISEvent], by caller: Caller) async {}
}
