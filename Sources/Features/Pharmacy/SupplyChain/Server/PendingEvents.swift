package import CairnKit
import EPCIS
import FoundationEssentials
import SupplyChainContract

/// The events of this node's own commands, from before their ledger step until they are stored.
/// Without them a crash in between would lose the event, and with it new serial numbers.
final class PendingEvents: Sendable {
    /// One file; a long event takes several.
    fileprivate struct Piece: Codable {
        /// The event's id and time, which tell attempts apart.
        let attempt: String
        let index, count: Int
        let json: Data
        /// The token of the event's first step.
        let step: [UInt8]
        let person, evidence: [UInt8]
        let roles: [String]
        let tier: Tier.RawValue

        /// Of all its event's files, in order.
        var namesOfEvent: [Identifier] { (0..<count).map { PendingEvents.name(attempt, $0) } }
    }

    fileprivate enum Job: Hashable {
        case findLeftovers
        /// The event of which this file is a piece.
        case finish(Identifier)
        case resumeWaiting
    }

    static let declaration = StoreDeclaration("pack-events")
    /// The size of a piece. The names of an event's files depend on it.
    private static let pieceBytes = 160 * 1_024

    fileprivate let files: FeatureStore<Piece>
    fileprivate let retries: RetryQueue<Job>
    /// The files of this process's own commands.
    private let own = Mutex(Set<Identifier>())

    init(_ context: NodeContext) throws {
        files = try FeatureStore(PendingEvents.declaration, context)
        retries = RetryQueue("pack-events", context.services)
    }

    fileprivate func leftovers() throws -> [Identifier] {
        try own.withLock { own in try files.names().filter { !own.contains($0) } }
    }

    /// Whether the event of these pieces passes packs between members.
    fileprivate static func isTransfer(_ pieces: [Piece]) throws -> Bool {
        let step = try JSONDocument(parsing: pieces.flatMap(\.json)).root["bizStep"]?.string
        return ["shipping", "receiving", "void_shipping"].contains(step)
    }

    private static func name(_ attempt: String, _ index: Int) -> Identifier {
        PackToken.hash("pending", "\(attempt) \(index * pieceBytes)")
    }

    /// The files of an event; none for one that a client sent, and can send again.
    private func names(of event: EPCISEvent) -> [Identifier] {
        guard let id = event.eventID, event.isOwn, !event.isErrorDeclaration else { return [] }
        let count = (event.json.rawBytes.count - 1) / PendingEvents.pieceBytes + 1
        return (0..<count).map { PendingEvents.name("\(id) \(event.eventTimeMs)", $0) }
    }

    func keep(_ event: EPCISEvent, step: Identifier, by caller: Caller) throws {
        let names = names(of: event)
        let size = PendingEvents.pieceBytes
        own.withLock { $0.formUnion(names) }
        for (index, name) in names.enumerated() {
            let piece = Piece(
                attempt: "\(event.eventID ?? "") \(event.eventTimeMs)", index: index,
                count: names.count,
                json: Data(event.json.rawBytes.dropFirst(index * size).prefix(size)),
                step: step.bytes,
                person: caller.person.bytes, evidence: caller.evidence.bytes,
                roles: caller.roles.map(\.rawValue), tier: caller.tier.rawValue)
            try files.write(piece, as: name)
        }
    }

    /// Has the worker store an event once its step is final, in case nobody repeats the request.
    func leaveToWorker(_ event: EPCISEvent) {
        let names = names(of: event)
        own.withLock { $0.subtract(names) }
        if let first = names.first { retries.add(.finish(first)) }
    }

    /// A file that cannot be removed is recognised as obsolete at the next start.
    func drop(_ event: EPCISEvent) {
        let names = names(of: event)
        for name in names {
            FailureLog.attempt("removing a pending pack event") { try files.remove(name) }
        }
        own.withLock { $0.subtract(names) }
    }
}

extension SupplyChain: PrimaryWorker {
    /// How long a transaction of the last run may still be ordered: the window of a node's own.
    private static let orderingTime = Duration.seconds(180)

    /// Stores the events that the last run or the former primary has left, and whose steps the
    /// ledger has. Also applies the events that have waited for another member's.
    package func run(_ environment: WorkerEnvironment) async {
        let end = ContinuousClock.now + SupplyChain.orderingTime
        let retries = pending.retries
        async let _: Void = watchBlocks()
        await retries.run(startingWith: [.findLeftovers]) { job in
            if job == .resumeWaiting {
                guard environment.servesRecords() else {
                    return retries.add(job, after: .seconds(1))
                }
                return try await resumeWaiting()
            }
            guard case .finish(let name) = job else {
                for name in try pending.leftovers() { retries.add(.finish(name)) }
                return
            }
            guard let names = try pending.files.read(name)?.namesOfEvent else { return }
            let isLate = ContinuousClock.now > end
            guard environment.servesRecords(),
                try await store(names.compactMap(pending.files.read)) || isLate
            else { return retries.add(job, after: .seconds(1)) }
            for name in names { try pending.files.remove(name) }
        }
    }

    /// Main's blocks suffice, since a channel's steps are anchored there.
    private func watchBlocks() async throws {
        let heads = ledgers.main.engine.heads
        while true {
            let height = heads.height
            // The job reports a store that cannot be read.
            let count = (try? waiting.all().count) ?? 1
            // Looking takes longer the more events wait.
            try await Task.sleep(for: .milliseconds(250 + count))
            if count > 0 { pending.retries.add(.resumeWaiting) }
            try await heads.wait(above: height)
        }
    }

    /// - Returns: `false` while the ledger does not have the event's step.
    private func store(_ pieces: [PendingEvents.Piece]) async throws -> Bool {
        guard let first = pieces.first, pieces.count == first.count,
            let step = Identifier(first.step), let person = Identifier(first.person),
            let evidence = Digest(first.evidence), let tier = Tier(rawValue: first.tier)
        else { return true }
        guard
            let home = try everywhere().first(where: {
                try $0.overlay.value(.packStep(step)) != nil
            })
        else { return false }
        // Confirm the anchor first, since a repeated command that finds its event reports success.
        if !home.ledger.isMain { try await bridge(to: home.ledger).confirm() }
        try await ledgers.main.settle(
            Decision(isOwn: try !PendingEvents.isTransfer(pieces)), "an event", warning: "it waits")
        let id = String(first.attempt.prefix { $0 != " " })
        let turn = await records.turns.take([id])
        defer { turn.end() }
        guard try await repository.events(matching: [("EQ_eventID", id)], limit: 1).isEmpty else {
            return true
        }
        let caller = Caller(
            person: person, member: member,
            roles: Set(first.roles.compactMap(Role.init(rawValue:))),
            tier: tier, key: nil, evidence: evidence)
        _ = try await repository.capture(
            pieces.flatMap(\.json), by: caller, consultsParticipants: false)
        return true
    }
}
