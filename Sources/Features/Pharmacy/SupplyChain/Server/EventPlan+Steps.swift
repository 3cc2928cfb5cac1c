import CairnKit
import EPCIS
import FoundationEssentials
import SupplyChainContract
import SwiftProtobuf

/// What each kind of event asks of the ledger. Units that are already as the event says are left
/// out, so that two systems may report the same thing.
extension EventPlan {
    /// Serials in one step: 160 KB, and a block of about 100 ms.
    private static let commissionedMax = 10_000
    /// Enough for a sentence in a notice.
    static let reasonCharactersMax = 500

    mutating func commission(_ epcs: [EPC], _ event: EPCISEvent) async throws {
        var serials: [String: [String]] = [:]
        for case .sgtin(let gtin, let serial) in epcs { serials[gtin, default: []].append(serial) }
        for (gtin, serials) in serials.sorted(by: { $0.key < $1.key }) {
            guard try state.product(PackToken.product(gtin)) != nil else { continue }
            let number = event.ilmd("lotNumber")
            let date = event.ilmd("itemExpirationDate")
            guard let number, let expiry = date.flatMap({ ExpiryDate(String($0.prefix(10))) })
            else {
                // Some systems say ADD when a known pack enters their stock.
                let isKnown = try serials.allSatisfy {
                    try state.pack(PackToken.pack(gtin, $0)) != nil
                }
                if isKnown { continue }
                throw Refused(
                    reason: "commissioning GTIN \(gtin) needs cbvmda:lotNumber and "
                        + "cbvmda:itemExpirationDate (YYYY-MM-DD, 2000 to 2099) in ilmd")
            }
            try require(SupplyChainFeature.owners, to: "commission packs")
            do {
                try await commission(serials, of: Lot(gtin: gtin, number: number), expiry)
            } catch let error as PackCodeError {
                throw Refused(reason: error.description)
            }
        }
    }

    private mutating func commission(_ serials: [String], of lot: Lot, _ expiry: ExpiryDate)
        async throws
    {
        var packs = WireCommissionPacks()
        packs.product = PackToken.product(lot.gtin).bytes.field
        packs.lot = PackToken.lotHash(lot.gtin, try GS1.text(lot.number, "lot number")).bytes.field
        packs.expiryDay = expiry.day
        try requireRandom(serials)
        try await requireUnused(serials, of: lot)
        try await openLot(packs, lot)
        for start in stride(from: 0, to: serials.count, by: EventPlan.commissionedMax) {
            let part = serials[start...].prefix(EventPlan.commissionedMax)
            packs.serials = try part.map {
                PackToken.serialHash(lot.gtin, try GS1.text($0, "serial number"))
            }.packed.field
            do { try add { $0.commission = packs } } catch is Refused {
                // Retry with serial numbers, so that the refusal can name the pack. Naming them
                // costs as much as the step itself.
                for serial in part {
                    name(
                        PackToken.pack(lot.gtin, serial), as: .sgtin(gtin: lot.gtin, serial: serial)
                    )
                }
                try add { $0.commission = packs }
            }
        }
        notes.append(lot)
    }

    /// Only the owner's event recalls a lot. Holders use the disposition for their own quarantine.
    mutating func recall(_ event: EPCISEvent) throws {
        let classes = event.json["quantityList"]?.elements.compactMap { $0["epcClass"]?.string }
        for case .lot(let gtin, let number) in (classes ?? []).map(EPC.init) {
            var lot = Lot(gtin: gtin, number: number)
            guard try state.product(PackToken.product(gtin))?.member == member.bytes.field else {
                continue
            }
            try require(SupplyChainFeature.owners, to: "recall a lot")
            try add { $0.recall = lot.id.bytes.field }
            let reason = event.json[EventPlan.reasonKey]?.string ?? ""
            lot.recallReason =
                reason.allSatisfy(\.isWhitespace)
                ? "no reason given" : String(reason.prefix(EventPlan.reasonCharactersMax))
            notes.append(lot)
        }
        for unit in try units(event.epcs) {
            guard let lot = try state.lot(unit.state.lot), lot.recalledMs == 0,
                try Identifier(lot.product).flatMap(state.product)?.member == member.bytes.field
            else { continue }
            throw Refused(
                reason: "\(unit.epc.label): a recall is by lot; name the lot as an epcClass in "
                    + "quantityList")
        }
    }

    mutating func aggregate(_ children: [Unit], into parent: EPC) throws {
        var packing = WireAggregatePacks()
        let known = try units([parent]).first
        packing.isContainer = known == nil
        packing.parent = (known?.token ?? PackToken.containerHash(parent.uri)).bytes.field
        try add(children.filter { known == nil || Identifier($0.state.parent) != known?.token }) {
            packing.units = $1
            $0.aggregate = packing
        }
    }

    mutating func disaggregate(_ children: [EPC], from parent: EPC) throws {
        guard let parent = try units([parent]).first else { return }
        let inside = try units(children).filter { Identifier($0.state.parent) == parent.token }
        guard children.isEmpty ? !parent.state.children.isEmpty : !inside.isEmpty else { return }
        var unpacking = WireDisaggregatePacks()
        unpacking.parent = parent.token.bytes.field
        unpacking.units = inside.map(\.token).packed.field
        try add { $0.disaggregate = unpacking }
    }

    mutating func ship(_ units: [Unit], _ event: EPCISEvent) throws {
        guard !units.isEmpty else { return }
        transfers = true
        // Custody follows possession, so that party counts first.
        let destinations = ["possessing_party", "owning_party", "location"].flatMap { type in
            event.destinations.filter { $0.type == type }
        }
        let named = try destinations.compactMap { try service.partner($0.id) }
        let new = units.filter { unit in
            !(named.first.map { Identifier(unit.state.recipient) == $0 }
                ?? (Identifier(unit.state.recipient) == member))
        }
        guard !new.isEmpty else { return }
        guard let recipient = named.first else {
            throw Refused(
                reason: "shipping registered packs needs another member in destinationList: "
                    + "\(SupplyChain.memberPrefix)ID, or a GLN that it has registered")
        }
        var shipping = WireShipPacks()
        shipping.recipient = recipient.bytes.field
        shipping.units = new.map(\.token).packed.field
        let shipment = try add { $0.ship = shipping }
        notes.append(Manifest(shipment: "\(shipment)", epcs: new.map(\.epc.uri)))
    }

    mutating func receive(_ units: [Unit]) throws {
        if !units.isEmpty { transfers = true }
        let arriving = units.filter { Identifier($0.state.holder) != member }
        try add(arriving) { $0.receive = $1 }
        let contents = try state.contents(of: arriving.map(\.token))
        receivedLots.formUnion(contents.compactMap { Identifier($0.1.lot) })
    }

    mutating func dispense(_ packs: [Unit], _ fill: (inout WirePackStep, Data) -> Void) throws {
        guard !packs.isEmpty else { return }
        try require(SupplyChainFeature.dispensers, to: "dispense packs")
        dispenses = true
        try add(packs, fill)
    }

    mutating func destroy(_ units: [Unit]) throws {
        try add(units.filter { $0.state.status != .destroyed }) { $0.destroy = $1 }
    }

    /// Breaks the cold chain of the packs whose storage range a reading has left.
    mutating func measure(_ event: EPCISEvent, _ subjects: [EPC]) async throws {
        let readings = event.readings
        guard readings.contains(where: { $0.isTemperatureAlarm || !$0.temperatures.isEmpty }) else {
            return
        }
        let units = try units(subjects)
        // The contract would pass over a reading from after a move.
        let lastMs = readings.map(\.timeMs).max() ?? 0
        try service.requireNotElsewhere(
            units.filter { !$0.state.away.isEmpty && $0.state.statusMs <= lastMs }.map(\.epc))
        let contents: [WirePackState]
        do { contents = try state.contents(of: units.map(\.token)).map(\.1) } catch is PackRefusal {
            throw Refused(reason: "one event can measure at most \(Packs.unitsMax) packs")
        }
        let open = contents.filter { $0.takesExcursion(from: member, atMs: 0) }
        let products = try Set(open.map(\.lot)).compactMap { try state.lot($0)?.product }
        for token in Set(products.compactMap { Identifier($0) }).sorted() {
            guard let product = try await service.catalogue.product(token) else {
                try service.records.state.requireTakingPart(
                    try state.product(token).flatMap { Identifier($0.member) },
                    hint: "the storage range of its product is unknown here; nothing was stored")
                throw NodeError(
                    .unavailable, "the storage range of a product is not available from its owner",
                    hint: "send the event again later; nothing was stored")
            }
            let outside = readings.filter {
                $0.isTemperatureAlarm && product.hasRange
                    || $0.temperatures.contains(where: product.isOutside)
            }
            guard let firstMs = outside.map(\.timeMs).min() else { continue }
            try requirePlausible(outside, for: product, in: event)
            var excursion = WireBreakColdChain()
            excursion.products = token.bytes.field
            excursion.atMs = UInt64(clamping: firstMs)
            try add(units) {
                excursion.units = $1
                $0.breakColdChain = excursion
            }
        }
    }

    /// An excursion that rests only on implausible readings needs a confirmation.
    private func requirePlausible(
        _ outside: [SensorReading], for product: Product, in event: EPCISEvent
    ) throws {
        let values = outside.flatMap(\.temperatures).filter(product.isOutside)
        guard event.json[EventPlan.confirmedKey]?.bool != true, let first = values.first,
            !outside.contains(where: \.isTemperatureAlarm),
            !values.contains(where: product.isPlausible)
        else { return }
        let doubt =
            "\(first) °C is implausible for \(product.name) (\(product.range ?? "")), and "
            + EventPlan.implausibleEnding
        throw Refused(
            reason: eventKey.hasPrefix(EventPlan.ownEventPrefix)
                ? doubt : "\(doubt); if it is right, set \(EventPlan.confirmedKey) to true")
    }
}
