import CairnKit

/// Works off `UnfiledRecords`, so that a record has its patient in whatever order it was written.
final class LateFiler: PrimaryWorker, BlockObserver, HealthSource {
    private enum Job: Hashable {
        case drain, sweep
        /// One whose filing has failed.
        case record(Identifier)
    }

    /// Records that are filed concurrently, and so share blocks.
    private static let recordsAtOnce = 64

    private let access: AccessControl
    private let jobs: RetryQueue<Job>
    /// Records that only a privacy officer can have filed.
    private let refused = Mutex(Set<Identifier>())
    private var records: Records { access.records }

    init(_ context: NodeContext) {
        access = context.access
        jobs = RetryQueue("late-filing", context.services)
    }

    func note(_ blocks: [ExecutedBlock]) {
        if !records.unfiled.isSettled { jobs.add(.drain) }
    }

    func run(_ environment: WorkerEnvironment) async {
        records.unfiled.watch(true)
        defer { records.unfiled.watch(false) }
        await withTaskExecutorPreference(SerialThread("cairn.filing")) {
            await jobs.run(startingWith: [.drain]) { job in
                // A restored node may hold records that were erased since.
                guard environment.servesRecords() else { return jobs.add(job, after: .seconds(1)) }
                switch job {
                case .record(let record): try await file(record)
                case .sweep: try await sweep()
                case .drain:
                    await records.unfiled.drain { due, needsSweep in
                        await file(Array(due))
                        guard needsSweep else { return }
                        do { try await sweep() } catch { jobs.add(.sweep) }
                    }
                }
            }
        }
    }

    private func sweep() async throws {
        // An earlier release's index lacks references until it is upgraded.
        if records.index.reindexing.state.upgrade != nil { jobs.add(.sweep, after: .seconds(10)) }
        await file(try records.index.unfiled().map(\.row.record))
    }

    private func file(_ all: [Identifier]) async {
        for first in stride(from: 0, to: all.count, by: Self.recordsAtOnce) where !Task.isCancelled
        {
            _ = await Array(all[first...].prefix(Self.recordsAtOnce)).concurrentMap { record in
                do { try await self.file(record) } catch { self.jobs.add(.record(record)) }
            }
        }
    }

    private func file(_ record: Identifier) async throws {
        do {
            try await access.fileLate(record)
        } catch let error as NodeError where error.code == .forbidden {
            refused.withLock { _ = $0.insert(record) }
        }
    }

    var healthWarnings: [String] {
        while let record = refused.withLock({ $0.first }) {
            let found = FailureLog.attempt("looking up an unfiled record") {
                try records.index.found(record: record)
            }
            if let found, found.data.subject == nil, !found.row.deleted {
                return [
                    "some records are not filed under their patients; "
                        + "a privacy officer must run `cairn label renew`"
                ]
            }
            refused.withLock { _ = $0.remove(record) }
        }
        return []
    }
}

extension LateFiler: PendingWriteObserver {
    func notePending(_ transactions: [UnverifiedTransaction]) { note([]) }
}
