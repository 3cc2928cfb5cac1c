import CairnKit
import Erasure
import PrescriptionsContract

/// What the background worker has to look at. It is kept in memory, and found again after a start.
final class Backlog: Sendable {
    enum Job: Hashable, Sendable {
        /// Search ledger and index for all other jobs.
        case recover
        /// A record has a new version, and may be a prescription or a patient who has died.
        case record(Identifier)
        /// A fill may lack its MedicationDispense.
        case fill(Identifier)
        /// Another member's record has a new version, and may have been dispensed here.
        case label(Identifier)
        /// Another member may have erased a patient. An erasure that was followed already is
        /// skipped, unless it is named.
        case erasures(again: Digest? = nil)
    }

    struct State: Sendable {
        /// Only a primary collects jobs.
        var isOpen = false
        /// Fills that a request is working on.
        var busy = Set<Identifier>()
    }

    let state = Mutex(State())
    let jobs: RetryQueue<Job>

    init(_ services: FeatureServices) { jobs = RetryQueue("prescriptions", services) }

    func begin(_ fill: Identifier) { state.withLock { _ = $0.busy.insert(fill) } }
    func end(_ fill: Identifier) { state.withLock { _ = $0.busy.remove(fill) } }
    func add(_ job: Job) { if state.withLock({ $0.isOpen }) { jobs.add(job) } }
}

/// Finishes what requests and crashes have left, and follows changes made through the FHIR API.
struct PrescriptionWorker: Sendable {
    let pharmacy: Pharmacy
    let eraser: Eraser
    let idleStop: IdleStop

    /// After a start, fills and changed prescriptions of so long before the last block are checked.
    private static let lookBackMs = Duration.days(30).ms

    /// Until a fill that is not final is looked at again.
    private static let unconfirmedPause = Duration.milliseconds(500)

    private var ledger: PrescriptionLedger { pharmacy.ledger }
    private var backlog: Backlog { pharmacy.backlog }

    private func perform(_ job: Backlog.Job, _ erasures: inout Set<Digest>) async throws {
        guard try ledger.isActive else { return }
        switch job {
        case .recover: try recover()
        case .record(let record):
            try pharmacy.records.requireOnline()
            try await pharmacy.issuer.synchronize(record)
            try followDeath(of: record)
        case .label(let record): try await pharmacy.followLabel(of: record)
        case .fill(let id):
            guard try ledger.fill(id).map(ledger.isSettled) != false else {
                return backlog.jobs.add(job, after: Self.unconfirmedPause)
            }
            let turn = await pharmacy.turns.take(["\(id)"])
            defer { turn.end() }
            try await pharmacy.complete(id)
        case .erasures(let again):
            if let again { erasures.remove(again) }
            var due = [Digest: WireErasureState]()
            for (id, erasure) in try eraser.register.all() {
                guard !erasures.contains(id), [.approved, .done].contains(erasure.standing),
                    Identifier(erasure.member) != pharmacy.member
                else { continue }
                due[id] = erasure
            }
            erasures.formUnion(try await pharmacy.follow(due))
        }
    }

    private func followDeath(of record: Identifier) throws {
        let index = pharmacy.records.index
        guard try index.current(record: record)?.type == "Patient",
            let subject = try index.subject(of: record)
        else { return }
        let access = pharmacy.issuer.access
        guard try access.isDeceased(record) else { return }
        for subject in try access.subjects(ofPersonWith: subject) {
            for row in try index.records(ofSubject: subject, type: "MedicationRequest") {
                backlog.add(.record(row.record))
            }
        }
    }

    private func recover() throws {
        let lastMs = pharmacy.records.committer.engine.head.tip.timeMs
        let fromMs = lastMs - min(lastMs, Self.lookBackMs)
        var hasFills = false
        try ledger.forEachFill { id, fill in
            hasFills = true
            if max(fill.atMs, fill.undoneMs) >= fromMs { backlog.add(.fill(id)) }
        }
        if hasFills { backlog.add(.erasures()) }
        guard try !idleStop.isCurrent else { return }
        let index = pharmacy.records.index
        for order in try index.ask({ try OrderMark.performer.written(fromMs: Int64(fromMs), $0) })
        where try index.current(record: order.record)?.version != 1 {
            backlog.add(.record(order.record))
        }
    }
}

extension PrescriptionWorker: PrimaryWorker {
    func run(_ environment: WorkerEnvironment) async {
        backlog.state.withLock { $0.isOpen = true }
        var erasures = Set<Digest>()
        await backlog.jobs.run(startingWith: [.recover]) { job in
            // A restored node's records may be older than what the ledger has.
            guard environment.servesRecords() else {
                throw NodeError(.unavailable, "this node has yet to catch up with the ledger")
            }
            try await perform(job, &erasures)
        }
    }
}

extension PrescriptionWorker: ClosableService {
    func close() {
        if backlog.state.withLock({ $0.isOpen }), backlog.jobs.isIdle { idleStop.note() }
    }
}

extension PrescriptionWorker: BlockObserver {
    var stage: BlockStage { .workers }

    func note(_ blocks: [ExecutedBlock]) throws {
        let isOpen = backlog.state.withLock { $0.isOpen }
        let node = pharmacy.records.committer.node
        for outcome in blocks.lazy.flatMap(\.outcomes) where outcome.refusal == nil {
            let intent = outcome.transaction.intent
            switch Contracts.Name(rawValue: intent.contract) {
            case .erasure:
                if try !ledger.state.isAboutRemoval(outcome.transaction) {
                    backlog.add(.erasures())
                }
            case .records where isOpen:
                for write in try RecordsCommand.writes(intent.command) where write.previous > 0 {
                    backlog.add(outcome.node == node ? .record(write.record) : .label(write.record))
                }
            case .prescriptions:
                let command: WirePrescriptionCommand = try Contracts.command(intent.command)
                // At every node, since replicas and other members may have the records too.
                if case .erase = command.command { eraser.carryOutSoon(outcome.transaction.id) }
                let field = command.fill.fill.isEmpty ? command.undo.fill : command.fill.fill
                guard isOpen, let id = Identifier(field),
                    !backlog.state.withLock({ $0.busy.contains(id) }),
                    try ledger.fill(id) != nil
                else { continue }
                backlog.add(.fill(id))
            default: continue
            }
        }
    }
}

extension PrescriptionWorker: ErasureParticipant {
    /// If this fails the token is refused all the same, because the ledger shows the erasure.
    func willErase(_ erasure: WireErasureState) async {
        for record in erasure.records.compactMap({ Identifier($0) }) {
            await FailureLog.attempt("cancelling a prescription before its erasure") {
                try await pharmacy.issuer.withdraw(record)
            }
        }
    }
}
