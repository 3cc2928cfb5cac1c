package import FeatureKit
import NodeSupport

/// Private channels: ledgers that only some members store, anchored on main.
package enum ChannelsFeature: NodeFeature {
    package static func open(_ context: NodeContext) async throws {
        context.services.add(try await ChannelRunner(context))
    }
}
