import Contracts
import LedgerCore
import SwiftProtobuf

/// Reads and folds the facts of units, and remembers what it has done.
///
/// A unit names its last fact, and each fact the one before, by the hash of their contents. So
/// packs that were treated alike share one list, and one fold.
struct PackHistory {
    /// Facts that were read or replayed.
    struct Work {
        /// So many take about as long as writing one unit.
        private static let perUnit = 20
        private var done = 0

        /// In the measure of `Packs.unitsMax`.
        var units: Int { done / Self.perUnit }

        mutating func spend(_ facts: Int) throws {
            done += facts
            guard units <= Packs.unitsMax else { throw PackRefusal(.packsTooMany) }
        }
    }

    private struct Key: Hashable {
        let head: Identifier?
        let sinceMs: UInt64
        var lot: Identifier?
        /// Of a unit without facts.
        var state: WirePackState?
    }

    private(set) var work = Work()
    private var stored: [Identifier: WirePackFact] = [:]
    private var lists: [Key: [WirePackFact]] = [:]
    private var containers: [Identifier: WirePackState] = [:]
    private var folds: [Key: (fold: PackFold, containers: Set<Identifier>)] = [:]

    /// Reading a fact from the state takes as long as replaying so many.
    private static let readCost = 4

    /// Must follow the recording of a fact.
    mutating func forgetFolds() {
        containers = [:]
        folds = [:]
    }

    /// The last fact that was recorded for a unit.
    mutating func head(of unit: WirePackState, _ state: StateOverlay) throws -> WirePackFact? {
        try Identifier(unit.facts).flatMap { try fact($0, state) }
    }

    private mutating func fact(_ id: Identifier, _ state: StateOverlay) throws -> WirePackFact? {
        if let known = stored[id] { return known }
        try work.spend(Self.readCost)
        let fact = try state.value(.packFact(id), as: WirePackFact.self)
        stored[id] = fact
        return fact
    }

    /// A unit's facts, the last recorded first, back to the snapshot that holds at `sinceMs`. A
    /// snapshot is dated after all that was recorded before it.
    mutating func facts(of unit: WirePackState, sinceMs: UInt64, _ state: StateOverlay) throws
        -> [WirePackFact]
    {
        let key = Key(head: Identifier(unit.facts), sinceMs: sinceMs)
        guard key.head != nil else { return [WirePackFact(snapshotOf: unit)] }
        if let known = lists[key] { return known }
        var list: [WirePackFact] = []
        var next = key.head
        while let id = next, let fact = try fact(id, state) {
            try work.spend(1)
            list.append(fact)
            next = fact.kind == .snapshot && fact.atMs <= sinceMs ? nil : Identifier(fact.previous)
        }
        lists[key] = list
        return list
    }

    /// The time of the latest fact of a unit and of the containers around it.
    mutating func latestMs(of unit: WirePackState, _ state: StateOverlay) throws -> UInt64 {
        var latestMs = try head(of: unit, state)?.latestMs ?? 0
        var next = Identifier(unit.parent)
        var seen = Set<Identifier>()
        while let token = next, seen.insert(token).inserted {
            try work.spend(1)
            guard let parent = try container(token, state) else { break }
            latestMs = max(latestMs, try head(of: parent, state)?.latestMs ?? 0)
            next = Identifier(parent.parent)
        }
        return latestMs
    }

    private mutating func container(_ token: Identifier, _ state: StateOverlay) throws
        -> WirePackState?
    {
        if let known = containers[token] { return known }
        let unit = try state.pack(token)
        containers[token] = unit
        return unit
    }

    /// The whole life of a pack, or that of a container from `sinceMs` at the latest.
    mutating func fold(
        _ token: Identifier, _ unit: WirePackState, sinceMs: UInt64, _ state: StateOverlay
    ) throws -> PackFold {
        let key = Key(
            head: Identifier(unit.facts), sinceMs: unit.lot.isEmpty ? sinceMs : 0,
            lot: Identifier(unit.lot),
            state: unit.facts.isEmpty ? unit.folded(as: WirePackState()) : nil)
        if let known = folds[key], !known.containers.contains(token) { return known.fold }
        var entries: [Identifier: [PackReplay.Entry]] = [:]
        var startsMs: [Identifier: UInt64] = [:]
        var needed = [(token, key.sinceMs)]
        var around = Set<Identifier>()
        while let (next, fromMs) = needed.popLast() {
            if let startMs = startsMs[next], startMs <= fromMs { continue }
            guard let known = try next == token ? unit : container(next, state) else { continue }
            let list = try facts(of: known, sinceMs: fromMs, state)
            try work.spend(list.count)
            let standing = Self.standing(list, of: next)
            startsMs[next] = list.last?.atMs ?? 0
            entries[next] = standing
            for fact in standing.map(\.fact) {
                let parent = fact.kind == .pack ? fact.subject : fact.snapshot.parent
                guard let container = Identifier(parent) else { continue }
                around.insert(container)
                needed.append((container, fact.atMs))
            }
        }
        // No two entries have the same time, name and unit.
        let sorted = entries.values.joined().sorted { one, other in
            if one.fact.atMs != other.fact.atMs { return one.fact.atMs < other.fact.atMs }
            if one.name == other.name { return one.unit < other.unit }
            return one.name.lexicographicallyPrecedes(other.name)
        }
        let product = try state.lot(unit.lot).flatMap { Identifier($0.product) }
        let fold = try PackFold(of: token, product: product, sorted, work: &work)
        if !around.contains(token) { folds[key] = (fold, around) }
        return fold
    }

    /// The facts of a list that are neither retracted nor overtaken by its first snapshot.
    private static func standing(_ list: [WirePackFact], of unit: Identifier) -> [PackReplay.Entry]
    {
        let startMs = list.last?.atMs ?? 0
        var retracted = Set<[UInt8]>()
        var entries: [PackReplay.Entry] = []
        for fact in list where fact.kind != .left {
            if fact.kind == .retract {
                retracted.insert(fact.source)
            } else if fact.endMs >= startMs, retracted.isEmpty || !retracted.contains(fact.source) {
                entries.append(PackReplay.Entry(unit: unit, fact: fact, name: fact.name))
            }
        }
        return entries
    }

    /// These units, and all that may have been inside them at `sinceMs` or later, each once.
    mutating func reach(of tokens: [Identifier], sinceMs: UInt64, _ state: StateOverlay) throws
        -> [(Identifier, WirePackState)]
    {
        var seen = Set<Identifier>()
        var queue = tokens.filter { seen.insert($0).inserted }
        var found: [(Identifier, WirePackState)] = []
        while found.count < queue.count {
            guard queue.count <= Packs.unitsMax else { throw PackRefusal(.packsTooMany) }
            let token = queue[found.count]
            let unit = try state.known(token)
            found.append((token, unit))
            var inside = [Identifier](packed: unit.children)
            inside += try departures(from: unit, sinceMs: sinceMs, state).map(\.unit)
            try work.spend(inside.count)
            queue += inside.filter { seen.insert($0).inserted }
        }
        return found
    }

    /// Units that a container no longer lists, with the time until which they may have been in it.
    mutating func departures(from unit: WirePackState, sinceMs: UInt64, _ state: StateOverlay)
        throws -> [(unit: Identifier, untilMs: UInt64)]
    {
        guard !unit.facts.isEmpty else { return [] }
        let list = try facts(of: unit, sinceMs: sinceMs, state)
        try work.spend(list.count / Self.readCost)
        var departures: [(unit: Identifier, untilMs: UInt64)] = []
        for fact in list where fact.kind == .left && fact.atMs >= sinceMs {
            let units = [Identifier](packed: fact.subject)
            try work.spend(units.count)
            for token in units { departures.append((token, fact.atMs)) }
        }
        return departures
    }
}
