package import CairnKit
package import EPCIS
import SupplyChainContract
import SwiftProtobuf

/// Turns EPCIS events into commands of the contract `packs`, and reads what it keeps.
///
/// A step writes the records that others will ask for, then the ledger, then the event. Each part
/// can be repeated, so sending a document again completes whatever a crash interrupted. Events that
/// no client has, because a command made them, are kept in `PendingEvents` meanwhile.
package final class SupplyChain: Sendable {
    /// Names, storage ranges and lot numbers.
    package let catalogue: Catalogue
    let pending: PendingEvents
    let waiting: WaitingEvents
    let records: Records
    let member: Identifier
    unowned let services: FeatureServices
    let ledgers: Ledgers
    /// The ledger that this service uses: main, unless the service was made by `on`.
    let ledger: ChannelLedger

    /// Leaves room for the rest of an intent.
    static let commandBytesMax = WireLimit.intentBytes - 4_096

    init(_ context: NodeContext) throws {
        records = context.records
        member = context.identity.member
        services = context.services
        catalogue = try Catalogue(context)
        pending = try PendingEvents(context)
        waiting = try WaitingEvents(context)
        ledgers = context.ledgers
        ledger = context.ledgers.main
    }

    private init(_ other: SupplyChain, on ledger: ChannelLedger) {
        records = other.records
        member = other.member
        services = other.services
        catalogue = other.catalogue
        pending = other.pending
        waiting = other.waiting
        ledgers = other.ledgers
        self.ledger = ledger
    }

    /// The same service, trading on another ledger.
    func on(_ other: ChannelLedger) -> SupplyChain {
        other === ledger ? self : SupplyChain(self, on: other)
    }

    /// The state as all members of its ledger see it.
    var sharedOverlay: StateOverlay { ledger.isMain ? records.state.overlay : channelOverlay }
    var repository: EventRepository { services[EventRepository.self] }

    /// Submits steps in order. None takes a pack that was handed over on prescription.
    func submit(_ steps: [PlannedStep]) async throws {
        guard steps.contains(where: { !$0.takenUnits.isEmpty }) else {
            return try await submitCommands(of: steps)
        }
        try await withStock(on: [ledger]) {
            try await leaveOutHandOvers(from: steps)
            try await submitCommands(of: steps)
        }
    }

    /// Takes as few transactions as their limits allow.
    private func submitCommands(of steps: [PlannedStep]) async throws {
        var command = WirePacksCommand()
        var bytes = 0
        var cost = 0
        for planned in steps {
            if !command.steps.isEmpty,
                bytes + planned.bytes > SupplyChain.commandBytesMax
                    || cost + planned.cost > Packs.unitsMax
            {
                try await submit(command)
                command = WirePacksCommand()
                bytes = 0
                cost = 0
            }
            command.steps.append(planned.step)
            bytes = bytes + planned.bytes
            cost = cost + planned.cost
        }
        if !command.steps.isEmpty { try await submit(command) }
    }

    func submit(_ command: WirePacksCommand) async throws {
        let committed = try await ledger.engine.act(
            .packs, Wire.encode(command), nowMs: records.clock())
        if let reason = committed.refusal { throw NodeError(refusing: reason) }
    }

    /// Stores a catalogue entry. On a channel, a manifest's size would show the shipment's.
    func write(_ entry: any CatalogueEntry, by caller: Caller) async throws {
        try await Committer.$withholdsSizes.withValue(!ledger.isMain) {
            try await catalogue.write(entry, by: caller)
        }
    }

    func requireActive(_ version: UInt32 = 1) throws {
        guard try ContractVersions.isActive(Packs.name.rawValue, version, overlay) else {
            throw NodeError(
                .conflict,
                "this network has not activated the contract packs"
                    + (version > 1 ? " in version \(version)" : ""),
                hint: "an administrator runs `cairn network activate`")
        }
    }

    // MARK: Members

    func name(of member: Identifier?) throws -> String {
        try member.flatMap(records.state.member)?.description_p.name ?? "an unknown member"
    }

    /// The other members that take part, by name.
    func partners() throws -> [(id: Identifier, name: String)] {
        let state = overlay
        return try records.state.members().filter { try $0 != member && state.takesPart($0) }
            .map { ($0, try name(of: $0)) }.sorted { $0.1 < $1.1 }
    }

    /// The other member with this id or name, also as `urn:cairn:member:…`, or with this GLN.
    func partner(_ text: String) throws -> Identifier? {
        let all = try partners()
        if let gln = try? GS1.gln(text),
            let owner = try overlay.value(
                .location(PackToken.location(gln)), as: WirePackOwner.self)
        {
            return all.first { $0.id == Identifier(owner.member) }?.id
        }
        let said = String(text.trimmingPrefix(SupplyChain.memberPrefix))
        func label(_ name: String) -> String {
            name.lowercased().filter { $0.isLetter || $0.isNumber }
        }
        let found = all.filter { $0.id == Identifier(hex: said) || label($0.name) == label(said) }
        return found.count == 1 ? found[0].id : nil
    }

    static let memberPrefix = "urn:cairn:member:"
}

extension SupplyChain: CaptureParticipant {
    package func admit(
        _ events: [EPCISEvent], behaviour: CaptureErrorBehaviour, by caller: Caller
    ) async throws -> [Int: EventEffect] {
        let name = events.first?.channel ?? ledger.name
        guard events.allSatisfy({ $0.channel == name }), ledgers.admits(caller, to: name) else {
            let reason =
                "\(EPCISEvent.channelKey) must name the same channel of this member in all events"
            return Dictionary(
                uniqueKeysWithValues: events.indices.map { ($0, EventEffect(.refused, reason)) })
        }
        // Two ledgers must not take the same serial number at once.
        let isExclusive = !ledgers.names.isEmpty && events.contains { $0.ilmd("lotNumber") != nil }
        let turn = isExclusive ? await records.turns.take(["packs commissioning"]) : nil
        defer { turn?.end() }
        return try await on(ledgers.require(name)).apply(events, behaviour, by: caller)
    }

    /// Applies new events, and the waiting ones whose turn has come.
    func apply(_ events: [EPCISEvent], _ behaviour: CaptureErrorBehaviour, by caller: Caller)
        async throws -> [Int: EventEffect]
    {
        let bridge = ledger.isMain ? nil : bridge(to: ledger)
        try bridge?.requireTrading()
        try await bridge?.requireCurrent()
        var capture = CapturePlan(self, caller: caller)
        try await capture.add(events, by: caller)
        guard capture.refusals.isEmpty || behaviour == .proceed else { return capture.refusals }
        if events.isEmpty || !capture.plan.steps.isEmpty { try await capture.catchUp() }
        let (effects, open) = try capture.conclusion()
        let plan = capture.plan
        if !plan.steps.isEmpty { try records.requireOnline() }
        for note in plan.notes { try await write(note, by: caller) }
        if events.count == 1, let step = plan.steps.first.flatMap({ Identifier($0.step.id) }) {
            try pending.keep(events[0], step: PackToken.step(step, of: member), by: caller)
        }
        try await submit(plan.steps)
        try waiting.replace(capture.settled, with: open)
        try await bridge?.confirm()
        await catalogue.prefetch(lots: plan.receivedLots)
        guard plan.transfers || plan.dispenses else { return effects }
        do {
            try await ledgers.main.settle(
                Decision(isOwn: !plan.transfers), plan.transfers ? "the transfer" : "the dispense",
                warning: "do not hand the packs over",
                hint: "repeat the same request, which changes nothing more")
        } catch {
            if events.count == 1 { pending.leaveToWorker(events[0]) }
            throw error
        }
        return effects
    }

    package func captured(_ events: [EPCISEvent], by caller: Caller) {
        if events.count == 1 { pending.drop(events[0]) }
    }
}

extension SupplyChain: MemberCallHandler {
    package func answer(_ call: MemberCall) async throws -> (any Encodable)? {
        switch call.name {
        case JourneyQuestion.name: try await journeyEvents(call.question(), for: call.member)
        default: try await catalogue.answer(call)
        }
    }
}

extension SupplyChain: NoticeSource {
    package var contract: Contracts.Name { .packs }
    package var statePrefix: [UInt8] { StateKey.recallPrefix }
    package var announcedOnce: Set<Notice.Kind> { [.lotRecalled] }

    package func entry(of transaction: UnverifiedTransaction) -> Digest? {
        Packs.recall(in: transaction)
    }

    package func lastNoticeMs(of id: Digest) throws -> UInt64? {
        try overlay.value(.recall(id), as: WireLotRecall.self)?.atMs
    }

    package func notice(of id: Digest, to caller: Caller) throws -> Notice? {
        let state = overlay
        guard caller.member == member, !SupplyChainFeature.staff.isDisjoint(with: caller.roles),
            let recall = try state.value(.recall(id), as: WireLotRecall.self),
            let lot = Identifier(recall.lot),
            try ([ledger] + ledgers.channels).contains(where: {
                try $0.overlay.holding(lot, of: member) != nil
            })
        else { return nil }
        return Notice(kind: .lotRecalled, atMs: recall.atMs, about: "\(id)")
    }
}

extension Notice.Kind {
    /// A lot that the member holds, held or awaits was recalled: `Packs.recallID`.
    package static let lotRecalled = Notice.Kind(
        "lot-recalled", headline: "A lot that you hold or held was recalled: see “Stock”"
    ) { _ in "a lot that you hold or held was recalled: cairn pack stock" }
}
