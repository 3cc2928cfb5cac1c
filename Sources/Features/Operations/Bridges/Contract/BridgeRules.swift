import ChannelsContract
package import Contracts
package import LedgerCore
import SwiftProtobuf

/// Bridges to other networks (docs/design/bridges.md).
package enum BridgeRules: GovernedContract {
    package static var name: Contracts.Name { .bridges }
    package static var admitsNodes: Bool { true }
    /// The most bridges, including removed ones. A look-up by name reads them all.
    private static var bridgesMax: Int { 256 }

    package static func summary(of command: [UInt8]) -> String? { BridgeCommand.summary(command) }

    package static func hint(for reason: RefusalReason) -> String? {
        let own: [RefusalReason] = [.unknownBridge, .bridgeClosed, .bridgeFrozen, .bridgeFull]
        guard own.contains(reason) else { return nil }
        return "`cairn bridge list` shows each bridge's status and pending messages"
    }

    package static func apply(
        _ transaction: UnverifiedTransaction, _ authority: Authority, _ context: BlockContext,
        state: inout StateOverlay
    ) throws {
        if isGoverned(transaction.intent.command) {
            return try governAtOnce(transaction, authority, context, state: &state)
        }
        guard authority.author == authority.node else { throw Refusal(.policyNotMet) }
        try run(transaction.intent.command, context, &state)
    }

    package static func isGoverned(_ command: [UInt8]) -> Bool {
        BridgeCommand.summary(command) != nil
    }

    package static func govern(
        _ intent: Intent, _ authority: Authority, _ context: BlockContext, state: inout StateOverlay
    ) throws {
        try decide(intent.command, context, &state)
    }

    /// Runs a node's command.
    ///
    /// - Throws: `Refusal`, with `alreadyExists` if the command changes nothing.
    package static func run(
        _ command: [UInt8], _ context: BlockContext, _ state: inout StateOverlay
    ) throws {
        let delivery = Delivery(context: context)
        let hasChanged: Bool
        switch WireBridgesCommand(command: command)?.command {
        case .relay(let bytes):
            let proof: WireBridgeProof = try Contracts.command([UInt8](bytes))
            hasChanged = try delivery.relay(proof, over: known(proof.network, state), &state)
        case .publish(let network): hasChanged = try state.publishEnd(of: known(network, state))
        case .abandon(let network): hasChanged = try delivery.abandon(known(network, state), &state)
        case .announce(let change): hasChanged = try state.announce(change, in: context.network)
        case .changeKeys(let list):
            hasChanged = try state.follow(list.changes, over: known(list.network, state))
        case .add, .remove, nil: throw Refusal(.malformed)
        }
        guard hasChanged else { throw Refusal(.alreadyExists) }
    }

    static func decide(_ command: [UInt8], _ context: BlockContext, _ state: inout StateOverlay)
        throws
    {
        var bridge: WireBridgeState
        switch WireBridgesCommand(command: command)?.command {
        case .add(let terms): bridge = try add(terms, context, &state)
        case .remove(let name):
            guard let found = try state.bridge(named: name) else { throw Refusal(.unknownBridge) }
            guard !found.isRemoved else { throw Refusal(.bridgeClosed) }
            bridge = found
            bridge.isRemoved = true
        case .relay, .publish, .abandon, .announce, .changeKeys, nil: throw Refusal(.malformed)
        }
        state.set(.bridge(bridge.id), bridge)
        try state.publishEnd(of: bridge)
    }

    /// A new bridge, or an existing one with new terms.
    private static func add(
        _ terms: WireBridgeTerms, _ context: BlockContext, _ state: inout StateOverlay
    ) throws -> WireBridgeState {
        guard Digest(terms.network) != context.network else { throw Refusal(.wrongNetwork) }
        let all = try state.bridges()
        if var namesake = all.first(where: { $0.name == terms.name && $0.network != terms.network })
        {
            guard namesake.isRemoved else { throw Refusal(.alreadyExists) }
            namesake.name = "\(namesake.id)"
            state.set(.bridge(namesake.id), namesake)
        }
        var bridge = all.first { $0.network == terms.network } ?? WireBridgeState()
        if bridge.network.isEmpty {
            guard terms.hasValidators else { throw Refusal(.unknownBridge) }
            guard all.count < bridgesMax else { throw Refusal(.bridgeFull) }
            var index = WireBridgeIndex()
            index.networks = all.map(\.network) + [terms.network]
            state.set(.bridgeIndex, index)
        }
        let validators = terms.hasValidators ? terms.validators : bridge.remote.validators
        if bridge.remote.validators != validators { bridge.keyChanges = [] }
        if bridge.isFrozen || bridge.remote.validators != validators {
            bridge.clearRemote()
            bridge.remote.validators = validators
        }
        if terms.hasValidators {
            bridge.doubted = []
            bridge.doubtedAt = 0
        }
        if bridge.isFrozen {
            bridge.size = 0
            bridge.height = 0
            bridge.thawedMs = context.timeMs
        }
        bridge.name = terms.name
        bridge.network = terms.network
        bridge.urls = terms.urls
        bridge.isRemoved = false
        bridge.isFrozen = false
        return bridge
    }

    private static func known(_ network: some Sequence<UInt8>, _ state: StateOverlay) throws
        -> WireBridgeState
    {
        guard let bridge = try Digest(network).flatMap(state.bridge) else {
            throw Refusal(.unknownBridge)
        }
        return bridge
    }
}
