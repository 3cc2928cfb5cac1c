import Contracts
import LedgerCore
import SwiftProtobuf

/// One step of a member in progress. Every pack that changes is counted, which keeps the
/// counters of holdings and shipments in step with it.
struct PackChange {
    let member: Identifier
    let timeMs: UInt64
    /// Whether `Packs.factsVersion` is active.
    let keepsFacts: Bool
    var history = PackHistory()
    /// Packs and containers that were read or written.
    var cost = 1
    /// The private channel on which it runs, and the step's token, which outsiders cannot guess.
    var channel: (name: String, secret: Identifier)?
    private var holdings: [Holding: WireLotHolding] = [:]
    private var shipments: [Identifier: WireShipmentState] = [:]

    private struct Holding: Hashable {
        let lot, member: Identifier
    }

    /// Former holders and containers that a pack remembers, for its journey.
    static let historyMax = 16

    init(member: Identifier, timeMs: UInt64, keepsFacts: Bool) {
        self.member = member
        self.timeMs = timeMs
        self.keepsFacts = keepsFacts
    }

    mutating func apply(
        _ step: WirePackStep.OneOf_Step, id: Identifier, _ state: inout StateOverlay
    ) throws {
        switch step {
        case .register where channel != nil, .claimLocation where channel != nil,
            .recall where channel != nil:
            throw PackRefusal(.packsMainOnly)
        case .cross(let crossing): try cross(crossing, &state)
        case .register(let product):
            let facts = try token(product.facts).bytes
            try claim(.product(token(product.product)), facts: facts, &state)
        case .claimLocation(let location): try claim(.location(token(location)), &state)
        case .commission(let packs): try commission(packs, &state)
        case .recall(let lot): try recall(token(lot), &state)
        case .aggregate(let packing): try aggregate(packing, &state)
        case .disaggregate(let unpacking): try disaggregate(unpacking, &state)
        case .ship(let shipping): try ship(shipping, id: id, &state)
        case .receive(let units): try receive(tokens(units), &state)
        case .cancelShipping(let units): try cancelShipping(tokens(units), &state)
        case .dispense(let packs):
            for pack in try tokens(packs) { try dispense(pack, fill: [], &state) }
        case .undoDispense(let packs):
            for pack in try tokens(packs) { try undoDispense(pack, fill: [], &state) }
        case .destroy(let units): try destroy(tokens(units), &state)
        case .breakColdChain(let excursion): try breakColdChain(excursion, &state)
        case .record(let fact): try record(fact, &state)
        case .uncommission(let packs): try uncommission(tokens(packs), &state)
        }
    }

    func token(_ field: some Sequence<UInt8>) throws -> Identifier {
        guard let token = Identifier(field) else { throw PackRefusal(.malformed) }
        return token
    }

    func tokens(_ field: some Sequence<UInt8>) throws -> [Identifier] {
        let field = [UInt8](field)
        guard !field.isEmpty, field.count % Identifier.size == 0 else {
            throw PackRefusal(.malformed)
        }
        return [Identifier](packed: field)
    }

    /// A history with `entry` as its newest.
    static func remember(_ entry: some Sequence<UInt8>, in history: some Sequence<UInt8>) -> [UInt8]
    {
        let others = [Identifier](packed: history).filter { $0 != Identifier(entry) }
        return Array(others.suffix(PackChange.historyMax - 1)).packed + entry
    }

    mutating func spend(_ units: Int) throws {
        cost += units
        guard cost <= Packs.unitsMax else { throw PackRefusal(.packsTooMany) }
    }

    mutating func write(
        _ token: Identifier, _ unit: WirePackState, was old: WirePackState?,
        _ state: inout StateOverlay
    ) throws {
        try spend(1)
        if let old { try count(old, -1, state) }
        try count(unit, 1, state)
        try store(token, unit, &state)
    }

    /// Writes a unit that a step without a date has changed, without counting it.
    mutating func store(_ token: Identifier, _ unit: WirePackState, _ state: inout StateOverlay)
        throws
    {
        var unit = unit
        if keepsFacts { try keepSnapshot(of: token, &unit, &state) }
        put(token, unit, &state)
    }

    /// Writes a unit as it is.
    func put(_ token: Identifier, _ unit: WirePackState, _ state: inout StateOverlay) {
        guard let salt = salt(token) else { return state.set(.pack(token), unit) }
        var unit = unit
        unit.salt = salt.bytes.field
        state.set(.pack(token), unit)
    }

    /// A proof on main shows the hashes of a channel's neighbouring entries. Without a salt,
    /// anybody could test guesses of a holder or a count against them.
    func salt(_ token: Identifier) -> Identifier? {
        channel.map { PackToken.hash("salt", $0.secret.bytes + token.bytes) }
    }

    /// Adds `packs` like `unit` to the counters. None can overflow: each counts state entries.
    mutating func count(_ unit: WirePackState, _ packs: Int64, _ state: StateOverlay) throws {
        guard unit.away.isEmpty, !unit.withdrawn else { return }
        let lot = Identifier(unit.lot)
        if let id = Identifier(unit.shipment) {
            var shipment = try shipments[id] ?? state.shipment(id) ?? WireShipmentState()
            shipment.units += packs
            if lot != nil { shipment.packs += packs }
            shipments[id] = shipment
        }
        guard let lot, let holder = Identifier(unit.holder) else { return }
        if let recipient = Identifier(unit.recipient) {
            try addToHolding(packs, \.incoming, Holding(lot: lot, member: recipient), state)
        }
        let counter: WritableKeyPath<WireLotHolding, Int64> =
            switch unit.status {
            case .dispensed: \.dispensed
            case .destroyed: \.destroyed
            case _ where !unit.recipient.isEmpty: \.outgoing
            case _ where unit.isHeld: \.held
            case _ where unit.coldChainBroken: \.coldChainBroken
            default: \.available
            }
        try addToHolding(packs, counter, Holding(lot: lot, member: holder), state)
    }

    /// Completes the shipment of a unit that was just counted, if it is new.
    mutating func describeShipment(of unit: WirePackState, atMs: UInt64) {
        guard let id = Identifier(unit.shipment), var shipment = shipments[id],
            shipment.sender.isEmpty
        else { return }
        shipment.sender = unit.holder
        shipment.recipient = unit.recipient
        shipment.atMs = atMs
        shipments[id] = shipment
    }

    private mutating func addToHolding(
        _ packs: Int64, _ counter: WritableKeyPath<WireLotHolding, Int64>, _ key: Holding,
        _ state: StateOverlay
    ) throws {
        var holding =
            try holdings[key] ?? state.holding(key.lot, of: key.member) ?? WireLotHolding()
        holding[keyPath: counter] += packs
        holdings[key] = holding
    }

    /// Writes the counters. Each has its own key, so their order does not matter.
    func finish(_ state: inout StateOverlay) throws {
        for (key, var holding) in holdings {
            if let salt = salt(key.lot) { holding.salt = salt.bytes.field }
            state.set(.holding(key.lot, of: key.member), holding)
        }
        for (id, shipment) in shipments {
            if shipment.units == 0 {
                state.remove(.shipment(id))
            } else {
                state.set(.shipment(id), shipment)
            }
        }
    }

    // MARK: What owners do

    /// Registers a product or a location. The first member to do so keeps it.
    private func claim(_ key: StateKey, facts: [UInt8] = [], _ state: inout StateOverlay) throws {
        var owner = WirePackOwner()
        owner.member = member.bytes.field
        owner.facts = facts.field
        if let known = try state.value(key, as: WirePackOwner.self) {
            guard known.member == owner.member else { throw PackRefusal(.notOwner) }
            owner.channels = known.channels
        }
        state.set(key, owner)
    }

    func requireOwner(of product: Identifier, _ state: StateOverlay) throws {
        guard let owner = try state.product(product) else { throw PackRefusal(.productUnknown) }
        guard Identifier(owner.member) == member else { throw PackRefusal(.notOwner) }
    }

    /// Serials that the lot has already are left as they are.
    private mutating func commission(_ packs: WireCommissionPacks, _ state: inout StateOverlay)
        throws
    {
        let product = try token(packs.product)
        let serials = try tokens(packs.serials)
        try requireOwner(of: product, state)
        try spend(serials.count)
        let lotToken = PackToken.lot(product, try token(packs.lot))
        var unit = WirePackState()
        unit.lot = lotToken.bytes.field
        unit.holder = member.bytes.field
        if let lot = try state.lot(unit.lot) {
            guard lot.expiryDay == packs.expiryDay else { throw PackRefusal(.lotExpiryDiffers) }
            guard lot.recalledMs == 0 else { throw PackRefusal(.packRecalled) }
            guard lot.home == channel?.name ?? "" else { throw PackRefusal(.lotElsewhere) }
        } else {
            guard channel == nil else { throw PackRefusal(.lotUnknown) }
            var lot = WireLotState()
            lot.product = packs.product
            lot.expiryDay = packs.expiryDay
            state.set(.lot(lotToken), lot)
        }
        var added: Int64 = 0
        for serial in serials {
            let token = PackToken.pack(product, serial)
            if var known = try state.pack(token) {
                guard known.withdrawn else {
                    guard known.lot == unit.lot else { throw PackRefusal(.serialTaken, token) }
                    continue
                }
                known.withdrawn = false
                known.lot = unit.lot
                try count(known, 1, state)
                describeShipment(of: known, atMs: timeMs)
                put(token, known, &state)
            } else {
                if channel != nil { unit.origin = serial.bytes.field }
                put(token, unit, &state)
                added += 1
            }
        }
        try count(unit, added, state)
    }

    /// Takes back a commissioning that was a mistake. The packs keep their facts, for the case that
    /// they are commissioned again.
    private mutating func uncommission(_ packs: [Identifier], _ state: inout StateOverlay) throws {
        try spend(packs.count)
        for pack in packs {
            var unit = try state.known(pack)
            guard let lot = try state.lot(unit.lot) else {
                throw PackRefusal(.packIsContainer, pack)
            }
            try requireOwner(of: token(lot.product), state)
            // Another ledger would keep its copy.
            guard unit.away.isEmpty, unit.channels.isEmpty else {
                throw PackRefusal(.packElsewhere, pack)
            }
            guard Identifier(unit.holder) == member else { throw PackRefusal(.packSignedFor, pack) }
            guard unit.status != .dispensed else { throw PackRefusal(.packDispensed, pack) }
            try count(unit, -1, state)
            unit.withdrawn = true
            put(pack, unit, &state)
        }
    }

    private func recall(_ lotToken: Identifier, _ state: inout StateOverlay) throws {
        var recall = WireLotRecall()
        recall.lot = lotToken.bytes.field
        recall.atMs = timeMs
        guard var lot = try state.lot(recall.lot) else { throw PackRefusal(.lotUnknown) }
        try requireOwner(of: token(lot.product), state)
        guard lot.recalledMs == 0 else { return }
        lot.recalledMs = timeMs
        state.set(.lot(lotToken), lot)
        state.set(.recall(Packs.recallID(lot: lotToken)), recall)
        for name in lot.channels { try send(lot: lotToken, to: name, &state) }
    }
}
