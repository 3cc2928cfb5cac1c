package import CairnKit

/// What an emergency waits for, and how long at most. Somebody may be dying meanwhile.
extension BreakGlassService {
    /// For so long the ledger and its members are waited for where the glass was broken.
    static let finalWithin = Duration.milliseconds(2_000)
    /// The same at another member's node, from when it first heard of the event.
    static let silentFor = Duration.milliseconds(2_000)
    /// The same at a holder of an emergency set, which is asked half a second later, and not alone.
    package static let silentForSet = Duration.milliseconds(1_500)
    /// The same at either while it does not reach the node that orders. A connection that just
    /// broke is made anew in less.
    static let cutOffFor = Duration.milliseconds(300)
    /// By then whoever broke the glass hears what is here.
    static let givenWithin = Duration.milliseconds(2_900)
    /// For so long after an event members' nodes ask each other without a pause.
    private static let urgentMs: UInt64 = 10_000

    // MARK: For the ledger

    /// Whether the ledger can say anything: it goes on here, and who orders is reached.
    var isOrdering: Bool { engine.halted == nil && engine.ordering.isConnected }

    /// Whether a majority of the members vouches for an event on the ledger.
    func isFinal(_ id: Digest) throws -> Bool {
        guard let leaf = try records.reader.leaf(of: id), let final = try finality.final() else {
            return false
        }
        return final.size > leaf
    }

    /// The same, as soon as it comes true, or in the end.
    package func isFinal(
        _ id: Digest, since start: ContinuousClock.Instant, within limit: Duration
    ) async throws -> Bool {
        func waits(_ limit: Duration) async throws -> Bool {
            let end = start + limit
            let isOrdered = try await wait(for: engine.heads, until: end) {
                try records.reader.leaf(of: id) != nil
            }
            guard isOrdered, let leaf = try records.reader.leaf(of: id) else { return false }
            let leftMs = (end - .now).wholeMilliseconds
            return try await finality.wait(covering: leaf, atMostMs: leftMs) != nil
        }
        let isFinal = try await waits(BreakGlassService.cutOffFor)
        return isFinal || !isOrdering ? isFinal : try await waits(limit)
    }

    /// Waits for the ledger to have an event for good. Where it has not in time, the event counts
    /// all the same.
    ///
    /// - Returns: whether the ledger has it for good.
    @discardableResult
    func settle(
        _ glass: BrokenGlass, since start: ContinuousClock.Instant
    ) async throws -> Bool {
        let isFinal = try await isFinal(
            glass.id, since: start, within: BreakGlassService.finalWithin)
        for one in events(with: glass) where try ledger.emergency(one.id) == nil { expect(one) }
        return isFinal
    }

    // MARK: For copies

    /// Whether there are copies of what another member keeps of somebody.
    func isHere(_ wanted: WireWantedPatient, of custodian: Identifier) throws -> Bool {
        try find(wanted).contains {
            try ledger.record($0.record)?.custodian == custodian.bytes.field
        }
    }

    /// Whether the custodian's node has given anything under an event. What came out of an
    /// emergency set is not all.
    func isGiven(_ id: Digest) throws -> Bool {
        (try records.vault.keystore.kept(id)?.epoch ?? 0) > 0
    }

    /// Like `isGiven`, but logs a failed read and counts it as "not yet".
    func isSurelyGiven(_ id: Digest) -> Bool {
        FailureLog.attempt("reading a break-glass share") { try isGiven(id) } ?? false
    }

    /// Whether somebody may be waiting for another member's node, or for this one.
    package var isUrgent: Bool {
        let late = ContinuousClock.now - .milliseconds(BreakGlassService.urgentMs)
        return !awaitedMembers.isEmpty
            || heard.withLock { heard in
                heard.values.contains { $0.values.contains { $0 > late } }
            }
    }

    /// Members for whose nodes somebody here may be waiting.
    package var awaitedMembers: Set<Identifier> {
        let now = clock()
        let waiting = asking().filter {
            $0.event.atMs + BreakGlassService.urgentMs > now && !isSurelyGiven($0.id)
        }
        return Set(waiting.compactMap(\.custodian))
    }

    /// Whether it comes true in time: looked at now, and whenever the signal moves.
    func wait(
        for signal: HeadSignal, until end: ContinuousClock.Instant, _ isTrue: () throws -> Bool
    ) async throws -> Bool {
        while true {
            // Read first: what comes while this looks is not slept through.
            let height = signal.height
            if try isTrue() { return true }
            let leftMs = (end - .now).wholeMilliseconds
            guard leftMs > 0, await signal.wait(above: height, atMostMs: leftMs) else {
                try Task.checkCancellation()
                return try isTrue()
            }
        }
    }
}
