import ChannelsContract
import Contracts
import LedgerCore
import SwiftProtobuf

/// Moves between main and a private channel (docs/design/channels.md).
///
/// The sender locks units and appends a transfer to its queue. The other ledger takes transfers by
/// proof, each once and in order.
extension PackChange {
    mutating func cross(_ crossing: WireCrossChannel, _ state: inout StateOverlay) throws {
        let name = crossing.channel
        if let channel {
            guard name == channel.name else { throw PackRefusal(.wrongChannel) }
            switch crossing.step {
            case .send(let units): return try send(units.isEmpty ? [] : tokens(units), name, &state)
            case .deliver(let proof):
                return try deliver(state.provenOnMain([UInt8](proof)), name, &state)
            case .bind(let pack): return try bind(pack, &state)
            default: throw PackRefusal(.packsMainOnly)
            }
        }
        guard let terms = try state.channel(name), terms.memberIDs.contains(member) else {
            throw PackRefusal(.unknownChannel)
        }
        switch crossing.step {
        case .send(let units):
            try requireTrading(terms, state)
            try send(tokens(units), name, &state)
        case .openLot(let lot):
            try requireTrading(terms, state)
            try open(lot, in: name, &state)
        case .deliver(let proof):
            let entries =
                try state.packLink(name).exit.frozen
                ? frozen([UInt8](proof), name, state)
                : state.proven([UInt8](proof), inChannel: name)
            try deliver(entries, name, &state)
        case .claimExit: try claimExit(terms, &state)
        case .freeze: try freeze(terms, &state)
        case .refund(let proof): try refund(frozen([UInt8](proof), name, state), name, &state)
        case .withdraw(let packs): try withdraw(packs, name, &state)
        case .bind, nil: throw PackRefusal(.malformed)
        }
    }

    /// The channel sends first. So its end of the link exists, and a refund needs no proof of
    /// absence, which would publish another entry.
    private func requireTrading(_ terms: WireChannelState, _ state: StateOverlay) throws {
        let link = try state.packLink(terms.name)
        guard terms.isOpen else { throw PackRefusal(.channelClosed) }
        guard !link.exit.frozen else { throw PackRefusal(.channelFrozen) }
        guard link.received > 0 else { throw PackRefusal(.channelSilent) }
    }

    // MARK: Sending

    func enqueue(_ transfer: WirePackTransfer, _ name: String, _ state: inout StateOverlay) throws {
        var link = try state.packLink(name)
        guard !link.exit.frozen else { return }
        var transfer = transfer
        transfer.atMs = timeMs
        guard Wire.encode(transfer).count <= Packs.transferBytesMax else {
            throw PackRefusal(.transferTooLarge)
        }
        state.set(.packTransfer(name, link.sent), transfer)
        link.sent += 1
        state.set(.packLink(name), link)
    }

    /// Locked units stay in their locked containers, where a late temperature report finds them.
    private mutating func send(_ roots: [Identifier], _ name: String, _ state: inout StateOverlay)
        throws
    {
        let destination = channel == nil ? name : Execution.main
        try move(roots, &state) { change, token, unit in
            try change.requireInStock(token, unit)
            if unit.withdrawn { throw PackRefusal(.packUnknown, token) }
            if let reason = unit.hold.refusal { throw PackRefusal(reason, token) }
            unit.away = destination
            unit.statusMs = change.timeMs
        }
        let units = try state.contents(of: roots)
        guard units.count <= Packs.transferUnitsMax else { throw PackRefusal(.transferTooLarge) }
        var transfer = WirePackTransfer()
        transfer.groups = WirePackGroup.groups(of: units)
        if channel == nil {
            transfer.lots = try Set(units.compactMap { Identifier($0.1.lot) }).sorted()
                .map { try copy(lot: $0, for: name, &state) }
        }
        try enqueue(transfer, name, &state)
    }

    /// Lets one channel commission a new lot. Main never learns how many packs it has.
    private func open(_ packs: WireCommissionPacks, in name: String, _ state: inout StateOverlay)
        throws
    {
        guard packs.serials.isEmpty else { throw PackRefusal(.malformed) }
        let product = try token(packs.product)
        try requireOwner(of: product, state)
        let lotToken = PackToken.lot(product, try token(packs.lot))
        if let lot = try state.lot(lotToken.bytes) {
            guard lot.home == name else { throw PackRefusal(.lotElsewhere) }
            return
        }
        var lot = WireLotState()
        lot.product = packs.product
        lot.expiryDay = packs.expiryDay
        lot.home = name
        state.set(.lot(lotToken), lot)
        if var owner = try state.product(product), !owner.channels.contains(name) {
            owner.channels.append(name)
            state.set(.product(product), owner)
        }
        try send(lot: lotToken, to: name, &state)
    }

    func send(lot: Identifier, to name: String, _ state: inout StateOverlay) throws {
        var transfer = WirePackTransfer()
        transfer.lots = [try copy(lot: lot, for: name, &state)]
        try enqueue(transfer, name, &state)
    }

    /// Notes the channel in the lot, so that a recall follows the copy.
    private func copy(lot lotToken: Identifier, for name: String, _ state: inout StateOverlay)
        throws -> WireLotCopy
    {
        guard var lot = try state.lot(lotToken.bytes),
            let owner = try state.product(token(lot.product))
        else { throw PackRefusal(.lotUnknown) }
        if !lot.channels.contains(name) {
            lot.channels.append(name)
            state.set(.lot(lotToken), lot)
        }
        var copy = WireLotCopy()
        copy.token = lotToken.bytes.field
        copy.lot = lot
        copy.owner = owner.member
        copy.lot.channels = []
        return copy
    }

    // MARK: Receiving

    private mutating func deliver(
        _ entries: ProvenEntries, _ name: String, _ state: inout StateOverlay
    ) throws {
        var link = try state.packLink(name)
        let key = StateKey.packTransfer(name, link.received)
        guard entries.keys == [key],
            let transfer = try entries.value(key, as: WirePackTransfer.self)
        else { throw PackRefusal(.proofStale) }
        // Older programs cannot decode such a transfer.
        let needsFacts = !transfer.held.isEmpty || transfer.groups.contains { $0.state.needsFacts }
        guard keepsFacts || !needsFacts else { throw PackRefusal(.proofInvalid) }
        link.received += 1
        state.set(.packLink(name), link)
        for copy in transfer.lots where channel != nil {
            var owner = WirePackOwner()
            owner.member = copy.owner
            state.set(.product(try token(copy.lot.product)), owner)
            state.set(.lot(try token(copy.token)), copy.lot)
        }
        try unlock(transfer.groups.flatMap(\.members), from: name, &state)
        let spoilt = try reported(transfer.spoilt, by: name, state)
        try spoil(spoilt, &state)
        for group in transfer.held {
            let packs = try reported(group.units, by: name, state)
            try hold(packs, as: group.state.hold, &state)
        }
    }

    /// A channel's report counts only for packs that have been in that channel.
    private mutating func reported(
        _ field: some Sequence<UInt8>, by name: String, _ state: StateOverlay
    ) throws -> [Identifier] {
        let packs = [Identifier](packed: field)
        try spend(packs.count)
        guard channel == nil else { return packs }
        return try packs.filter { try state.pack($0)?.channels.contains(name) == true }
    }

    /// Makes arriving units live, and packs them as they were. One to which the sender has no right
    /// is left out, because a refusal would block the queue for good.
    mutating func unlock(
        _ units: [(Identifier, WirePackState)], from name: String, _ state: inout StateOverlay
    ) throws {
        let source = channel == nil ? name : Execution.main
        let holders = channel == nil ? try state.channel(name)?.members : nil
        var contents: [Identifier: [Identifier]] = [:]
        try spend(units.count)
        for (token, sent) in units where holders?.contains(sent.holder) ?? true {
            guard var unit = try state.pack(token) ?? newcomer(token, sent, from: source, state),
                unit.away == source, unit.lot == sent.lot
            else { continue }
            if unit.holder != sent.holder {
                unit.formerHolders = Self.remember(unit.holder, in: unit.formerHolders).field
                unit.holder = sent.holder
                unit.receivedMs = unit.statusMs
            }
            // An exit also transfers the former holders, who can now report late temperatures only
            // here.
            for former in [Identifier](packed: sent.formerHolders).suffix(Self.historyMax) {
                unit.formerHolders = Self.remember(former.bytes, in: unit.formerHolders).field
                unit.receivedMs = sent.receivedMs
            }
            unit.away = ""
            unit.parent = [UInt8]().field
            unit.children = [UInt8]().field
            unit.status = sent.status
            unit.statusMs = sent.status == .active ? 0 : timeMs
            if sent.coldChainBroken { unit.coldChainBroken = true }
            if !unit.lot.isEmpty { unit.hold.raise(to: sent.hold) }
            if !unit.channels.contains(source) { unit.channels.append(source) }
            try write(token, unit, was: nil, &state)
            if let parent = Identifier(sent.parent), parent != token, sent.status == .active {
                contents[parent, default: []].append(token)
            }
        }
        for (parent, children) in contents.sorted(by: { $0.key < $1.key }) {
            try repack(children, into: parent, from: source, &state)
        }
    }

    /// A unit that this ledger has never had, as if it had been sent from here. Main derives its
    /// token again, so a channel can add only containers and packs of its own lots.
    private func newcomer(
        _ token: Identifier, _ sent: WirePackState, from source: String, _ state: StateOverlay
    ) throws -> WirePackState? {
        var unit = WirePackState()
        unit.lot = sent.lot
        unit.holder = sent.holder
        unit.away = source
        guard channel == nil else { return unit }
        guard let origin = Identifier(sent.origin) else { return nil }
        if sent.lot.isEmpty { return token == PackToken.container(origin) ? unit : nil }
        guard let lot = try state.lot(sent.lot), lot.home == source,
            let product = Identifier(lot.product), token == PackToken.pack(product, origin),
            let owner = try state.product(product)
        else { return nil }
        unit.holder = owner.member
        return unit
    }

    /// Units stay loose if their container has not arrived, or has moved on.
    private mutating func repack(
        _ children: [Identifier], into token: Identifier, from source: String,
        _ state: inout StateOverlay
    ) throws {
        guard var parent = try state.pack(token), parent.channels.contains(source),
            parent.away.isEmpty, parent.status == .active, parent.shipment.isEmpty,
            parent.childCount + children.count <= Packs.childrenMax
        else { return }
        var listed = [Identifier](packed: parent.children)
        let known = Set(listed)
        for child in children {
            var unit = try state.known(child)
            guard unit.holder == parent.holder else { continue }
            unit.parent = token.bytes.field
            unit.containers = Self.remember(unit.parent, in: unit.containers).field
            try store(child, unit, &state)
            if !known.contains(child) { listed.append(child) }
        }
        parent.children = listed.packed.field
        try store(token, parent, &state)
    }
}

extension WirePackGroup {
    /// What the other ledger learns of units: nothing of their history.
    static func groups(of units: [(Identifier, WirePackState)]) -> [WirePackGroup] {
        var groups = [WirePackGroup]()
        var places = [WirePackState: [Bool: Int]]()
        for (token, unit) in units {
            var group = WirePackGroup()
            group.state.lot = unit.lot
            group.state.holder = unit.holder
            group.state.parent = unit.parent
            group.state.coldChainBroken = unit.coldChainBroken
            let place = places[group.state]?[unit.origin.isEmpty] ?? groups.count
            if place == groups.count {
                places[group.state, default: [:]][unit.origin.isEmpty] = place
                groups.append(group)
            }
            groups[place].units += token.bytes
            groups[place].origins += unit.origin
        }
        return groups
    }

    var members: [(Identifier, WirePackState)] {
        let names = [Identifier](packed: origins)
        return [Identifier](packed: units).enumerated().map { place, token in
            var unit = state
            unit.status = .active
            unit.formerHolders = [UInt8]().field
            if place < names.count { unit.origin = names[place].bytes.field }
            return (token, unit)
        }
    }
}
