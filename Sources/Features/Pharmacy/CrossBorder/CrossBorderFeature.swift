import Bridges
package import FeatureKit
import NodeSupport

/// Lets a pharmacy dispense and bill a prescription of a bridged network.
package enum CrossBorderFeature: NodeFeature, NoticeKindProvider {
    package static let requiredServices: [any Sendable.Type] = [BridgeCalls.self]
    package static let noticeKinds: [Notice.Kind] = [.visitorsPackRecalled, .recalledAbroad]

    package static func open(_ context: NodeContext) {
        context.services.add(IssuerService(context))
        context.services.add(RecallService(context))
    }
}
