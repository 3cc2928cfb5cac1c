import CairnKit
import EPCIS
import FoundationEssentials
import SupplyChainContract
import SwiftProtobuf

/// The units and lots on which an event waits, as they were when it was tried.
struct Awaited: Codable, Sendable {
    /// A few stand for all, since a change to one has the whole event tried again.
    private static let tokensMax = 2_000
    private static let unregisteredMax = 50

    private var tokens = Data()
    private var stamps = Data()
    private var unregistered = 0
    /// Whether the ledger has one of them, or its product. The others may never be anything here.
    private(set) var isExpected = false
    /// Why a step of the event was turned down.
    var obstacle: String?

    var isEmpty: Bool { tokens.isEmpty }
    /// About what it takes in a file.
    var sizeBytes: Int { 2 * (tokens.count + stamps.count) }

    mutating func add(_ token: Identifier, _ unit: WirePackState?, isExpected: Bool = true) {
        if isExpected { self.isExpected = true }
        guard tokens.count < Awaited.tokensMax * Identifier.size else { return }
        tokens.append(contentsOf: token.bytes)
        stamps.append(contentsOf: Awaited.stamp(unit))
    }

    /// What happens to a container happens to its contents, but may leave no trace on them.
    mutating func add(_ units: [Identifier], in state: StateOverlay) throws {
        let units = Array(units.prefix(Awaited.tokensMax))
        for token in try state.containers(around: units).sorted() + units {
            add(token, try state.pack(token))
        }
    }

    mutating func add(unknown epc: EPC, isRegistered: Bool) {
        if !isRegistered { unregistered += 1 }
        guard isRegistered || unregistered <= Awaited.unregisteredMax else { return }
        if case .sgtin(let gtin, let serial) = epc {
            add(PackToken.pack(gtin, serial), nil, isExpected: isRegistered)
        }
        add(PackToken.container(PackToken.containerHash(epc.uri)), nil, isExpected: isRegistered)
    }

    func hasChanged(in state: StateOverlay) throws -> Bool {
        var now = Data()
        for token in [Identifier](packed: tokens) {
            let unit = try state.pack(token)
            if try unit == nil && state.lot(token.bytes) != nil { return true }
            now.append(contentsOf: Awaited.stamp(unit))
        }
        return now != stamps
    }

    private static func stamp(_ unit: WirePackState?) -> [UInt8] {
        guard let unit, !unit.withdrawn else { return [0] }
        let fields: [Data] = [unit.facts, unit.holder, unit.shipment, unit.parent]
        return [1] + Digest.sha256([UInt8](fields.joined())).bytes.prefix(8)
    }
}

extension StateOverlay {
    /// The containers that these units have been in, and those around them in turn.
    func containers(around units: [Identifier]) throws -> Set<Identifier> {
        var found = Set<Identifier>()
        var open = units
        while let token = open.popLast() {
            guard let unit = try pack(token) else { continue }
            open += [Identifier](packed: unit.containers).filter { found.insert($0).inserted }
        }
        return found
    }
}

/// The stored events that have not had their full effect, because another event is missing.
final class WaitingEvents: Sendable {
    /// What waits: an event, or its error declaration.
    struct Name: Codable, Hashable, Sendable {
        let key: String
        let isRetraction: Bool
    }

    struct Entry: Codable, Sendable {
        let name: Name
        let timeMs: Int64
        let ledger: String
        let awaited: Awaited
        /// Whether the event is reported as waiting.
        let isListed: Bool
        let keptMs: UInt64
        let sender: Sender
    }

    /// Who captured the event, and whose roles it keeps.
    struct Sender: Codable, Sendable {
        let person, evidence: [UInt8]
        let roles: [String]
        let tier: Tier.RawValue

        init(_ caller: Caller) {
            person = caller.person.bytes
            evidence = caller.evidence.bytes
            roles = caller.roles.map(\.rawValue)
            tier = caller.tier.rawValue
        }

        func caller(at member: Identifier) -> Caller? {
            guard let person = Identifier(person), let evidence = Digest(evidence),
                let tier = Tier(rawValue: tier)
            else { return nil }
            return Caller(
                person: person, member: member, roles: Set(roles.compactMap(Role.init(rawValue:))),
                tier: tier, key: nil, evidence: evidence)
        }
    }

    static let declaration = StoreDeclaration("pack-waiting")
    /// Most identifiers that the ledger does not know belong to other goods, so their events wait
    /// only so long, and only so many.
    private static let unexpectedMs = Duration.days(30).ms
    private static let unexpectedMax = 10_000
    private static let fileBytes = 1 << 20
    /// An entry without its tokens.
    private static let entryBytes = 1_024

    private let files: FeatureStore<[Entry]>
    /// A file never changes, so it is read once. The lock also lets one change pass at a time.
    private let cache = Mutex([Identifier: [Entry]]())

    init(_ context: NodeContext) throws {
        files = try FeatureStore(WaitingEvents.declaration, context)
    }

    func all() throws -> [Entry] {
        try cache.withLock { cache in
            cache = try read(cache)
            return cache.values.flatMap { $0 }
        }
    }

    private func read(_ known: [Identifier: [Entry]]) throws -> [Identifier: [Entry]] {
        var found = [Identifier: [Entry]]()
        for name in try files.names() { found[name] = try known[name] ?? files.read(name) }
        return found
    }

    /// Writes before it removes, so that a crash leaves an entry twice rather than not at all.
    func replace(_ names: Set<Name>, with entries: [Entry]) throws {
        try cache.withLock { cache in
            cache = try read(cache)
            let outdated = cache.filter { $0.value.contains { names.contains($0.name) } }
            let kept = outdated.values.flatMap { $0 }.filter { !names.contains($0.name) }
            var rest = (kept + entries)[...]
            var random = SystemRandomNumberGenerator()
            while !rest.isEmpty {
                var bytes = 0
                let part = rest.prefix { entry in
                    bytes += WaitingEvents.entryBytes + entry.awaited.sizeBytes
                    return bytes <= WaitingEvents.fileBytes
                }
                try files.write(Array(part), as: Identifier(using: &random))
                rest = rest.dropFirst(part.count)
            }
            for name in outdated.keys { try files.remove(name) }
        }
    }

    /// Gives up on the oldest events about identifiers that never became known.
    func expire(nowMs: UInt64) throws {
        let unexpected = try all().filter { !$0.awaited.isExpected }
            .sorted { $0.keptMs > $1.keptMs }
        let fresh = unexpected.prefix(WaitingEvents.unexpectedMax).count {
            $0.keptMs + WaitingEvents.unexpectedMs > nowMs
        }
        try replace(Set(unexpected.dropFirst(fresh).map(\.name)), with: [])
    }
}

extension SupplyChain {
    /// Applies the events for which other members' steps have cleared the way.
    func resumeWaiting() async throws {
        try waiting.expire(nowMs: records.clock())
        for ledger in try tradingLedgers() {
            let service = on(ledger)
            guard try waiting.all().contains(where: { $0.ledger == ledger.name }) else { continue }
            if !ledger.isMain { try await bridge(to: ledger).requireCurrent() }
            let due = try service.dueEvents(in: service.sharedOverlay)
            guard let caller = due.max(by: { $0.keptMs < $1.keptMs })?.sender.caller(at: member)
            else { continue }
            _ = try await service.apply([], .proceed, by: caller)
        }
        for service in try tradingLedgers().map(on)
        where try !service.dueEvents(in: service.sharedOverlay).isEmpty {
            throw NodeError(.unavailable, "a waiting event about packs cannot be applied yet")
        }
    }

    /// The waiting events of its ledger for which something has changed.
    func dueEvents(in state: StateOverlay) throws -> [WaitingEvents.Entry] {
        try waiting.all().filter {
            try $0.ledger == ledger.name && $0.awaited.hasChanged(in: state)
        }
    }
}
