import CairnKit
import EPCIS
import SupplyChainContract

/// Plans a document's events in the order in which they happened, and then the stored events that
/// they give a new meaning: those that waited, and readings of containers with new contents.
struct CapturePlan {
    private struct Item {
        let meaning: EventMeaning
        let caller: Caller
        /// Its place in the document; `nil` for a stored event.
        var position: Int?
        var isRetraction = false
        /// Of a retraction: whether the event that it declares an error has arrived.
        var hasOriginal = true
        var awaited = Awaited()
        var hasSteps = false

        var name: WaitingEvents.Name { .init(key: meaning.key, isRetraction: isRetraction) }

        /// Whether it is a captured shipping or receipt, which may let another member's receipt
        /// count. After that, no earlier event can take the packs.
        var passesOn: Bool {
            !isRetraction && !meaning.event.isOwn
                && meaning.acts.contains { $0.kind == .ship || $0.kind == .receive }
        }

        /// Declarations, then commissionings, and then the order in which the contract counts.
        var rank: (Int, Int64, Int) {
            let phase = isRetraction ? 0 : meaning.commissioned.isEmpty ? 2 : 1
            return (phase, meaning.timeMs, meaning.acts.first?.kind.rawValue ?? 0)
        }
    }

    /// How long after its steps an event may still be on its way into the repository.
    private static let storingMs = Duration.minutes(10).ms

    private(set) var plan: EventPlan
    private(set) var refusals: [Int: EventEffect] = [:]
    /// The waiting events on which this plan has the last word.
    private(set) var settled: Set<WaitingEvents.Name> = []
    private var items: [Item] = []
    /// The effects of the events that need no plan.
    private var skipped: [Int: EventEffect] = [:]

    init(_ service: SupplyChain, caller: Caller) { plan = EventPlan(service, caller: caller) }

    private var service: SupplyChain { plan.service }

    mutating func add(_ events: [EPCISEvent], by caller: Caller) async throws {
        var new: [Item] = []
        for (position, event) in events.enumerated() {
            let isRetraction = event.isErrorDeclaration
            var original: EPCISEvent?
            if isRetraction { original = try await service.original(of: event, orIn: events) }
            new.append(
                Item(
                    meaning: EventMeaning(original ?? event), caller: caller, position: position,
                    isRetraction: isRetraction, hasOriginal: original != nil))
        }
        let declared = try await service.declaredKeys(near: events)
        var dueMs: [Int64] = []
        if new.contains(where: \.passesOn) {
            dueMs = try service.dueEvents(in: plan.state).map(\.timeMs).sorted()
        }
        for var item in new.sorted(by: { $0.rank < $1.rank }) {
            let timeMs = item.meaning.timeMs
            if item.passesOn, let firstMs = dueMs.first, firstMs <= timeMs {
                try await resumeStored(untilMs: timeMs)
                dueMs.removeAll { $0 <= timeMs }
            }
            let position = item.position ?? 0
            let key = item.meaning.key
            if item.isRetraction, item.meaning.isFinal {
                skipped[position] = EventEffect(.noEffect, SupplyChain.finalRecall)
            } else if !item.isRetraction, declared.contains(key) || plan.retracted.contains(key) {
                skipped[position] = .declared
            } else {
                do {
                    try await attempt(&item)
                    items.append(item)
                    settled.formUnion([item.name, .init(key: key, isRetraction: false)])
                } catch let refused as EventPlan.Refused {
                    refusals[position] = EventEffect(.refused, refused.reason)
                }
            }
        }
    }

    private mutating func attempt(_ item: inout Item) async throws {
        let count = plan.steps.count
        try await plan.add(item.meaning, by: item.caller, isRetraction: item.isRetraction)
        item.awaited = plan.awaited
        if plan.steps.count > count { item.hasSteps = true }
    }

    /// An event that was accepted once is not refused later: it waits, and says why.
    private mutating func retry(_ item: Item) async throws -> Item {
        var item = item
        do { try await attempt(&item) } catch let refused as EventPlan.Refused {
            item.awaited = plan.awaited
            item.awaited.obstacle = refused.reason
            try item.awaited.add(units(of: item.meaning).map(\.token), in: plan.state)
        }
        return item
    }

    private func units(of meaning: EventMeaning) throws -> [EventPlan.Unit] {
        try meaning.acts.flatMap(\.epcs).compactMap { try EventPlan.Unit($0, plan.state) }
    }

    // MARK: Earlier events

    mutating func catchUp() async throws {
        guard try plan.isDated else { return }
        var count: Int
        repeat {
            count = plan.steps.count
            try await resumeStored()
            for index in items.indices where try items[index].awaited.hasChanged(in: plan.state) {
                let item = try await retry(items[index])
                items[index] = item
            }
        } while plan.steps.count > count
        try await measureAgain()
    }

    private mutating func resumeStored(untilMs: Int64 = .max) async throws {
        let due = try service.dueEvents(in: plan.state).filter {
            $0.timeMs <= untilMs && !settled.contains($0.name)
        }
        let stored = try await service.events(at: due.map(\.timeMs))
        let declared = try await service.declaredKeys(near: due.compactMap { stored[$0.name.key] })
        var resumed: [Item] = []
        for entry in due {
            let name = entry.name
            guard let event = stored[name.key], let caller = entry.sender.caller(at: plan.member)
            else {
                if entry.keptMs + Self.storingMs < service.records.clock() { settled.insert(name) }
                continue
            }
            guard settled.insert(name).inserted, name.isRetraction || !declared.contains(name.key)
            else { continue }
            resumed.append(
                Item(meaning: EventMeaning(event), caller: caller, isRetraction: name.isRetraction))
        }
        for item in resumed.sorted(by: { $0.rank < $1.rank }) {
            do {
                let tried = try await retry(item)
                items.append(tried)
            } catch is NodeError {
                // What it needs is out of reach. That must not stop the others; the worker retries.
                settled.remove(item.name)
            }
        }
    }

    /// A reading is judged for the products that were in its container, and a late event can add
    /// to those.
    private mutating func measureAgain() async throws {
        let filling: [WirePackFact.Kind] = [.pack, .receive, .cancel, .undo]
        let changes = items.filter { item in
            item.hasSteps
                && (item.isRetraction || item.meaning.acts.contains { filling.contains($0.kind) })
        }.map(\.meaning)
        guard let sinceMs = changes.map(\.timeMs).min() else { return }
        let found = try await service.repository.events(
            matching: [("EQ_type", "Temperature"), ("GE_eventTime", Instant.format(sinceMs))],
            limit: .max)
        let stored = try await service.standing(found.filter { $0.channel == service.ledger.name })
        let readings =
            (stored.map(EventMeaning.init) + items.filter { !$0.isRetraction }.map(\.meaning))
            .map(\.readingsOnly).filter { !$0.acts.isEmpty && !plan.retracted.contains($0.key) }
        guard !readings.isEmpty else { return }
        let named = Set(try changes.flatMap { try units(of: $0) }.map(\.token))
        let moved = try named.flatMap { try plan.state.contents(of: [$0]).map(\.0) }
        let touched = try plan.state.containers(around: moved).union(moved)
        for reading in readings
        where try units(of: reading).contains(where: { touched.contains($0.token) }) {
            let item = try await retry(Item(meaning: reading, caller: plan.caller))
            if item.awaited.obstacle != nil, settled.insert(item.name).inserted {
                items.append(item)
            }
        }
    }

    // MARK: Effects

    /// The effects of the document's events, and the events that wait from now on.
    func conclusion() throws -> ([Int: EventEffect], [WaitingEvents.Entry]) {
        var effects = refusals.merging(skipped) { refusal, _ in refusal }
        var open: [WaitingEvents.Entry] = []
        let isDated = try plan.isDated
        let activatedMs = try service.factsActivatedMs()
        for item in items {
            var awaited = item.awaited
            var effect = self.effect(ofRetraction: item)
            if !item.isRetraction {
                let report = try EventReport(
                    item.meaning, by: plan.member, plan.state, activatedMs: activatedMs)
                effect = report.effect(isUndated: !isDated && item.hasSteps)
                try awaited.add(report.inert.map(\.token), in: plan.state)
            }
            if let obstacle = awaited.obstacle { effect = EventEffect(.waiting, obstacle) }
            if let position = item.position { effects[position] = effect }
            guard isDated, !awaited.isEmpty else { continue }
            open.append(
                WaitingEvents.Entry(
                    name: item.name, timeMs: item.meaning.timeMs, ledger: service.ledger.name,
                    awaited: awaited, isListed: effect.result == .waiting,
                    keptMs: service.records.clock(), sender: .init(item.caller)))
        }
        return (effects, open)
    }

    private func effect(ofRetraction item: Item) -> EventEffect {
        if item.hasSteps {
            return EventEffect(.applied, "the packs are as they would be without it")
        }
        return EventEffect(
            .noEffect,
            item.hasOriginal
                ? "the event has no dated effect to undo; \(SupplyChain.undatedStays)"
                : "no stored event matches it; one that arrives later will not count")
    }
}
