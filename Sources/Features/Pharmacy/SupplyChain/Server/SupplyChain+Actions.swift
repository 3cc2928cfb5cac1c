import CairnKit
import EPCIS
import SupplyChainContract
import SwiftProtobuf

extension SupplyChain {
    /// Carries out an action: all but registrations, moves and exits by capturing an EPCIS event.
    ///
    /// - Parameter key: the same for each attempt at one request.
    func perform(_ action: PackAction, _ request: PackRequest, by caller: Caller, key: String?)
        async throws -> PackOutcome
    {
        try requireActive()
        try records.requireOnline()
        try await repository.requireAuthor(caller)
        guard request.time == nil || action.takesTime else {
            throw NodeError(.badRequest, "\(action) takes no time")
        }
        var random = SystemRandomNumberGenerator()
        // Keyed, so that serial numbers cannot be guessed from a client's key.
        let secret = key.flatMap {
            records.reservationKeys.idempotency(author: caller.person, key: "packs " + $0, entry: 0)
                .taken.first
        }
        let seed = "\(secret?.description ?? Identifier(using: &random).description) "
        let digest = try request.digest()
        let run = ActionRun(
            service: action.isNetworkWide ? on(ledgers.main) : self, request: request,
            caller: caller,
            seed: "\(seed)\(action) \(digest)\(channelName ?? "")")
        do {
            var outcome = try await run.perform(action)
            if let effect = outcome.effect {
                // A reading is recorded even if it changes no pack.
                let isIdle = effect.result == .noEffect && action != .temperature
                outcome.summary = (isIdle ? "" : "\(outcome.summary); ") + effect.words
            }
            return outcome
        } catch let error as PackCodeError {
            throw error.asBadRequest
        } catch let refused as EventPlan.Refused {
            throw NodeError(refusedEvent: refused.reason)
        } catch let refusal as PackRefusal {
            throw NodeError(refusing: refusal.reason)
        }
    }
}

/// One action in progress.
struct ActionRun {
    let service: SupplyChain
    let request: PackRequest
    let caller: Caller
    /// From which the event's id and new serial numbers are derived.
    let seed: String

    /// Without I, L, O and U, which people misread, and Y and Z, which keyboards swap.
    private static let serialAlphabet = Array("0123456789ABCDEFGHJKMNPQRSTVWX".utf8)
    /// About 58 bits.
    private static let serialLength = 12

    func perform(_ action: PackAction) async throws -> PackOutcome {
        switch action {
        case .register: try await register()
        case .location: try await claimLocation()
        case .commission: try await commission()
        case .aggregate, .unpack: try await pack(isAdding: action == .aggregate)
        case .ship: try await ship()
        case .receive: try await settle("received", step: "receiving", "in_progress")
        case .cancel:
            try await settle("cancelled shipping of", step: "void_shipping", "in_progress")
        case .temperature: try await measure()
        case .dispense: try await dispense()
        case .undo:
            try await observe(units(), "returned to stock", step: EventPlan.undoStep, "active")
        case .destroy:
            try await observe(
                units(), "destroyed", step: "destroying", "destroyed", action: "DELETE")
        case .hold: try await hold()
        case .release: try await release()
        case .correct: try await correct()
        case .recall: try await recall()
        case .move: try await move()
        case .exit: try await service.exit()
        }
    }

    /// Warns on a private channel: a checkpoint has a size, so no channel can hide how many
    /// commands it ran.
    private func dispense() async throws -> PackOutcome {
        var outcome = try await observe(units(), "dispensed", step: "dispensing", "dispensed")
        if let name = service.channelName {
            outcome.summary += "; members outside \(name) can count its commands, and so such sales"
        }
        return outcome
    }

    private func move() async throws -> PackOutcome {
        let target = try service.ledgers.require(request.required(\.to, "to"), for: caller)
        let units = try units()
        try await service.move(units, to: target, by: caller, seed: seed)
        return PackOutcome(summary: "moved \(counted(units)) to \(target.name)")
    }

    // MARK: Registrations

    private func register() async throws -> PackOutcome {
        let product = Product(
            gtin: try gtin(), name: try request.required(\.name, "name"),
            minCelsius: request.minCelsius, maxCelsius: request.maxCelsius)
        if let low = product.minCelsius, let high = product.maxCelsius, low > high {
            throw NodeError(.badRequest, "the lowest storage temperature is above the highest")
        }
        var registration = WireRegisterProduct()
        registration.product = PackToken.product(product.gtin).bytes.field
        registration.facts = product.id.bytes.field
        var plan = EventPlan(service, caller: caller)
        plan.eventKey = seed
        try plan.add { $0.register = registration }
        try await service.catalogue.write(product, by: caller)
        try await service.submit(plan.steps)
        let storage = product.range.map { ", stored at \($0)" } ?? ""
        return PackOutcome(summary: "registered \(product.name) as GTIN \(product.gtin)\(storage)")
    }

    private func claimLocation() async throws -> PackOutcome {
        let gln = try GS1.gln(request.required(\.gln, "gln"))
        var plan = EventPlan(service, caller: caller)
        plan.eventKey = seed
        try plan.add { $0.claimLocation = PackToken.location(gln).bytes.field }
        try await service.submit(plan.steps)
        return PackOutcome(
            summary: "registered GLN \(gln) for \(try service.name(of: service.member))")
    }

    private func gtin() throws -> String { try GS1.gtin(request.required(\.gtin, "gtin")) }

    /// A lot of a product that this member owns.
    private func ownLot() throws -> Lot {
        let lot = Lot(
            gtin: try gtin(), number: try GS1.text(request.required(\.lot, "lot"), "lot number"))
        guard let owner = try service.overlay.product(PackToken.product(lot.gtin)) else {
            throw NodeError(
                .notFound, "GTIN \(lot.gtin) is not registered",
                hint: "its owner registers it with `cairn pack register`")
        }
        guard Identifier(owner.member) == service.member else {
            let name = try service.name(of: Identifier(owner.member))
            throw NodeError(.forbidden, "GTIN \(lot.gtin) belongs to \(name)")
        }
        return lot
    }

    // MARK: Events

    private func commission() async throws -> PackOutcome {
        let lot = try ownLot()
        guard let expiry = ExpiryDate(try request.required(\.expiry, "expiry")) else {
            throw NodeError(
                .badRequest,
                "expiry must be a date from 2000 to 2099: YYYY-MM-DD, YYYY-MM or YYMMDD")
        }
        let count = request.serials?.count ?? request.count ?? 0
        guard (1...PackRequest.packsMax).contains(count), request.count ?? count == count else {
            throw NodeError(
                .badRequest, "give 1 to \(PackRequest.packsMax) serial numbers, or their count")
        }
        var seen = Set<String>()
        let codes = try (request.serials ?? (0..<count).map(serial)).filter {
            seen.insert($0).inserted
        }
        .map { try PackCode(gtin: lot.gtin, serial: $0, lot: lot.number, expiry: expiry) }
        let ilmd = JSONObject([
            "cbvmda:lotNumber": lot.number, "cbvmda:itemExpirationDate": "\(expiry)",
        ])
        var outcome = try await capture(
            "commissioned \(Counted.text(codes.count, "pack")) of lot \(lot.number)", action: "ADD",
            step: "commissioning", "active",
            JSONObject(["epcList": codes.map(\.uri), "ilmd": ilmd]))
        outcome.codes = codes.map(\.description)
        return outcome
    }

    private func serial(_ number: Int) -> String {
        let alphabet = ActionRun.serialAlphabet
        let bytes = PackToken.hash("new-serial", "\(seed) \(number)").bytes
        return String(
            decoding: bytes.prefix(ActionRun.serialLength).map {
                alphabet[Int($0) % alphabet.count]
            },
            as: UTF8.self)
    }

    private func pack(isAdding: Bool) async throws -> PackOutcome {
        let text = try request.required(\.container, "container")
        let isNew = if case .container = try TradeUnit(text) { isAdding } else { false }
        let parent = isNew ? EPC(try TradeUnit(text).uri) : try unit(text).epc
        let container = try EventPlan.Unit(parent, service.overlay)
        let children = isAdding || !request.allCodes.isEmpty ? try units() : []
        // EPCIS says "all children" with an empty list.
        let fields = JSONObject([
            "parentID": parent.uri, "childEPCs": JSONValue.keeping(children.map(\.epc.uri)),
        ])
        let what = children.isEmpty ? "everything" : counted(children)
        return try await capture(
            isAdding
                ? "packed \(what) into \(parent.label)" : "unpacked \(what) from \(parent.label)",
            type: "AggregationEvent", action: isAdding ? "ADD" : "DELETE",
            step: isAdding ? "packing" : "unpacking", "in_progress", fields,
            about: children + (container.map { [$0] } ?? []))
    }

    private func ship() async throws -> PackOutcome {
        let units = try units()
        guard let recipient = try service.partner(request.required(\.to, "to")) else {
            let names = try service.partners().map(\.name).joined(separator: ", ")
            throw NodeError(
                .badRequest, "the recipient is not another member's name, id or registered GLN",
                hint: names.isEmpty ? "this network has no other member" : "members: \(names)")
        }
        func party(_ role: String, _ member: Identifier) -> [JSONObject] {
            [
                JSONObject([
                    "type": "possessing_party", role: "\(SupplyChain.memberPrefix)\(member)",
                ])
            ]
        }
        var outcome = try await observe(
            units, "shipped", step: "shipping", "in_transit",
            JSONObject([
                "sourceList": party("source", service.member),
                "destinationList": party("destination", recipient),
                EventPlan.confirmedKey: request.confirm,
            ]))
        let state = service.overlay
        outcome.shipment = try units.last.flatMap { try state.pack($0.token) }
            .flatMap { Identifier($0.shipment) }?.description
        outcome.summary += " to \(try service.name(of: recipient))"
        outcome.summary += outcome.shipment.map { " as shipment \($0)" } ?? ""
        return outcome
    }

    /// Ends the transit of scanned units, or of all that is left of a shipment.
    private func settle(_ verb: String, step: String, _ disposition: String) async throws
        -> PackOutcome
    {
        let isReceiving = step == "receiving"
        let warns = isReceiving && request.confirm != true
        guard let text = request.shipment else {
            let units = try units()
            if warns { try await service.requireFit(arriving: units) }
            return try await observe(units, verb, step: step, disposition)
        }
        guard request.allCodes.isEmpty else {
            throw NodeError(.badRequest, "give either a shipment or codes")
        }
        let unknown = NodeError(
            .notFound, "no such shipment is waiting here", hint: "`cairn pack shipments` lists them"
        )
        guard let id = Identifier(hex: text) else { throw unknown }
        let shipment = try service.overlay.shipment(id)
        if shipment == nil,
            let other = try service.everywhere().first(where: { try $0.overlay.shipment(id) != nil }
            )
        {
            throw NodeError(
                .conflict, "the shipment is on the channel \(other.ledger.name)",
                hint: "repeat the command with --channel \(other.ledger.name)")
        }
        let parties = [shipment?.recipient, shipment?.sender].map { $0.flatMap { Identifier($0) } }
        guard shipment == nil || parties.contains(service.member),
            let manifest = try await service.catalogue.manifest(id, from: parties[1])
        else { throw unknown }
        let state = service.overlay
        // Once the ledger has it, a repeated request only stores the event, if that is missing.
        let units = try manifest.epcs.compactMap { try EventPlan.Unit(EPC($0), state) }.filter {
            shipment != nil
                ? Identifier($0.state.shipment) == id
                : isReceiving && Identifier($0.state.holder) == service.member
                    && !$0.state.formerHolders.isEmpty
        }
        guard !units.isEmpty else { throw unknown }
        if isReceiving, parties[1] == service.member {
            throw NodeError(
                .conflict, "only \(try service.name(of: parties[0])) can receive this shipment")
        }
        if warns { try await service.requireFit(arriving: units) }
        try await service.write(manifest, by: caller)
        let run = try await seeded("\(step) \(id)")
        var outcome = try await run.observe(units, verb, step: step, disposition)
        outcome.shipment = "\(id)"
        return outcome
    }

    private func measure() async throws -> PackOutcome {
        let units = try units()
        let readings = request.readings ?? []
        guard !readings.isEmpty else { throw NodeError(.badRequest, "readings is required") }
        let reports = try readings.map { reading in
            guard reading.time.map({ Instant.parse($0) != nil }) ?? true else {
                throw NodeError(.badRequest, "a reading's time must be like 2027-03-01T14:00:00Z")
            }
            return JSONObject([
                "type": "Temperature", "time": reading.time, "value": reading.celsius, "uom": "CEL",
            ])
        }
        var outcome = try await observe(
            units, "recorded \(Counted.text(readings.count, "reading")) for",
            step: "sensor_reporting",
            nil,
            JSONObject([
                "sensorElementList": [JSONObject(["sensorReport": reports])],
                EventPlan.confirmedKey: request.confirm,
            ]))
        let broken = try service.overlay.contents(of: units.map(\.token)).count {
            $0.1.coldChainBroken
        }
        if broken > 0 {
            outcome.summary += "; the cold chain of \(Counted.text(broken, "pack")) is broken"
        }
        return outcome
    }

    private func hold() async throws -> PackOutcome {
        guard let condition = request.condition.flatMap(PackCondition.init(rawValue:)) else {
            throw NodeError(.badRequest, "condition must be stolen, damaged or quarantined")
        }
        var outcome = try await observe(
            units(), "marked", step: "holding", condition.disposition, reasonField())
        outcome.summary += " as \(condition.rawValue)"
        return outcome
    }

    private func release() async throws -> PackOutcome {
        let units = try units()
        var outcome = try await observe(
            units, "ended the quarantine of", step: "inspecting", "active", reasonField())
        let held = try service.overlay.contents(of: units.map(\.token)).count {
            !$0.1.lot.isEmpty && $0.1.isHeld
        }
        if held > 0 {
            outcome.summary +=
                "; still on hold: \(Counted.text(held, "pack")); only a correction takes back a "
                + "report of theft, damage, disposal, expiry or recall"
        }
        return outcome
    }

    private func correct() async throws -> PackOutcome {
        let effect = try await service.correct(
            request.required(\.event, "event"), reason: request.required(\.reason, "reason"),
            by: caller)
        if effect.result == .refused { throw NodeError(refusedEvent: effect.detail) }
        return PackOutcome(summary: "declared the event an error; \(effect.words)")
    }

    private func reasonField() throws -> JSONObject {
        let reason = try request.reason.map { _ in try request.required(\.reason, "reason") }
        return JSONObject([EventPlan.reasonKey: reason])
    }

    private func recall() async throws -> PackOutcome {
        let lot = try ownLot()
        let uri = TradeUnit.lot(gtin: lot.gtin, number: lot.number).uri
        var fields = JSONObject(["quantityList": [JSONObject(["epcClass": uri])]])
        fields.add(contentsOf: try reasonField())
        return try await capture(
            "recalled lot \(lot.number) of GTIN \(lot.gtin)", step: "holding", "recalled", fields)
    }
}
