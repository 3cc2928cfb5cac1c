package import CairnKit
import FoundationEssentials
import Glibc

/// Emergencies on their way: to the ledger, and to the member whose records are wanted.
extension BreakGlassService {
    /// The pause after a refusal by a ledger that does not run the contract yet.
    private static let refusedRetry = Duration.seconds(600)
    /// Short beside the day that an event lasts.
    private static let forgetPause = Duration.seconds(600)
    /// Events that one message names, and that are remembered of a member until the ledger has
    /// them.
    private static let eventsMax = 64
    private static let heardMax = 1_024

    /// Hands in what the ledger lacks, until it is cancelled.
    func run() async {
        await withDiscardingTaskGroup { group in
            group.addTask { [self] in await forgetWhoWasWanted() }
            for await glass in waiting.stream {
                group.addTask { [self] in await handIn(glass) }
                group.addTask { [self] in await openSet(glass) }
                group.addTask { [self] in await call(about: glass) }
            }
        }
    }

    /// Takes events out of the journal once they are over and final, so that no erasure has to.
    private func forgetWhoWasWanted() async {
        repeat {
            FailureLog.attempt("shortening the break-glass journal") {
                try journal.forget { try $0.untilMs <= clock() && isFinal($0.id) }
            }
            try? await Task.sleep(for: BreakGlassService.forgetPause)
        } while !Task.isCancelled
    }

    private func handIn(_ glass: BrokenGlass) async {
        await submissions.retry(glass.id) {
            // Other nodes would take an event that overtook the first for an emergency of its own.
            if let first = events(with: glass).first, first.id != glass.id {
                while try await !wait(
                    for: engine.heads, until: .now + BreakGlassService.refusedRetry,
                    { try ledger.emergency(first.id) != nil })
                {}
            }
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
            guard try counts(glass, of: peer.member) else { continue }
            try give(glass, of: ownMatches(of: glass), to: peer)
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
        // Releases up to 0.8.0 ask by a number alone.
        let isEnough = try glass.terms.wanted.isConfirmed || !takesNames
        return Identifier(glass.journalled.node) == peer.id
            && glass.custodian == custodian && glass.holds(under: keys, engine)
            && person?.member == peer.member.bytes.field && isEnough
    }

    /// Whether the ledger has another member's event for good, or has been waited for long enough.
    func counts(_ glass: BrokenGlass, of member: Identifier) throws -> Bool {
        guard try isFinal(glass.id) else { return isSilent(about: glass.id, to: member) }
        heard.withLock { $0[member, default: [:]][glass.id] = nil }
        return true
    }

    /// This member's Patients that another member's event may mean.
    func ownMatches(of glass: BrokenGlass) throws -> [IndexRow] {
        // The ledger shows ids of people and of records: by these, whoever likes could go through
        // all.
        let wanted = glass.terms.wanted
        let named = wanted.values.compactMap { Identifier(hex: $0) }
        guard wanted.patientID == nil, try named.allSatisfy({ try ledger.person($0) == nil }) else {
            return []
        }
        let inUse = try find(wanted, [CopyMark.absent, ReplacedMark.absent])
        let all = try inUse.isEmpty ? find(wanted, [CopyMark.absent]) : inUse
        return all.filter { glass.chosen ?? $0.record == $0.record }
    }

    /// Lets a node have the records of the one patient who matches, and returns whether it may.
    @discardableResult
    func give(_ glass: BrokenGlass, of patients: [IndexRow], to peer: PeerDirectory.Node) throws
        -> Bool
    {
        let keystore = records.vault.keystore
        let share = try ledger.share(glass.id)
        guard let terms = Digest(glass.event.terms), share?.isOver(atMs: clock()) != true else {
            return false
        }
        let isKept = try keystore.terms(terms) != nil
        guard isKept || patients.count == 1 else { return false }
        if share == nil {
            guard glass.untilMs > clock(), try keepEvidence(glass, of: peer.member) else {
                return false
            }
            shares.expect(glass.share(with: peer.member, nowMs: clock()), glass.id)
        }
        guard !isKept, let patient = patients.first else { return true }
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
        note(openedUnder: glass.id)
        return true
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
