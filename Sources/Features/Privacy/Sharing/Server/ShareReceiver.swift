import BreakGlass
package import CairnKit
import Erasure
import FoundationEssentials

/// What this member has of others' records: copies, sealed anew under keys of its own, and indexed
/// beside its own records.
///
/// Contract:
/// - It takes only what a share in force covers, what its custodian's node signed keys for, and
///   whose content the ledger commits to. One batch is taken whole or not at all; what a crash cuts
///   off comes again.
/// - Copies read as any record does, also while the custodian's node is away, and end with their
///   share or their record.
package final class ShareReceiver: Sendable {
    let index: RecordIndex
    let vault: Vault
    let state: LedgerState
    package let engine: LedgerEngine
    let identity: NodeIdentity
    /// Whether keyrings may be sealed to X25519 alone.
    private let byX25519: Bool
    private let eraser: Eraser
    let receipts: ReceiptFolder
    private let space: SpaceGuard
    private let grown: GrownLabels
    let clock: @Sendable () -> UInt64
    /// Taking copies and destroying them go one after the other.
    let turns: KeyedMutex
    let table: ShareTable
    let emergencies: BreakGlassService
    let reads: AuditEventForwarder
    /// Versions that come in several segments.
    let arriving: LargeArrivals
    /// Records of others that were replaced, and may be files of which there are copies.
    let replaced = Mutex<Set<Identifier>>([])

    let awaited = AwaitedShares()

    /// Shares of which something was refused, and until when they are left alone: others go on.
    private let refused = Mutex<[Digest: ContinuousClock.Instant]>([:])
    private static let refusedFor = Duration.seconds(10)
    let partials = PartialBatches()

    /// Files that are asked for before further records; a batch names fewer.
    static let filesMax = 16_384

    init(_ context: NodeContext, reads: AuditEventForwarder) {
        eraser = context.services[Eraser.self]
        space = context.records.committer.space
        grown = context.records.committer.indexer.grown
        table = eraser.table
        emergencies = context.access.emergencies
        self.reads = reads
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

    /// How far this node has come with everything that a member shares with it.
    func progress(for custodian: Identifier) throws -> WireShareProgressList {
        // Neither an emergency nor what is under way waits for its turn.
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
        for (id, share) in shares
        where !share.isOver(atMs: clock())
            && refused.withLock({ $0[id].map { $0 <= .now } ?? true })
        {
            var progress = try vault.keystore.kept(id)?.progress ?? WireShareProgress()
            // Nothing is asked for of a share that this member suspended itself.
            if table.isWithheld(id), !progress.withheld { continue }
            progress.share = id.bytes.field
            progress.segments = arriving[id]?.segments ?? 0
            list.shares.append(progress)
        }
        return list
    }

    /// Takes what a custodian's node hands over; gives how far this node has come then.
    package func take(_ batch: [UInt8], from custodian: Identifier) async throws -> [UInt8] {
        let batch = try WireShareBatch(decoding: batch)
        return Wire.encode(try await take(batch, from: custodian, isAsked: false))
    }

    /// - Parameter isAsked: whether it is the answer to a question of this node.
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
        // The others go with a later message.
        for id in batch.lacking.compactMap({ Digest($0) }) where sizeBytes < ShareSender.bytesMax {
            // What others erased, or shared with this member, is not this one's to know.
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
        // Everybody's copies wait for these, also in an emergency.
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
        // What the patient forbids is told by itself, and no key comes with it.
        guard batch.hasKeyring else {
            try await eraser.withdraw(withdrawn, of: id, from: share.custodian)
            try note(forbidden: batch, of: id, kept)
            return nil
        }
        // It was on its way before that.
        guard !kept.progress.withheld, !table.isWithheld(id) else { return nil }
        // It came before, and another file is awaited by now.
        guard
            !batch.file || batch.locator.isEmpty
                || batch.locator == kept.progress.files.first?.record
        else { return nil }
        let (ring, terms) = try open(batch.keyring, id, share, newest: kept.epoch)
        // What came otherwise is read by them, too.
        if !share.isByEmergency {
            try keep(terms, share.terms)
            try table.note(id, terms, vault.keystore)
        }
        try await eraser.withdraw(withdrawn, of: id, from: share.custodian)
        // In an emergency they come as long as there is any.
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
        if batch.file {
            if arrivals.isWhole, !kept.progress.files.isEmpty { kept.progress.files.removeFirst() }
        } else if arrivals.isWhole, !arriving.isLate(id) {
            kept.progress.height = batch.height
            // Whatever it says: this has to be read again at the next start.
            kept.progress.locator = (Identifier(batch.locator)?.bytes ?? []).field
            // Of a large one that is here already, nothing more is asked for.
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

    /// What opens keyrings, the newest first.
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
                // It may be sealed to an older key.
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
        try index.add(copies.map { try $0.indexed(for: index) })
        table.arrivals.step()
        let labelled = copies.map(\.sidecar).filter { $0.version > 1 && !$0.sensitivity.isEmpty }
        for found in try index.lineage.derived(from: labelled.map(\.record)) {
            if let patient = found.data.subject { grown.note(patient, by: found.row.record) }
        }
    }

    /// Copies lie by share, so that all of one can go at once.
    func compartment(of share: Digest) throws -> KeyScope {
        try vault.keystore.compartment(
            patient: Identifier(share.bytes.prefix(Identifier.size)), sensitivityClass: 0)
    }

    /// Brings copies into the index that it lacks, as far as they are here. One that was built anew
    /// from the blocks has none, and a loss of power takes the newest, which no block brings again.
    func reindex() async throws {
        try vault.dropHollowCopies()
        var places: [(height: UInt64, copy: HeldCopy)] = []
        try vault.keystore.forEachCopy { copy in
            // Keys that are gone, or a crash before they came.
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
                // No record of another member keeps this node from starting: it comes again.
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
    /// Of contents, and of the intents that wrote them: one that wrote thousands of records has a
    /// quarter of a megabyte, whatever is given of these.
    var sizeBytes: Int {
        let intentBytes = intents.reduce(0) { $0 + $1.count }
        return versions.flatMap { $0.segments }.reduce(intentBytes) { $0 + $1.sealed.count }
    }

    /// Whether more records may come after these at once. Of those that are looked through for a
    /// batch some are left out.
    fileprivate var isFull: Bool {
        let isLarge = sizeBytes > ShareSender.bytesMax
        return !file && (isLarge || versions.count > ShareSender.versionsMax / 2)
    }
}
