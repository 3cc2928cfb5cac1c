import BridgesContract
package import CairnKit

/// Bridges to other networks: messages between their contracts, and calls between their members.
package enum BridgesFeature: NodeFeature, ContractProvider {
    package static let extensionPoints: [Any.Type] = [
        (any CommandProvider.Type).self, (any ContractProvider.Type).self,
        (any EndpointProvider.Type).self, (any NodeFeature.Type).self,
    ]

    package static let contract: any LedgerContract.Type = BridgeRules.self

    package static let requiredServices: [any Sendable.Type] = [MemberCalls.self]

    package static func open(_ context: NodeContext) {
        let ledger = BridgeLedger(main: context.ledgers.main, clock: context.clock)
        let transport = BridgeTransport()
        context.services.add(ledger, as: (any IntentValidator).self)
        context.services.add(
            BridgeRelay(ledger, transport, context.services), as: (any BackgroundWorker).self,
            (any BlockObserver).self, (any HealthSource).self)
        context.services.add(
            BridgeCalls(ledger, transport, context.services), as: (any MemberCallHandler).self)
    }
}

extension CairnNode {
    /// Asks members of bridged networks.
    package var bridgeCalls: BridgeCalls { services[BridgeCalls.self] }
}
