import CairnKit

/// One export: its request, its progress, and the lists of the versions in its files.
final class ExportJob: Sendable {
    enum Status: Sendable {
        case queued
        case running(resources: Int)
        case complete([ExportFile])
        case failed(NodeError)
    }

    private struct State {
        var status = Status.queued
        var files: [ExportFile] = []
        /// Records that may be in the files that are being written.
        var pending = Set<Identifier>()
        var expiresMs: UInt64?

        var isDiscarded: Bool { if case .failed = status { true } else { false } }
    }

    let requester: AccessRequest
    let startsAt = ContinuousClock.now + ExportLimits.startDelay
    private let stored: StoredExport
    private let store: ExportStore
    private let access: AccessControl
    private let state: Mutex<State>
    /// Held while the store is changed, so that nothing is written after a job was discarded.
    private let writing = Mutex(())

    init(_ stored: StoredExport, _ store: ExportStore, _ access: AccessControl) {
        self.stored = stored
        self.store = store
        self.access = access
        requester = stored.requester.request(at: access.member)
        state = Mutex(
            State(
                status: stored.expiresMs == nil ? .queued : .complete(stored.files),
                files: stored.files, expiresMs: stored.expiresMs))
    }

    var id: Identifier { stored.id }
    var request: ExportRequest { stored.request }
    var url: String { stored.url }
    var base: String { stored.base }
    var transactionMs: UInt64 { stored.transactionMs }
    var status: Status { state.withLock { $0.status } }

    /// When the job is removed, in ms since 1970; `nil` while it is unfinished.
    var expiresMs: UInt64? { state.withLock { $0.expiresMs } }

    /// Whether a caller is the requester: the same person, through the same application.
    func belongs(to caller: Caller) -> Bool {
        let owner = requester.caller
        return caller.person == owner.person && caller.scope?.client == owner.scope?.client
            && caller.scope?.patient == owner.scope?.patient
    }

    // MARK: Progress

    /// - Throws: `CancellationError` once the job was discarded or the node stops.
    func report(resources: Int) throws {
        try Task.checkCancellation()
        try state.withLock { state in
            guard !state.isDiscarded else { throw CancellationError() }
            state.status = .running(resources: resources)
        }
    }

    /// Announces a record before it is opened. An erasure destroys a record's keys first, so it
    /// either finds the record here or has already made it unreadable.
    func willOpen(_ record: Identifier) { state.withLock { _ = $0.pending.insert(record) } }

    /// Makes the request durable. Blocking, as are the next three.
    func save() throws { try write { try store.jobs.write(stored, as: id) } }

    func add(_ file: ExportFile, of versions: [ExportedVersion]) throws {
        try write {
            try store.lists.write(versions, as: file.list)
            state.withLock { state in
                state.files.append(file)
                state.pending.subtract(versions.map(\.record))
            }
        }
    }

    func complete() throws {
        try write {
            var done = stored
            done.files = state.withLock { $0.files }
            done.expiresMs = access.clock() + ExportLimits.lifetimeMs
            try store.jobs.write(done, as: id)
            state.withLock { [done] in
                $0 = State(
                    status: .complete(done.files), files: done.files, expiresMs: done.expiresMs)
            }
        }
    }

    /// Removes the job from the store and stops it. The first reason stays as its status.
    func discard(because reason: NodeError) {
        let expiresMs = access.clock() + ExportLimits.lifetimeMs
        writing.withLock { _ in
            let before = state.withLock { $0 }
            guard !before.isDiscarded else { return }
            state.withLock {
                $0 = State(status: .failed(reason), expiresMs: before.expiresMs ?? expiresMs)
            }
            FailureLog.attempt("removing an export") { () -> Void? in
                try store.jobs.remove(id)
                return try before.files.map(\.list).forEach(store.lists.remove)
            }
        }
    }

    private func write(_ change: () throws -> Void) throws {
        // An export must not take the space that writes of records need.
        do { try access.records.committer.space.checkForOthers() } catch {
            throw NodeError(.storageFull, "the node's disk has too little free space")
        }
        try writing.withLock { _ in
            if case .failed(let reason) = status { throw reason }
            try change()
        }
    }

    /// Whether any of these records may be in its files; true if a file's list is unreadable.
    func mayHold(_ records: Set<Identifier>) -> Bool {
        let (files, isPending) = state.withLock {
            ($0.files, !$0.pending.isDisjoint(with: records))
        }
        return isPending
            || files.contains { file in
                FailureLog.attempt("reading an export's list of records") {
                    try versions(in: file)
                }?
                .contains { records.contains($0.record) } ?? true
            }
    }

    func versions(in file: ExportFile) throws -> [ExportedVersion] {
        if let versions = try store.lists.read(file.list) { return versions }
        if case .failed(let reason) = status { throw reason }
        throw NodeError(.damaged, "a file of this export is missing", hint: "start a new export")
    }
}
