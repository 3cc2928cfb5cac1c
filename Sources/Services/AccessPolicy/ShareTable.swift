package import Contracts
package import FoundationEssentials
package import LedgerCore
package import LedgerRuntime
package import Ordering
import Synchronization
package import Vault

/// The shares that this member gives or has and that are not done with, kept in memory: they are
/// looked at whenever there is a new block.
package final class ShareTable: Sendable {
    private struct State {
        var shares: [Digest: WireShareState] = [:]
        /// Of these, which others give to this member, by who gives them.
        var had: [Identifier: Set<Digest>] = [:]
        /// Of these, by patients as this node names them, as far as they are known.
        var bases: [Identifier: Set<Digest>] = [:]
        /// Shares that rest, since the patient objects to this member.
        var withheld: Set<Digest> = []
        /// What patients forbid this member of the others, by share.
        var forbidden: [Digest: [AccessRule]] = [:]
        /// Members with whom there ever was a share.
        var partners: Set<Identifier> = []
        /// Terms that the ledger names and under which nothing is shared.
        var terms: Set<Data> = []
        /// By terms that were kept of a file, the first question for it.
        var questions: [Data: Digest] = [:]
        /// What patients said, and `LostVersions` has.
        var lost: Set<Digest> = []
        /// When terms were last looked through, in ms since 1970.
        var sweptMs: UInt64 = 0
    }

    /// What there is to look at shares for.
    package struct News: Equatable, Sendable {
        /// Up to here blocks are in the index.
        package var height: UInt64 = 0
        /// The time of the newest block of which all is noted here, in ms since 1970.
        package var timeMs: UInt64 = 0
        /// Goes up whenever an emergency makes others worth asking at once.
        package var calls: UInt64 = 0
    }

    package let news: Watched<News>
    package let named = NamedPeople()
    private let state = Mutex(State())
    private let ledger: LedgerState
    private let member: Identifier

    package init(_ ledger: LedgerState, member: Identifier) throws {
        self.ledger = ledger
        self.member = member
        let tip = try LedgerTip(readFrom: ledger.store)
        news = Watched(News(timeMs: tip?.timeMs ?? 0))
        for (id, share) in try ledger.shares(of: member) { keep(share, id) }
    }

    private func keep(_ share: WireShareState, _ id: Digest) {
        let members = [Identifier(share.custodian), Identifier(share.grantee)].compactMap { $0 }
        guard members.contains(member) else { return }
        let sender = Identifier(share.grantee) == member ? Identifier(share.custodian) : nil
        state.withLock {
            $0.shares[id] = share
            if let sender { $0.had[sender, default: []].insert(id) }
            $0.partners.formUnion(members.filter { $0 != member })
        }
        if share.isByEmergency { call() }
    }

    private func call() { news.change { $0.calls += 1 } }

    /// Takes what an emergency opened, while nobody orders what the ledger should say of it.
    package func expect(_ share: WireShareState, _ id: Digest) {
        ledger.provisional[id] = share
        keep(share, id)
        // A block may have brought it just now, and what the ledger says counts.
        guard let known = try? ledger.share(id), known != share else { return }
        ledger.provisional[id] = nil
        keep(known, id)
    }

    /// Takes note that a member is about to be asked for records.
    package func expect(partner: Identifier) {
        state.withLock { _ = $0.partners.insert(partner) }
        call()
    }

    /// Takes note of applied blocks.
    package func note(_ blocks: [ExecutedBlock]) throws {
        for outcome in blocks.flatMap(\.outcomes) where outcome.refusal == nil {
            let id = try ShareTable.changed(outcome.transaction)
            if let id { ledger.provisional[id] = nil }
            if let id, let share = try ledger.share(id) { keep(share, id) }
        }
        for block in blocks {
            for id in block.writes.compactMap({ StateKey.memberID(inKey: $0.key) })
            where try ledger.member(id)?.isStruck == true { try end(with: id) }
        }
    }

    /// A member was struck: what it had is over.
    private func end(with member: Identifier) throws {
        for (id, _) in all({ Identifier($0.grantee) == member }) {
            if let share = try ledger.share(id) { keep(share, id) }
        }
    }

    /// The share, or the basis, that a transaction opened, ended or spoke of.
    package static func changed(_ transaction: UnverifiedTransaction) throws -> Digest? {
        let command = transaction.intent.command
        switch Contracts.Name(rawValue: transaction.intent.contract) {
        case .sharing:
            switch try Wire.decode(
                WireSharingCommand.self, from: command, what: "command",
                limitBytes: WireLimit.intentBytes
            ).command {
            case .share: return transaction.id
            case .end(let end): return Digest(end.share)
            case .purge(let purge): return Digest(purge.share)
            case nil: return nil
            }
        case .basis:
            switch try Wire.decode(
                WireBasisCommand.self, from: command, what: "command",
                limitBytes: WireLimit.intentBytes
            ).command {
            case .open: return transaction.id
            case .end(let end): return Digest(end.basis)
            case .policy, nil: return nil
            }
        case .emergency: return transaction.id
        default: return nil
        }
    }

    /// Terms that the ledger names: what is not among them waits for a stamp, or is done with.
    var terms: Set<Data> {
        // Put together without the lock, for which every request would wait.
        let (terms, shares) = state.withLock { ($0.terms, $0.shares) }
        return terms.union(shares.values.map(\.terms))
    }

    /// Those of some terms that the ledger does not name any more.
    func unnamed(_ some: [Data]) -> Set<Data> {
        let (left, shares) = state.withLock { state in
            (Set(some.filter { !state.terms.contains($0) }), state.shares)
        }
        return left.subtracting(shares.values.lazy.map(\.terms))
    }

    /// Whether it is time to look through all terms once more: where there are millions, that takes
    /// seconds.
    func isSweepDue(atMs now: UInt64) -> Bool {
        state.withLock { state in
            guard now < state.sweptMs || now - state.sweptMs >= ShareTable.sweepMs else {
                return false
            }
            state.sweptMs = now
            return true
        }
    }
    private static let sweepMs: UInt64 = 3_600_000

    /// Terms of a basis under which nothing is shared are needed, or not any more.
    package func need(_ terms: Data, _ isNeeded: Bool) {
        state.withLock { state in
            if isNeeded { state.terms.insert(terms) } else { state.terms.remove(terms) }
        }
    }

    /// Whether a question for a file is the first under its terms, which are made for one.
    package func isFirst(_ question: Digest, under terms: Data) -> Bool {
        state.withLock { state in
            let first = state.questions[terms] ?? question
            state.questions[terms] = first
            return first == question
        }
    }

    /// Shares that this member gives, by id: all, or some. They may be a million.
    package func given(
        where isMeant: (WireShareState) -> Bool = { _ in true }
    ) -> [(id: Digest, share: WireShareState)] {
        all { isMeant($0) && Identifier($0.custodian) == member }
    }

    /// The same of those that others give to this member.
    package func had(
        where isMeant: (WireShareState) -> Bool = { _ in true }
    ) -> [(id: Digest, share: WireShareState)] {
        all { isMeant($0) && Identifier($0.grantee) == member }
    }

    /// Shares that one message names: each takes both nodes some reads.
    static let togetherMax = 4_096
    /// How long the same ones have their turn, in ms.
    private static let turnMs: UInt64 = 2_000

    /// Shares that a member gives to this one, as many as a message names: where there are more,
    /// they take turns.
    ///
    /// - Parameter first: do not wait for their turn, and stand in front.
    package func had(
        from custodian: Identifier, first: [Digest], atMs now: UInt64
    ) -> [(id: Digest, share: WireShareState)] {
        let all = state.withLock { $0.had[custodian] ?? [] }
        let parts = UInt(all.count / ShareTable.togetherMax + 1)
        let part = UInt(truncatingIfNeeded: now / ShareTable.turnMs) % parts
        let others = all.filter { id in
            (parts == 1 || UInt(bitPattern: id.hashValue) % parts == part) && !first.contains(id)
        }
        let meant = first.filter(all.contains) + others.sorted()
        return state.withLock { state in
            meant.compactMap { id in state.shares[id].map { (id, $0) } }
        }
    }

    private func all(
        _ isMeant: (WireShareState) -> Bool
    ) -> [(id: Digest, share: WireShareState)] {
        state.withLock { $0.shares }.filter { isMeant($0.value) }.map { ($0.key, $0.value) }
            .sorted { $0.id < $1.id }
    }

    /// Takes note of whose records another member's share is about.
    package func note(_ id: Digest, _ terms: WireShareTerms, _ keystore: Keystore) throws {
        named.note(id, terms)
        guard !terms.isOfOne, let patient = Identifier(terms.patient) else { return }
        let subject = try keystore.patient(named: "\(patient)") { nil }
        state.withLock { _ = $0.bases[subject, default: []].insert(id) }
    }

    /// Takes note of what the patient behind a share forbids this member.
    package func withhold(_ id: Digest, _ progress: WireShareProgress) {
        let rules = progress.forbidden.map { $0.rule(under: id, to: member) }
        state.withLock { state in
            if progress.withheld { state.withheld.insert(id) } else { state.withheld.remove(id) }
            state.forbidden[id] = rules.isEmpty ? nil : rules
        }
    }

    package func isWithheld(_ id: Digest) -> Bool { state.withLock { $0.withheld.contains(id) } }

    /// Parts that patients forbid this member of what it has by some shares.
    package func forbidden(under ids: [Digest]) -> [AccessRule] {
        state.withLock { state in ids.flatMap { state.forbidden[$0] ?? [] } }
    }

    /// Takes note that the terms of what a patient said are lost, or are not needed any more.
    package func lose(_ id: Digest, _ isLost: Bool) {
        state.withLock { state in
            if isLost { state.lost.insert(id) } else { state.lost.remove(id) }
        }
    }

    /// The consents and objections of which that is so, by id.
    package var lost: [Digest] { state.withLock { $0.lost.sorted() } }

    /// What other members opened for this one's staff about a patient.
    package func bases(about subject: Identifier) -> [(id: Digest, share: WireShareState)] {
        state.withLock { state in
            (state.bases[subject] ?? []).sorted().compactMap { id in
                state.shares[id].map { (id, $0) }
            }
        }
    }

    /// Whether there may be copies here, also of shares that are over.
    package var mayHaveCopies: Bool { state.withLock { !$0.had.isEmpty } }

    /// A share that is not done with.
    package func share(_ id: Digest) -> WireShareState? { state.withLock { $0.shares[id] } }

    /// Whether there ever was a share with a member.
    package func isPartner(_ member: Identifier) -> Bool {
        state.withLock { $0.partners.contains(member) }
    }

    package var hasPartners: Bool { state.withLock { !$0.partners.isEmpty } }

    /// Nothing is left to do about a share.
    package func drop(_ id: Digest) {
        state.withLock { state in
            let share = state.shares.removeValue(forKey: id)
            state.withheld.remove(id)
            state.forbidden[id] = nil
            guard let sender = share.flatMap({ Identifier($0.custodian) }) else { return }
            state.had[sender]?.remove(id)
            if state.had[sender]?.isEmpty == true { state.had[sender] = nil }
        }
    }
}

extension WireShareProgressList {
    /// Leaves each share there once, and no more than anybody asks for at once: one that is named
    /// half a million times would keep this node busy for minutes.
    package mutating func nameOnce() {
        var seen: Set<Data> = []
        shares = shares.prefix(2 * ShareTable.togetherMax).filter { seen.insert($0.share).inserted }
    }
}
