import Contracts
import EPCIS
import FHIR
package import FeatureKit
import FoundationEssentials
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore
import SupplyChainContract

/// The events of this node's own commands, from before their ledger step until they are stored.
/// Without them a crash in between would lose the event, and with it new serial numbers.
struct PendingEvents: Sendable {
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
    }

    /// In base64 it stays below the limit of a sealed file.
    private static let pieceBytes = 160 * 1_024

    fileprivate let folder: SealedFolder
    /// The files that an earlier run has left.
    fileprivate let leftovers: [Identifier]

    init(_ context: NodeContext) throws {
        folder = SealedFolder(
            "\(context.configuration.directory.path)/pack-events", context.identity)
        leftovers = try folder.names()
    }

    /// The files of an event; none for one that a client sent, and can send again.
    private func names(of event: EPCISEvent) -> [Identifier] {
        guard let id = event.eventID, id.hasPrefix(EventPlan.ownEventPrefix) else { return [] }
        return stride(from: 0, to: event.json.rawBytes.count, by: PendingEvents.pieceBytes).map {
            PackToken.hash("pending", "\(id) \(event.eventTimeMs) \($0)")
        }
    }

    func keep(_ event: EPCISEvent, step: Identifier, by caller: Caller) throws {
        let (names, size) = (names(of: event), PendingEvents.pieceBytes)
        for (index, name) in names.enumerated() {
            let piece = Piece(
                attempt: "\(event.eventID ?? "") \(event.eventTimeMs)", index: index,
                count: names.count,
                json: Data(event.json.rawBytes.dropFirst(index * size).prefix(size)),
                step: step.bytes,
                person: caller.person.bytes, evidence: caller.evidence.bytes,
                roles: caller.roles.map(\.rawValue), tier: caller.tier.rawValue)
            try folder.write(try PackJSON.encode(piece), as: name)
        }
    }

    /// A file that cannot be removed is found needless at the next start.
    func drop(_ event: EPCISEvent) {
        for name in names(of: event) { try? folder.remove(name) }
    }
}

extension SupplyChain: PrimaryWorker {
    /// How long a transaction of the last run may still be ordered: the window of a node's own.
    private static let orderingTime = Duration.seconds(180)

    /// Stores the events that the last run has left and whose steps the ledger has, then ends.
    package func run(_ environment: WorkerEnvironment) async {
        let end = ContinuousClock.now + SupplyChain.orderingTime
        var open: [String: [(name: Identifier, piece: PendingEvents.Piece)]] = [:]
        for name in pending.leftovers {
            guard let bytes = pending.folder.read(name),
                let piece = try? JSONDecoder().decode(PendingEvents.Piece.self, from: Data(bytes))
            else { continue }
            open[piece.attempt, default: []].append((name, piece))
        }
        while !open.isEmpty {
            let isLate = ContinuousClock.now > end
            for (id, files) in open where environment.servesRecords() {
                let pieces = files.map(\.piece).sorted { $0.index < $1.index }
                guard let isDone = try? await store(pieces), isDone || isLate else { continue }
                for file in files { try? pending.folder.remove(file.name) }
                open[id] = nil
            }
            // What still fails by then is tried again at the next start.
            guard !isLate, (try? await Task.sleep(for: .seconds(1))) != nil else { return }
        }
    }

    /// - Returns: `false` while the ledger does not have the event's step.
    private func store(_ pieces: [PendingEvents.Piece]) async throws -> Bool {
        guard let first = pieces.first, pieces.count == first.count,
            let step = Identifier(first.step), let person = Identifier(first.person),
            let evidence = Digest(first.evidence), let tier = Tier(rawValue: first.tier)
        else { return true }
        guard try overlay.value(.packStep(step)) != nil else { return false }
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
