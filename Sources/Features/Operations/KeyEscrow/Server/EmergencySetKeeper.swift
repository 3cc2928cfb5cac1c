import Backup
package import CairnKit
import FoundationEssentials
import Sharing

/// Has the holders of this member's keys keep its patients' emergency sets, too, where its operator
/// wants that: for the day on which its node is away.
///
/// Contract:
/// - Each set is sealed under a secret of its own, of which each holder gets a part.
/// - Whatever changes of a patient goes out anew, to all holders that answer, where these are as
///   many as open it. Whoever was away gets what changed meanwhile.
/// - Before anybody gets any, it is noted who may have some: they destroy them when they are not
///   wanted any more.
/// - The first time all patients' sets go out, group by group, and what changes goes before them.
///   Which groups a holder lacks is noted after each: a start goes on from there.
package struct EmergencySetKeeper: Sendable {
    let sender: ShareSender
    let draft: EscrowDraft

    private static let pause = Duration.milliseconds(500)
    /// After so long a holder that was away is asked again.
    var retryMs: UInt64 = 5_000
    /// Blocks in which nothing changed are looked through again, up to so many.
    private static let quietBlocks: UInt64 = 64
    /// So many of those who wait for their first sets are taken up at once, or a group of them:
    /// some seconds' work, after which comes what changed meanwhile.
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

    /// What is to be done at the moment.
    private struct Work {
        var state: WireSetsState
        let plan: WireEscrowPlan
        /// Up to this block.
        let through: UInt64
        /// Of whom something changed.
        var subjects: Set<Identifier> = []
        var owed: [OwedSet] = []
        /// Groups that somebody lacks, and who is in them.
        var groups: Set<UInt32> = []
        var others: Set<Identifier> = []
        var connections: [String: HolderConnection] = [:]
        /// Why there is no newer set of some patients.
        var unread: [any Error] = []
        /// The groups of those whose records are out of reach.
        var left: Set<UInt32> = []

        /// Holders that are not to have any sets, and may have some.
        var leaving: [String] { state.holders.map(\.url).filter { !plan.holders.contains($0) } }
    }

    /// Does what can be done now.
    ///
    /// - Parameter away: until when holders are left alone that did not answer.
    func bringAbout(
        _ connect: HolderConnection.Connect, _ away: inout [String: UInt64]
    ) async throws {
        let now = draft.clock()
        // What one lacks goes to all, so that its parts fit: not before that one answers again.
        // Where the clock was ahead, they would be left alone until it is there once more.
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
        // Before anybody gets anything: whoever may have some must be known.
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

    /// Refuses a holder that answers and has no space: all others would get everything again each
    /// time that it is asked.
    private func requireSpace(at connection: HolderConnection) async throws {
        // To end a set that nobody has takes space as any other does.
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

    /// Sees what there is to do; `nil` for nothing.
    ///
    /// - Parameter away: holders that are left alone.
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

    /// Takes up the next groups that some holders lack.
    private func takeGroups(lackedBy asked: [WireSetHolder], _ work: inout Work) throws {
        let lacked = Set(asked.flatMap(\.lacks))
        guard !lacked.isEmpty else { return }
        let next = try PatientGroup.next(
            of: lacked, from: work.state.next, count: patientsAtOnce, in: sender.records.index)
        work.groups = next.groups
        work.others = next.patients
        work.state.next = next.end
        // Parts of two sets do not fit: whoever misses the new ones lacks them from here on.
        for index in work.state.holders.indices {
            let lacks = Set(work.state.holders[index].lacks).union(next.groups)
            work.state.holders[index].lacks = lacks.sorted()
        }
    }

    /// Notes that some holders have everything that there was, but for what is out of reach.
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

    /// This member's patients of whom something was written in the blocks after one, or was taken
    /// away, since it is another one's.
    private func patients(
        after start: UInt64, through end: UInt64
    ) async throws -> Set<Identifier> {
        let index = sender.records.index
        var subjects: Set<Identifier> = []
        for height in (start + 1)...end {
            let block = try sender.records.reader.whole(height)
            for bytes in try Batch(bytes: block.batchBytes).submissions {
                // What did not decode was left out when the block was made, and is left out here.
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

    /// Whose a record was in one version; `nil` where that does not open any more.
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
        // A certificate does not wait for those whose first set this is.
        try settleOwed(work)
        try await handOut(work.others.subtracting(subjects), &work)
        if work.connections.count == work.state.holders.count { work.state.problem = "" }
        if let damage = work.unread.first as? NodeError { work.state.problem = damage.message }
        try settle(&work, with: Set(work.connections.keys))
        // After a pause their groups are tried again.
        let away = work.unread.first(where: EmergencySetKeeper.comesBack)
        if let away { throw away }
    }

    /// What is out of reach comes back, and what is damaged does not.
    private static func comesBack(_ error: any Error) -> Bool {
        (error as? NodeError)?.code != .damaged
    }

    private func handOut(_ subjects: Set<Identifier>, _ work: inout Work) async throws {
        for subject in subjects.sorted() {
            try Task.checkCancellation()
            try await handOut(subject, &work)
        }
    }

    /// Notes who may still have older sets of those of whom something was erased.
    private func settleOwed(_ work: Work) throws {
        for var owed in work.owed {
            owed.holders = work.state.holders.map(\.url).filter { work.connections[$0] == nil }
            try files.keep(owed)
        }
    }

    /// Gives all who answer a patient's set as it is now. Who fails is asked no more.
    private func handOut(_ subject: Identifier, _ work: inout Work) async throws {
        let keys = try draft.sealingKeys(work.plan, work.connections.mapValues(\.node.id))
        var held = WireHeldSet()
        var deposit = WireEscrowDeposit()
        // It has the same name for ever, which leads back to nobody.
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
            // The one that there is stays, and no other patient's waits for it. But one that may
            // have what was erased goes, where nobody can ever make a newer one.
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
    /// What has others keep this member's emergency sets.
    package var emergencySets: EmergencySetKeeper {
        EmergencySetKeeper(sender: sharing.sender, draft: escrowKeeper.draft)
    }
}
