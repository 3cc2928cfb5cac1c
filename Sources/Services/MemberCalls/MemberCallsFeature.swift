package import FeatureKit
import NodeSupport
import RecordStore

/// Requests and replies between members, for other features, also where only one of two listens.
/// PeerAPI adds its routes and makes it a `Feature`.
package enum MemberCallsFeature: Sendable {
    /// Opens its services.
    package static func open(_ context: NodeContext) {
        let calls = MemberCalls(context)
        context.services.add(calls, as: (any ClosableService).self)
        context.services.add(
            ForwardedCalls(calls: calls, engine: context.records.committer.engine),
            as: (any MemberCallHandler).self)
        context.services.add(
            CallPoller(calls: calls, engine: context.records.committer.engine, context.services),
            as: (any BackgroundWorker).self)
    }
}

extension CairnNode {
    /// Asks other members.
    package var memberCalls: MemberCalls { services[MemberCalls.self] }
}
