import CivilTime
import FoundationEssentials
package import LedgerCore
import NodeSupport
package import RecordStore
import SearchIndex
import Synchronization

/// The records that wait for somebody, such as unacknowledged results, kept as records are written.
///
/// Each written version is judged once, in the background or else before the next read. So a read
/// sees every earlier write, and its cost does not depend on how many records are closed. The list
/// makes no access decision. Where a record's own status says whether it is open, query the index
/// instead.
///
/// The items are held in memory, and their positions are saved in the encrypted index. After a
/// clean stop only those records are judged again, or taken from their summaries. After a crash the
/// list is rebuilt from them and from the rule's candidates. A list that somebody reads is rebuilt
/// before the others.
package final class Worklist<Rule: WorklistRule>: Sendable {
    /// An open record.
    package typealias Entry = (found: FoundRecord, item: Rule.Item)

    /// A class, because each read filters and sorts them all, and an entry is slow to copy.
    private final class Listed: Sendable {
        let position: Int64
        let entry: Entry

        init(_ entry: Entry, at position: Int64) {
            self.position = position
            self.entry = entry
        }
    }

    private struct State {
        var listed: [Identifier: Listed] = [:]
        /// The followed records whose effects are yet to be worked out.
        var changed = Set<Identifier>()
        /// Those of them that were erased or refiled, as they were before.
        var gone = [FoundRecord]()
        /// The records to judge. One that cannot be read stays here.
        var due = Set<Identifier>()
        /// What a rebuild has yet to treat as changed.
        var candidates = [Identifier]()
        /// What a rebuild has yet to judge.
        var backlog = [Identifier]()
        /// The positions of the records that were listed before the start and not judged since.
        var restored: [Identifier: Int64] = [:]
        /// The rule's summaries of those that nothing has affected since.
        var summaries: [Identifier: Data] = [:]
        /// Whether `restored` was added to the backlog.
        var isLoading = false
        /// What the list was built for; `nil` until it is.
        var revision: String?
        var failures: [Identifier: any Error] = [:]
        /// Whether an open record was judged since `sequel` was last scheduled.
        var isAltered = false
        var sequel: (@Sendable () async throws -> Void)?

        mutating func beginLoading() {
            // Neighbours share packs and pages of the index.
            if !isLoading { backlog += restored.sorted { $0.value > $1.value }.map { $0.key } }
            isLoading = true
        }
    }

    /// The list as the index stores it.
    private struct Saved: Codable, Equatable {
        var listed: [Int64] = []
        /// This and the following are set only at a clean stop.
        var changed: [Int64] = []
        var revision: String?
        var lastWrite: Int64?
        /// By position.
        var summaries: [Int64: Data]?
    }

    private enum Job { case catchUp, sequel, save }

    /// Between two saves. After a crash, the rule's candidates cover this time.
    private static var savePause: Duration { .hours(1) }
    /// How long the background work collects changes.
    private static var pause: Duration { .seconds(1) }
    private static var metaKey: String { "worklist-\(Rule.name)" }

    package let rule: Rule
    private let records: Records
    private let queue: RetryQueue<Job>
    private let state = Mutex(State())
    private let saved = Mutex(Saved())
    private let scheduler: WorklistScheduler
    /// Held while records are judged.
    private let turns = KeyedMutex()
    /// Held for a step of a rebuild, and taken before `turns`.
    private let rebuildTurns = KeyedMutex()

    /// Opens a list and adds its worker to the node; call it in `NodeFeature.open`.
    package init(_ rule: Rule, _ context: NodeContext) {
        self.rule = rule
        records = context.records
        queue = RetryQueue(Rule.name, context.services)
        scheduler = .shared(by: context.services)
        FailureLog.attempt("restoring a worklist") { try restore() }
        records.index.observe { [weak self] in self?.note($0) }
        context.services.add(self, as: (any BackgroundWorker).self, (any ClosableService).self)
    }

    /// False if some record could not be read for the last `entries`. It is tried again.
    package var isComplete: Bool { state.withLock { $0.failures.isEmpty } }

    /// The records that could not be read for the last `entries`.
    package var unread: [FoundRecord] {
        get throws {
            try state.withLock { Array($0.failures.keys) }.compactMap(records.index.found(record:))
        }
    }

    /// The open records, or some of them, in the order of their creation.
    package func entries(where isWanted: (Entry) throws -> Bool = { _ in true }) async throws
        -> [Entry]
    {
        state.withLock { $0.beginLoading() }
        try await scheduler.runForReader(advanceRebuild)
        return try await reviewedEntries(where: isWanted)
    }

    /// The same without waiting for a rebuild. It is complete only for the records that were
    /// written, or passed to `review`, since the start.
    package func reviewedEntries(where isWanted: (Entry) throws -> Bool) async throws -> [Entry] {
        func wanted() throws -> [Listed] {
            try state.withLock { $0.listed }.values.filter { try isWanted($0.entry) }
        }
        // An item that another task is judging now may be stale too.
        let turn = await turns.take([Rule.name])
        defer { turn.end() }
        let stale = try wanted().filter { try rule.isStale($0.entry.item, of: $0.entry.found) }
        review(stale.map { $0.entry.found.row.record })
        try await catchUp()
        return try wanted().sorted { $0.position < $1.position }.map { $0.entry }
    }

    /// Has some work done in the background whenever a start or a write has changed the list, for
    /// what must follow it although nobody reads it. A list has one such sequel.
    package func afterChanges(_ sequel: @escaping @Sendable () async throws -> Void) {
        state.withLock { $0.sequel = sequel }
    }

    /// Has records judged before the next read.
    package func review(_ records: [Identifier]) { state.withLock { $0.due.formUnion(records) } }

    /// Has all the rule's candidates judged, for a change that cannot be traced to its records.
    package func rebuild() {
        state.withLock { $0.revision = nil }
        queue.add(.catchUp)
    }

    /// Treats records as if they had just been written.
    package func note(_ changes: [FoundRecord]) {
        let followed = changes.filter(rule.follows)
        guard !followed.isEmpty else { return }
        let wasIdle = state.withLock { state in
            let wasIdle = state.changed.isEmpty
            state.changed.formUnion(followed.map(\.row.record))
            state.gone += followed.filter { $0.data.entries == nil }
            return wasIdle
        }
        if wasIdle { queue.add(.catchUp, after: Self.pause) }
    }

    /// The caller MUST have the turn.
    private func catchUp() async throws {
        try resolveChanges()
        var failures = [Identifier: any Error]()
        for record in state.withLock({ $0.due }) {
            try Task.checkCancellation()
            // One record that cannot be read must not hide the others.
            do { try await judge(record) } catch {
                review([record])
                failures[record] = error
            }
        }
        try Task.checkCancellation()
        state.withLock { [failures] in $0.failures = failures }
        if !failures.isEmpty { queue.add(.catchUp) }
    }

    /// Does a rebuild's work for one record; false if there is none left.
    private func advanceRebuild() async throws -> Bool {
        let rebuildTurn = await rebuildTurns.take([Rule.name])
        defer { rebuildTurn.end() }
        try Task.checkCancellation()
        try findCandidatesIfOutdated()
        if let record = state.withLock({ $0.candidates.last }) {
            let affected = try records.index.found(record: record).map(rule.affected) ?? [record]
            state.withLock { state in
                state.candidates.removeLast()
                state.backlog += affected
                for record in affected { state.summaries[record] = nil }
                guard state.candidates.isEmpty else { return }
                state.candidates = []
                state.backlog = Array(Set(state.backlog))
            }
            return true
        }
        guard let record = state.withLock({ $0.backlog.popLast() }) else {
            // This frees its memory, unless a reader has just refilled it.
            state.withLock { if $0.backlog.isEmpty { $0.backlog = [] } }
            return false
        }
        let turn = await turns.take([Rule.name])
        defer { turn.end() }
        // `catchUp` tries it again, and reports the failure.
        do { try await judge(record) } catch { review([record]) }
        return true
    }

    private func findCandidatesIfOutdated() throws {
        // Queries may miss records until the index's entries are this release's.
        let revision = "\(rule.revision)/\(records.index.reindexing.state.upgrade == nil)"
        guard revision != state.withLock({ $0.revision }) else { return }
        for query in try rule.candidates() {
            try records.index.scan(query, chains: .whole) { data in
                state.withLock { $0.candidates.append(data.record) }
            }
        }
        state.withLock { state in
            state.due.formUnion(state.listed.keys)
            state.summaries = [:]
            state.revision = revision
        }
    }

    /// Works out which records the changes affect.
    private func resolveChanges() throws {
        let (changed, gone) = state.withLock { state in
            defer {
                state.changed = []
                state.gone = []
            }
            return (state.changed, state.gone)
        }
        var revised = Set(gone.map(\.data.subject))
        do {
            for former in gone { review(try rule.affected(by: former)) }
            for record in changed {
                let found = try records.index.found(record: record)
                if let found, found.row.version > 1 { revised.insert(found.data.subject) }
                review(try found.map(rule.affected) ?? [record])
            }
        } catch {
            state.withLock { state in
                state.changed.formUnion(changed)
                state.gone += gone
            }
            queue.add(.catchUp)
            throw error
        }
        guard !revised.isEmpty else { return }
        let listed = state.withLock { $0.listed }.values.map(\.entry.found)
        review(listed.filter { revised.contains($0.data.subject) }.map(\.row.record))
    }

    private func judge(_ record: Identifier) async throws {
        let (wasListed, summary) = state.withLock { state -> (Bool, Data?) in
            let isDue = state.due.remove(record) != nil
            let summary = state.summaries.removeValue(forKey: record)
            return (
                state.listed[record] != nil || state.restored[record] != nil, isDue ? nil : summary
            )
        }
        var new: Listed?
        if let found = try records.index.found(record: record), !found.row.deleted,
            let item = try await currentItem(for: found, wasListed: wasListed, summary),
            let position = try positions(of: [record]).first
        {
            new = Listed((found, item), at: position)
        }
        // A rule may take a cancelled read for a missing record.
        try Task.checkCancellation()
        state.withLock { [new] state in
            if wasListed || new != nil { state.isAltered = true }
            state.listed[record] = new
            state.restored[record] = nil
        }
    }

    private func currentItem(for found: FoundRecord, wasListed: Bool, _ summary: Data?) async throws
        -> Rule.Item?
    {
        if let summary, let known = rule.item(for: found, summary: [UInt8](summary)) {
            return known
        }
        return try await rule.item(for: found, wasListed: wasListed)
    }

    // MARK: Saving

    private func restore() throws {
        guard let bytes = try records.index.ask({ try $0.meta(Self.metaKey) }) else { return }
        let stored = try JSONDecoder().decode(Saved.self, from: Data(bytes))
        var state = State()
        try records.index.ask { index in
            for position in stored.listed {
                guard let record = try index.record(at: position) else { continue }
                state.restored[record] = position
                state.summaries[record] = stored.summaries?[position]
            }
            state.candidates = try stored.changed.compactMap(index.record(at:))
            if try stored.lastWrite == index.lastWrite { state.revision = stored.revision }
        }
        if !rule.loadsOnFirstRead { state.beginLoading() }
        self.state.withLock { [state] in $0 = state }
        saved.withLock { $0 = stored }
        // An erasure would not reach the stored summaries.
        if stored.summaries?.isEmpty == false { try save(isStopping: false) }
    }

    private func save(isStopping: Bool) throws {
        let state = state.withLock { $0 }
        let listed = state.listed.values.map(\.position) + Array(state.restored.values)
        var next = Saved(listed: listed.sorted())
        if isStopping {
            let waiting = state.due.union(state.changed).union(state.candidates + state.backlog)
            next.changed = try positions(of: Array(waiting))
            next.revision = state.gone.isEmpty ? state.revision : nil
            next.lastWrite = try records.index.ask { try $0.lastWrite }
            if next.revision != nil { next.summaries = summaries(in: state, without: waiting) }
        }
        guard next != saved.withLock({ $0 }) else { return }
        let bytes = [UInt8](try JSONEncoder().encode(next))
        try records.index.ask { try $0.reindex([], meta: (Self.metaKey, bytes)) }
        saved.withLock { [next] in $0 = next }
    }

    private func summaries(in state: State, without waiting: Set<Identifier>) -> [Int64: Data] {
        var all = [Int64: Data]()
        for (record, position) in state.restored where !waiting.contains(record) {
            all[position] = state.summaries[record]
        }
        for (record, listed) in state.listed where !waiting.contains(record) {
            all[listed.position] = rule.summary(of: listed.entry.item).map { Data($0) }
        }
        return all
    }

    private func positions(of ids: [Identifier]) throws -> [Int64] {
        try records.index.ask { try ids.compactMap($0.position(of:)) }
    }
}

extension Worklist: BackgroundWorker, ClosableService {
    package func run(_ environment: WorkerEnvironment) async {
        await queue.run(startingWith: [.catchUp, .save]) { job in
            switch job {
            case .catchUp:
                try await scheduler.runInBackground(advanceRebuild)
                let turn = await turns.take([Rule.name])
                defer { turn.end() }
                try await catchUp()
                let isAltered = state.withLock { state in
                    defer { state.isAltered = false }
                    return state.isAltered
                }
                if isAltered { queue.add(.sequel) }
                if let failure = state.withLock({ $0.failures.values.first }) { throw failure }
            case .sequel:
                let sequel = state.withLock { $0.sequel }
                try await sequel?()
            case .save:
                queue.add(.save, after: Self.savePause)
                FailureLog.attempt("saving a worklist") { try save(isStopping: false) }
            }
        }
    }

    package func close() { FailureLog.attempt("saving a worklist") { try save(isStopping: true) } }
}
