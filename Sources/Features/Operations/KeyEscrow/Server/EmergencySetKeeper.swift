import Backup
package import CairnKit
import FoundationEssentials
import Sharing

/// Deposits the emergency sets of this member's patients with the holders of its keys, if the
/// operator has enabled that, for use while this member's node is offline.
///
/// Contract:
/// - Each set is encrypted under its own secret, of which each holder gets a share.
/// - When a patient's records change, a new set goes to all reachable holders, provided that they
///   are enough to decrypt it. A holder that was offline gets the changes it missed.
/// - Holders are recorded before they get any set, so that they can be told to destroy their sets
///   once those are no longer wanted.
/// - The initial upload sends all patients' sets group by group, and changes take priority. The
///   groups that a holder lacks are saved after each group, so a restart resumes there.
package struct EmergencySetKeeper: Sendable {
    let sender: ShareSender
    let draft: EscrowDraft

    private static let pause = Duration.milliseconds(500)
    /// The delay before an unreachable holder is tried again.
    var retryMs: UInt64 = 5_000
    /// The most blocks without relevant changes that are rescanned before progress is saved.
    private static let quietBlocks: UInt64 = 64
    /// How many patients, or at least one group, each step of the initial upload covers. A step
    /// takes a few seconds, and changes made meanwhile are sent after it.
    var patientsAtOnce = 128

    private var files: EscrowFiles { draft.files }

    /// Works until it is cancelled.
    package func run(_ connect: @escaping HolderConnection.Connect) async {
        // Reading the chain blocks on the disk.
        await withTaskExecutorPreference(SerialThread("cairn.sets")) {
            var away: [String: UInt64] = [:]
            while !Task.isCancelled {
                do {
                    try await bringAbout(connect, &away)
                } catch {
                    let words = error.nodeMessage
                    FailureLog.attempt("saving the escrow status") { try note(words) }
                    try? await Task.sleep(for: .milliseconds(retryMs))
                }
                try? await Task.sleep(for: files.pause(EmergencySetKeeper.pause))
            }
        }
    }

    private func note(_ problem: String) throws {
        guard var state = try files.sets(), state.problem != problem else { return }
        state.problem = problem
        try files.keep(state)
    }

    /// The work of one pass.
    private struct Work {
        var state: WireSetsState
        let plan: WireEscrowPlan
        /// The height of the last block that this pass covers.
        let through: UInt64
        /// The patients whose records have changed.
        var subjects: Set<Identifier> = []
        var owed: [OwedSet] = []
        /// The patient groups that some holder lacks. `others` lists their patients.
        var groups: Set<UInt32> = []
        var others: Set<Identifier> = []
        var connections: [String: HolderConnection] = [:]
        /// The errors that prevented building a newer set for some patients.
        var unread: [any Error] = []
        /// The groups of patients whose records are temporarily unavailable.
        var left: Set<UInt32> = []

        /// Holders that are no longer in the plan, but may still have sets.
        var leaving: [String] { state.holders.map(\.url).filter { !plan.holders.contains($0) } }
    }

    /// Runs one pass, which sends the sets that are due to the reachable holders.
    ///
    /// - Parameter away: for each holder that did not answer, the time until which it is skipped.
    func bringAbout(
        _ connect: HolderConnection.Connect, _ away: inout [String: UInt64]
    ) async throws {
        let now = draft.clock()
        // A set that one holder lacks is resent to all, so that the key shares match. So first
        // check that the holder answers again. A retry time too far ahead means that the clock was
        // set back, and counts as due.
        for url in away.filter({ $0.value <= now || $0.value > now + retryMs }).keys {
            do {
                try await requireSpace(at: connect(url))
                away[url] = nil
            } catch {
                away[url] = now + retryMs
            }
        }
        let left = Set(away.keys)
        guard var work = try await due(besides: left) else { return }
        // Save the holders before sending anything, so that all who may have sets are known.
        try files.keep(work.state)
        for url in work.state.holders.map(\.url) where !left.contains(url) {
            do {
                work.connections[url] = try await connect(url)
            } catch {
                work.state.problem = "\(url): \(error.nodeMessage)"
            }
        }
        let connections = work.connections
        var problem: (any Error)?
        do { try await handOut(&work) } catch { problem = error }
        for connection in connections.values { await connection.close() }
        for url in work.state.holders.map(\.url)
        where !left.contains(url) && work.connections[url] == nil {
            away[url] = now + retryMs
        }
        if let problem { throw problem }
    }

    /// Throws if a holder answers but has no space. Otherwise each retry for that holder would
    /// resend everything to all the others.
    private func requireSpace(at connection: HolderConnection) async throws {
        // Probe by deleting a set that does not exist, which needs space like any other request.
        var held = WireHeldSet()
        held.deposit.deposit = Identifier.random().bytes.field
        held.deposit.owner = draft.identity.member.bytes.field
        var problem: (any Error)?
        do {
            _ = try await connection.post(EscrowPath.set.text, Wire.encode(held))
        } catch { problem = error }
        await connection.close()
        if let problem { throw problem }
    }

    /// Returns the work that is due; `nil` if there is none.
    ///
    /// - Parameter away: the holders to skip.
    private func due(besides away: Set<String>) async throws -> Work? {
        var plan = try files.plan() ?? WireEscrowPlan()
        if !plan.emergencySets { plan.holders = [] }
        guard var state = try files.sets() ?? (plan.holders.isEmpty ? nil : WireSetsState()) else {
            return nil
        }
        let through = try sender.records.index.appliedHeight ?? 0
        state.follow(plan, through: through)
        var work = Work(state: state, plan: plan, through: through)
        let asked = state.holders.filter {
            plan.holders.contains($0.url) && !away.contains($0.url)
        }
        if let from = asked.map(\.height).min(), from < through {
            work.subjects = try await patients(after: from, through: through)
            if work.subjects.isEmpty, from + EmergencySetKeeper.quietBlocks < through {
                if away.isEmpty { work.state.problem = "" }
                try settle(&work, with: Set(asked.map(\.url)))
            }
        }
        try takeGroups(lackedBy: asked, &work)
        work.owed = try files.owed().filter {
            $0.holders?.contains { !away.contains($0) } ?? true
        }
        let isLeaving = work.leaving.contains { !away.contains($0) }
        let isEnded = plan.holders.isEmpty && state.holders.isEmpty
        let isIdle =
            work.subjects.isEmpty && work.groups.isEmpty && work.owed.isEmpty && !isLeaving
        return isIdle && !isEnded ? nil : work
    }

    /// Adds to `work` the next groups that some holders lack.
    private func takeGroups(lackedBy asked: [WireSetHolder], _ work: inout Work) throws {
        let lacked = Set(asked.flatMap(\.lacks))
        guard !lacked.isEmpty else { return }
        let next = try PatientGroup.next(
            of: lacked, from: work.state.next, count: patientsAtOnce, in: sender.records.index)
        work.groups = next.groups
        work.others = next.patients
        work.state.next = next.end
        // Key shares of different versions of a set do not combine, so every holder lacks these
        // groups until it gets the new sets.
        for index in work.state.holders.indices {
            let lacks = Set(work.state.holders[index].lacks).union(next.groups)
            work.state.holders[index].lacks = lacks.sorted()
        }
    }

    /// Records that these holders are up to date, except for groups whose records were unavailable.
    private func settle(_ work: inout Work, with holders: Set<String>) throws {
        var isWhole = !holders.isEmpty
        for index in work.state.holders.indices {
            var lacks = Set(work.state.holders[index].lacks).union(work.left)
            if holders.contains(work.state.holders[index].url) {
                work.state.holders[index].height = work.through
                lacks.subtract(work.groups.subtracting(work.left))
                isWhole = isWhole && lacks.isEmpty
            }
            work.state.holders[index].lacks = lacks.sorted()
        }
        if isWhole { work.state.asOfMs = draft.clock() }
        try files.keep(work.state)
    }

    /// This member's patients with a record that was written, or moved to another patient, in the
    /// blocks after `start` and up to `end`.
    private func patients(
        after start: UInt64, through end: UInt64
    ) async throws -> Set<Identifier> {
        let index = sender.records.index
        var subjects: Set<Identifier> = []
        for height in (start + 1)...end {
            let block = try sender.records.reader.whole(height)
            for bytes in try Batch(bytes: block.batchBytes).submissions {
                // A submission that does not decode was skipped when the block was executed, so
                // skip it here too.
                guard let submission = try? Submission(bytes: bytes) else { continue }
                for transaction in submission.transactions
                where transaction.intent.contract == Contracts.Name.records.rawValue {
                    let writes = try? RecordsCommand.writes(transaction.intent.command)
                    for write in writes ?? []
                    where try !NodeRecords.contains(write.record) && sender.isOwn(write.record) {
                        try index.subject(of: write.record).map { _ = subjects.insert($0) }
                        let former = try await subject(of: write.record, write.previous)
                        former.map { _ = subjects.insert($0) }
                    }
                }
            }
        }
        return subjects
    }

    /// The patient of a record's version; `nil` if that version can no longer be decrypted.
    private func subject(of record: Identifier, _ version: UInt32) async throws -> Identifier? {
        guard version > 0, let row = try sender.records.index.version(record: record, version)
        else { return nil }
        do {
            return try Sidecar(bytes: await sender.vault.openSidecar(row.locator)).patient
        } catch is VaultError {
            return nil
        }
    }

    // MARK: With those who answer

    private func handOut(_ work: inout Work) async throws {
        for url in work.leaving {
            guard let connection = work.connections.removeValue(forKey: url) else { continue }
            do {
                _ = try await connection.post(EscrowPath.set.text, Wire.encode(WireHeldSet()))
                work.state.holders.removeAll { $0.url == url }
            } catch {
                work.state.problem = "\(url): \(error.nodeMessage)"
            }
        }
        guard !work.plan.holders.isEmpty else {
            try settleOwed(work)
            return try work.state.holders.isEmpty ? files.endSets() : files.keep(work.state)
        }
        if let problem = try files.exclusion(of: work.connections, from: work.plan, draft.state) {
            throw NodeError(.conflict, problem, hint: "choose another holder")
        }
        let subjects = work.subjects.union(work.owed.map(\.subject))
        try await handOut(subjects, &work)
        // Record this now, so that an erasure certificate does not wait for the initial upload.
        try settleOwed(work)
        try await handOut(work.others.subtracting(subjects), &work)
        if work.connections.count == work.state.holders.count { work.state.problem = "" }
        if let damage = work.unread.first as? NodeError { work.state.problem = damage.message }
        try settle(&work, with: Set(work.connections.keys))
        // Throwing makes `run` retry the groups with unavailable records after a pause.
        let away = work.unread.first(where: EmergencySetKeeper.comesBack)
        if let away { throw away }
    }

    /// Whether an error is temporary. Unavailable data comes back, but damaged data does not.
    private static func comesBack(_ error: any Error) -> Bool {
        (error as? NodeError)?.code != .damaged
    }

    private func handOut(_ subjects: Set<Identifier>, _ work: inout Work) async throws {
        for subject in subjects.sorted() {
            try Task.checkCancellation()
            try await handOut(subject, &work)
        }
    }

    /// Records which holders may still have outdated sets of patients with erased records.
    private func settleOwed(_ work: Work) throws {
        for var owed in work.owed {
            owed.holders = work.state.holders.map(\.url).filter { work.connections[$0] == nil }
            try files.keep(owed)
        }
    }

    /// Sends a patient's current set to all connected holders. A holder that fails is dropped from
    /// this pass.
    private func handOut(_ subject: Identifier, _ work: inout Work) async throws {
        let keys = try draft.sealingKeys(work.plan, work.connections.mapValues(\.node.id))
        var held = WireHeldSet()
        var deposit = WireEscrowDeposit()
        // The deposit id is stable for a patient, and does not reveal who the patient is.
        deposit.deposit = Data(
            Domain.emergencySet.digest(subject.bytes).bytes.prefix(Identifier.size))
        deposit.owner = draft.identity.member.bytes.field
        var deposits: [String: WireEscrowDeposit] = [:]
        let made: (set: WireEmergencySet, identifiers: [String])?
        do { made = try await sender.emergencySet(of: subject) } catch {
            work.unread.append(error)
            if EmergencySetKeeper.comesBack(error) {
                work.left.insert(PatientGroup.number(of: subject))
            }
            // Keep the existing set, and continue with other patients. But delete a set that may
            // contain erased data if damage means that no newer set can ever be built.
            guard (error as? NodeError)?.code == .damaged,
                work.owed.contains(where: { $0.subject == subject })
            else { return work.owed.removeAll { $0.subject == subject } }
            made = nil
        }
        if let (set, identifiers) = made {
            let secret = Identifier.random().bytes + Identifier.random().bytes
            let sealed = try AES.GCM.seal(Wire.encode(set), using: SymmetricKey(data: secret))
            held.sealed = sealed.combined ?? Data()
            held.names = Set(identifiers).map {
                EscrowHoldings.name(of: $0, at: draft.identity.member)
            }.sorted().map { $0.bytes.field }
            held.holders = work.plan.holders
            deposit.createdMs = draft.clock()
            deposit.file = Digest.sha256([UInt8](held.sealed)).bytes.field
            deposit.fileBytes = UInt64(held.sealed.count)
            deposits = try draft.deposits(deposit, of: secret, work.plan, keys)
        }
        await withTaskGroup(of: (String, String?).self) { group in
            for (url, connection) in work.connections {
                held.deposit = deposits[url] ?? deposit
                let body = Wire.encode(held)
                group.addTask {
                    do {
                        _ = try await connection.post(EscrowPath.set.text, body)
                        return (url, nil)
                    } catch {
                        return (url, error.nodeMessage)
                    }
                }
            }
            for await (url, problem) in group {
                guard let problem else { continue }
                work.connections[url] = nil
                work.state.problem = "\(url): \(problem)"
            }
        }
    }
}

extension CairnNode {
    /// The worker that deposits this member's emergency sets with other members.
    package var emergencySets: EmergencySetKeeper {
        EmergencySetKeeper(sender: sharing.sender, draft: escrowKeeper.draft)
    }
}
