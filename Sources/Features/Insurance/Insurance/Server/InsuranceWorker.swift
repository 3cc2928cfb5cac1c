import CairnKit
import Erasure
import FoundationEssentials
import InsuranceContract

/// What the worker has yet to do.
enum InsuranceJob: Hashable, Sendable {
    /// Finds all other jobs, after a start.
    case survey
    /// A claim or policy whose records here may be behind the ledger.
    case catchUp(Identifier)
    /// A cancelled claim that this insurer has yet to book.
    case book(Identifier)
    /// A claim that was decided again, with the version of its file before that.
    case revisit(Identifier, fileVersion: UInt32)
    /// A Claim or Coverage may have been erased.
    case erase
    /// Claims for `CaseRefiler`.
    case refile([Identifier])
}

/// Brings this member's claims and policies up to date with the ledger, in the background.
struct InsuranceWorker: InsurancePart, BlockObserver {
    let insurance: InsuranceService

    var stage: BlockStage { .workers }

    func note(_ blocks: [ExecutedBlock]) throws {
        var cases = Set<Identifier>()
        let outcomes = blocks.flatMap { block in block.outcomes.map { (block.tip.height, $0) } }
        for (height, outcome) in outcomes where outcome.refusal == nil {
            let intent = outcome.transaction.intent
            if intent.contract == Contracts.Name.erasure.rawValue,
                try !state.isAboutRemoval(outcome.transaction)
            {
                insurance.jobs.add(.erase)
            }
            if intent.contract == Contracts.Name.basis.rawValue {
                cases.formUnion(insurance.outbox.withLock { $0.held })
            }
            guard intent.contract == Contracts.Name.claims.rawValue else { continue }
            let command: WireInsuranceCommand = try Contracts.command(intent.command)
            try insurance.payments.note(command, at: height)
            if case .erase = command.command {
                services[Eraser.self].carryOutSoon(outcome.transaction.id)
                if !command.erase.claims.isEmpty { insurance.jobs.add(.erase) }
            }
            cases.formUnion([command.id, command.submit.replaces].compactMap { Identifier($0) })
        }
        for id in cases {
            guard let entry = try state.overlay.insurance(id),
                ledger.isOwn(entry.member) || ledger.isOwn(entry.insurer)
            else { continue }
            insurance.citedCopies.expectAuditEvents(with: entry)
            if ledger.isOwn(entry.member), !insurance.submitting.withLock({ $0.contains(id) }) {
                putOff(id)
            }
            try bookSoon(id, entry)
        }
    }

    /// Takes note of changed records, since a Claim may have been withdrawn.
    func note(_ changes: [FoundRecord]) {
        for change in changes where change.row.type == "Claim" && change.row.version > 1 {
            if let id = Identifier(hex: change.row.fhirID) { putOff(id) }
        }
    }

    /// Queues the open reversal of a claim, and that of the claim which it corrects.
    private func bookSoon(_ id: Identifier, _ entry: WireInsuranceEntry) throws {
        guard ledger.isOwn(entry.insurer), !entry.isPolicy else { return }
        let corrected = try state.overlay.claim(correctedBy: id)
        for claim in [id, corrected].compactMap({ $0 }) {
            if try state.overlay.openReversal(of: claim) != nil { insurance.jobs.add(.book(claim)) }
        }
    }
}

extension InsuranceWorker: PrimaryWorker {
    /// For this long after an insurer was unreachable, its other claims fail without a call.
    private static let unreachableFor = Duration.seconds(1)
    /// A held claim is rechecked after each consent, and at this interval in case a label changed.
    private static let heldFor = Duration.seconds(60)

    /// Until a claim whose payment is not final is looked at again.
    private static let unconfirmedFor = Duration.milliseconds(500)

    /// Leaves a claim or policy to the worker.
    func putOff(_ id: Identifier) { insurance.jobs.add(.catchUp(id)) }

    func run(_ environment: WorkerEnvironment) async {
        var unreachable: [Data: (until: ContinuousClock.Instant, error: NodeError)] = [:]
        await insurance.jobs.run(startingWith: [.survey, .erase]) { job in
            guard environment.servesRecords() else {
                throw NodeError(.unavailable, "this node is catching up after a restore")
            }
            switch job {
            case .survey: try survey()
            case .refile(let ids): try await insurance.refiler.refile(ids)
            case .book(let id): try await insurance.reverser.book(id)
            case .revisit(let id, let version):
                try await insurance.reverser.finishReplacing(id, fileVersion: version)
            case .erase:
                try await insurance.eraser.eraseOrphans()
                try await insurance.eraser.eraseFiles()
            case .catchUp(let id):
                insurance.outbox.withLock { _ = $0.held.remove(id) }
                try await insurance.follower.follow(id)
                guard let entry = try state.overlay.insurance(id), ledger.isOwn(entry.member),
                    try !ledger.isErased(entry)
                else {
                    return
                }
                guard try !insurance.payments.isUnconfirmed(id, entry) else {
                    return insurance.jobs.add(job, after: Self.unconfirmedFor)
                }
                if let known = unreachable[entry.insurer], .now < known.until { throw known.error }
                do {
                    try await catchUp(id, entry)
                } catch let error as NodeError where error.code == .unavailable {
                    unreachable[entry.insurer] = (.now + Self.unreachableFor, error)
                    throw error
                }
            }
        }
    }

    private func survey() throws {
        var old = [Identifier]()
        for (id, entry) in try ledger.entries(where: { _ in true }) {
            insurance.citedCopies.expectAuditEvents(with: entry)
            if ledger.isOwn(entry.member), !entry.isMembersFileErased { putOff(id) }
            try bookSoon(id, entry)
            if try insurance.refiler.needsRefiling(id, entry) { old.append(id) }
        }
        if !old.isEmpty { insurance.jobs.add(.refile(old)) }
        for (id, versions) in try insurance.replacedDecisions.all() {
            for version in versions { insurance.jobs.add(.revisit(id, fileVersion: version)) }
        }
    }

    private func catchUp(_ id: Identifier, _ entry: WireInsuranceEntry) async throws {
        guard !entry.isPolicy else { return try await insurance.policyRegister.catchUp(policy: id) }
        // Mark the claim as held before the attempt, so that a consent during it is not missed.
        if entry.status == .submitted { insurance.outbox.withLock { _ = $0.held.insert(id) } }
        if try await catchUp(claim: id).revision == 0 {
            insurance.jobs.add(.catchUp(id), after: Self.heldFor)
        } else {
            insurance.outbox.withLock { _ = $0.held.remove(id) }
        }
    }

    /// Brings the provider's records of a claim up to the ledger.
    @discardableResult
    func catchUp(claim id: Identifier) async throws -> ClaimReport {
        // The ClaimResponse would tell a billing system of the payment.
        if let known = try state.overlay.insurance(id),
            try insurance.payments.isUnconfirmed(id, known)
        {
            try await insurance.payments.settle([known])
        }
        let name = id.fileName(isInsurers: false)
        let turn = await insurance.turns.take([name])
        defer { turn.end() }
        let entry = try await ledger.entry(id)
        if let report: ClaimReport = try await store.read(name), report.revision == entry.revision {
            return report
        }
        return try await insurance.submitter.update(
            id, try await insurance.submitter.submitted(entry), try parties.reader(for: entry))
    }
}
