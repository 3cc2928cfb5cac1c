/// Something that member 0 or 1 reports about packs (units 0 to 7) or containers (8 to 10).
struct PackEvent: Equatable, CustomStringConvertible {
    enum Act: Equatable {
        case commission, ship, receive, cancel, release, dispense, undo, destroy
        case pack(into: Int)
        /// Without units, it empties the container.
        case unpack(from: Int)
        case hold(PackModel.Hold)
        /// With `since`, the maximum of a period that began just after the event of that day.
        case measure(celsius: Int, since: Int?)
    }

    /// No two events of a history have the same.
    let day: Int
    let member: Int
    let act: Act
    let units: [Int]
    /// Whether this is the error declaration of the event that is otherwise the same.
    private(set) var isDeclaration = false

    init(day: Int, by member: Int, _ act: Act, _ units: [Int]) {
        self.day = day
        self.member = member
        self.act = act
        self.units = units
    }

    var declaration: PackEvent {
        var declared = self
        declared.isDeclaration = true
        return declared
    }

    var description: String {
        "day \(day), member \(member): \(isDeclaration ? "DECLARED AN ERROR: " : "")\(act) \(units)"
    }
}

/// What is true of packs after some events. It shares no code with the product, and relies on
/// every event being possible when it happens.
struct PackModel {
    /// The graver one comes later, and stays.
    enum Hold: Comparable, CaseIterable { case quarantined, damaged, stolen }
    enum Status { case active, dispensed, destroyed }

    struct Unit {
        var holder: Int
        var isInTransit = false
        var parent: Int?
        var status = Status.active
        var hold: Hold?
        var isWarm = false

        var verdict: String {
            if hold == .stolen { return "stolen" }
            if status == .dispensed { return "already-dispensed" }
            if status == .destroyed { return "destroyed" }
            if let hold { return hold == .damaged ? "damaged" : "quarantined" }
            return isWarm ? "cold-chain-broken" : "genuine"
        }

        /// The column of a member's stock that counts it.
        func column(at member: Int) -> String? {
            if isInTransit { return member == holder ? "outgoing" : "incoming" }
            guard member == holder else { return nil }
            if status != .active { return status == .dispensed ? "dispensed" : "destroyed" }
            return hold != nil ? "held" : isWarm ? "coldChainBroken" : "available"
        }
    }

    /// The units from one event until the next.
    struct Era {
        let day: Int
        let units: [Int: Unit]

        /// A unit with all that is in it, at any depth.
        func tree(_ unit: Int) -> [Int] {
            [unit] + units.keys.sorted().filter { units[$0]?.parent == unit }.flatMap(tree)
        }
    }

    static let packs = 0..<8
    static let containers = 8..<11
    /// The upper end of each product's storage range.
    static let celsiusMax = [8, 25]

    static func product(of pack: Int) -> Int { pack / 4 }

    private(set) var units: [Int: Unit] = [:]
    private(set) var eras: [Era] = []

    init(_ events: [PackEvent]) {
        let standing = events.filter { !events.contains($0.declaration) }
        for event in standing.sorted(by: { $0.day < $1.day }) { apply(event) }
    }

    func tree(_ unit: Int) -> [Int] { eras.last?.tree(unit) ?? [] }

    mutating func apply(_ event: PackEvent) {
        switch event.act {
        case .commission:
            for pack in event.units { units[pack] = Unit(holder: event.member) }
        case .pack(let container):
            if units[container] == nil { units[container] = Unit(holder: event.member) }
            for unit in event.units { units[unit]?.parent = container }
        case .unpack(let container):
            let inside = units.keys.filter { units[$0]?.parent == container }
            for unit in event.units.isEmpty ? inside : event.units { units[unit]?.parent = nil }
        case .ship: move(event.units) { $0.isInTransit = true }
        case .cancel: move(event.units) { $0.isInTransit = false }
        case .receive:
            move(event.units) {
                $0.isInTransit = false
                $0.holder = event.member
            }
        case .dispense: move(event.units) { $0.status = .dispensed }
        case .undo: move(event.units) { $0.status = .active }
        case .destroy: move(event.units) { $0.status = .destroyed }
        case .hold(let hold): change(event.units) { $0.hold = max($0.hold ?? hold, hold) }
        case .release: change(event.units) { if $0.hold == .quarantined { $0.hold = nil } }
        case .measure(let celsius, let since):
            let first = since ?? eras.last?.day ?? 0
            let exposed = eras.filter { $0.day >= first }.flatMap { event.units.flatMap($0.tree) }
            for pack in exposed where Self.packs.contains(pack) {
                if celsius > Self.celsiusMax[Self.product(of: pack)] { units[pack]?.isWarm = true }
            }
        }
        eras.append(Era(day: event.day, units: units))
    }

    /// A unit that moves without its container leaves it.
    private mutating func move(_ named: [Int], _ edit: (inout Unit) -> Void) {
        change(named, edit)
        for unit in named { units[unit]?.parent = nil }
    }

    private mutating func change(_ named: [Int], _ edit: (inout Unit) -> Void) {
        let reached = named.flatMap(tree)
        for number in reached {
            guard var unit = units[number] else { continue }
            edit(&unit)
            units[number] = unit
        }
    }
}
