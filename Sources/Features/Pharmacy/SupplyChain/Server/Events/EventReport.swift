import CairnKit
import EPCIS
import SupplyChainContract
import SwiftProtobuf

/// What the ledger has made of an event, in words.
struct EventReport {
    /// The units on which its facts are recorded, but cannot count yet.
    private(set) var inert: [EventPlan.Unit] = []
    /// Whether it names units of this member without having left facts on them.
    private(set) var lacksFacts = false
    /// Whether it has left facts on any unit.
    private(set) var hasFacts = false
    /// Whether facts of it were taken back.
    private(set) var isRetracted = false
    private var done: [String] = []
    private var missing: [String] = []
    private var remarks: [String]
    private let member: Identifier
    private let state: StateOverlay

    static let undated = "it counted when it arrived, and cannot be corrected"
    /// Units that an effect names for one fault.
    private static let namedMax = 10
    private static let verbs: [WirePackFact.Kind: String] = [
        .receive: "received", .pack: "packed", .unpack: "unpacked", .empty: "emptied",
        .release: "ended the quarantine of", .warm: "recorded an excursion of",
        .dispense: "dispensed", .undo: "returned to stock", .destroy: "destroyed", .ship: "shipped",
        .cancel: "cancelled shipping of",
    ]
    private static let holdVerbs: [WirePackHold: String] = [
        .quarantined: "quarantined", .damaged: "marked as damaged", .stolen: "marked as stolen",
    ]

    /// - Parameter activatedMs: since when the ledger keeps dated facts.
    init(_ meaning: EventMeaning, by member: Identifier, _ state: StateOverlay, activatedMs: Int64)
        throws
    {
        self.member = member
        self.state = state
        remarks = meaning.remarks
        try addLots(of: meaning)
        for act in meaning.acts { try add(act, of: meaning) }
        let measured = meaning.acts.filter { $0.kind == .warm }.flatMap(\.epcs)
        if meaning.event.readings.contains(where: { $0.startMs < activatedMs }),
            try measured.contains(where: { try EventPlan.Unit($0, state)?.isPack == false })
        {
            remarks.append(
                "packs that left a container before the activation of version "
                    + "\(Packs.factsVersion) of the contract packs are not known; hold them by hand"
            )
        }
        let calledFit = try meaning.calledFit.compactMap { try EventPlan.Unit($0, state)?.token }
        if try contents(of: calledFit, in: meaning).contains(where: { $0.1.isHeld }) {
            remarks.append("the hold stays; only the step inspecting ends a quarantine")
        }
        if meaning.acts.isEmpty, done.isEmpty, missing.isEmpty, remarks.isEmpty {
            remarks.append("nothing in it changes the state of a registered pack")
        }
    }

    /// - Parameter isUndated: whether it had its effect before the ledger kept dated facts.
    func effect(isUndated: Bool) -> EventEffect {
        var done = done
        if isUndated, done.isEmpty {
            done = [Self.undated]
        }
        let result: EventEffect.Result =
            !missing.isEmpty ? .waiting : done.isEmpty ? .noEffect : .applied
        var seen = Set<String>()
        let parts = (done + missing + remarks).filter { seen.insert($0).inserted }
        return EventEffect(
            result, parts.isEmpty ? "it changes no pack here" : parts.joined(separator: "; "))
    }

    private mutating func addLots(of meaning: EventMeaning) throws {
        var counts: [String: Int] = [:]
        for case .sgtin(let gtin, _) in meaning.commissioned { counts[gtin, default: 0] += 1 }
        let number = meaning.event.ilmd("lotNumber")
        for (gtin, count) in counts.sorted(by: { $0.key < $1.key }) {
            if try state.product(PackToken.product(gtin)) == nil {
                remarks.append("GTIN \(gtin) is not registered")
            } else if let number {
                done.append("commissioned \(Counted.text(count, "pack")) of lot \(number)")
            }
        }
        for lot in meaning.recalled {
            let owner = try state.product(PackToken.product(lot.gtin))
            if owner.flatMap({ Identifier($0.member) }) != member {
                remarks.append("only a product's owner recalls a lot; name packs to hold them")
            } else if try state.lot(lot.id.bytes) == nil {
                missing.append("no pack of lot \(lot.number) was commissioned yet")
            } else {
                done.append("recalled lot \(lot.number)")
            }
        }
    }

    private mutating func add(_ act: EventMeaning.Act, of meaning: EventMeaning) throws {
        let id = meaning.id(of: act)
        let units = try known(act.epcs).filter { $0.isPack || !act.sparesContainers }
        guard !units.isEmpty else { return }
        if let container = act.container, try known([container]).isEmpty { return }
        var applied: [EventPlan.Unit] = []
        var idle: [String] = []
        var foreign: [EPC] = []
        let before = inert.count
        for (unit, outcome) in zip(
            units, try state.outcomes(of: id, by: member, on: units.map(\.token)))
        {
            if outcome != .absent { hasFacts = true }
            if outcome == .retracted { isRetracted = true }
            switch outcome {
            case .applied: applied.append(unit)
            case .already, .retracted: idle.append("\(unit.epc.label): it already was as it says")
            case .absent where act.kind == .warm:
                guard try Packs.keepsFacts(state) else { continue }
                idle.append("no reading left the range of a pack that was there at its time")
            case .absent where !unit.state.members.contains(member): foreign.append(unit.epc)
            case .absent: lacksFacts = lacksFacts || act.kind != .release
            case .inert(let reason):
                var epc = unit.epc
                if inert.count == before, let container = try hindering(act, reason, in: meaning) {
                    epc = container
                }
                let words = "\(epc.label): at that time, \(Packs.explain(reason) ?? "\(reason)")"
                // No missing event explains these, since a reading may follow a hand-over, a
                // release a theft, and a decommissioning a sale.
                if act.kind == .warm || act.kind == .release
                    || act.kind == .destroy && act.sparesContainers && reason == .packDispensed
                {
                    idle.append(words)
                } else {
                    if inert.count == before { missing.append(words) }
                    inert.append(unit)
                }
            }
        }
        remarks += idle.prefix(1)
        try miss(foreign, "its holder has not shipped it to you")
        guard !applied.isEmpty, let verb = Self.verbs[act.kind] ?? Self.holdVerbs[act.hold] else {
            return
        }
        done.append("\(verb) \(Counted.text(applied.count, "unit"))")
        if act.writeOff == "recalled", meaning.recalled.isEmpty {
            remarks.append("it recalls no lot; for that, the owner names the lot in quantityList")
        }
        if [.ship, .receive, .dispense, .release].contains(act.kind) {
            try addFaults(applied, in: meaning)
        }
    }

    /// The container of a packing, if the reason why the packing does not count lies with it.
    private mutating func hindering(
        _ act: EventMeaning.Act, _ reason: RefusalReason, in meaning: EventMeaning
    ) throws -> EPC? {
        guard act.kind == .pack, let epc = act.container,
            let token = try EventPlan.Unit(epc, state)?.token,
            let then = try contents(of: [token], in: meaning).first(where: { $0.0 == token })?.1
        else { return nil }
        if reason == .packNotHeld, Identifier(then.holder) != member { return epc }
        return reason == .packInTransit && Identifier(then.recipient) != nil ? epc : nil
    }

    /// Names the packs that were not genuine at the event's time, or else their containers.
    private mutating func addFaults(_ units: [EventPlan.Unit], in meaning: EventMeaning) throws {
        let atMs = UInt64(clamping: meaning.timeMs)
        let then = try contents(of: units.map(\.token), in: meaning)
        let parents = Dictionary(then.map { ($0.0, Identifier($0.1.parent)) }) { one, _ in one }
        let named = Dictionary(units.map { ($0.token, $0.epc) }) { one, _ in one }
        var unfit: [String: [String]] = [:]
        for (token, var pack) in then {
            guard var lot = try state.lot(pack.lot) else { continue }
            if lot.recalledMs > atMs { lot.recalledMs = 0 }
            pack.status = .active
            let verdict = PackVerdict(pack, lot, nowMs: atMs)
            guard verdict != .genuine, verdict != .inChannel else { continue }
            let around = sequence(first: token) { parents[$0] ?? nil }.prefix(then.count)
            let label = around.compactMap { named[$0] }.first?.label ?? "a container"
            unfit[verdict.words, default: []].append(named[token] == nil ? "in \(label)" : label)
        }
        for (words, labels) in unfit.sorted(by: { $0.key < $1.key }) {
            let names = Set(labels).sorted()
            remarks.append(
                "\(Counted.text(labels.count, "pack")) then not genuine (\(words)): "
                    + names.prefix(Self.namedMax).joined(separator: ", ")
                    + (names.count > Self.namedMax ? " and more" : ""))
        }
    }

    /// The units and what was in them, as they were at the event's time.
    private mutating func contents(of units: [Identifier], in meaning: EventMeaning) throws
        -> [(Identifier, WirePackState)]
    {
        let atMs = UInt64(clamping: meaning.timeMs)
        do { return try state.contents(of: units, during: atMs...atMs) } catch is PackRefusal {
            remarks.append("it concerns too many packs to say whether all were genuine")
            return []
        }
    }

    /// The units that are on the ledger. Says what is the matter with the others.
    private mutating func known(_ epcs: [EPC]) throws -> [EventPlan.Unit] {
        var units: [EventPlan.Unit] = []
        var unknown: [EPC] = []
        var unregistered: [EPC] = []
        for epc in epcs {
            if let unit = try EventPlan.Unit(epc, state), !unit.state.withdrawn {
                units.append(unit)
            } else if case .sscc = epc {
                unknown.append(epc)
            } else if try state.isRegistered(epc) {
                unknown.append(epc)
            } else {
                unregistered.append(epc)
            }
        }
        try miss(unknown, "it was not commissioned or packed yet")
        remarks += Self.sentence(unregistered, "it is no registered pack or container")
        return units
    }

    /// Nothing waits on a ledger without dated facts.
    private mutating func miss(_ epcs: [EPC], _ words: String) throws {
        if try Packs.keepsFacts(state) {
            missing += Self.sentence(epcs, words)
        } else {
            remarks += Self.sentence(epcs, words)
        }
    }

    private static func sentence(_ epcs: [EPC], _ words: String) -> [String] {
        guard let first = epcs.first else { return [] }
        let more = epcs.count > 1 ? " (and \(epcs.count - 1) more)" : ""
        return ["\(first.label.prefix(100))\(more): \(words)"]
    }
}

extension EventEffect {
    static let declared = EventEffect(.retracted, "it was declared an error, and does not count")
    static let unrecorded = EventEffect(
        .noEffect,
        "none is on record, since it is from before the activation of version "
            + "\(Packs.factsVersion) of the contract packs; whatever it did then stays; if the "
            + "packs do not show it, send it with a new eventID after the activation")
}
