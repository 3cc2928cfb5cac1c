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
        /// The contract's reason, if it is the contract that refuses.
        var cause: RefusalReason?
    }

    /// A pack or container that an event names and the ledger knows.
    struct Unit {
        let epc: EPC
        let token: Identifier
        let state: WirePackState

        var isPack: Bool { !state.lot.isEmpty && state.children.isEmpty }
    }

    let service: SupplyChain
    private(set) var caller: Caller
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
    /// Whether the current event is a command, which takes effect at once or is refused.
    private(set) var isStrict = false
    /// What keeps the current event from its full effect.
    var awaited = Awaited()
    /// The keys of the events whose error declarations this plan has accepted.
    private(set) var retracted: Set<String> = []
    /// When the lots were recalled that this plan's events recall.
    var recallMs: [Identifier: Int64] = [:]
    /// The current event's identifiers by token, for refusals.
    private var named: [Identifier: EPC] = [:]

    /// The id prefix of events that this node builds from a request, anew for each attempt.
    static let ownEventPrefix = "urn:cairn:packs:"
    /// CBV has no step for it.
    static let undoStep = "urn:cairn:bizstep:undo_dispensing"
    static let reasonKey = "urn:cairn:reason"
    /// With the value `true`, it vouches for an implausible reading, or for shipping unfit packs.
    static let confirmedKey = "urn:cairn:confirmed"
    static let implausibleEnding = "would break the cold chain for good"
    static let unfitEnding = "cannot be dispensed by their recipient"

    init(_ service: SupplyChain, caller: Caller) {
        self.service = service
        self.caller = caller
        state = service.sharedOverlay
    }

    var member: Identifier { service.member }

    /// Whether its ledger takes dated facts. Until then, steps count in the order of their arrival.
    var isDated: Bool { get throws { try Packs.keepsFacts(state) } }

    /// Adds all steps of an event, or none.
    ///
    /// - Parameter isRetraction: whether to take the event back.
    /// - Throws: `Refused`.
    mutating func add(_ meaning: EventMeaning, by caller: Caller, isRetraction: Bool = false)
        async throws
    {
        let before = (steps: steps.count, notes: notes.count)
        self.caller = caller
        eventKey = meaning.key
        isStrict = meaning.event.isOwn && meaning.event.recordTimeMs == 0 && !isRetraction
        awaited = Awaited()
        named = [:]
        do {
            if isRetraction {
                try await retract(meaning)
                retracted.insert(meaning.key)
            } else {
                try await commission(meaning.commissioned, meaning.event)
                try recall(meaning)
                for act in meaning.acts { try await perform(act, of: meaning) }
            }
        } catch {
            notes.removeLast(notes.count - before.notes)
            if steps.count > before.steps {
                steps.removeLast(steps.count - before.steps)
                state = service.sharedOverlay
                for planned in steps { _ = try attempt(planned.step) }
            }
            throw error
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
            throw Refused(reason: describe(refusal), cause: refusal.reason)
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

    /// A refusal that only an event with `confirmedKey` overcomes.
    func question(_ doubt: String) -> Refused {
        Refused(
            reason: isStrict
                ? doubt : "\(doubt); if it is right, set \(EventPlan.confirmedKey) to true")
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

extension StateOverlay {
    /// Whether an identifier is the serial number of a registered product.
    func isRegistered(_ epc: EPC) throws -> Bool {
        guard case .sgtin(let gtin, _) = epc else { return false }
        return try product(PackToken.product(gtin)) != nil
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
