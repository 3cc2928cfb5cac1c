package import CairnKit
package import FoundationEssentials
import SupplyChainContract
import SwiftProtobuf

/// This member's packs in one private channel that a node before 0.9.0 dispensed for fills of
/// prescriptions on main. Each has a binding, which names its fill.
package struct BoundPacks: Sendable {
    private let bridge: PackBridge

    package init(_ service: SupplyChain, on channel: ChannelLedger) {
        bridge = service.bridge(to: channel)
    }

    /// A pack's binding in the state that counts, which after an exit is the frozen one.
    package func binding(of token: Identifier) throws -> Data? {
        guard var pack = try bridge.channel.overlay.pack(token) else { return nil }
        let exit = try bridge.link(on: bridge.main).exit
        if exit.frozen {
            guard try bridge.main.overlay.pack(token)?.away ?? bridge.name == bridge.name,
                let last = try bridge.entry(.pack(token), as: WirePackState.self, at: exit.height)
                    .value
            else { return nil }
            pack = last
        }
        return pack.fill.isEmpty || Identifier(pack.holder) != bridge.member ? nil : pack.fill
    }

    /// Returns a pack to the stock, which after an exit is on main.
    package func release(_ token: Identifier, from binding: Data) async throws {
        let exit = try bridge.link(on: bridge.main).exit
        guard exit.frozen else { return try await unbind(token, from: binding) }
        if try self.binding(of: token) == binding {
            try await bridge.withdraw([token], at: exit.height)
        }
    }

    private func unbind(_ token: Identifier, from binding: Data) async throws {
        try bridge.requireTrading()
        var step = WireBindPack()
        step.pack = token.bytes.field
        step.previous = binding
        try await bridge.submit(.bind(step), to: bridge.channel)
    }

    /// Visits each pack that may have a binding.
    package func forEach(_ visit: (Identifier) -> Void) throws {
        let isFrozen = try bridge.isFrozen
        try bridge.channel.engine.state.entries(prefix: StateKey.packPrefix) { key, value in
            let pack = try Wire.entry(WirePackState.self, from: value)
            guard isFrozen || !pack.fill.isEmpty, pack.members.contains(bridge.member) else {
                return
            }
            StateKey(bytes: key).packToken.map(visit)
        }
    }

    /// Reports changes until it is cancelled: a pack that a block names, or `nil` if any may have
    /// changed, as at the start and with an exit.
    package func watch(_ report: @Sendable (Identifier?) -> Void) async throws {
        let heads = bridge.channel.engine.heads
        let reader = bridge.channel.reader
        try await heads.until { try bridge.link(on: bridge.channel).sent > 0 }
        var height = heads.height
        report(nil)
        async let _: Void = {
            try await bridge.main.engine.heads.until { try bridge.isFrozen }
            report(nil)
        }()
        while true {
            try await heads.wait(above: height)
            height += 1
            for transaction in try reader.transactions(of: reader.whole(height))
            where transaction.intent.contract == Packs.name.rawValue {
                let command: WirePacksCommand? = try? Contracts.command(transaction.intent.command)
                command?.steps.compactMap { Identifier($0.cross.bind.pack) }.forEach(report)
            }
        }
    }
}
