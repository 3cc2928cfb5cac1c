import TestSupport

/// Random events that could have happened, with some wrong ones and their error declarations.
struct SupplyHistory: CustomStringConvertible {
    enum Delivery: CaseIterable {
        case sorted, reversed, shuffled
        /// Shuffled, with a document for each event.
        case split
        /// Shuffled, and then all of it once more.
        case repeated
    }

    private enum Move {
        case pack, unpack, ship, receive, cancel, hold, release, measure, dispense, undo, destroy
    }

    private static let moves: [Move] = [
        .pack, .pack, .pack, .unpack, .unpack, .ship, .ship, .receive, .receive, .receive, .receive,
        .cancel, .hold, .release, .release, .measure, .measure, .dispense, .undo, .destroy,
    ]
    /// A dispense can be undone for ten days.
    private static let undoDaysMax = 9
    /// Ends a history in which little is possible any more.
    private static let triesMax = 1_000

    /// By day; a declaration follows its event.
    private(set) var events = [
        PackEvent(day: 0, by: 0, .commission, [0, 1, 2, 3]),
        PackEvent(day: 1, by: 0, .commission, [4, 5, 6, 7]),
    ]
    private var model = PackModel([])
    /// The days on which something entered or left a container.
    private var repackingDays: Set<Int> = []

    init(days: Int, using random: inout SeededGenerator) {
        model = PackModel(events)
        for _ in 0..<Self.triesMax where day < days {
            let move: Move? = day < 4 ? .pack : Self.moves.randomElement(using: &random)
            guard let move, let event = propose(move, using: &random) else { continue }
            add(event, isWrong: Int.random(in: 0..<6, using: &random) == 0)
        }
    }

    var description: String { events.map { "  \($0)" }.joined(separator: "\n") }

    private var day: Int { (events.last?.day ?? 0) + 1 }

    // MARK: What happens

    private mutating func add(_ event: PackEvent, isWrong: Bool) {
        var next = model
        next.apply(event)
        if next.units.contains(where: { $0.value.parent != model.units[$0.key]?.parent }) {
            repackingDays.insert(event.day)
        }
        events.append(event)
        // A container's first packing stands, since it decides whose container it is.
        if isWrong, next.units.count == model.units.count {
            events.append(event.declaration)
        } else {
            model = next
        }
    }

    /// `nil` if the unit that it draws cannot make the move.
    private func propose(_ move: Move, using random: inout SeededGenerator) -> PackEvent? {
        let filled = model.units.keys.sorted().filter {
            model.tree($0).contains(where: PackModel.packs.contains)
        }
        let containers = filled.filter(PackModel.containers.contains)
        let choice = Bool.random(using: &random) && !containers.isEmpty ? containers : filled
        guard let number = choice.randomElement(using: &random), let unit = model.units[number],
            unit.status == (move == .undo ? .dispensed : .active)
        else { return nil }
        let either = unit.isInTransit && Bool.random(using: &random) ? 1 - unit.holder : unit.holder
        func event(_ act: PackEvent.Act, by member: Int) -> PackEvent {
            PackEvent(day: day, by: member, act, [number])
        }
        switch (move, unit.isInTransit) {
        case (.pack, false): return packing(number, by: unit.holder, using: &random)
        case (.unpack, false):
            guard let parent = unit.parent else { return nil }
            let named = Int.random(in: 0..<4, using: &random) == 0 ? [] : [number]
            return PackEvent(day: day, by: unit.holder, .unpack(from: parent), named)
        case (.ship, false): return event(.ship, by: unit.holder)
        case (.receive, true): return event(.receive, by: 1 - unit.holder)
        case (.cancel, true) where unit.parent == nil:
            // A receipt that arrives after a cancellation cannot take what is back in stock.
            let hasChangedHands = events.contains { $0.act == .receive }
            return hasChangedHands ? nil : event(.cancel, by: either)
        case (.hold, _):
            let holds: [PackModel.Hold] = [.quarantined] + PackModel.Hold.allCases
            return holds.randomElement(using: &random).map { event(.hold($0), by: either) }
        case (.release, false) where unit.hold == .quarantined:
            return event(.release, by: unit.holder)
        case (.measure, _):
            return event(reading(of: number, by: either, using: &random), by: either)
        case (.dispense, false) where PackModel.packs.contains(number):
            return event(.dispense, by: unit.holder)
        case (.undo, false):
            let lastActive = model.eras.last { $0.units[number]?.status == .active }?.day ?? 0
            return day - lastActive > Self.undoDaysMax ? nil : event(.undo, by: unit.holder)
        case (.destroy, false): return event(.destroy, by: unit.holder)
        default: return nil
        }
    }

    /// Puts a loose unit into a container, and perhaps some loose packs with it.
    private func packing(_ number: Int, by member: Int, using random: inout SeededGenerator)
        -> PackEvent?
    {
        func isInStock(_ unit: PackModel.Unit) -> Bool {
            unit.holder == member && !unit.isInTransit && unit.status == .active
        }
        let loose = model.units.filter { isInStock($0.value) && $0.value.parent == nil }.keys
        let container = Int.random(in: PackModel.containers, using: &random)
        guard loose.contains(number), !model.tree(number).contains(container) else { return nil }
        if let known = model.units[container], !isInStock(known) || known.hold != nil { return nil }
        let others = loose.sorted().filter { $0 != number && PackModel.packs.contains($0) }
        let count = Int.random(in: 0...2, using: &random)
        let more = Array(others.shuffled(using: &random).prefix(count))
        return PackEvent(day: day, by: member, .pack(into: container), [number] + more)
    }

    /// A period lies after the last dispense, and while the member held or awaited the unit.
    private func reading(of number: Int, by member: Int, using random: inout SeededGenerator)
        -> PackEvent.Act
    {
        let celsius = [5, 12, 12, 30].randomElement(using: &random) ?? 5
        let dispensed = events.last { $0.act == .dispense }?.day ?? 0
        let watched = model.eras.reversed().prefix(while: { era in
            guard era.day > dispensed, let unit = era.units[number] else { return false }
            return unit.holder == member || unit.isInTransit
        })
        let days: [Int] = watched.map(\.day)
        let since = Bool.random(using: &random) ? days.randomElement(using: &random) : nil
        return .measure(celsius: celsius, since: since)
    }

    // MARK: How it arrives

    /// The documents in the order of their capture. Each has the events of one member.
    func documents(_ delivery: Delivery, using random: inout SeededGenerator) -> [[PackEvent]] {
        var unsent = events
        if delivery == .reversed {
            unsent.reverse()
        } else if delivery != .sorted {
            unsent.shuffle(using: &random)
        }
        var documents: [[PackEvent]] = []
        while let next = unsent.firstIndex(where: { event in
            !unsent.contains { $0.day < event.day && must($0, precede: event) }
        }) {
            let event = unsent.remove(at: next)
            if delivery != .split, documents.last?.last?.member == event.member {
                documents[documents.count - 1].append(event)
            } else {
                documents.append([event])
            }
        }
        return delivery == .repeated ? documents + documents.shuffled(using: &random) : documents
    }

    /// Keeps clear of the cases in which the order of arrival matters.
    private func must(_ earlier: PackEvent, precede later: PackEvent) -> Bool {
        switch later.act {
        case .receive: return decidesWhatIsSignedFor(earlier, on: later.day)
        case .pack:
            // A new container belongs to the member whose packing arrives first.
            return events.first(where: { $0.act == later.act })?.member != later.member
        case .measure:
            // A reading is judged for the products that its member can see in the container. After
            // a return, its own events decide whether the other member's packings count.
            guard later.units.contains(where: PackModel.containers.contains) else { return false }
            return earlier.member != later.member
                || events.contains { $0.act == .ship && $0.member == 1 && $0.day < later.day }
        default: return false
        }
    }

    /// Whether a receipt could take packs that the event keeps back. Nothing is taken from a member
    /// that has signed for it.
    private func decidesWhatIsSignedFor(_ event: PackEvent, on day: Int) -> Bool {
        if repackingDays.contains(event.day) { return true }
        switch event.act {
        case .cancel: return true
        case .ship, .receive:
            let sender = event.act == .ship ? event.member : 1 - event.member
            let isEarlierLeg = events.contains {
                $0.act == .ship && $0.member != sender && $0.day > event.day && $0.day < day
            }
            return isEarlierLeg || event.isDeclaration
        case .dispense, .undo, .destroy: return event.isDeclaration
        default: return false
        }
    }
}
