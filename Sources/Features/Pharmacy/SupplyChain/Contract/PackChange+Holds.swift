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
            changed.append((token, unit))
        }
        return changed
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
