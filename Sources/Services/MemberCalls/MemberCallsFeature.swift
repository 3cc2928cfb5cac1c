package import FeatureKit
import NodeSupport
import RecordStore

/// Requests and replies between members, for other features.
/// PeerAPI adds its routes and makes it a `Feature`.
package enum MemberCallsFeature: Sendable {
    /// Opens its services.
    package static func open(_ context: NodeContext) {
        context.services.add(
            MemberCalls(context), as: (any ClosableService).self, (any BackgroundWorker).self)
    }
}

extension CairnNode {
    /// Asks other members.
    package var memberCalls: MemberCalls { services[MemberCalls.self] }
}
