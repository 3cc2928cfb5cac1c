import Contracts
import LedgerCore

/// What holders do. A unit that moves without its container leaves it, so a container and its
/// contents always have the same holder and shipment.
extension PackChange {
    func requireInStock(_ token: Identifier, _ unit: WirePackState) throws {
        if let reason = unit.stockRefusal(for: member) { throw PackRefusal(reason, token) }
    }

    /// Changes units with all their contents.
    mutating func move(
        _ tokens: [Identifier], _ state: inout StateOverlay,
        _ body: (Self, Identifier, inout WirePackState) throws -> Void
    ) throws {
        let units = try state.contents(of: tokens)
        let moved = Set(units.map(\.0))
        for (token, old) in units {
            guard old.away.isEmpty else { throw PackRefusal(.packElsewhere, token) }
            var unit = old
            try body(self, token, &unit)
            if let parent = Identifier(unit.parent), !moved.contains(parent) {
                unit.parent = [UInt8]().field
            }
            if !unit.children.isEmpty {
                try spend(unit.childCount / PackChange.childrenPerUnit)
            }
            try write(token, unit, was: old, &state)
        }
    }

    /// Reading so many entries of a container's list counts as much as writing one unit.
    static let childrenPerUnit = 8

    mutating func aggregate(_ packing: WireAggregatePacks, _ state: inout StateOverlay) throws {
        let named = try token(packing.parent)
        let parentToken = packing.isContainer ? PackToken.container(named) : named
        let old = packing.isContainer ? try state.pack(parentToken) : try state.known(parentToken)
        var parent = old ?? WirePackState()
        if old == nil { parent.holder = member.bytes.field }
        if old == nil, channel != nil { parent.origin = packing.parent }
        try requireInStock(parentToken, parent)
        var above: Set = [parentToken]
        var next = Identifier(parent.parent)
        while let token = next, above.insert(token).inserted {
            try spend(1)
            next = Identifier(try state.known(token).parent)
        }
        var children = [Identifier](packed: parent.children)
        let added = try tokens(packing.units)
        if children.count + added.count > Packs.childrenMax {
            try spend(children.count)
            children = try state.children(of: parentToken, parent).map(\.0)
        }
        try spend(children.count / PackChange.childrenPerUnit)
        var listed = Set(children)
        for token in added {
            let old = try state.known(token)
            try requireInStock(token, old)
            guard !above.contains(token) else { throw PackRefusal(.packInItself, token) }
            var unit = old
            unit.parent = parentToken.bytes.field
            unit.containers = Self.remember(unit.parent, in: unit.containers).field
            try write(token, unit, was: old, &state)
            if listed.insert(token).inserted { children.append(token) }
        }
        guard children.count <= Packs.childrenMax else {
            throw PackRefusal(.containerFull, parentToken)
        }
        parent.children = children.packed.field
        try write(parentToken, parent, was: old, &state)
    }

    mutating func disaggregate(_ unpacking: WireDisaggregatePacks, _ state: inout StateOverlay)
        throws
    {
        let parentToken = try token(unpacking.parent)
        let old = try state.known(parentToken)
        try requireInStock(parentToken, old)
        let children = [Identifier](packed: old.children)
        let taken = unpacking.units.isEmpty ? children : try tokens(unpacking.units)
        try spend(taken.count + children.count / PackChange.childrenPerUnit)
        for token in taken {
            var unit = try state.known(token)
            guard unit.parent == unpacking.parent else { continue }
            unit.parent = [UInt8]().field
            try store(token, unit, &state)
        }
        var parent = old
        let gone = Set(taken)
        parent.children = children.filter { !gone.contains($0) }.packed.field
        try write(parentToken, parent, was: old, &state)
    }

    /// Recalled, expired and spoilt packs can be shipped too: that is how they are returned.
    mutating func ship(_ shipping: WireShipPacks, id: Identifier, _ state: inout StateOverlay)
        throws
    {
        let recipient = try token(shipping.recipient)
        guard recipient != member, try state.takesPart(recipient) else {
            throw PackRefusal(.unknownSubject)
        }
        var shipment = WireShipmentState()
        shipment.sender = member.bytes.field
        shipment.recipient = shipping.recipient
        shipment.atMs = timeMs
        state.set(.shipment(id), shipment)
        try move(tokens(shipping.units), &state) { change, token, unit in
            try change.requireInStock(token, unit)
            unit.shipment = id.bytes.field
            unit.recipient = shipping.recipient
        }
    }

    mutating func receive(_ units: [Identifier], _ state: inout StateOverlay) throws {
        try move(units, &state) { change, token, unit in
            guard Identifier(unit.recipient) == change.member else {
                throw PackRefusal(.packNotShipped, token)
            }
            unit.receivedMs = change.timeMs
            unit.formerHolders = Self.remember(unit.holder, in: unit.formerHolders).field
            unit.holder = unit.recipient
            unit.shipment = [UInt8]().field
            unit.recipient = [UInt8]().field
        }
    }

    /// The sender takes a shipment back, or the recipient refuses it.
    mutating func cancelShipping(_ units: [Identifier], _ state: inout StateOverlay) throws {
        try move(units, &state) { change, token, unit in
            let parties = [Identifier(unit.holder), Identifier(unit.recipient)]
            guard !unit.shipment.isEmpty, parties.contains(change.member) else {
                throw PackRefusal(.packNotShipped, token)
            }
            unit.shipment = [UInt8]().field
            unit.recipient = [UInt8]().field
        }
    }

    mutating func destroy(_ units: [Identifier], _ state: inout StateOverlay) throws {
        try move(units, &state) { change, token, unit in
            try change.requireInStock(token, unit)
            unit.status = .destroyed
            unit.statusMs = change.timeMs
        }
    }

    /// An encrypted fill id and deadline, with nonce and tag.
    private static let fillBytesMax = 64

    mutating func bind(_ pack: WireBindPack, _ state: inout StateOverlay) throws {
        let token = try token(pack.pack)
        if token.bytes.allSatisfy({ $0 == 0 }) { return }
        if !pack.previous.isEmpty { try undoDispense(token, fill: [UInt8](pack.previous), &state) }
        if !pack.binding.isEmpty { try dispense(token, fill: [UInt8](pack.binding), &state) }
    }

    mutating func dispense(_ token: Identifier, fill: [UInt8], _ state: inout StateOverlay) throws {
        guard fill.count <= Self.fillBytesMax else { throw PackRefusal(.malformed) }
        let old = try state.known(token)
        guard let lot = try state.lot(old.lot), old.children.isEmpty else {
            throw PackRefusal(.packIsContainer, token)
        }
        if let reason = PackVerdict(old, lot, nowMs: timeMs).refusal {
            throw PackRefusal(reason, token)
        }
        try requireInStock(token, old)
        var unit = old
        unit.status = .dispensed
        unit.statusMs = timeMs
        unit.fill = fill.field
        unit.parent = [UInt8]().field
        try write(token, unit, was: old, &state)
    }

    mutating func undoDispense(_ token: Identifier, fill: [UInt8], _ state: inout StateOverlay)
        throws
    {
        let old = try state.known(token)
        guard old.status == .dispensed else { throw PackRefusal(.packNotDispensed, token) }
        guard Identifier(old.holder) == member else { throw PackRefusal(.packNotHeld, token) }
        guard old.fill == fill.field else { throw PackRefusal(.packOtherFill, token) }
        // Main limits the time to undo a fill. Its pack must follow, however long an outage lasts.
        guard timeMs <= old.statusMs + Packs.undoMs || channel != nil && !fill.isEmpty else {
            throw PackRefusal(.packUndoExpired, token)
        }
        var unit = old
        unit.status = .active
        unit.statusMs = 0
        unit.fill = [UInt8]().field
        try write(token, unit, was: old, &state)
    }

    /// Skips packs for which this member may not report an excursion.
    mutating func breakColdChain(_ excursion: WireBreakColdChain, _ state: inout StateOverlay)
        throws
    {
        let products = Set(try tokens(excursion.products))
        let units = try state.contents(of: tokens(excursion.units))
        try spend(units.count)
        var spoilt: [Identifier] = []
        for (token, old) in units where old.takesExcursion(from: member, atMs: excursion.atMs) {
            guard let lot = try state.lot(old.lot), products.contains(try self.token(lot.product))
            else { continue }
            spoilt.append(token)
        }
        try spoil(spoilt, &state)
    }
}
