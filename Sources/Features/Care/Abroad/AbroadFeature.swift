import Bridges
package import FeatureKit
import NodeSupport
import Sharing

/// Gives a provider in a bridged network a patient's summary, under a pass that the patient signs.
package enum AbroadFeature: NodeFeature, StoreOwner {
    package static let requiredServices: [any Sendable.Type] = [
        BridgeCalls.self, ShareExchange.self,
    ]
    package static let stores = [RemoteCopy.declaration]

    package static func open(_ context: NodeContext) throws {
        context.services.add(try PassService(context))
        context.services.add(VisitorService(context))
    }
}
