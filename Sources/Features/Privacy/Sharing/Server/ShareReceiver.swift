import BreakGlass
package import CairnKit
import Erasure
import FoundationEssentials

/// Receives copies of other members' records, re-encrypts them under this member's keys, and
/// indexes them beside its own records.
///
/// Contract:
/// - It accepts only content that a share in force covers, whose keys the custodian's node signed,
///   and that the ledger commits to. A batch is stored whole or not at all; one that a crash
///   interrupts is sent again.
/// - Copies are read like any record, even while the custodian's node is offline, and end with
///   their share or their record.
package final class ShareReceiver: Sendable {
    let index: RecordIndex
    let vault: Vault
    let state: LedgerState
    package let engine: LedgerEngine
    let identity: NodeIdentity
    /// Whether keyrings may be encrypted to X25519 alone.
    private let byX25519: Bool
    let eraser: Eraser
    let receipts: ReceiptFolder
    private let space: SpaceGuard
    private let grown: GrownLabels
    let clock: @Sendable () -> UInt64
    /// Serialises the storing and the destruction of copies.
    let turns: KeyedMutex
    let table: ShareTable
    let emergencies: BreakGlassService
    let reads: AuditEventForwarder
    /// Versions that come in several segments.
    let arriving: LargeArrivals
    /// Other members' records that have a new version, and may be files with copies here.
    let replaced = Mutex<Set<Identifier>>([])

    let awaited = AwaitedShares()
    let quoted: QuotedCopies

    /// Shares with a refused batch, and until when each is skipped so that the others continue.
    private let refused = Mutex<[Digest: ContinuousClock.Instant]>([:])
    private static let refusedFor = Duration.seconds(10)
    let partials = PartialBatches()

    /// Most files that are requested before further records; one batch references fewer.
    static let filesMax = 16_384

    init(_ context: NodeContext, reads: AuditEventForwarder) {
        eraser = context.services[Eraser.self]
        space = context.records.committer.space
        grown = context.records.committer.indexer.grown
        table = eraser.table
        emergencies = context.access.emergencies
        self.reads = reads
        quoted = QuotedCopies(context.access)
        index = eraser.index
        vault = eraser.vault
        state = eraser.reader.state
        engine = eraser.engine
        identity = eraser.identity
        receipts = eraser.receipts
        turns = eraser.copyTurns
        arriving = eraser.arriving
        byX25519 = context.configuration.sealsByX25519
        clock = context.clock
    }

    /// This node's progress on everything that a member shares with it.
    func progress(for custodian: Identifier) throws -> WireShareProgressList {
        // Break-glass shares and transfers in progress go first.
        let urgent = emergencies.asking().map(\.id)
        var first = urgent
        for id in partials.shares(of: custodian) + arriving.shares where !first.contains(id) {
            first.append(id)
        }
        let wanted = urgent.isEmpty ? awaited.turn(of: custodian, in: table) : nil
        var list = try progress(
            of: wanted ?? table.had(from: custodian, first: first, atMs: clock()))
        list.emergencies = try emergencies.asked(of: custodian)
        // An unreadable audit log must not hold back shares. The next exchange tries again.
        FailureLog.attempt("forwarding audit events") { try reads.add(to: &list, for: custodian) }
        return list
    }

    /// The same for these shares alone.
    func progress(of shares: [(id: Digest, share: WireShareState)]) throws -> WireShareProgressList
    {
        var list = WireShareProgressList()
        list.sealingKey = (try keys().first?.ownRecipient ?? []).field
        list.ledgerHeight = engine.head.tip.height
        // A node refuses a message with a field that it does not know.
        let isUnderstood = try state.takesExcerpts
        for (id, share) in shares
        where !share.isOver(atMs: clock())
            && refused.withLock({ $0[id].map { $0 <= .now } ?? true })
        {
            var progress = try vault.keystore.kept(id)?.progress ?? WireShareProgress()
            // Request nothing for a share that this member suspended itself.
            if table.isWithheld(id), !progress.withheld { continue }
            progress.share = id.bytes.field
            // Even an empty list tells the custodian that this node takes merged Patients.
            if !progress.hasMerged, isUnderstood {
                progress.merged = WireMergedPatients()
                // What was kept back until now may come as an excerpt.
                progress.height = 0
                progress.locator = Data()
            }
            if !isUnderstood { progress.clearMerged() }
            progress.segments = arriving[id]?.segments ?? 0
            list.shares.append(progress)
        }
        return list
    }

    /// Stores a batch that a custodian's node pushed, and returns this node's new progress.
    package func take(_ batch: [UInt8], from custodian: Identifier) async throws -> [UInt8] {
        let batch = try WireShareBatch(decoding: batch)
        return Wire.encode(try await take(batch, from: custodian, isAsked: false))
    }

    /// - Parameter isAsked: whether the batch is the response to a request of this node.
    func take(
        _ batch: WireShareBatch, from custodian: Identifier, isAsked: Bool = true
    ) async throws -> WireShareProgressList {
        reads.note(batch, from: custodian)
        if let id = Digest(batch.share) {
            partials.remove(id, of: custodian)
            do { try await take([batch], from: custodian) } catch {
                refused.withLock { $0[id] = ContinuousClock.now + ShareReceiver.refusedFor }
                throw error
            }
        }
        emergencies.note(
            given: Digest(batch.share), hasMore: batch.isFull, by: custodian, isAsked: isAsked)
        var list = try progress(for: custodian)
        var sizeBytes = 0
        // Receipts beyond the size limit go with a later message.
        for id in batch.lacking.compactMap({ Digest($0) }) where sizeBytes < ShareSender.bytesMax {
            // A custodian gets receipts only for its own records, not for other members' erasures
            // or shares.
            guard try isAbout(id, recordsOf: custodian), let receipt = try receipts.read(id) else {
                continue
            }
            sizeBytes += receipt.receipt.count
            list.receipts.append(receipt)
        }
        return list
    }

    /// Whether an erasure, or a share, is of a member's records.
    private func isAbout(_ id: Digest, recordsOf custodian: Identifier) throws -> Bool {
        let member = try state.erasure(id)?.member ?? state.share(id)?.custodian
        return member == custodian.bytes.field
    }

    /// Takes batches of different shares and records, with one write to the vault for all.
    ///
    /// - Parameter intents: by default each batch's own.
    func take(
        _ batches: [WireShareBatch], from custodian: Identifier, intents: Arrivals.Intents? = nil
    ) async throws {
        // All other copies wait for these batches, even in an emergency, so limit their size.
        guard batches.reduce(0, { $0 + $1.versions.count }) <= ShareSender.versionsMax else {
            throw NodeError(.tooLarge, "the shared batch contains too many versions")
        }
        let turn = await turns.take(Eraser.copies)
        defer { turn.end() }
        var opened = [OpenedBatch]()
        for batch in batches {
            if let one = try await open(batch, from: custodian, intents) { opened.append(one) }
        }
        guard !opened.isEmpty else { return }
        for one in opened { try await discard(outgrownBy: one.arrivals, from: custodian) }
        try await keep(opened.flatMap(\.arrivals.copies))
        try opened.forEach(noteProgress)
        emergencies.arrivals.step()
        awaited.noteBatch()
    }

    /// A batch that was checked, and whose copies are yet to be kept.
    private struct OpenedBatch {
        let batch: WireShareBatch
        let id: Digest
        let kept: WireKeptShare
        let arrivals: Arrivals
    }

    /// `nil` for a batch that brings no copies.
    private func open(
        _ batch: WireShareBatch, from custodian: Identifier, _ intents: Arrivals.Intents?
    ) async throws -> OpenedBatch? {
        guard let id = Digest(batch.share), let share = try state.share(id),
            Identifier(share.grantee) == identity.member,
            Identifier(share.custodian) == custodian, !share.isOver(atMs: clock())
        else { return nil }
        var kept = try vault.keystore.kept(id) ?? WireKeptShare()
        let withdrawn = Set(batch.withdrawn.compactMap { Identifier($0) })
        for record in withdrawn { await quoted.note(record, of: id) }
        // A batch without a keyring carries only the patient's objections and merges.
        guard batch.hasKeyring else {
            try await eraser.withdraw(withdrawn, of: id, from: share.custodian)
            try await withdraw(
                unmerged: kept.progress.merged.records.filter {
                    !batch.merged.records.contains($0)
                },
                of: id, from: share.custodian)
            try note(forbidden: batch, of: id, kept)
            return nil
        }
        // Ignore a batch that was sent before the share was withheld.
        guard !kept.progress.withheld, !table.isWithheld(id) else { return nil }
        // Ignore a repeated file if another one is awaited by now.
        guard
            !batch.file || batch.locator.isEmpty
                || batch.locator == kept.progress.files.first?.record
        else { return nil }
        let (ring, terms) = try open(batch.keyring, id, share, newest: kept.epoch)
        // The terms also govern copies that came under other shares.
        if !share.isByEmergency {
            try keep(terms, share.terms)
            try table.note(id, terms, vault.keystore)
        }
        try await eraser.withdraw(withdrawn, of: id, from: share.custodian)
        // Break-glass copies are accepted as long as there is any disk space.
        if !batch.versions.isEmpty, !share.isByEmergency { try space.checkForOthers() }
        let namedBy = batch.file ? kept.progress.files.first?.namedBy : nil
        let arrivals = try await Arrivals(
            batch, id, custodian, ring, self, namedBy: namedBy.flatMap { Identifier($0) },
            patient: terms.isOfOne ? nil : Identifier(terms.patient), intents: intents)
        kept.epoch = ring.epoch
        return OpenedBatch(batch: batch, id: id, kept: kept, arrivals: arrivals)
    }

    private func noteProgress(_ opened: OpenedBatch) throws {
        let batch = opened.batch
        let id = opened.id
        let arrivals = opened.arrivals
        var kept = opened.kept
        kept.clearNote()
        kept.progress.segments = 0
        kept.heldBack = Set(kept.heldBack + batch.heldBack.filter(SensitivityLabel.isClinical))
            .sorted()
        if batch.file {
            if arrivals.isWhole, !kept.progress.files.isEmpty { kept.progress.files.removeFirst() }
        } else if arrivals.isWhole, !arriving.isLate(id) {
            if try !kept.progress.hasMerged && state.takesExcerpts {
                kept.progress.merged = WireMergedPatients()
            }
            kept.progress.height = batch.height
            // Store only a valid locator, since the progress must be readable at the next start.
            kept.progress.locator = (Identifier(batch.locator)?.bytes ?? []).field
            // Skip the remaining segments of a large version that is here already.
            if let passed = arrivals.passed {
                kept.progress.height = passed.height
                kept.progress.locator = passed.locator
            }
        }
        kept.progress.files = ShareReceiver.joined(
            kept.progress.files, try arrivals.files.filter { try isMissing($0.record) })
        try vault.keystore.keep(kept, of: id)
    }

    private func isMissing(_ record: Data) throws -> Bool {
        try Identifier(record).map { try index.current(record: $0) == nil } ?? false
    }

    /// The keys that decrypt keyrings, the newest first.
    private func keys() throws -> [SealingKeys] {
        try identity.keys.sealingKeys.map { key in
            SealingKeys(xWing: key, x25519: byX25519 ? try NodeKeys.x25519(of: key) : nil)
        }
    }

    /// Opens the key that came with a batch.
    private func open(
        _ signed: WireSignedKeyring, _ id: Digest, _ share: WireShareState, newest: UInt32
    ) throws -> (ring: Ring, terms: WireShareTerms) {
        guard let node = Identifier(signed.node), let known = try state.node(node),
            !known.retired, known.description_p.member == share.custodian,
            let key = try state.keys(known.stampKeys).first(where: signed.isSigned)
        else { throw KeyringFault.unsigned }
        let keyring = try signed.read(key: key)
        guard let handle = Identifier(keyring.handle), let terms = Digest(share.terms) else {
            throw KeyringFault.malformed
        }
        let place = KeyringPlace(
            network: identity.genesis.digest, channel: engine.channel, handle: handle,
            epoch: newest, recipient: identity.node, basis: id)
        for own in try keys() {
            do throws(KeyringFault) {
                return try Ring.open(keyring, with: own, place: place, terms: terms)
            } catch {
                // The keyring may be encrypted to an older key.
                guard error == .altered else { throw error }
            }
        }
        throw KeyringFault.altered
    }

    /// Keeps terms before the first copy is there: they say who may read it.
    private func keep(_ terms: WireShareTerms, _ digest: Data) throws {
        guard let digest = Digest(digest), try vault.keystore.terms(digest) == nil else { return }
        try vault.keystore.keep(terms, madeMs: clock())
    }

    /// Puts copies into the vault and the index.
    func keep(_ copies: [ArrivedCopy]) async throws {
        guard let share = copies.first?.held.share else { return }
        let sealing = copies.filter { !$0.isSealed }
        try vault.keystore.note(sealing.map(\.held))
        do {
            _ = try await vault.put(
                sealing.map {
                    VersionToSeal(
                        locator: $0.held.locator, compartment: try compartment(of: $0.held.share),
                        secret: $0.secret,
                        commitment: $0.commitment, content: $0.content, sidecar: $0.sidecar.bytes)
                }, isUrgent: state.share(share)?.isByEmergency == true)
        } catch {
            throw VaultProblem.error(error)
        }
        let labelled = copies.map(\.sidecar).filter { $0.version > 1 && !$0.sensitivity.isEmpty }
        for copy in labelled { await quoted.note(copy.record, of: share) }
        try index.add(copies.map { try $0.indexed(for: index) })
        table.arrivals.step()
        for found in try index.lineage.derived(from: labelled.map(\.record)) {
            if let patient = found.data.subject { grown.note(patient, by: found.row.record) }
        }
    }

    /// Each share's copies have their own key scope, so that they can be destroyed at once.
    func compartment(of share: Digest) throws -> KeyScope {
        try vault.keystore.compartment(
            patient: Identifier(share.bytes.prefix(Identifier.size)), sensitivityClass: 0)
    }

    /// Indexes the stored copies that the index lacks. An index rebuilt from blocks has no copies,
    /// and a power failure loses the newest, which no block restores.
    func reindex() async throws {
        try vault.dropHollowCopies()
        var places: [(height: UInt64, copy: HeldCopy)] = []
        try vault.keystore.forEachCopy { copy in
            // Skip a copy whose keys were destroyed, or were never stored because of a crash.
            guard try !index.ask({ try $0.has(copy.record, UInt64(copy.version)) }),
                try vault.keystore.slot(copy.locator) != nil,
                let height = try state.store.transaction(copy.transaction)?.height
            else { return }
            places.append((height, copy))
        }
        places.sort { ($0.height, $0.copy.version) < ($1.height, $1.copy.version) }
        for (height, copy) in places {
            do {
                let version = try await indexed(copy)
                try index.add([
                    IndexedCopy(version: version, transaction: copy.transaction, height: height)
                ])
            } catch let error as NodeError {
                // The index is damaged, or has no room.
                throw error
            } catch {
                // Another member's record must not keep this node from starting; it is fetched
                // again.
                FailureLog.note("indexing a shared copy", error)
                try vault.keystore.beginAgain(copy.share)
            }
        }
    }

    private func indexed(_ copy: HeldCopy) async throws -> IndexedVersion {
        let sidecar = try Sidecar(bytes: try await vault.openSidecar(copy.locator))
        let content =
            sidecar.form == .fhirJSON ? try await vault.open(copy.locator).content : []
        return try IndexedVersion(
            sidecar: sidecar, content: content, locator: copy.locator,
            contributors: index.contributors, parameters: index.parameters)
    }
}

extension WireShareBatch {
    /// The size of the contents and of the intents that wrote them. An intent that wrote thousands
    /// of records takes a quarter of a megabyte, however few of them are sent.
    var sizeBytes: Int {
        let intentBytes = intents.reduce(0) { $0 + $1.count }
        return versions.flatMap { $0.segments }.reduce(intentBytes) { $0 + $1.sealed.count }
    }

    /// Whether more records may follow this batch at once. Half the limit counts as full, since
    /// some of the versions scanned for a batch are left out.
    fileprivate var isFull: Bool {
        let isLarge = sizeBytes > ShareSender.bytesMax
        return !file && (isLarge || versions.count > ShareSender.versionsMax / 2)
    }
}
