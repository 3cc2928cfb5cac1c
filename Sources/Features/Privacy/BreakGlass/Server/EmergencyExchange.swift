package import CairnKit
import FoundationEssentials
import Glibc

/// Emergencies on their way: to the ledger, and to the member whose records are wanted.
extension BreakGlassService {
    /// The pause after a refusal by a ledger that does not run the contract yet.
    private static let refusedRetry = Duration.seconds(600)
    /// Events that one message names, and that are remembered of a member until the ledger has
    /// them.
    private static let eventsMax = 64
    private static let heardMax = 1_024

    /// Hands in what the ledger lacks, until it is cancelled.
    func run() async {
        await withDiscardingTaskGroup { group in
            for await glass in waiting.stream {
                group.addTask { [self] in await handIn(glass) }
                group.addTask { [self] in await openSet(glass) }
            }
        }
    }

    private func handIn(_ glass: BrokenGlass) async {
        await submissions.retry(glass.id) {
            while try ledger.emergency(glass.id) == nil,
                try await engine.submit(glass.transaction(engine)).refusal != nil
            {
                try await Task.sleep(for: BreakGlassService.refusedRetry)
            }
        }
    }

    // MARK: Where the glass was broken

    /// What another member's node has to know to give what is wanted of it.
    package func asked(of custodian: Identifier) throws -> [WireSignedGlass] {
        let open = try asking().filter { glass in
            guard glass.custodian == custodian else { return false }
            return try ledger.emergency(glass.id) == nil || !isGiven(glass.id)
        }
        return try open.sorted { $0.event.number > $1.event.number }
            .prefix(BreakGlassService.eventsMax).map { try $0.asked(signingWith: engine.stampKey) }
    }

    // MARK: Where the records are

    /// Takes another member's emergencies, and lets its node have the records of who is wanted.
    ///
    /// Once the ledger has an event for good, it counts. Where that takes more than two seconds,
    /// or the ledger cannot be asked, the node's signature suffices, and is kept.
    ///
    /// - Throws: `NodeError.forbidden` for what the node did not sign as it is, or not of its own
    ///   people. The others are taken all the same.
    package func take(_ asked: [WireSignedGlass], from peer: PeerDirectory.Node) throws {
        guard !asked.isEmpty else { return }
        let keys = try peer.stampKeys.map { try ParsedKey($0) }
        var isRefused = false
        for signed in asked.prefix(BreakGlassService.eventsMax) {
            guard let glass = try? BrokenGlass(signed),
                try isOwn(glass, of: peer, keys, asking: identity.member)
            else {
                isRefused = true
                continue
            }
            try give(glass, to: peer)
        }
        guard isRefused else { return }
        throw NodeError(.forbidden, "node \(peer.id) sent a break-glass access that is not its own")
    }

    /// Whether a care provider's node signed an event of its own people that asks a member.
    package func isOwn(
        _ glass: BrokenGlass, of peer: PeerDirectory.Node, _ keys: [ParsedKey],
        asking custodian: Identifier
    ) throws -> Bool {
        guard try CareProviders.include(peer.member, ledger.overlay) else { return false }
        let person = try ledger.person(glass.person)
        return Identifier(glass.journalled.node) == peer.id
            && glass.custodian == custodian && glass.holds(under: keys, engine)
            && person?.member == peer.member.bytes.field
    }

    private func give(_ glass: BrokenGlass, to peer: PeerDirectory.Node) throws {
        let keystore = records.vault.keystore
        if try isFinal(glass.id) {
            heard.withLock { $0[peer.member, default: [:]][glass.id] = nil }
        } else {
            guard isSilent(about: glass.id, to: peer.member) else { return }
        }
        // The ledger shows ids of people and of records: by these, whoever likes could go through
        // all.
        let wanted = glass.terms.wanted
        let named = wanted.values.compactMap { Identifier(hex: $0) }
        guard wanted.patientID == nil, try named.allSatisfy({ try ledger.person($0) == nil }) else {
            return
        }
        // Whoever puts two Patients together writes last that the other one goes on.
        let inUse = try find(wanted, [CopyMark.absent, ReplacedMark.absent])
        guard let patient = try inUse.first ?? find(wanted, [CopyMark.absent]).first else { return }
        if let share = try ledger.share(glass.id) {
            guard !share.isOver(atMs: clock()) else { return }
        } else {
            guard glass.untilMs > clock(), try keepEvidence(glass, of: peer.member) else { return }
            shares.expect(glass.share(with: peer.member, nowMs: clock()), glass.id)
        }
        guard let terms = Digest(glass.event.terms), try keystore.terms(terms) == nil else {
            return
        }
        do {
            let grant = try keystore.makeGrant()
            var kept = WireKeptTerms()
            kept.terms = glass.signed.terms
            kept.madeMs = clock()
            kept.handle = grant.bytes.field
            kept.patient = patient.record.bytes.field
            try keystore.keep(kept, under: grant)
        } catch {
            throw VaultProblem.error(error)
        }
    }

    /// Whether the ledger has not had an event for good since a while after a member named it.
    private func isSilent(about id: Digest, to member: Identifier) -> Bool {
        let now = ContinuousClock.now
        let limit = isOrdering ? BreakGlassService.silentFor : BreakGlassService.cutOffFor
        return heard.withLock { heard in
            var events = heard[member] ?? [:]
            let since = events[id] ?? now
            if events.count >= BreakGlassService.heardMax { events.removeAll() }
            events[id] = since
            heard[member] = events
            return now - since >= limit
        }
    }

    /// Keeps what the other node signed, should it never come to the ledger. Who was wanted is not
    /// in it.
    ///
    /// - Returns: whether it is kept. Of one member a thousand are at once, and then four a minute:
    ///   beyond that an event counts once the ledger has it.
    package func keepEvidence(_ glass: BrokenGlass, of member: Identifier) throws -> Bool {
        let path = "\(evidence)/\(BreakGlassService.prefix)\(glass.id)"
        if FileSystem.exists(path) { return true }
        guard silence.withLock({ $0.takes(BreakGlassService.silentReceipts, of: member) }) else {
            return false
        }
        var signed = glass.signed
        signed.terms = .init()
        try FileSystem.makeDirectory(evidence, mode: 0o700)
        try FileSystem.write(Wire.encode(signed), to: path, mode: 0o600)
        return true
    }

    /// Of receipts, as which one event counts of which the ledger is silent.
    private static let silentReceipts = 16

    /// Of the names of these files.
    private static let prefix = "emergency-"

    /// What was kept so and is not on the ledger, and since when: the other node has not handed it
    /// in, or never will, and nobody but this one can tell of it.
    package func unannounced() throws -> [(id: Digest, sinceMs: UInt64)] {
        guard FileSystem.exists(evidence) else { return [] }
        var found: [(id: Digest, sinceMs: UInt64)] = []
        for name in try FileSystem.names(in: evidence)
        where name.hasPrefix(BreakGlassService.prefix) {
            var status = stat()
            guard let id = Digest(hex: String(name.dropFirst(BreakGlassService.prefix.count))),
                try ledger.emergency(id) == nil, stat("\(evidence)/\(name)", &status) == 0
            else { continue }
            found.append((id, UInt64(clamping: status.st_mtim.tv_sec) * 1_000))
        }
        return found
    }
}
