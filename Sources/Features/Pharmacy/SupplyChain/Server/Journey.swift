import CairnKit
import EPCIS
import SupplyChainContract

/// Where a pack has been, from the events of all members that held it.
struct Journey: Codable, Sendable {
    struct Step: Codable, Sendable {
        let time, member, step: String
        /// The container that the event was about, or that the pack went into or came out of.
        let container: String?
        /// Why it put the pack on hold.
        var condition: String?
    }

    struct Reading: Codable, Sendable {
        let time: String
        let celsius: Temperature
    }

    let pack: Verification
    let product: Product?
    /// By the ledger, oldest first.
    let holders: [String]
    /// Members whose events are missing: for now, and because they have left the network.
    let unreachable: [String]
    let departed: [String]?
    let steps: [Step]
    let temperatures: [Reading]
}

/// Asks a member what it knows of a pack, and of the containers that others have named for it.
struct JourneyQuestion: Codable, Sendable {
    static let name = "packs.journey"

    let pack: String
    let containers: [String]
}

/// What another member learns of an event: no other packs, places or business documents.
struct JourneyEvent: Codable, Sendable {
    let timeMs: Int64
    let step: String
    /// Those of the pack and its containers that the event lists.
    let listed: [String]
    let parent: String?
    /// Of an aggregation.
    let action: String?
    /// Whether an aggregation lists no children, and so means all.
    let isAboutAll: Bool
    let readings: [Journey.Reading]
    let condition: String?
}

extension SupplyChain {
    /// Events of one member in a journey: a logger's hourly reports over six weeks.
    private static let journeyEventsMax = 1_000
    /// Readings of one member, so that its answer fits a call.
    private static let journeyReadingsMax = 40_000
    /// Containers that a pack and its containers were ever in.
    private static let containersMax = 64

    /// Asks the pack's holders in turn. Only they may see it.
    func journey(_ text: String) async throws -> Journey {
        let check = try locate(text).check
        guard check.pack != nil, let pack = try history(of: check.code.token, for: member) else {
            throw NodeError(.notFound, check.sentence)
        }
        guard pack.members.contains(member) else {
            throw NodeError(
                .forbidden, "only members that hold, held or await a pack can see its journey")
        }
        let product = try await catalogue.product(gtin: check.code.gtin)
        let uri = EPC.sgtin(gtin: check.code.gtin, serial: check.code.serial).uri
        var containers = Set<String>()
        var asked = [Identifier: Int]()
        var answers = [Identifier: [JourneyEvent]]()
        var silent = [Identifier]()
        // One member may name a container about which another, asked before, has events.
        while let next = pack.members.first(where: {
            !silent.contains($0) && asked[$0] != containers.count
        }) {
            let shared = try known(Array(containers), around: check.code.token, for: next)
            let question = JourneyQuestion(pack: uri, containers: shared.sorted())
            let events: [JourneyEvent]? =
                next == member
                ? try await journeyEvents(question, for: member)
                : try? await services[MemberCalls.self].ask(
                    next, JourneyQuestion.name, question, hidesLength: true)
            if events == nil { silent.append(next) }
            answers[next] = events
            containers.formUnion(
                try known(
                    (events ?? []).compactMap(\.parent), around: check.code.token, for: member))
            asked[next] = containers.count
        }
        var seen = Set<Identifier>()
        let events = try pack.members.filter { seen.insert($0).inserted }.flatMap { holder in
            try (answers[holder] ?? []).map { (try name(of: holder), $0) }
        }
        var (steps, readings) = SupplyChain.replay(events, pack: uri)
        // A prescription's dispense has no event.
        if pack.status == .dispensed, !pack.fill.isEmpty {
            steps.append(
                Journey.Step(
                    time: Instant.format(Int64(clamping: pack.statusMs)),
                    member: try name(of: Identifier(pack.holder)), step: "dispensing",
                    container: nil))
        }
        let departed = try silent.compactMap(records.state.departedName)
        return Journey(
            pack: try await verify(text), product: product,
            holders: try
                ([Identifier](packed: pack.formerHolders) + [Identifier](packed: pack.holder))
                .map(name),
            unreachable: try silent.filter(records.state.overlay.takesPart).map(name),
            departed: departed.isEmpty ? nil : departed, steps: steps, temperatures: readings)
    }

    /// Keeps the events about the pack, and about containers while it was inside.
    private static func replay(_ events: [(member: String, JourneyEvent)], pack: String)
        -> ([Journey.Step], [Journey.Reading])
    {
        var parents: [String: String] = [:]
        var steps = [Journey.Step]()
        var stays = [(fromMs: Int64.min, chain: [pack])]
        func chain() -> [String] {
            Array(sequence(first: pack) { parents[$0] }.prefix(containersMax))
        }
        for (member, event) in events.sorted(by: { $0.1.timeMs < $1.1.timeMs }) {
            let before = chain()
            let isPacking = event.action == "ADD" || event.step == "packing"
            let changesContents = event.action == "DELETE" || event.action != nil && isPacking
            let subjects =
                changesContents && !event.isAboutAll
                ? event.listed : event.listed + (event.parent.map { [$0] } ?? [])
            if event.action == "DELETE" {
                parents = parents.filter { child, parent in
                    parent != event.parent || !(event.isAboutAll || event.listed.contains(child))
                }
            } else if changesContents {
                for child in event.listed { parents[child] = event.parent }
            }
            guard let outermost = before.last(where: subjects.contains) else { continue }
            if !changesContents, ["shipping", "receiving", "dispensing"].contains(event.step) {
                parents[outermost] = nil
            }
            let container = changesContents ? event.parent : outermost == pack ? nil : outermost
            steps.append(
                Journey.Step(
                    time: Instant.format(event.timeMs), member: member, step: event.step,
                    container: container.map { EPC($0).label }, condition: event.condition))
            if chain() != before { stays.append((fromMs: event.timeMs, chain: chain())) }
        }
        // Loggers are read late, so a reading counts by its own time.
        let readings = events.flatMap { _, event -> [Journey.Reading] in
            let isOfListed = event.action == "DELETE" && !event.isAboutAll
            let measured = event.listed + (isOfListed ? [] : event.parent.map { [$0] } ?? [])
            return event.readings.filter { reading in
                guard let ms = Instant.parse(reading.time) else { return false }
                let until = stays.last { $0.fromMs < ms }?.chain ?? []
                let since = stays.last { $0.fromMs <= ms }?.chain ?? []
                return (until + since).contains(where: measured.contains)
            }
        }
        return (steps, readings.sorted { $0.time < $1.time })
    }

    /// The ledgers that this member shares with one.
    private func shared(with other: Identifier) -> [ChannelLedger] {
        [ledgers.main] + ledgers.channels.filter { ledgers.isMember(other, of: $0.name) }
    }

    /// A unit with the holders and containers that it had on the ledgers shared with a member.
    private func history(of token: Identifier, for other: Identifier) throws -> WirePackState? {
        let all = try shared(with: other).compactMap { try on($0).overlay.pack(token) }
        guard all.count > 1 else { return all.first }
        var unit = all.first { $0.away.isEmpty } ?? all[0]
        var seen = Set([Identifier](packed: unit.holder))
        unit.formerHolders =
            all.flatMap { [Identifier](packed: $0.formerHolders + $0.holder) }
            .filter { seen.insert($0).inserted }.packed.field
        unit.containers = all.flatMap(\.containers).field
        return unit
    }

    /// Those of the URIs that name a container which the ledger has had around a pack.
    private func known(_ uris: [String], around pack: Identifier, for other: Identifier) throws
        -> Set<String>
    {
        guard let pack = try history(of: pack, for: other) else { return [] }
        var tokens = Set<Identifier>()
        var open = [Identifier](packed: pack.containers)
        while tokens.count < SupplyChain.containersMax, let token = open.popLast() {
            guard tokens.insert(token).inserted, let unit = try history(of: token, for: other)
            else { continue }
            open += [Identifier](packed: unit.containers)
        }
        return try Set(uris).filter { uri in
            try unit(uri, for: other).map {
                tokens.contains($0.token) && $0.epc.uri == uri
            }
                == true
        }
    }

    private func unit(_ uri: String, for other: Identifier) throws -> EventPlan.Unit? {
        try shared(with: other).compactMap { try EventPlan.Unit(EPC(uri), $0.overlay) }.first
    }

    /// This member's part of a journey, for a member that has a part in it too.
    func journeyEvents(_ question: JourneyQuestion, for asker: Identifier) async throws
        -> [JourneyEvent]
    {
        guard let pack = try unit(question.pack, for: asker),
            try history(of: pack.token, for: asker)?.members.contains(asker) == true
        else { throw NodeError(.forbidden, "the asking member never held this pack") }
        let named = Array(question.containers.prefix(SupplyChain.containersMax))
        var uris = try known(named, around: pack.token, for: asker).union([pack.epc.uri])
        var events = [EPCISEvent]()
        var count = 0
        while count < uris.count {
            count = uris.count
            events = try await repository.events(
                matching: [
                    ("MATCH_anyEPC", uris.joined(separator: "|")), ("orderBy", "eventTime"),
                    ("orderDirection", "DESC"),
                ], limit: SupplyChain.journeyEventsMax)
            uris.formUnion(
                try known(events.compactMap { $0.parent?.uri }, around: pack.token, for: asker))
        }
        let wanted = Set(uris.map(EPC.init))
        var room = SupplyChain.journeyReadingsMax
        let channels = shared(with: asker).map(\.name)
        let shown = try await counting(events.filter { channels.contains($0.channel) })
        return shown.map { event in
            let listed = event.epcs + event.outputEPCs
            let readings = event.readings.flatMap { reading in
                reading.temperatures.map {
                    Journey.Reading(time: Instant.format(reading.timeMs), celsius: $0)
                }
            }.prefix(room)
            room -= readings.count
            let hold = EventMeaning(event).acts.first { $0.kind == .hold }
            return JourneyEvent(
                timeMs: event.eventTimeMs, step: event.bizStep ?? "observed",
                listed: listed.filter(wanted.contains).map(\.uri),
                parent: event.parent.flatMap { wanted.contains($0) ? $0.uri : nil },
                action: event.type == "AggregationEvent" ? event.action : nil,
                isAboutAll: listed.isEmpty, readings: Array(readings),
                condition: hold.map { $0.writeOff ?? "\($0.hold)" })
        }.reversed()
    }
}

extension Journey.Step {
    /// Such as "packing, (00)…", in lower case.
    var words: String {
        [Self.words(for: step), condition, container].compactMap { $0 }.joined(separator: ", ")
    }

    /// A business step in plain words.
    static func words(for step: String) -> String {
        step == EventPlan.undoStep ? "dispense undone" : step.replacing("_", with: " ")
    }
}
