import Contracts
import LedgerCore
import SwiftProtobuf

/// The life of one unit, from its facts and those of its containers.
struct PackFold {
    /// A time without any change. Both of its bounds belong to it.
    struct Stay {
        let fromMs: UInt64
        var toMs = UInt64.max
        let state: WirePackState
        /// Innermost first.
        let containers: [Identifier]
    }

    /// What its facts decide.
    private(set) var state = WirePackState()
    private(set) var stays: [Stay] = []
    /// Of its own facts, by their names.
    private(set) var outcomes: [[UInt8]: FactOutcome] = [:]
    /// Until when each member held or awaited it.
    private(set) var parties: [Identifier: UInt64] = [:]
    /// Until when it lay in each container, or was said to be put there.
    private(set) var insideUntilMs: [Identifier: UInt64] = [:]
    /// When it was last shipped; `nil` if by a step without a date.
    private(set) var shippedMs: UInt64?
    private var holds: [(fromMs: UInt64, hold: WirePackHold)] = []
    private var brokenMs: UInt64?
    private var isWrittenOff = false

    /// Links and stays that can be looked at for the work of one fact.
    private static let comparisonsPerFact = 8

    /// - Parameters:
    ///   - product: `nil` for a container, which has no condition of its own.
    ///   - entries: sorted, and for each unit from a snapshot on.
    init(
        of token: Identifier, product: Identifier?, _ entries: [PackReplay.Entry],
        work: inout PackHistory.Work
    ) throws {
        var replay = PackReplay()
        for group in PackReplay.groups(of: entries.filter { !$0.fact.isCondition }) {
            try work.spend(group.count * (1 + replay.size / Self.comparisonsPerFact))
            let fact = group[0].fact
            if fact.kind == .snapshot {
                replay.restore(group)
                let own = group.first { $0.unit == token }
                if let own { state = own.fact.snapshot }
                if own != nil || !stays.isEmpty { follow(token, replay, atMs: fact.atMs) }
                continue
            }
            take(group, of: token, &replay, atMs: fact.atMs)
            guard fact.kind == .ship else { continue }
            for receipts in replay.takeEarlyReceipts(atMs: fact.atMs) {
                take(receipts, of: token, &replay, atMs: fact.atMs)
            }
        }
        noteStays()
        state.hold = WirePackHold.none
        for entry in entries {
            if entry.fact.isCondition {
                let comparisons = stays.count * (1 + entry.fact.spans.count)
                try work.spend(1 + comparisons / Self.comparisonsPerFact)
                let outcome = judge(entry, token, product: product)
                if entry.unit == token { outcomes[entry.name] = outcome }
            } else if entry.unit == token, entry.fact.kind == .snapshot {
                raise(to: entry.fact.snapshot.hold, atMs: entry.fact.atMs)
                if entry.fact.snapshot.coldChainBroken { spoil(atMs: entry.fact.atMs) }
            }
        }
        state.coldChainBroken = brokenMs != nil
    }

    /// A state with the hold and the cold chain that the unit had at a time.
    func withCondition(_ unit: WirePackState, atMs: UInt64) -> WirePackState {
        var unit = unit
        unit.hold = holds.last(where: { $0.fromMs <= atMs })?.hold ?? WirePackHold.none
        unit.coldChainBroken = brokenMs.map { $0 <= atMs } ?? false
        return unit
    }

    /// Since when it has been on hold or spoilt; `nil` if it is neither.
    var unfitMs: UInt64? {
        let heldMs = holds.reversed().prefix { $0.hold != WirePackHold.none }.last?.fromMs
        return [heldMs, brokenMs].compactMap { $0 }.min()
    }

    // MARK: Where it was

    private mutating func take(
        _ group: [PackReplay.Entry], of token: Identifier, _ replay: inout PackReplay, atMs: UInt64
    ) {
        let outcome = replay.apply(group)[token]
        guard !stays.isEmpty else { return }
        let shipment = state.shipment
        follow(token, replay, atMs: atMs)
        if state.shipment != shipment { shippedMs = atMs }
        guard let outcome else { return }
        outcomes[group[0].name] = outcome
        if group[0].fact.kind == .pack, let container = Identifier(group[0].fact.subject) {
            insideUntilMs[container] = atMs
        }
    }

    private mutating func follow(_ token: Identifier, _ replay: PackReplay, atMs: UInt64) {
        let custody = replay.custody(of: token)
        let containers = Array(replay.chain(of: token).dropFirst())
        if custody.holder != state.holder {
            state.formerHolders = PackChange.remember(state.holder, in: state.formerHolders).field
            state.receivedMs = atMs
        }
        if let parent = containers.first, parent != Identifier(state.parent) {
            state.containers = PackChange.remember(parent.bytes, in: state.containers).field
        }
        state.parent = (containers.first?.bytes ?? []).field
        state.holder = custody.holder
        state.shipment = custody.shipment
        state.recipient = custody.recipient
        state.status = custody.status
        state.statusMs = custody.statusMs
        if let last = stays.last {
            if last.containers == containers, last.state == state { return }
            stays[stays.count - 1].toMs = atMs
        }
        stays.append(Stay(fromMs: atMs, state: state, containers: containers))
    }

    private mutating func noteStays() {
        for stay in stays {
            if let parent = stay.containers.first {
                insideUntilMs[parent] = max(stay.toMs, insideUntilMs[parent] ?? 0)
            }
            // Of holders from before its facts, only this bound is known.
            for former in [Identifier](packed: stay.state.formerHolders)
            where parties[former] == nil {
                parties[former] = stay.state.receivedMs
            }
            guard let holder = Identifier(stay.state.holder) else { continue }
            parties[holder] = stay.state.away.isEmpty ? stay.toMs : stay.state.statusMs
            if let recipient = Identifier(stay.state.recipient) { parties[recipient] = stay.toMs }
        }
    }

    // MARK: Its condition

    /// Applies a hold, a release or an excursion, if the unit was where the fact says.
    private mutating func judge(
        _ entry: PackReplay.Entry, _ token: Identifier, product: Identifier?
    ) -> FactOutcome {
        let fact = entry.fact
        guard let member = Identifier(fact.member), let untilMs = parties[member] else {
            return .inert(.packNotHeld)
        }
        let periods = fact.periods
        var met: [(atMs: UInt64, state: WirePackState)] = []
        for stay in stays where entry.unit == token || stay.containers.contains(entry.unit) {
            let starts = periods.filter { $0.overlaps(stay.fromMs...stay.toMs) }.map(\.lowerBound)
            guard let startMs = starts.min() else { continue }
            met.append((max(startMs, stay.fromMs), stay.state))
        }
        if fact.kind == .release {
            met.removeAll { $0.state.holder != fact.member || !$0.state.away.isEmpty }
        }
        guard let firstMs = met.first?.atMs, firstMs <= untilMs else { return .inert(.packNotHeld) }
        guard let product else { return .applied }
        switch fact.kind {
        case .hold:
            let writesOff = !fact.subject.isEmpty && !isWrittenOff
            if writesOff { isWrittenOff = true }
            return raise(to: fact.hold, atMs: fact.atMs) || writesOff ? .applied : .already
        case .warm:
            guard Identifier(fact.subject) == product else { return .already }
            spoil(atMs: firstMs)
            return .applied
        default: return release(atMs: fact.atMs)
        }
    }

    @discardableResult
    private mutating func raise(to hold: WirePackHold, atMs: UInt64) -> Bool {
        guard hold.rawValue > state.hold.rawValue else { return false }
        state.hold = hold
        holds.append((atMs, hold))
        return true
    }

    private mutating func release(atMs: UInt64) -> FactOutcome {
        guard let reason = state.hold.refusal else { return .already }
        guard state.hold == .quarantined else { return .inert(reason) }
        guard !isWrittenOff else { return .inert(.packWrittenOff) }
        state.hold = WirePackHold.none
        holds.append((atMs, WirePackHold.none))
        return .applied
    }

    private mutating func spoil(atMs: UInt64) {
        brokenMs = min(atMs, brokenMs ?? atMs)
    }
}
