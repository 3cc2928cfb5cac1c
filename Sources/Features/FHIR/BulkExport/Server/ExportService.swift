import CairnKit

/// The export jobs of a node: queues them, runs them, and removes them.
///
/// After a restart, finished jobs are as they were and unfinished ones run again.
final class ExportService: Sendable {
    private struct State {
        /// Oldest first.
        var jobs: [ExportJob] = []
        var queue: [ExportJob] = []
    }

    private let access: AccessControl
    private let store: ExportStore
    private let state = Watched(State())

    private static let missing = NodeError(
        .notFound, "you have no export with this id",
        hint: "it may have expired or been deleted; start a new export")

    init(_ context: NodeContext) throws {
        access = context.access
        store = try ExportStore(context)
        let jobs = try store.recover().map { ExportJob($0, store, access) }
        state.withLock { $0 = State(jobs: jobs, queue: jobs.filter { $0.expiresMs == nil }) }
    }

    /// Queues a job.
    ///
    /// - Throws: `NodeError.busy` where the person or the node has too many unfinished ones.
    func start(_ request: ExportRequest, by requester: AccessRequest, url: String, base: String)
        throws
        -> ExportJob
    {
        let job = ExportJob(
            StoredExport(
                id: .random(), request: request, requester: .init(requester), url: url, base: base,
                transactionMs: access.clock()), store, access)
        let admission = state.change { state -> Result<ExportJob?, NodeError> in
            let own = state.jobs.filter { $0.requester.caller.person == requester.caller.person }
            guard own.count(where: { $0.expiresMs == nil }) < ExportLimits.unfinishedPerPersonMax
            else { return .failure(Self.busy("you have", ExportLimits.unfinishedPerPersonMax)) }
            guard state.jobs.count(where: { $0.expiresMs == nil }) < ExportLimits.unfinishedMax
            else { return .failure(Self.busy("this node has", ExportLimits.unfinishedMax)) }
            state.jobs.append(job)
            guard own.count >= ExportLimits.keptPerPersonMax else { return .success(nil) }
            return .success(own.first { $0.expiresMs != nil })
        }
        if let oldest = try admission.get() { remove(oldest) }
        do { try job.save() } catch {
            remove(job)
            throw error
        }
        state.change { $0.queue.append(job) }
        return job
    }

    private static func busy(_ who: String, _ limit: Int) -> NodeError {
        NodeError(
            .busy, "\(who) \(limit) unfinished exports, which is the limit",
            hint: "try again when one has finished or been cancelled")
    }

    /// A job of the caller's.
    ///
    /// - Throws: `NodeError.notFound`, also for somebody else's.
    func job(_ id: String, of caller: Caller) throws -> ExportJob {
        let id = Identifier(hex: id)
        guard let job = state.withLock({ $0.jobs.first { $0.id == id } }), job.belongs(to: caller)
        else { throw ExportService.missing }
        return job
    }

    /// Cancels a job and destroys its files.
    func remove(_ job: ExportJob) {
        state.withLock { state in
            state.jobs.removeAll { $0 === job }
            state.queue.removeAll { $0 === job }
        }
        job.discard(because: ExportService.missing)
    }

    /// Runs the blocking work of a request off the cooperative threads.
    func offThread<Result: Sendable>(_ work: @Sendable () async throws -> Result) async rethrows
        -> Result
    {
        try await withTaskExecutorPreference(SerialThread("cairn.export.request")) {
            try await work()
        }
    }
}

extension ExportService: BackgroundWorker {
    func run(_ environment: WorkerEnvironment) async {
        await withTaskGroup(of: Void.self) { group in
            for _ in 0..<ExportLimits.runningMax {
                group.addTask(executorPreference: SerialThread("cairn.export")) {
                    await self.work(environment)
                }
            }
            group.addTask(executorPreference: SerialThread("cairn.export.expiry")) {
                await self.sweep()
            }
        }
    }

    private func work(_ environment: WorkerEnvironment) async {
        while !Task.isCancelled {
            await state.wait { $0.queue.isEmpty }
            guard let job = state.withLock({ $0.queue.isEmpty ? nil : $0.queue.removeFirst() })
            else { continue }
            do {
                try await Task.sleep(until: job.startsAt, clock: .continuous)
                while !environment.servesRecords() {
                    try await Task.sleep(for: ExportLimits.startDelay)
                }
                try await ExportRun(job, access).run()
                try job.complete()
            } catch {
                // The node stops, and the job runs again at its next start.
                if Task.isCancelled { return }
                job.discard(because: ExportService.failure(error))
            }
        }
    }

    /// The status of a job that has failed. It is never a transient one, which clients would poll
    /// again.
    private static func failure(_ error: any Error) -> NodeError {
        let known = error as? NodeError
        if let known, known.code == .forbidden { return known }
        let cause = known?.message ?? "internal error (\(type(of: error)))"
        return NodeError(
            known?.code == .storageFull ? .storageFull : .damaged, "the export failed: \(cause)",
            hint: "start a new export; if that fails too, tell the node's operator")
    }

    private func sweep() async {
        while !Task.isCancelled {
            removeExpired()
            try? await Task.sleep(for: ExportLimits.sweepInterval)
        }
    }

    func removeExpired() {
        let nowMs = access.clock()
        for job in state.withLock({ $0.jobs }) where job.expiresMs ?? .max <= nowMs { remove(job) }
    }
}

extension ExportService: ErasureParticipant {
    func erase(_ records: [Identifier], for erasure: Digest) throws {
        let erased = Set(records)
        let patients = try records.compactMap(access.records.index.current(record:))
            .filter { $0.type == "Patient" }.map(\.fhirID)
        for job in state.withLock({ $0.jobs })
        where job.mayHold(erased) || job.request.patients?.isDisjoint(with: patients) == false {
            try store.jobs.remove(job.id)
            job.discard(
                because: NodeError(
                    .gone, "this export was removed because a record in it was erased",
                    hint: "start a new export"))
        }
    }
}
