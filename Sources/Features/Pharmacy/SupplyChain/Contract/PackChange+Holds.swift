import Contracts
import LedgerCore
import SwiftProtobuf

/// What is found out about packs follows them to the ledgers to which they have gone.
extension PackChange {
    /// Breaks the cold chain of packs.
    mutating func spoil(_ packs: [Identifier], _ state: inout StateOverlay) throws {
        let changed = try mark(packs, &state) { $0.coldChainBroken = true }
        try forward(spoilt: changed, &state)
    }

    /// Puts packs on hold, unless they have a graver one.
    mutating func hold(_ packs: [Identifier], as hold: WirePackHold, _ state: inout StateOverlay)
        throws
    {
        let changed = try mark(packs, &state) { if !$0.lot.isEmpty { $0.hold.raise(to: hold) } }
        try forward(held: changed, &state)
    }

    /// - Returns: the packs that it changed.
    private mutating func mark(
        _ packs: [Identifier], _ state: inout StateOverlay, _ body: (inout WirePackState) -> Void
    ) throws -> [(Identifier, WirePackState)] {
        var changed: [(Identifier, WirePackState)] = []
        for token in packs {
            guard let old = try state.pack(token) else { continue }
            var unit = old
            body(&unit)
            guard unit != old else { continue }
            try count(old, -1, state)
            try count(unit, 1, state)
            try store(token, unit, &state)
            try noteFault(of: token, unit, was: old, sinceMs: 0, &state)
            changed.append((token, unit))
        }
        return changed
    }

    /// Lists an unfit pack for its holder, also in stock: only the holder's node knows whether it
    /// was handed over on prescription.
    func noteFault(
        of token: Identifier, _ unit: WirePackState, was old: WirePackState, sinceMs: UInt64?,
        _ state: inout StateOverlay
    ) throws {
        guard keepsFacts, old.isUnfit || unit.isUnfit else { return }
        let key = StateKey.packFault(token, holder: [UInt8](old.holder))
        let known = try state.value(key, as: WirePackFact.self)
        if known != nil { state.remove(key) }
        guard let sinceMs, unit.status != .destroyed, unit.shipment.isEmpty, unit.away.isEmpty
        else { return }
        var fault = known ?? WirePackFact()
        fault.subject = unit.lot
        // Another ledger's report has no date, and concerns the time before the pack came here.
        fault.atMs = known?.atMs == 0 ? 0 : sinceMs
        fault.snapshot.statusMs = unit.status == .dispensed ? unit.statusMs : 0
        if fault != known { fault.recordedMs = timeMs }
        if let salt = salt(token) { fault.snapshot.salt = salt.bytes.field }
        state.set(.packFault(token, holder: [UInt8](unit.holder)), fault)
    }

    func forward(spoilt packs: [(Identifier, WirePackState)], _ state: inout StateOverlay) throws {
        try forward(packs, &state) { $0.spoilt = $1.packed.field }
    }

    func forward(held packs: [(Identifier, WirePackState)], _ state: inout StateOverlay) throws {
        for hold in [WirePackHold.quarantined, .damaged, .stolen] {
            try forward(packs.filter { $0.1.hold == hold }, &state) { transfer, tokens in
                var group = WirePackGroup()
                group.state.hold = hold
                group.units = tokens.packed.field
                transfer.held = [group]
            }
        }
    }

    private func forward(
        _ packs: [(Identifier, WirePackState)], _ state: inout StateOverlay,
        _ fill: (inout WirePackTransfer, [Identifier]) -> Void
    ) throws {
        var gone: [String: [Identifier]] = [:]
        for (token, unit) in packs where !unit.away.isEmpty {
            gone[channel?.name ?? unit.away, default: []].append(token)
        }
        for (name, tokens) in gone.sorted(by: { $0.key < $1.key }) {
            for start in stride(from: 0, to: tokens.count, by: Packs.transferUnitsMax) {
                var transfer = WirePackTransfer()
                fill(&transfer, Array(tokens[start...].prefix(Packs.transferUnitsMax)))
                try enqueue(transfer, name, &state)
            }
        }
    }
}
