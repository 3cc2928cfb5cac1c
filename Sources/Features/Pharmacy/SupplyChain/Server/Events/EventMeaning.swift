import CairnKit
import EPCIS
import SupplyChainContract

/// What an event says about packs, whatever the ledger knows of them.
struct EventMeaning: Sendable {
    /// One kind of fact, about the units that the event names.
    struct Act: Sendable {
        let kind: WirePackFact.Kind
        let epcs: [EPC]
        /// What they go into or come out of.
        var container: EPC?
        var hold = WirePackHold.none
        /// Of a quarantine that only a correction ends: its disposition.
        var writeOff: String?
        /// Retiring a pallet's label leaves its packs alone.
        var sparesContainers = false
    }

    let event: EPCISEvent
    let key: String
    let timeMs: Int64
    private(set) var commissioned: [EPC] = []
    /// The lots that it calls recalled.
    private(set) var recalled: [Lot] = []
    private(set) var acts: [Act] = []
    /// What it calls fit, in a step that ends no quarantine.
    private(set) var calledFit: [EPC] = []
    /// What it says that has no effect, and why.
    private(set) var remarks: [String] = []

    private static let quarantining: Set<String> = [
        "non_sellable_other", "recalled", "expired", "inactive", "disposed", "non_conformant",
        "no_pedigree_match", "needs_replacement", "unavailable", "unknown", "mismatch_class",
        "mismatch_instance", "mismatch_quantity",
    ]
    private static let releasing: Set<String> = [
        "active", "available", "conformant", "sellable_accessible", "sellable_not_accessible",
    ]

    init(_ event: EPCISEvent) {
        self.event = event
        key = event.key
        timeMs = event.eventTimeMs
        let listed = event.epcs
        let isAdding = event.type == "ObjectEvent" && event.action == "ADD"
        commissioned = isAdding ? listed : event.outputEPCs
        let classes = event.json["quantityList"]?.elements.compactMap { $0["epcClass"]?.string }
        for case .lot(let gtin, let number) in (classes ?? []).map(EPC.init)
        where event.disposition == "recalled" {
            recalled.append(Lot(gtin: gtin, number: number))
        }
        let named = (event.parent.map { [$0] } ?? []) + listed
        // Units taken out of a container no longer follow it.
        var subjects = event.action == "DELETE" && !listed.isEmpty ? listed : named
        if event.type == "TransformationEvent" {
            // Repackaged packs must not stay genuine beside the new ones.
            let kept = Set(commissioned)
            let used = event.inputEPCs.filter { !kept.contains($0) }
            acts.append(Act(kind: .destroy, epcs: used, sparesContainers: true))
            subjects = commissioned
        } else {
            if ["receiving", "accepting"].contains(event.bizStep) {
                acts.append(Act(kind: .receive, epcs: named))
            }
            addContainment(of: listed)
            addCustody(of: subjects)
        }
        addReadings(of: subjects)
        addCondition(of: subjects)
        if recalled.isEmpty, acts.contains(where: \.epcs.isEmpty), subjects.isEmpty {
            remarks.append("it names no pack or container, and lots and places have no state")
        }
        acts = acts.filter { !$0.epcs.isEmpty }.sorted { $0.kind.rawValue < $1.kind.rawValue }
    }

    /// The name of an act's facts on the ledger.
    func id(of act: Act) -> Identifier { PackToken.hash("fact", "\(key) \(act.kind.rawValue)") }

    /// A recall holds whatever is declared about it.
    var isFinal: Bool { !recalled.isEmpty && acts.isEmpty }

    /// The same event with nothing but its temperatures.
    var readingsOnly: EventMeaning {
        var copy = self
        copy.commissioned = []
        copy.recalled = []
        copy.acts.removeAll { $0.kind != .warm }
        return copy
    }

    private mutating func addContainment(of children: [EPC]) {
        guard event.type == "AggregationEvent", let parent = event.parent else { return }
        if event.action == "DELETE" {
            acts.append(
                children.isEmpty
                    ? Act(kind: .empty, epcs: [parent])
                    : Act(kind: .unpack, epcs: children, container: parent))
        } else if event.action == "ADD" || event.bizStep == "packing" {
            acts.append(Act(kind: .pack, epcs: children, container: parent))
        }
    }

    private var isDecommissioning: Bool {
        event.bizStep == "decommissioning"
            || event.type == "ObjectEvent" && event.action == "DELETE"
    }

    private mutating func addCustody(of epcs: [EPC]) {
        let disposition = event.disposition
        switch event.bizStep {
        case "shipping": acts.append(Act(kind: .ship, epcs: epcs))
        case "departing" where !event.destinations.isEmpty:
            acts.append(Act(kind: .ship, epcs: epcs))
        case "void_shipping": acts.append(Act(kind: .cancel, epcs: epcs))
        case "dispensing", "retail_selling": acts.append(Act(kind: .dispense, epcs: epcs))
        case EventPlan.undoStep: acts.append(Act(kind: .undo, epcs: epcs))
        case "destroying": acts.append(Act(kind: .destroy, epcs: epcs))
        default:
            if disposition == "destroyed" {
                acts.append(Act(kind: .destroy, epcs: epcs))
            } else if disposition == "dispensed" || disposition == "retail_sold" {
                acts.append(Act(kind: .dispense, epcs: epcs, sparesContainers: true))
            } else if isDecommissioning {
                acts.append(Act(kind: .destroy, epcs: epcs, sparesContainers: true))
            }
        }
    }

    private mutating func addReadings(of epcs: [EPC]) {
        let readings = event.readings.filter { $0.type == "Temperature" }
        if readings.contains(where: { $0.isTemperatureAlarm || !$0.temperatures.isEmpty }) {
            acts.append(Act(kind: .warm, epcs: epcs))
        }
        if readings.contains(where: { !$0.isTemperatureAlarm && $0.temperatures.isEmpty }) {
            remarks.append(
                "a temperature without a value, minValue or maxValue in CEL, FAH or KEL was "
                    + "not judged")
        }
    }

    private mutating func addCondition(of epcs: [EPC]) {
        var said = Set(event.persistentDispositions("set"))
        if let disposition = event.disposition { said.insert(disposition) }
        // It is the label that becomes inactive.
        if isDecommissioning || acts.contains(where: { $0.kind == .dispense }) {
            said.remove("inactive")
        }
        let isFit = !said.isDisjoint(with: Self.releasing) && commissioned.isEmpty
        if said.contains("stolen") || said.contains("damaged") {
            let hold: WirePackHold = said.contains("stolen") ? .stolen : .damaged
            acts.append(Act(kind: .hold, epcs: epcs, hold: hold))
        } else if !said.isDisjoint(with: Self.quarantining)
            || ["holding", "sampling"].contains(event.bizStep)
        {
            let writeOff = ["disposed", "expired", "recalled"].first(where: said.contains)
            acts.append(Act(kind: .hold, epcs: epcs, hold: .quarantined, writeOff: writeOff))
        } else if event.persistentDispositions("unset").contains(where: Self.quarantining.contains)
            || isFit && event.bizStep == "inspecting"
        {
            acts.append(Act(kind: .release, epcs: epcs))
        } else if isFit {
            calledFit = epcs
        } else if let foreign = said.sorted().first(where: { $0.contains(":") }) {
            remarks.append("the disposition \(foreign.prefix(100)) is not understood")
        }
    }
}

extension EPCISEvent {
    /// Whether this node built it from a request.
    var isOwn: Bool { eventID?.hasPrefix(EventPlan.ownEventPrefix) == true }
    /// The same for each attempt at an event, and for its error declaration.
    var key: String { isOwn ? eventID ?? "" : fingerprint }
    /// Whether its sender vouches for what would otherwise be questioned.
    var isConfirmed: Bool { json[EventPlan.confirmedKey]?.bool == true }
}
