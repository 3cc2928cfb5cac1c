package import FeatureKit
import NodeSupport

/// Private channels: ledgers that only some members store, anchored on main.
package enum ChannelsFeature: NodeFeature {
    package static func open(_ context: NodeContext) async throws {
        let proofs = ChannelProofs(main: context.ledgers.main, clock: context.clock)
        let mirror = ChannelMirror(proofs, RetryQueue("channel-mirror", context.services))
        let anchors = RetryQueue<String>("channel-anchors", context.services)
        context.services.add(proofs)
        context.services.add(mirror)
        context.services.add(AnchorWorker(proofs: proofs, retries: anchors))
        context.services.add(ChannelPreflight(main: context.ledgers.main))
        context.services.add(try await ChannelRunner(context))
    }
}
