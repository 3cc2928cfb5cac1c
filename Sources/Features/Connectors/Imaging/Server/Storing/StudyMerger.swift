import CairnKit

/// Merges the instances of addenda into their ImagingStudies, many in one version.
final class StudyMerger: PrimaryWorker, AddendumMerger {
    /// A stored study that is receiving instances, so that it is not parsed for each.
    struct Growing: Sendable {
        let study: Study
        let uids: Set<String>
    }

    private enum Job: Hashable {
        /// Finds the addenda that were left unmerged when the node stopped.
        case scan
        case merge(Identifier)
    }

    private struct State {
        var growing: [Identifier: Growing] = [:]
        var failing = Set<Identifier>()
        /// `nil` unless this node is its member's primary.
        var attempts: Int?
    }

    private let access: AccessControl
    private let jobs: RetryQueue<Job>
    private let state = Watched(State())

    /// While a series arrives, its study gets a version this often.
    private static let delay = Duration.seconds(2)
    /// As long as a write waits for the ordering service.
    private static let waitMax = Duration.seconds(10)
    /// The limit on addenda that are merged in one transaction.
    private static let addendaMax = 1_000

    private var records: Records { access.records }

    init(_ context: NodeContext) {
        access = context.access
        jobs = RetryQueue("imaging", context.services)
    }

    /// A study in this version. It stays in memory until its next merge.
    func growing(_ row: VersionRow) async throws -> Growing {
        if let known = state.withLock({ $0.growing[row.record] }), known.study.row == row {
            return known
        }
        let study = try Study(try await records.open(row, for: .rewrite, isDecided: true))
        let listed = study.json.items("series").flatMap { $0.items("instance") }
        let growing = Growing(study: study, uids: Set(listed.compactMap { $0["uid"]?.string }))
        state.withLock { if $0.attempts != nil { $0.growing[row.record] = growing } }
        schedule(row.record)
        return growing
    }

    func schedule(_ study: Identifier) { jobs.add(.merge(study), after: Self.delay) }

    /// Has all studies with addenda merged at once, and returns them.
    @discardableResult
    private func scheduleAll() throws -> Set<Identifier> {
        let all = try StudyAddendum.find([StudyAddendum.anyTag], records)
        let studies = Set(all.compactMap(\.row.addendumTo))
        for study in studies { jobs.add(.merge(study)) }
        return studies
    }

    func mergeNow() async throws {
        var left = try scheduleAll().flatMap { try StudyAddendum.find(of: $0, records) }.map(\.row)
        let end = ContinuousClock.now + Self.waitMax
        while !Task.isCancelled, ContinuousClock.now < end {
            let (attempts, failing) = state.withLock { ($0.attempts, $0.failing) }
            left = try left.filter {
                try $0.addendumTo.map(failing.contains) == false
                    && records.index.current(record: $0.record) == $0
            }
            guard attempts != nil, !left.isEmpty else { return }
            await state.wait(atMost: end - .now) { $0.attempts == attempts }
        }
    }

    func run(_ environment: WorkerEnvironment) async {
        state.withLock { $0.attempts = 0 }
        await jobs.run(startingWith: [.scan]) { job in
            guard environment.servesRecords() else {
                throw NodeError(.unavailable, "this node is catching up after a restore")
            }
            guard case .merge(let study) = job else {
                try scheduleAll()
                return
            }
            var isMerged = false
            defer { noteAttempt(study, isMerged: isMerged) }
            try await merge(study)
            isMerged = true
        }
    }

    private func noteAttempt(_ study: Identifier, isMerged: Bool) {
        state.change { state in
            state.growing[study] = nil
            state.attempts? += 1
            if isMerged { state.failing.remove(study) } else { state.failing.insert(study) }
        }
    }

    private func merge(_ record: Identifier) async throws {
        guard let first = try StudyAddendum.find(of: record, records).first?.row.record else {
            return
        }
        try await access.services[ImportWorker.self].addFiles(to: record, from: first) { author in
            let all = try await StudyAddendum.all(of: record, records)
            let addenda = Array(all.prefix(Self.addendaMax))
            guard !addenda.isEmpty else { return }
            if all.count > addenda.count { jobs.add(.merge(record)) }
            var entries = addenda.map(\.mergedEntry)
            if let study = try records.index.found(record: record), !study.row.deleted,
                study.row.type == Study.type, study.data.share == nil,
                let next = try addenda.merged(
                    into: await records.open(study.row, for: .rewrite).parsed(), study, records)
            {
                entries.append(.updating(study.row.reference, with: next, etag: study.row.etag))
            }
            _ = try await BundleProcessor(records, WriteRequest(caller: author, reader: nil))
                .transaction(
                    JSONObject.transaction(entries).bytes, files: [:])
        }
    }
}
