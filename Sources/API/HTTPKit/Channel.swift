import FeatureKit
import NodeSupport

extension Handlers {
    /// Refuses channels that this node does not hold.
    package func requireChannel(_ call: Call) throws {
        guard call.argument(0) == CairnNode.channel else {
            throw NodeError(
                .notFound, "channel not found on this node",
                hint: "GET /.well-known/cairn returns the channel name")
        }
    }
}
