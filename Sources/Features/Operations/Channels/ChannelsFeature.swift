package import CairnKit
import ChannelsContract

/// Private channels: ledgers that only some members store, anchored on main.
package enum ChannelsFeature: NodeFeature, ContractProvider {
    package static let extensionPoints: [Any.Type] = [
        (any CommandProvider.Type).self, (any ContractProvider.Type).self,
        (any EndpointProvider.Type).self, (any NodeFeature.Type).self,
        (any PageContributor.Type).self, (any PeerEndpointProvider.Type).self,
        (any StoreOwner.Type).self,
    ]

    package static let contract: any LedgerContract.Type = ChannelRules.self

    package static func open(_ context: NodeContext) async throws {
        let proofs = ChannelProofs(main: context.ledgers.main, clock: context.clock)
        let mirror = ChannelMirror(proofs, RetryQueue("channel-mirror", context.services))
        let anchors = RetryQueue<String>("channel-anchors", context.services)
        context.services.add(proofs, as: (any ChannelProofSource).self)
        context.services.add(
            mirror, as: (any BlockObserver).self, (any ChannelValidator).self,
            (any ChannelWorker).self)
        context.services.add(
            AnchorWorker(proofs: proofs, retries: anchors), as: (any ChannelWorker).self)
        context.services.add(
            try await ChannelRunner(context), as: (any BackgroundWorker).self,
            (any BlockObserver).self, (any ClosableService).self)
    }
}
