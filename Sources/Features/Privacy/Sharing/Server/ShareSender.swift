import BreakGlass
package import CairnKit
import FoundationEssentials

/// Sends this member's shared records to others: keyrings, and encrypted versions as they are
/// stored.
///
/// Contract:
/// - It sends only what a share that is in force covers, and only to nodes of its grantee.
/// - Each recipient costs one keyring encryption per epoch, however many records there are.
/// - It does not track who has what: each request states the requester's progress.
package final class ShareSender: Sendable {
    package let records: Records
    let engine: LedgerEngine
    let identity: NodeIdentity
    /// Whether keyrings may be encrypted to X25519 alone, if a recipient asks for it.
    let takesX25519: Bool
    let receipts: OthersReceipts
    let table: ShareTable
    let emergencies: BreakGlassService
    let reads: AuditEventForwarder
    /// Serialises writing the audit event for a hand-over, so that each share gets one.
    let handOvers = KeyedMutex()
    let access: AccessControl
    let changes: PatientChanges
    let clock: @Sendable () -> UInt64

    private struct Recipient: Hashable {
        let share: Digest
        let node: Identifier
        /// A break-glass share may get two keys if both nodes start an exchange at once.
        let handle: Identifier
        let epoch: UInt32
        let key: [UInt8]
        /// This node's signing key: recipients refuse a keyring signed with a key that has since
        /// ended.
        let signer: Digest
    }
    private let sealed = Mutex<[Recipient: WireSignedKeyring]>([:])

    /// The position and the moment at which a share was last found to have nothing new.
    private struct Quiet {
        let subjects: [Identifier]
        let height: UInt64
        let locator: Data
        /// The `PatientChanges` sequence number at that moment.
        let sequence: UInt64
        /// The next known time at which an objection to the grantee begins or ends.
        let untilMs: UInt64
        /// The objections that the grantee's node was applying.
        let forbidden: [WireShareTerms]
        let merged: WireMergedPatients
    }
    private let quiet = Mutex<[Digest: Quiet]>([:])
    /// The suspended shares for which the caches hold.
    private let suspended = Mutex<Set<Digest>>([])
    /// The `RecordIndex.mergeCount` for which they hold, since a merge brings objections.
    private let mergeCount = Atomic(0)
    /// Shares to which nobody objects, as of the last objection.
    private let unopposed = Mutex<Set<Digest>>([])
    /// The error of each share for which the last request failed.
    private let troubled = Mutex<[Digest: String]>([:])

    /// Shares often have records of one import, whose block is slow to decode.
    let lastIntents = Mutex<[Digest: Data]>([:])

    /// Keyrings that are remembered, some 2 KiB each.
    private static let sealedMax = 4_096
    /// Most versions in one batch, and the size in bytes after which a batch ends.
    static let versionsMax = 128
    static let bytesMax = 4 << 20

    init(_ context: NodeContext, receipts: OthersReceipts, reads: AuditEventForwarder) {
        records = context.records
        emergencies = context.access.emergencies
        self.reads = reads
        table = context.access.shares
        access = context.access
        changes = records.committer.indexer.changes
        identity = context.identity
        takesX25519 = context.configuration.sealsByX25519
        self.receipts = receipts
        clock = context.clock
        engine = records.committer.engine
    }

    package var vault: Vault { records.vault }
    var rules: RuleTable { access.rules }
    var state: LedgerState { records.state }

    /// Answers the progress message of another member's node with the next batch.
    package func give(_ progress: [UInt8], to peer: PeerDirectory.Node) async throws -> [UInt8] {
        Wire.encode(try await answer(progress, to: peer))
    }

    func answer(_ progress: [UInt8], to peer: PeerDirectory.Node) async throws -> WireShareBatch {
        var progress = try Wire.decode(
            WireShareProgressList.self, from: progress, what: "progress",
            limitBytes: SharingTransport.messageBytesMax)
        progress.nameOnce()
        // An invalid receipt must not block a share or a break-glass request.
        for receipt in progress.receipts {
            do { try receipts.keep(receipt, of: peer.member) } catch {
                if !(error is MalformedBytes) { FailureLog.note("storing a receipt", error) }
            }
        }
        do {
            try emergencies.take(progress.emergencies, from: peer)
        } catch let error as NodeError where error.code == .forbidden {
            // The refused break-glass request opens nothing, and the peer's shares continue.
        }
        await reads.tryToTake(progress, from: peer)
        var batch = try await next(progress, to: peer)
        await reads.mark(&batch, for: peer.id)
        return batch
    }

    /// The next batch from any of the shares with a node's member.
    func next(
        _ progress: WireShareProgressList, to peer: PeerDirectory.Node
    ) async throws -> WireShareBatch {
        let key: SealingRecipient? =
            takesX25519 && !progress.sealingKey.isEmpty
            ? .x25519([UInt8](progress.sealingKey)) : nil
        let now = access.suspendedShares
        if suspended.withLock({ exchange(&$0, with: now) }) != now { lookAgain() }
        let merges = records.index.mergeCount
        if mergeCount.exchange(merges, ordering: .relaxed) != merges { lookAgain() }
        if let batch = try await objection(among: progress.shares, of: peer.member) { return batch }
        // While a break-glass request here awaits that member's records, let it send first.
        let isAwaited = emergencies.awaitedMembers.contains(peer.member)
        for one in progress.shares {
            guard let id = Digest(one.share), !isQuiet(id, one), let share = try state.share(id),
                !isAwaited || share.isByEmergency,
                Identifier(share.custodian) == identity.member,
                Identifier(share.grantee) == peer.member, !share.isOver(atMs: clock()),
                var given = try Given(id, share, state.basis(id)?.opened, vault.keystore),
                given.rule.fromMs <= clock()
            else { continue }
            do {
                let forbidden = try await forbidden(given)
                // The grantee may be applying an objection that this node lost in a restore.
                if !table.lost.isEmpty, forbidden.isLess(than: one) { continue }
                guard forbidden.isAll == one.withheld, forbidden.parts == one.forbidden else {
                    return try word(of: forbidden, given, about: one, to: peer.member)
                }
                guard !forbidden.isAll else { continue }
                given.objections = forbidden.rules
                given.merged = try merged(under: given, one)
                if let note = try await mergeNote(given, share, about: one, to: peer.member) {
                    return note
                }
                guard var batch = try await next(given, one, through: progress.ledgerHeight)
                else { continue }
                if !given.isHanded { try await noteHandOver(given, share, to: peer.member) }
                batch.share = id.bytes.field
                batch.keyring = try keyring(given, to: peer, key)
                batch.lacking = lacking(from: peer.member)
                troubled.withLock { $0[id] = nil }
                return batch
            } catch {
                // A share that cannot be read now does not block the others.
                troubled.withLock { $0[id] = error.nodeMessage }
            }
        }
        return nothing(for: peer.member)
    }

    /// A batch with an objection that the grantee does not apply yet. Objections are sent before
    /// anything else, since a large transfer can take hours.
    private func objection(
        among shares: [WireShareProgress], of member: Identifier
    ) async throws -> WireShareBatch? {
        let known = unopposed.withLock { $0 }
        for one in shares where !one.withheld {
            let moment = rules.changes
            guard let id = Digest(one.share), !known.contains(id), let share = try state.share(id),
                Identifier(share.custodian) == identity.member,
                Identifier(share.grantee) == member, !share.isOver(atMs: clock()),
                let given = try Given(id, share, state.basis(id)?.opened, vault.keystore)
            else { continue }
            // A read failure is reported later, when `next` reaches this share.
            let all = await FailureLog.attempt("reading objections") { try await objections(given) }
            guard let all else { continue }
            let forbidden = try forbidden(all, of: given)
            guard forbidden.isMore(than: one) else {
                // Do not cache a share with a future objection, or if the rules changed meanwhile.
                if all.isEmpty { unopposed.withLock { _ = $0.insert(id) } }
                if rules.changes != moment { unopposed.withLock { _ = $0.remove(id) } }
                continue
            }
            return try word(of: forbidden, given, about: one, to: member)
        }
        return nil
    }

    /// The parts of a share that the patient objects to. They are not sent, and nobody at the
    /// grantee reads existing copies of them, whoever opened the share. Access that overrides
    /// objections is exempt.
    private func forbidden(_ given: Given) async throws -> ForbiddenParts {
        try await isDisowned(given) ? .all : forbidden(objections(given), of: given)
    }

    private func forbidden(_ all: [AccessRule], of given: Given) throws -> ForbiddenParts {
        ForbiddenParts(all.filter { $0.isInForce(atMs: clock()) }, of: given)
    }

    /// A share's patient. If only the Patient was erased, changes to the other records are still
    /// sent.
    func subject(of given: Given) throws -> Identifier? {
        guard let patient = given.patient else { return nil }
        return try given.terms.isOfOne
            ? records.index.subject(of: patient) : records.subject(ofPatient: patient)
    }

    /// A share's patient, and those merged with her.
    func subjects(of given: Given) throws -> [Identifier] {
        try subject(of: given).map { [$0] + given.merged.compactMap(\.data.subject) } ?? []
    }

    /// Clears the caches, since a patient may have objected to a share that had nothing new.
    func lookAgain() {
        unopposed.withLock { $0.removeAll() }
        quiet.withLock { $0.removeAll() }
    }

    /// Why a share cannot be sent; `nil` if all can.
    var problem: String? {
        if let known = troubled.withLock({ $0.min { $0.key < $1.key }?.value }) { return known }
        let lost = table.lost
        return lost.first.map { first in
            "consents and objections signed after this node's backup were lost in the restore: "
                + "\(lost.count). Have patients repeat them, then end the lost ones; the first is "
                + "\(first)"
        }
    }

    /// Whether the cache shows that a share has nothing new.
    private func isQuiet(_ id: Digest, _ progress: WireShareProgress) -> Bool {
        guard progress.files.isEmpty, let known = quiet.withLock({ $0[id] }) else { return false }
        return clock() < known.untilMs && known.height == progress.height
            && known.locator == progress.locator
            // The grantee may have lost the last update on objections in a power failure.
            && !progress.withheld && known.forbidden == progress.forbidden
            && known.merged == progress.merged
            && known.subjects.allSatisfy { changes.newest(of: $0) <= known.sequence }
    }

    /// Caches that a share has nothing new.
    func note(
        _ given: Given, _ progress: WireShareProgress, _ sequence: UInt64
    ) async throws {
        let subjects = try subjects(of: given)
        guard !subjects.isEmpty else { return }
        let moment = rules.changes
        // An objection may have begun or ended since the request.
        let forbidden = try await forbidden(given)
        guard !forbidden.isAll, forbidden.parts == progress.forbidden else { return }
        let now = clock()
        let later = try await objections(given).flatMap { [$0.fromMs, $0.untilMs] }
            .filter { $0 > now }.min()
        let known = Quiet(
            subjects: subjects, height: progress.height, locator: progress.locator,
            sequence: sequence, untilMs: later ?? .max, forbidden: progress.forbidden,
            merged: progress.merged)
        quiet.withLock { $0[given.id] = known }
        // A rule that changed meanwhile may be an objection, and a merge may have changed too.
        let isMergedAlike = try merged(under: given, progress).map(\.row) == given.merged.map(\.row)
        if rules.changes != moment || !isMergedAlike { quiet.withLock { $0[given.id] = nil } }
    }

    /// A batch without versions: it says which receipts are missing.
    func nothing(for member: Identifier) -> WireShareBatch {
        var batch = WireShareBatch()
        batch.lacking = lacking(from: member)
        return batch
    }

    private func lacking(from member: Identifier) -> [Data] {
        receipts.lacking(from: member).map { $0.bytes.field }
    }

    /// A share's key, encrypted to a node once per epoch.
    private func keyring(
        _ given: Given, to peer: PeerDirectory.Node, _ key: SealingRecipient?
    ) throws -> WireSignedKeyring {
        guard let node = try state.node(peer.id) else {
            throw NodeError(.notFound, "the ledger does not know node \(peer.id)")
        }
        let own = [UInt8](node.description_p.sealingKey)
        let recipient = key ?? .xWing(own)
        let bytes = if case .x25519(let bytes) = recipient { bytes } else { own }
        let stamp = engine.stampKey
        let name = Recipient(
            share: given.id, node: peer.id, handle: given.ring.handle, epoch: given.ring.epoch,
            key: bytes, signer: try stamp.publicKey().id)
        if let known = sealed.withLock({ $0[name] }) { return known }
        let place = KeyringPlace(
            network: engine.network, channel: engine.channel, handle: given.ring.handle,
            epoch: given.ring.epoch, recipient: peer.id, basis: given.id)
        let signed = try WireSignedKeyring(
            given.ring.sealed(to: recipient, place: place, terms: given.termsBytes),
            node: identity.node, signingWith: stamp)
        sealed.withLock { sealed in
            if sealed.count >= ShareSender.sealedMax { sealed.removeAll() }
            sealed[name] = signed
        }
        return signed
    }

    /// Rotates the keys of ended shares: key scopes and grants get a new epoch, so that a key that
    /// was sent decrypts neither future nor stored versions. Other grantees of those keys get the
    /// new one with their next batch.
    func settle() throws {
        var over: [Digest] = []
        var handles: Set<Identifier> = []
        let now = engine.certainMs(clock())
        var inForce: Set<Data>?
        for (id, share) in table.given(where: { $0.isOver(atMs: now) }) {
            guard let digest = Digest(share.terms) else { continue }
            guard let (kept, grant) = try vault.keystore.terms(of: share) else {
                if !share.receipt.isEmpty {
                    // Stored terms that can still be read belong to another share, so keep them.
                    if try vault.keystore.terms(digest) == nil {
                        try vault.keystore.forgetTerms(digest)
                    }
                    table.drop(id)
                }
                continue
            }
            // Keep the keys if the same terms were signed twice, and the other share is in force.
            let others = inForce ?? Set(table.given { !$0.isOver(atMs: now) }.map(\.share.terms))
            inForce = others
            guard !others.contains(share.terms) else {
                if !share.receipt.isEmpty { table.drop(id) }
                continue
            }
            over.append(digest)
            handles.insert(grant)
            Identifier(kept.handle).map { _ = handles.insert($0) }
            quiet.withLock { $0[id] = nil }
            troubled.withLock { $0[id] = nil }
        }
        guard !over.isEmpty else { return }
        try vault.keystore.rotate(handles.sorted())
        for terms in over { try vault.keystore.forgetTerms(terms) }
    }
}
