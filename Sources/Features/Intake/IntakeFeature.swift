package import FeatureKit
import NodeSupport

/// Files what other systems send with the right patient, and queues what needs a person.
package enum IntakeFeature: NodeFeature {
    package static func open(_ context: NodeContext) {
        context.services.add(IntakeService(context.access))
    }
}

extension CairnNode {
    var intake: IntakeService { services[IntakeService.self] }
}
