import AccessAudit
import AccessPolicy
import Contracts
import FeatureKit
import FoundationEssentials
import LedgerCore
import LedgerRuntime
import MemberCalls
import NodeSupport
import Ordering
import RecordStore
import Synchronization

/// Keeps each authority's case reports in step with this member's records.
///
/// It stores nothing. It asks what the authority holds and sends the difference, so a restart or a
/// lost answer neither drops a report nor repeats one.
final class CaseReporter: Sendable {
    /// How reporting to one authority is going.
    struct Progress: Sendable {
        /// Cases that the authority holds; `nil` until it has answered.
        var reported: Int?
        var problem: String?
    }

    private struct Backlog: Sendable {
        var records = Set<Identifier>()
        var erased = Set<Identifier>()
        /// Whether to compare everything, as after a start.
        var isEverything = false

        var isEmpty: Bool { records.isEmpty && !isEverything }

        mutating func add(_ other: Backlog) {
            erased.formUnion(other.erased)
            records.formUnion(other.records)
            isEverything = isEverything || other.isEverything || records.count > recordsMax
            if isEverything { records = [] }
        }
    }

    private typealias Holdings = [Identifier: CaseMessage.Held]

    private let access: AccessControl
    private let duties: ReportingDuties
    private let calls: MemberCalls
    private let backlog = Watched(Backlog(isEverything: true))
    private let progress = Mutex<[Identifier: Progress]>([:])
    /// Erasures are counted, and how many of them all authorities have heard of. A start counts as
    /// one, since a crash may have interrupted it.
    private let erasures = Mutex((noted: 1, told: 0))

    /// With more changes than this it is quicker to search the index.
    private static let recordsMax = 5_000
    /// Between two attempts; it doubles up to the last.
    private static let pauses = (first: Duration.milliseconds(250), last: Duration.seconds(30))
    /// Between two full comparisons, which refill an authority that was restored from a backup.
    private static let comparisonInterval = Duration.seconds(6 * 3_600)
    /// A duty's time is the ordering node's, and a record's is this node's.
    private static let skewMs: Int64 = 60_000

    init(_ context: NodeContext, _ duties: ReportingDuties) {
        (access, self.duties) = (context.access, duties)
        calls = context.services[MemberCalls.self]
    }

    func progress(with authority: Identifier) -> Progress {
        progress.withLock { $0[authority] } ?? Progress()
    }

    /// One for each authority that this member has ever reported to.
    private func finders() throws -> [CaseFinder] {
        let own = try duties.all().filter {
            $0.member == access.member && duties.takesPart($0.authority)
        }
        return try Dictionary(grouping: own, by: \.authority).values.compactMap { all in
            let current = all.last(where: duties.isInForce)
            guard let duty = current ?? all.last else { return nil }
            // A duty that replaced another goes on where that one began.
            var sinceMs = duty.basis.sinceMs
            for earlier in all.reversed() where !earlier.basis.isOver(atMs: sinceMs - 1) {
                sinceMs = min(sinceMs, earlier.basis.sinceMs)
            }
            return CaseFinder(
                records: access.records, duty: duty,
                conditions: try current.flatMap(duties.conditions),
                sinceMs: Int64(clamping: sinceMs) - Self.skewMs)
        }
    }

    // MARK: Sending

    /// Returns whether every record could be read.
    private func reconcile(_ finder: CaseFinder, _ work: Backlog, _ held: inout Holdings?)
        async throws -> Bool
    {
        var records = work.records
        if held == nil || work.isEverything {
            held = try await holdings(of: finder.duty.authority)
            records = Set(try finder.candidates()).union((held ?? [:]).keys)
        } else {
            for record in work.records { records.formUnion(try cases(ofPatient: record)) }
        }
        var (batch, isComplete) = ([CaseFinder.Finding](), true)
        for (place, record) in records.enumerated() {
            try Task.checkCancellation()
            do {
                let finding = try await finder.finding(
                    record, held: held?[record], erased: work.erased)
                if let finding { batch.append(finding) }
            } catch { isComplete = false }
            guard batch.count == CaseMessage.updatesMax || place == records.count - 1 else {
                continue
            }
            for update in try await send(batch, finder.duty) {
                if let record = Identifier(hex: update.record) { held?[record] = try update.held }
            }
            batch = []
        }
        return isComplete
    }

    /// The records whose reports change with a Patient; none for any other record.
    private func cases(ofPatient record: Identifier) throws -> [Identifier] {
        let index = access.records.index
        guard let found = try index.found(record: record), found.row.type == "Patient",
            let subject = found.data.subject
        else { return [] }
        return try CaseFinder.types.flatMap { try index.records(ofSubject: subject, type: $0) }
            .map(\.record)
    }

    private func holdings(of authority: Identifier) async throws -> Holdings {
        var (all, page) = (Holdings(), CaseMessage.Page())
        while true {
            let some: [CaseMessage.Held] = try await calls.ask(authority, CaseMessage.held, page)
            for held in some {
                if let record = Identifier(hex: held.record) { all[record] = held }
            }
            guard some.count == CaseMessage.heldMax, let last = some.last, last.record > page.after
            else { return all }
            page.after = last.record
        }
    }

    /// The audit events are durable before a report leaves.
    private func send(_ batch: [CaseFinder.Finding], _ duty: ReportingDuty) async throws
        -> [CaseMessage.Update]
    {
        guard !batch.isEmpty else { return [] }
        // So that no access log tells of a report to an authority that is away or behind.
        let _: Bool = try await calls.ask(duty.authority, CaseMessage.ready, "\(duty.id)")
        try await access.log.keep(
            batch.compactMap { finding in
                guard let subject = finding.subject else { return nil }
                var receipt = duty.receipt(
                    .export, of: subject, finding.records, atMs: access.clock())
                receipt.evidence = Digest.sha256(try encoded(finding.update)).bytes.field
                return receipt
            })
        let updates = batch.map(\.update)
        let _: Bool = try await calls.ask(duty.authority, CaseMessage.deliver, updates)
        return updates
    }

    /// Returns whether all is done. An authority that was not is compared in full the next time.
    private func carryOut(_ work: Backlog, _ held: inout [Identifier: Holdings]) async -> Bool {
        guard let finders = try? finders() else {
            held = [:]
            return false
        }
        var isDone = true
        for finder in finders {
            let authority = finder.duty.authority
            var problem: String?
            do {
                if try await !reconcile(finder, work, &held[authority]) {
                    problem = "a record cannot be read"
                }
            } catch { problem = (error as? NodeError)?.message ?? "the node failed" }
            let reported = held[authority]?.values.count { $0.digest != nil }
            progress.withLock { [problem] in
                $0[authority] = Progress(
                    reported: reported ?? $0[authority]?.reported, problem: problem)
            }
            if problem != nil { (held[authority], isDone) = (nil, false) }
        }
        return isDone
    }
}

extension CaseReporter: PrimaryWorker {
    func run(_ environment: WorkerEnvironment) async {
        var held: [Identifier: Holdings] = [:]
        var (pause, comparedAt) = (Self.pauses.first, ContinuousClock.now)
        var erased = Set<Identifier>()
        while !Task.isCancelled {
            let noted = erasures.withLock { $0.noted }
            var work = backlog.withLock { backlog in
                defer { backlog = Backlog() }
                return backlog
            }
            work.erased.formUnion(erased)
            let serves = environment.servesRecords()
            if !serves || comparedAt + Self.comparisonInterval <= .now {
                (held, comparedAt) = ([:], .now)
            }
            if serves, await carryOut(work, &held) {
                erasures.withLock { $0.told = noted }
                (pause, erased) = (Self.pauses.first, [])
                await backlog.wait(atMost: Self.comparisonInterval) { $0.isEmpty }
            } else {
                erased = work.erased
                try? await Task.sleep(for: pause)
                pause = min(pause * 2, Self.pauses.last)
            }
        }
    }
}

extension CaseReporter: BlockObserver {
    var stage: BlockStage { .workers }

    func note(_ blocks: [ExecutedBlock]) throws {
        // The worker has yet to look at everything, as it always has at a replica.
        guard !backlog.withLock({ $0.isEverything }) else { return }
        let own = try duties.all().filter { $0.member == access.member }.map(\.id)
        guard !own.isEmpty else { return }
        var work = Backlog()
        for outcome in blocks.lazy.flatMap(\.outcomes) where outcome.refusal == nil {
            let intent = outcome.transaction.intent
            if intent.contract == Contracts.Name.records.rawValue {
                work.records.formUnion(try RecordsCommand.writes(intent.command).map(\.record))
            } else if let id = try ShareTable.changed(outcome.transaction), own.contains(id) {
                work.isEverything = true
            }
        }
        if !work.isEmpty { backlog.change { [work] in $0.add(work) } }
    }
}

extension CaseReporter: ErasureParticipant {
    func erase(_ records: [Identifier], for erasure: Digest) throws {
        guard try !finders().isEmpty else { return }
        // In one step: the worker must not see the count without the records.
        backlog.change { backlog in
            backlog.add(Backlog(erased: Set(records), isEverything: true))
            erasures.withLock { $0.noted += 1 }
        }
    }

    func confirmErased() async throws {
        guard try !finders().isEmpty else { return }
        for _ in 0..<Self.confirmationPolls {
            if erasures.withLock({ $0.told == $0.noted }) { return }
            try await Task.sleep(for: .milliseconds(50))
        }
        throw ErasurePending("the public-health authority has not confirmed the retraction yet")
    }

    /// An authority that is there answers within these two seconds.
    private static let confirmationPolls = 40
}
