import InsuranceContract
import Contracts
import Erasure
import FeatureKit
import FoundationEssentials
import LedgerCore
import LedgerRuntime
import NodeSupport
import Ordering
import RecordStore
import Synchronization

/// What the worker has yet to look at.
struct Backlog: Sendable {
    /// Claims and policies whose records here may be behind the ledger.
    var cases = Set<Identifier>()
    /// Whether a Claim or Coverage may have been erased.
    var hasErasure = false
    /// Whether to look at all cases, as after a start.
    var isComplete = false

    var isEmpty: Bool { cases.isEmpty && !hasErasure && isComplete }
}

extension InsuranceService: BlockObserver {
    var stage: BlockStage { .workers }

    func note(_ blocks: [ExecutedBlock]) throws {
        var (cases, hasErasure) = (Set<Identifier>(), false)
        for block in blocks {
            for outcome in block.outcomes where outcome.refusal == nil {
                let intent = outcome.transaction.intent
                if intent.contract == Contracts.Name.erasure.rawValue { hasErasure = true }
                guard intent.contract == Contracts.Name.claims.rawValue,
                    let command: WireInsuranceCommand = try? Contracts.command(intent.command)
                else { continue }
                if case .erase = command.command {
                    services[Eraser.self].carryOutSoon(outcome.transaction.id)
                    hasErasure = hasErasure || !command.erase.claims.isEmpty
                }
                cases.formUnion(
                    [command.id, command.submit.replaces].compactMap { Identifier($0) })
            }
        }
        submitting.withLock { cases.subtract(cases.filter($0.contains)) }
        cases = try cases.filter {
            try state.overlay.insurance($0).map { isOwn($0.member) } ?? false
        }
        guard hasErasure || !cases.isEmpty else { return }
        backlog.change { [cases, hasErasure] in
            // A replica only collects, and a start looks at everything anyway.
            if $0.isComplete { $0.cases.formUnion(cases) }
            $0.hasErasure = $0.hasErasure || hasErasure
        }
    }
}

extension InsuranceService: PrimaryWorker {
    /// Between two attempts while a member cannot be reached; it doubles up to the last.
    private static let pauses = (first: Duration.milliseconds(250), last: Duration.seconds(15))

    /// Leaves a claim or policy to the worker.
    func putOff(_ id: Identifier) { backlog.change { _ = $0.cases.insert(id) } }

    func run(_ environment: WorkerEnvironment) async {
        var (failed, pause) = (Backlog(isComplete: true), Self.pauses.first)
        while !Task.isCancelled {
            var work = backlog.withLock { backlog in
                defer { backlog = Backlog(isComplete: true) }
                return backlog
            }
            work.cases.formUnion(failed.cases)
            work.hasErasure = work.hasErasure || failed.hasErasure
            work.isComplete = work.isComplete && failed.isComplete
            failed = environment.servesRecords() ? await carryOut(work) : work
            if failed.isEmpty {
                pause = Self.pauses.first
                await backlog.wait { $0.isEmpty }
            } else {
                await backlog.wait(atMost: pause) { $0.isEmpty }
                pause = min(pause * 2, Self.pauses.last)
            }
        }
    }

    /// Returns what has to be tried again.
    private func carryOut(_ work: Backlog) async -> Backlog {
        var (cases, failed) = (work.cases, Backlog(isComplete: true))
        if work.hasErasure || !work.isComplete {
            do {
                try await eraseOrphans()
                try await eraseFiles()
            } catch { failed.hasErasure = true }
        }
        if !work.isComplete {
            let all = try? entries { isOwn($0.member) && !$0.isMembersFileErased }
            cases.formUnion(all?.map(\.id) ?? [])
            failed.isComplete = all != nil
        }
        var unreachable = Set<Data>()
        for id in cases where !Task.isCancelled {
            var insurer = Data()
            do {
                guard let entry = try state.overlay.insurance(id), try !isErased(entry) else {
                    continue
                }
                insurer = entry.insurer
                guard !unreachable.contains(insurer) else {
                    failed.cases.insert(id)
                    continue
                }
                if entry.isPolicy {
                    try await catchUp(policy: id)
                } else {
                    try await catchUp(claim: id)
                }
            } catch {
                failed.cases.insert(id)
                if (error as? NodeError)?.code == .unavailable { unreachable.insert(insurer) }
            }
        }
        return failed
    }

    /// Brings the provider's records of a claim up to the ledger.
    @discardableResult
    func catchUp(claim id: Identifier) async throws -> ClaimReport {
        let name = id.fileName(isInsurers: false)
        let turn = await turns.take([name])
        defer { turn.end() }
        let entry = try await entry(id)
        if let report: ClaimReport = try await store.read(name), report.revision == entry.revision {
            return report
        }
        return try await update(id, try await submitted(entry), try reader(for: entry))
    }
}
