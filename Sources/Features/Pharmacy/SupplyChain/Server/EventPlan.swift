import CairnKit
import EPCIS
import FoundationEssentials
import SupplyChainContract
import SwiftProtobuf

/// A step that has been tried, with its share of a command's limits.
struct PlannedStep: Sendable {
    let step: WirePackStep
    let bytes, cost: Int
}

/// The ledger steps of a document's events. Each is tried on a private copy of the state, so later
/// events see earlier ones, and a refusal can name its pack before anything is submitted.
struct EventPlan {
    /// Why an event is not accepted.
    struct Refused: Error {
        let reason: String
    }

    /// A pack or container that an event names and the ledger knows.
    struct Unit {
        let epc: EPC
        let token: Identifier
        let state: WirePackState

        var isPack: Bool { !state.lot.isEmpty && state.children.isEmpty }
    }

    let service: SupplyChain
    let caller: Caller
    var state: StateOverlay
    private(set) var steps: [PlannedStep] = []
    /// Records to write before the steps are submitted.
    var notes: [any CatalogueEntry] = []
    var receivedLots: Set<Identifier> = []
    /// Whether packs pass between members, and whether any are dispensed or returned to stock. Both
    /// follow from the events and not from the steps, which a repeated event no longer has.
    var transfers = false
    var dispenses = false
    /// Makes the ids of the current event's steps unique to that event.
    var eventKey = ""
    /// The current event's identifiers by token, for refusals.
    private var named: [Identifier: EPC] = [:]

    /// The id prefix of events that this node builds from a request, anew for each attempt.
    static let ownEventPrefix = "urn:cairn:packs:"
    /// CBV has no step for it.
    static let undoStep = "urn:cairn:bizstep:undo_dispensing"
    static let reasonKey = "urn:cairn:reason"
    /// With the value `true`, it vouches for an implausible reading.
    static let confirmedKey = "urn:cairn:confirmed"
    static let implausibleEnding = "would break the cold chain for good"

    init(_ service: SupplyChain, caller: Caller) {
        self.service = service
        self.caller = caller
        state = service.overlay
    }

    var member: Identifier { service.member }

    /// Adds all steps of an event, or none.
    ///
    /// - Returns: why it is refused.
    mutating func add(_ event: EPCISEvent) async throws -> String? {
        let before = (steps: steps.count, notes: notes.count)
        let ownID = event.eventID.flatMap { $0.hasPrefix(EventPlan.ownEventPrefix) ? $0 : nil }
        eventKey = ownID ?? event.fingerprint
        named = [:]
        do {
            try await plan(event)
            return nil
        } catch let refused as Refused {
            notes.removeLast(notes.count - before.notes)
            if steps.count > before.steps {
                steps.removeLast(steps.count - before.steps)
                state = service.overlay
                for planned in steps { _ = try attempt(planned.step) }
            }
            return refused.reason
        }
    }

    private mutating func plan(_ event: EPCISEvent) async throws {
        let isAggregation = event.type == "AggregationEvent"
        let step = event.bizStep
        let action = event.action
        let listed = event.epcs
        if event.type == "ObjectEvent", action == "ADD" { try await commission(listed, event) }
        try await commission(event.outputEPCs, event)
        if event.disposition == "recalled" { try recall(event) }
        if event.type == "TransformationEvent" {
            // Repackaged packs must not stay genuine beside the new ones.
            let inputs = event.json["inputEPCList"]?.elements.compactMap { $0.string.map(EPC.init) }
            let kept = Set(event.outputEPCs)
            return try destroy(units((inputs ?? []).filter { !kept.contains($0) }).filter(\.isPack))
        }
        guard
            action != "ADD" || step != "commissioning" || isAggregation || !event.readings.isEmpty
        else { return }
        let parent = event.parent.map { [$0] } ?? []
        // Units taken out of a container no longer follow it.
        let subjects = action == "DELETE" && !listed.isEmpty ? listed : parent + listed
        if step == "receiving" || step == "accepting" { try receive(units(parent + listed)) }
        // A temperature that was measured up to now concerns what is in a container up to now.
        if action == "DELETE" { try await measure(event, subjects) }
        if isAggregation, let parent = event.parent {
            if action == "DELETE" {
                try disaggregate(listed, from: parent)
            } else if action == "ADD" || step == "packing" {
                try aggregate(units(listed), into: parent)
            }
        }
        if action != "DELETE" { try await measure(event, subjects) }
        switch step {
        case "shipping": try ship(units(subjects), event)
        case "void_shipping":
            let units = try units(subjects)
            if !units.isEmpty { transfers = true }
            try add(units.filter { !$0.state.shipment.isEmpty }) { $0.cancelShipping = $1 }
        case "dispensing", "retail_selling": try dispense(units(subjects)) { $0.dispense = $1 }
        case EventPlan.undoStep: try dispense(units(subjects)) { $0.undoDispense = $1 }
        case "destroying": try destroy(units(subjects))
        case _ where event.disposition == "destroyed": try destroy(units(subjects))
        case _ where step == "decommissioning" || event.type == "ObjectEvent" && action == "DELETE":
            // Retiring a pallet's label leaves its packs alone.
            let packs = try units(subjects).filter { $0.isPack && $0.state.status != .dispensed }
            if event.disposition == "dispensed" || event.disposition == "retail_sold" {
                try dispense(packs) { $0.dispense = $1 }
            } else {
                try destroy(packs)
            }
        default: break
        }
    }

    /// Those of the identifiers that the ledger knows.
    mutating func units(_ epcs: [EPC]) throws -> [Unit] {
        let all = try epcs.map { try Unit($0, state) }
        try service.requireNotElsewhere(zip(epcs, all).filter { $0.1 == nil }.map(\.0))
        let found = all.compactMap { $0 }
        for unit in found { named[unit.token] = unit.epc }
        return found
    }

    /// Adds a step about units, unless there are none.
    mutating func add(_ units: [Unit], _ fill: (inout WirePackStep, Data) -> Void) throws {
        guard !units.isEmpty else { return }
        try add { fill(&$0, units.map(\.token).packed.field) }
    }

    /// Tries a step and adds it.
    ///
    /// - Returns: the id under which the ledger keeps it.
    @discardableResult
    mutating func add(_ fill: (inout WirePackStep) -> Void) throws -> Identifier {
        var step = WirePackStep()
        fill(&step)
        let content = Wire.encode(step)
        let bytes = content.count + 2 * Identifier.size
        guard bytes <= SupplyChain.commandBytesMax else {
            let most = SupplyChain.commandBytesMax / Identifier.size / 1_000 * 1_000
            throw Refused(reason: "one event can move at most \(most) units; name their containers")
        }
        let id = PackToken.hash("event", "\(eventKey) \(Digest.sha256(content))")
        step.id = id.bytes.field
        do {
            let cost = try attempt(step)
            // A recall takes a command of its own.
            let share = if case .recall = step.step { Packs.unitsMax } else { cost }
            if cost > 0 { steps.append(PlannedStep(step: step, bytes: bytes, cost: share)) }
        } catch let refusal as PackRefusal {
            throw Refused(reason: describe(refusal))
        }
        return PackToken.step(id, of: member)
    }

    private mutating func attempt(_ step: WirePackStep) throws -> Int {
        let member = member
        let nowMs = service.records.clock()
        let ledger = service.ledger.name
        var cost = 0
        try state.attempt {
            cost = try Packs.apply(step, by: member, atMs: nowMs, on: ledger, state: &$0)
        }
        return cost
    }

    mutating func name(_ token: Identifier, as epc: EPC) { named[token] = epc }

    private func describe(_ refusal: PackRefusal) -> String {
        let reason = Packs.explain(refusal.reason) ?? "the ledger refuses it: \(refusal.reason)"
        guard let token = refusal.unit else { return reason }
        return "\(named[token]?.label ?? "a unit in one of the containers"): \(reason)"
    }

    func require(_ roles: Set<Role>, to act: String) throws {
        guard roles.isDisjoint(with: caller.roles) else { return }
        let names = roles.sorted().map(\.rawValue).joined(separator: " or ")
        throw Refused(reason: "only the role \(names) may \(act)")
    }
}

extension EventPlan.Unit {
    /// `nil` if the ledger has no such pack or container.
    init?(_ epc: EPC, _ state: StateOverlay) throws {
        if case .sgtin(let gtin, let serial) = epc {
            let token = PackToken.pack(gtin, serial)
            if let pack = try state.pack(token) {
                self.init(epc: epc, token: token, state: pack)
                return
            }
        }
        let token = PackToken.container(PackToken.containerHash(epc.uri))
        guard let container = try state.pack(token) else { return nil }
        self.init(epc: epc, token: token, state: container)
    }
}

extension EPC {
    /// As printed on a label.
    var label: String {
        switch self {
        case .sgtin(let gtin, let serial): "(01)\(gtin)(21)\(serial)"
        case .sscc(let number): "(00)\(number)"
        default: uri
        }
    }
}
