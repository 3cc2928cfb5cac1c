import CairnKit

/// Two Patients that may be one person, and that nobody has decided about.
struct QueuedPair: Sendable {
    let one: IndexedPatient
    let other: IndexedPatient
    let comparison: Comparison
    let grade: MatchGrade
}

/// Finds the pairs that staff should look at.
///
/// It works only when somebody asks for the queue, so that loads cost nothing, and then compares
/// the Patients that changed since. It keeps ids in memory, and a `SavedQueue` across a clean
/// stop. A pair is checked again whenever it is read.
final class ReviewQueue: Sendable {
    private struct State {
        var scores: [PatientPair: Double] = [:] {
            didSet {
                ranked = nil
                scoreChanges += 1
            }
        }
        /// The pairs of `scores`, the likeliest first; `nil` until they are sorted again.
        var ranked: [PatientPair]?
        var scoreChanges = 0
        /// The Patients that were written since the last pass began; `nil` if all are to compare.
        var changed: Set<Identifier>?
        /// One Patient of each pair that only a link or a decision keeps out of the queue. Those
        /// can end without a write to either Patient, so these are compared again after a start.
        var settled = Set<Identifier>()
        /// The matching that the last pass used.
        var revision: String?
        var comparedPatients = 0
        /// The numbers of the pass that was last asked for, and of the last one finished.
        var asked = 0
        var finished = 0
        var hasFailed = false
        /// Until this time, the last pass is recent enough for a brief view of the queue.
        var recentUntil = ContinuousClock.now
    }

    /// The one job: comparing the Patients that have changed.
    private struct Pass: Hashable {}

    private let links: PatientLinks
    private let state = Watched(State())
    private let passes: RetryQueue<Pass>

    /// Keeps a thousand copies of one test patient from making a million pairs.
    private static let pairsPerPatient = 5
    /// Passes that brief views of the queue start take at most a twentieth of the time.
    private static let pauseFactor = 20

    init(_ links: PatientLinks, _ services: FeatureServices) {
        self.links = links
        passes = RetryQueue("patient-matching", services)
        FailureLog.attempt("restoring the identity review") { try restore() }
        links.access.records.index.observe { [state] changes in
            let patients = changes.filter { $0.row.type == "Patient" }.map(\.row.record)
            if !patients.isEmpty { state.withLock { $0.changed?.formUnion(patients) } }
        }
    }

    /// How many Patients were compared with their neighbours since the start.
    var comparedPatients: Int { state.withLock { $0.comparedPatients } }

    /// What comparisons depend on apart from the Patients: a release's rules, and the index's
    /// entries, which an upgrade replaces without reporting a change.
    private var revision: String {
        let isUpgrading = links.access.records.index.reindexing.state.upgrade != nil
        return "\(Installation.release)/\(isUpgrading)"
    }

    /// Has the changed Patients compared, and waits for that at most so long.
    ///
    /// - Parameter isGlance: whether a recent pass will do.
    /// - Returns: whether the queue is complete.
    func refresh(waiting limit: Duration, isGlance: Bool = false) async -> Bool {
        let wanted = state.change { state in
            let isRecent = state.finished == state.asked && ContinuousClock.now < state.recentUntil
            if !isGlance || !isRecent { state.asked += 1 }
            return state.asked
        }
        passes.add(Pass())
        await state.wait(atMost: limit) { $0.finished < wanted }
        return links.index.isComplete && state.withLock { $0.finished >= wanted && !$0.hasFailed }
    }

    /// The first pairs of which a reader may see both Patients, the likeliest first. Two people
    /// appear once, however many linked Patients they have. It audits nothing.
    func pairs(for reader: RecordReader, atMost count: Int) throws -> [QueuedPair] {
        let all = rankedPairs()
        let scope = reader.scope
        return try reader.records.index.ask { index in
            try index.judging("Patient", in: scope) { admits in
                try first(count, of: all, admits: admits)
            }
        }
    }

    /// It sorts outside the lock, for which each write of a Patient waits.
    private func rankedPairs() -> [PatientPair] {
        let known = state.withLock { $0 }
        if let ranked = known.ranked { return ranked }
        let sorted = known.scores.sorted { ($1.value, $0.key) < ($0.value, $1.key) }
        let ranked = sorted.map(\.key)
        state.withLock { if $0.scoreChanges == known.scoreChanges { $0.ranked = ranked } }
        return ranked
    }

    private func first(_ count: Int, of all: [PatientPair], admits: (Identifier) throws -> Bool)
        throws -> [QueuedPair]
    {
        var found = [QueuedPair]()
        var places = [PatientPair: Int]()
        for pair in all where found.count < count {
            guard try admits(pair.first), try admits(pair.second) else { continue }
            guard let (queued, people) = try pending(pair) else {
                state.withLock { $0.scores[pair] = nil }
                continue
            }
            if let place = places[people] {
                // Two local Patients can be merged, which says more than a link does.
                if !queued.other.isCopy, found[place].other.isCopy { found[place] = queued }
            } else {
                places[people] = found.count
                found.append(queued)
            }
        }
        return found
    }

    /// The pairs of one person with copies that a reader may see. It needs no pass, and audits
    /// nothing.
    func copies(like record: Identifier, for reader: RecordReader) throws -> [QueuedPair] {
        guard links.access.shares.mayHaveCopies,
            let local = try links.person(of: record).filter({ try reader.mayRead($0.found) })
                .first(where: { !$0.isCopy && !$0.isReplaced })
        else { return [] }
        return try links.index.candidates(for: local.registration.demographics, in: reader.scope)
            .filter(\.patient.isCopy)
            .compactMap { try pending(PatientPair(local.record, $0.patient.record))?.0 }
    }

    /// A pair that still needs a decision, and the people they belong to.
    private func pending(_ pair: PatientPair) throws -> (QueuedPair, people: PatientPair)? {
        let around = try links.neighbourhood(of: [pair.first, pair.second])
        guard var one = around.patients[pair.first], var other = around.patients[pair.second],
            !one.isReplaced, !other.isReplaced
        else { return nil }
        if try isSecond(one, beside: other) { swap(&one, &other) }
        let graph = around.graph
        let comparison = one.compared(with: other)
        let person = graph.person(of: one.record)
        let others = graph.person(of: other.record)
        // Local duplicates that are linked only through a copy still need to be merged.
        let linked = other.isCopy ? person : graph.person(of: one.record, by: LinkBasis.manual)
        guard let grade = comparison.grade, !one.isCopy || one.member != other.member else {
            return nil
        }
        guard !linked.contains(other.record), !graph.separates(person, from: others) else {
            state.withLock { _ = $0.settled.insert(pair.first) }
            return nil
        }
        return (
            QueuedPair(one: one, other: other, comparison: comparison, grade: grade),
            PatientPair(person.min() ?? one.record, others.min() ?? other.record)
        )
    }

    /// A local Patient comes before a copy, and the older of two first: that one is usually kept.
    private func isSecond(_ patient: IndexedPatient, beside other: IndexedPatient) throws -> Bool {
        guard !patient.isCopy, !other.isCopy else { return patient.isCopy }
        let created = try [patient, other].map {
            try links.access.records.index.version(record: $0.record, 1)?.lastUpdatedMs ?? 0
        }
        return created[0] > created[1]
    }

    private func compareChanged() throws {
        let current = revision
        let changed = state.withLock { state -> Set<Identifier>? in
            defer {
                state.changed = []
                state.revision = current
            }
            return state.revision == current ? state.changed : nil
        }
        do {
            var blocks = BlockCache(index: links.index)
            for record in try changed ?? allPatients() {
                try Task.checkCancellation()
                guard let patient = try links.index.patient(record) else { continue }
                try compare(patient, with: try blocks.neighbours(of: patient))
                state.withLock { $0.comparedPatients += 1 }
            }
        } catch {
            state.withLock { $0.changed = changed?.union($0.changed ?? []) }
            throw error
        }
    }

    private func allPatients() throws -> Set<Identifier> {
        var records = Set<Identifier>()
        try links.access.records.index.scan(IndexQuery(type: "Patient"), chains: .whole) {
            records.insert($0.record)
        }
        return records
    }

    private func compare(_ patient: IndexedPatient, with others: [IndexedPatient]) throws {
        let candidates = Candidate.ranked(others, patient.registration.demographics)
        for candidate in candidates.prefix(Self.pairsPerPatient) {
            let pair = PatientPair(patient.record, candidate.patient.record)
            guard try state.withLock({ $0.scores[pair] != nil }) || pending(pair) != nil else {
                continue
            }
            state.withLock { $0.scores[pair] = candidate.comparison.score }
        }
    }
}

extension ReviewQueue: BackgroundWorker {
    func run(_ environment: WorkerEnvironment) async {
        await withTaskExecutorPreference(SerialThread("cairn.match")) {
            await passes.run(startingWith: [Pass()]) { _ in try performPass() }
        }
    }

    private func performPass() throws {
        let pass = state.withLock { $0.asked }
        let start = ContinuousClock.now
        guard state.withLock({ $0.finished < pass || $0.hasFailed }) else { return }
        var hasFailed = true
        defer {
            let pause = min((ContinuousClock.now - start) * Self.pauseFactor, .seconds(10))
            state.change {
                $0.finished = pass
                $0.hasFailed = hasFailed
                $0.recentUntil = .now + pause
            }
        }
        try compareChanged()
        hasFailed = false
    }
}

extension ReviewQueue: ClosableService {
    func close() {
        let last = state.withLock { $0 }
        guard let changed = last.changed, let revision = last.revision else { return }
        let saved = SavedQueue(
            scores: last.scores, waiting: changed.union(last.settled), revision: revision)
        FailureLog.attempt("saving the identity review") {
            try saved.save(in: links.access.records.index)
        }
    }

    private func restore() throws {
        guard let saved = try SavedQueue.take(from: links.access.records.index),
            saved.revision == revision
        else { return }
        state.withLock { state in
            state.scores = saved.scores
            state.changed = saved.waiting
            state.revision = saved.revision
        }
    }
}

extension ReviewQueue: ErasureParticipant {
    func erase(_ records: [Identifier], for erasure: Digest) {
        let erased = Set(records)
        state.withLock { state in
            state.scores = state.scores.filter {
                !erased.contains($0.key.first) && !erased.contains($0.key.second)
            }
        }
    }
}

/// Blocking for one pass over many Patients: several times quicker than a query for each key.
private struct BlockCache {
    let index: IdentityIndex
    var patients: [Identifier: IndexedPatient] = [:]
    /// The start of each block that is too large to read again.
    var large: [String: [Identifier]] = [:]

    /// Some 20 MB.
    private static let patientsMax = 20_000

    mutating func neighbours(of patient: IndexedPatient) throws -> [IndexedPatient] {
        if patients.count > Self.patientsMax { patients.removeAll(keepingCapacity: true) }
        patients[patient.record] = patient
        var records: Set<Identifier> = []
        for key in patient.registration.demographics.blockingKeys {
            let all = try large[key] ?? index.holders(of: key)
            let block = all.prefix(Demographics.blockMax)
            if block.count < all.count { large[key] = Array(block) }
            records.formUnion(block)
        }
        records.remove(patient.record)
        for record in records where patients[record] == nil {
            patients[record] = try index.patient(record)
        }
        return records.compactMap { patients[$0] }
    }
}
