import CairnKit

/// Runs one import at a time, and remembers the last results until the node stops.
final class ImportService: BackgroundWorker {
    struct Job {
        enum Status {
            case running(progress: String)
            case complete(LoadSummary)
            case failed(any Error)
        }

        let id = Identifier.random()
        let person: Identifier
        let startedMs: UInt64
        fileprivate(set) var status = Status.running(progress: "queued")
        /// Finishing it cancels the job.
        fileprivate let cancellation = AsyncStream.makeStream(of: Void.self)

        fileprivate var isRunning: Bool { if case .running = status { true } else { false } }
    }

    private static let jobsMax = 16
    private let jobs = Mutex([Job]())
    private let queue = AsyncStream.makeStream(of: (Job, ImportRun).self)

    func start(_ run: ImportRun) throws -> Identifier {
        try jobs.withLock { jobs in
            guard !jobs.contains(where: \.isRunning) else {
                throw NodeError(.busy, "another import is running", hint: "wait for it to end")
            }
            let job = Job(person: run.origin.caller.person, startedMs: run.handlers.clock())
            queue.continuation.yield((job, run))
            jobs = jobs.suffix(Self.jobsMax - 1) + [job]
            return job.id
        }
    }

    func job(_ id: String, of person: Identifier) throws -> Job {
        let found = jobs.withLock { $0.first { $0.id.description == id && $0.person == person } }
        guard let found else {
            throw NodeError(
                .notFound, "you have no import with this id, or the node has restarted since",
                hint: "start the import again; nothing is stored twice")
        }
        return found
    }

    /// Stops and forgets it. What it has stored stays.
    func cancel(_ job: Job) {
        job.cancellation.continuation.finish()
        jobs.withLock { $0.removeAll { $0.id == job.id } }
    }

    func run(_ environment: WorkerEnvironment) async {
        for await (job, run) in queue.stream {
            await withTaskGroup { group in
                group.addTask { await self.perform(run, as: job.id) }
                group.addTask { for await _ in job.cancellation.stream {} }
                await group.next()
                group.cancelAll()
            }
        }
    }

    private func perform(_ run: ImportRun, as id: Identifier) async {
        let status: Job.Status
        do {
            status = .complete(
                try await run.load { progress in
                    update(id) { $0.status = .running(progress: progress) }
                })
        } catch {
            status = .failed(error)
        }
        update(id) { $0.status = status }
    }

    private func update(_ id: Identifier, _ change: (inout Job) -> Void) {
        jobs.withLock { jobs in
            if let index = jobs.firstIndex(where: { $0.id == id }) { change(&jobs[index]) }
        }
    }
}
