package import CairnKit

/// Carries out what was decided on the ledger: destroys this member's erased records and reports it
/// there.
///
/// Contract:
/// - An erasure begins once the block that approved it is applied and in the index. Nobody else is
///   asked again: what may stop it was asked before.
/// - The keys go first. From there on nothing opens the records, whatever is left of them.
/// - Each step may be made again, so that a crash anywhere is gone on from at the next start, and a
///   failure a while later.
package final class Eraser: Sendable {
    package let vault: Vault
    package let index: RecordIndex
    package let engine: LedgerEngine
    package let reader: LedgerReader
    package let table: ShareTable
    package let identity: NodeIdentity
    let directory: DataDirectory
    package let receipts: ReceiptFolder
    let clock: @Sendable () -> UInt64
    /// The node owns them.
    unowned let services: FeatureServices
    let erasedPatients: FeatureStore<ErasedPatients>
    package let register: ErasureRegister
    /// A receipt that the backups got together with all earlier ones.
    let lastTold = Mutex<Digest?>(nil)
    /// Whether the keystore is known to list all copies by record.
    let areCopiesListed = Mutex(false)

    private struct State {
        /// Erasures that may have to be carried out.
        var waiting = Set<Digest>()
        /// The one that is being looked at; what is decided about it meanwhile puts it back.
        var current: Digest?
        /// Erasures of which all is gone here, and older keys are still with others.
        var elsewhere = Set<Digest>()
        var problem: String?
        /// Up to where blocks were looked at.
        var height: UInt64
    }
    private let state: Watched<State>
    /// Whether somebody is being told what is left; anybody may ask, so one at a time.
    let isAnswering = Atomic(false)
    /// In which copies of other members' records come and go.
    package let copyTurns = KeyedMutex()
    /// Copies of which a part is here.
    package let arriving = LargeArrivals()

    /// Versions of erased records that the index does not have.
    private var missed: [Digest: [ErasurePlan.Version]] { indexer.erased.withLock { $0.known } }
    let indexer: Indexer

    private static let pauseMs = 20
    private static let retryMs = 5_000
    private static let holdAttempts = 50

    /// Destroys what keys there still are of records that the ledger has erased, as after a
    /// restore: before anybody can read.
    ///
    /// The index must have caught up with the ledger.
    init(_ context: NodeContext) throws {
        indexer = context.records.committer.indexer
        engine = context.records.committer.engine
        reader = context.records.reader
        vault = indexer.vault
        index = indexer.index
        table = context.access.shares
        services = context.services
        register = context.services[ErasureRegister.self]
        erasedPatients = try FeatureStore(ErasedPatients.declaration, context)
        identity = context.identity
        directory = context.configuration.directory
        clock = context.clock
        receipts = ReceiptFolder(path: directory.erasures)
        state = Watched(State(height: engine.head.tip.height))
        try leaveOutRestored()
        try findWaiting()
        for id in missed.keys.sorted() {
            guard let erasure = try reader.state.erasure(id) else { continue }
            let all = try versions(of: erasure, id)
            guard try !vault.remains(of: all.map(\.locator)).isEmpty else { continue }
            _ = try destroyKeys(id, of: all)
        }
    }

    /// Looks through ledger and keystore for what is left to do.
    private func findWaiting() throws {
        let mayHaveBack = index.lost.mayGrow || FileSystem.exists(directory.replicaMarker)
        var waiting = Set(try vault.begunErasures().map(\.erasure))
        for id in register.ids {
            guard let erasure = try reader.state.erasure(id),
                try erasure.awaits(identity.member)
                    || reader.state.waitsForStruck(erasure, of: identity.member)
            else { continue }
            waiting.insert(id)
        }
        if mayHaveBack {
            try reader.state.forEachErasure { if try index.hasBack($1) { waiting.insert($0) } }
        }
        waiting.formUnion(missed.keys)
        waiting.formUnion(try Eraser.overdue(vault, reader.state, nowMs: clock()))
        state.change { [waiting] in $0.waiting.formUnion(waiting) }
    }

    /// At a replica that becomes the primary: takes up what the former one left unfinished.
    package func takeOver() throws { try findWaiting() }

    /// At a replica: removes erased records from the index and from all features, as far as the
    /// primary has destroyed their keys.
    package func followPrimary() async throws {
        for id in state.withLock({ $0.waiting.sorted() }) {
            state.withLock { _ = $0.waiting.remove(id) }
            var isDone = false
            defer { if !isDone { state.change { _ = $0.waiting.insert(id) } } }
            if let erasure = try reader.state.erasure(id),
                Identifier(erasure.member) == identity.member,
                [.approved, .done].contains(erasure.standing)
            {
                let records = erasure.records.compactMap { Identifier($0) }
                let versions = try records.flatMap { try index.history(record: $0) }
                // Whoever takes over finds the keys by these rows.
                if try versions.contains(where: { try vault.keystore.keeps($0.locator) }) {
                    continue
                }
                for participant in participants { try participant.erase(records, for: id) }
                if !versions.isEmpty {
                    if try !reader.state.hasCertificate(id) {
                        try tellBackups(of: id, removed: versions)
                    }
                    try forget(erasure)
                }
                try await confirmErased(id)
            }
            isDone = true
        }
    }

    /// Why an erasure does not go on; `nil` where all do.
    package var problem: String? { state.withLock { $0.problem } }

    /// Whether everything that was decided up to a height is carried out.
    package func isDone(through height: UInt64) -> Bool {
        state.withLock { $0.waiting.isEmpty && $0.current == nil && $0.height >= height }
    }

    /// Carries out an erasure, or the end of a share, as soon as it can.
    package func carryOutSoon(_ id: Digest) {
        state.change {
            if $0.current != id, !$0.elsewhere.contains(id) { $0.waiting.insert(id) }
        }
    }

    /// Takes note of published blocks.
    package func note(_ blocks: [ExecutedBlock]) {
        let named = blocks.flatMap(\.outcomes).filter { $0.refusal == nil }
            .compactMap { Self.erasure(in: $0.transaction) }
        // What cannot be read now is looked at by the next start.
        let left = FailureLog.attempt("listing open erasures") {
            try waitingForStruck(after: blocks)
        }
        state.change { state in
            state.waiting.formUnion(named)
            state.waiting.formUnion(left ?? [])
            if let last = blocks.last { state.height = last.tip.height }
        }
    }

    /// The erasure that a transaction asks for, or decides about.
    static func erasure(in transaction: UnverifiedTransaction) -> Digest? {
        guard transaction.intent.contract == Contracts.Name.erasure.rawValue,
            let command: WireErasureCommand = try? Contracts.command(transaction.intent.command)
        else { return nil }
        switch command.command {
        case .request: return transaction.signedID
        case .decide(let decide): return Digest(decide.erasure)
        case .appeal(let appeal): return Digest(appeal.erasure)
        default: return nil
        }
    }

    /// Works in the background until it is cancelled.
    func run() async {
        FailureLog.attempt("listing copies by record") { try listCopies() }
        while !Task.isCancelled {
            var pauseMs = Eraser.pauseMs
            for id in due() {
                state.withLock { state in
                    state.waiting.remove(id)
                    state.elsewhere.remove(id)
                    state.current = id
                }
                do {
                    try await carryOut(id)
                    state.withLock { state in
                        state.current = nil
                        state.problem = nil
                    }
                } catch {
                    let words = error.nodeMessage
                    state.withLock { state in
                        if error is ErasurePending {
                            state.elsewhere.insert(id)
                        } else {
                            state.waiting.insert(id)
                        }
                        state.current = nil
                        state.problem = "erasure \(id): \(words)"
                    }
                    pauseMs = Eraser.retryMs
                }
            }
            try? await state.until { !$0.waiting.isEmpty || !$0.elsewhere.isEmpty }
            try? await Task.sleep(for: .milliseconds(pauseMs))
        }
    }

    /// Erasures come before the ends of shares, so that a certificate's receipt names the copies
    /// of a share that ended because of the erasure. A pending erasure follows the new ones,
    /// because it may be waiting for the removal of a draft.
    private func due() -> [Digest] {
        let all = state.withLock {
            $0.waiting.subtracting($0.elsewhere).sorted() + $0.elsewhere.sorted()
        }
        let shares = all.filter { table.share($0) != nil }
        return all.filter { !shares.contains($0) } + shares
    }

    /// Goes through all steps that are not yet made.
    private func carryOut(_ id: Digest) async throws {
        if let share = try reader.state.share(id) { return try await purge(share, id) }
        guard let erasure = try reader.state.erasure(id) else {
            return try await finishWithdrawal(id)
        }
        guard Identifier(erasure.member) == identity.member else {
            return try await eraseCopies(erasure, id)
        }
        let begun = try vault.begunErasures().first { $0.erasure == id }
        let isAwaited = erasure.awaits(identity.member)
        guard try begun != nil || isAwaited || index.hasBack(erasure) else {
            return try await reportAgain(erasure, id)
        }
        if begun == nil, isAwaited, try !reader.state.isRemoval(id) {
            try savePatients(of: erasure, id)
            for participant in participants { try await participant.willErase(erasure) }
        }
        let work = try begun ?? destroyKeys(id, of: try versions(of: erasure, id))
        CrashPoint.afterDestroying.pass()
        let records = erasure.records.compactMap { Identifier($0) }
        for participant in participants { try participant.erase(records, for: id) }
        try forget(erasure)
        CrashPoint.afterUnindexing.pass()
        let plan = try ErasurePlan(work, identity)
        if isAwaited { try await endClaims(plan.wire.claims, of: erasure, id) }
        CrashPoint.afterUnclaiming.pass()
        try await removeBytes(of: work)
        CrashPoint.afterLettingGo.pass()
        if isAwaited {
            try await noteMovedVersions(of: erasure, id)
            try await confirmErased(id)
            if let outbox = indexer.queue as? Outbox,
                try outbox.keepsErased(
                    Set(records), patients: patients(of: erasure, id)?.subjects ?? [])
            {
                throw ErasurePending("offline writes about its records await a decision at /outbox")
            }
            // The waits can be long, and a restore meanwhile must not bring the records back.
            let receipt = try sign(plan, work, id)
            try confirmBackupsTold(of: id)
            let foreign = services.all((any ForeignCopySource).self)
            if try foreign.contains(where: { try $0.awaitsReceipt(for: Set(records)) }) {
                throw ErasurePending("a copy in another network has no receipt yet")
            }
            try await report(receipt, id)
        }
        CrashPoint.afterReporting.pass()
        try tellBackups(of: id)
        try vault.finish(work)
    }

    /// All versions of the records, as the index has them, and those that it never took in.
    private func versions(
        of erasure: WireErasureState, _ id: Digest
    ) throws -> [ErasurePlan.Version] {
        var all = missed[id] ?? []
        for record in erasure.records.compactMap({ Identifier($0) }) {
            // The index leaves these out, and there may still be keys of them.
            let lost = index.lost.versions(of: record)
            for locator in try vault.remains(of: lost.keys.sorted())
            where !all.contains(where: { $0.locator == locator }) {
                all.append(
                    ErasurePlan.Version(
                        record: record, version: lost[locator] ?? 0, locator: locator,
                        transaction: nil))
            }
            // A pending version waits for the privacy officer.
            for (row, place) in try index.places(of: record) where !place.isPending {
                guard let found = try reader.accepted(place.transaction) else {
                    throw NodeError(.damaged, "the chain lacks an accepted transaction")
                }
                all.append(
                    ErasurePlan.Version(
                        record: record, version: row.version, locator: row.locator,
                        transaction: found.transaction))
            }
        }
        return all
    }

    /// Destroys data keys and commitment secrets, and notes what is left to do.
    func destroyKeys(
        _ id: Digest, of versions: [ErasurePlan.Version]
    ) throws -> ErasureWork {
        let plan = try ErasurePlan(id, of: versions, identity, nowMs: clock())
        // The later steps need index rows that no replay brings back once the keys are gone.
        try index.ask { try $0.flush() }
        return try vault.destroyKeys(of: plan.locators, for: id, plan: plan.bytes) { step in
            switch step {
            case .prepared: CrashPoint.afterPreparing.pass()
            case .committed: CrashPoint.afterRenewing.pass()
            case .advanced: break
            }
        }
    }

    /// Index rows, and which patients the records were.
    private func forget(_ erasure: WireErasureState) throws {
        let records = erasure.records.compactMap { Identifier($0) }
        var guarded: [Identifier] = []
        for record in records {
            let row = try index.current(record: record)
            if row?.type == GuardianMark.type, let subject = try index.subject(of: record) {
                guarded.append(subject)
            }
            guard row == nil || row?.type == "Patient" else { continue }
            if let subject = try index.subject(of: record) {
                try vault.keystore.noteErased(subject)
            }
            try vault.keystore.erasePatient(named: row?.fhirID ?? "\(record)")
        }
        // What a guardian said ends with what made them one: also where the disk is too full to
        // write the index anew, for the rows are gone, and the next attempt finds none.
        defer { guarded.forEach(indexer.changes.noteGuardian) }
        try index.erase(records)
    }

    private var participants: [any ErasureParticipant] {
        services.all((any ErasureParticipant).self)
    }

    /// Waits until no feature keeps anything that opens what was erased.
    func confirmErased(_ id: Digest) async throws {
        let isCertified = try reader.state.hasCertificate(id)
        for participant in participants {
            try await isCertified ? participant.confirmErased() : participant.confirmRemoved()
        }
    }

    /// Packs, copies and fragments; a backup that copies them comes first.
    func removeBytes(of work: ErasureWork) async throws {
        var hold = CollectionHold.forRound(directory)
        // A round of collection is over soon.
        for _ in 0..<Eraser.holdAttempts where hold == nil {
            try await Task.sleep(for: .milliseconds(Eraser.pauseMs))
            hold = CollectionHold.forRound(directory)
        }
        guard let hold else {
            throw NodeError(.unavailable, "a backup is running; encrypted data is removed after it")
        }
        defer { hold.release() }
        let isGone = try await vault.removeBytes(of: work) { CrashPoint.afterWithdrawing.pass() }
        guard isGone else {
            throw NodeError(.unavailable, "a storage backend has not deleted an erased pack yet")
        }
    }
}

extension RecordIndex {
    /// Whether an older backup has brought back what the ledger counts as erased.
    fileprivate func hasBack(_ erasure: WireErasureState) throws -> Bool {
        guard [.approved, .done].contains(erasure.standing) else { return false }
        return try erasure.records.compactMap { Identifier($0) }
            .contains { try current(record: $0) != nil }
    }
}
